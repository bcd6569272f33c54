#include "config/slip.h"
#include <ctype.h>

enum token { NOTHING, OPEN, CLOSE, COMMA, COLON, VALUE };

struct reader {
	struct mosaic_slice text;
	size_t at, line_at; /* line_at: where its line begins */
	uint32_t line, depth;
	uint64_t arrays; /* which of the open brackets are [, innermost in the lowest bit */
	enum token last;
	struct slip comma; /* where the last comma stands */
};

static int peek(const struct reader *r, size_t ahead)
{
	return r->at + ahead < r->text.len ? r->text.ptr[r->at + ahead] : -1;
}

static void step(struct reader *r)
{
	if (r->text.ptr[r->at++] == '\n') {
		r->line++;
		r->line_at = r->at;
	}
}

static struct slip here(const struct reader *r, const char *what)
{
	return (struct slip){ r->line, (uint32_t)(r->at - r->line_at) + 1, what };
}

static bool begins(const struct reader *r, const char *word)
{
	size_t len = strlen(word);
	return r->text.len - r->at >= len && memcmp(r->text.ptr + r->at, word, len) == 0;
}

static bool begins_one_of(const struct reader *r, const char *const *words)
{
	while (*words && !begins(r, *words))
		words++;
	return *words != NULL;
}

/* ---- files of another kind ---- */

/* What the first line of text that opens no bracket says. */
static const char *other_format(const struct reader *r)
{
	struct reader s = *r;
	while (peek(&s, 0) == '#' || peek(&s, 0) == ';' || isspace(peek(&s, 0))) {
		bool is_comment = !isspace(peek(&s, 0));
		step(&s);
		while (is_comment && peek(&s, 0) >= 0 && peek(&s, 0) != '\n')
			step(&s);
	}
	if (!isalpha(peek(&s, 0)))
		return NULL;
	while (peek(&s, 0) >= 0 && !strchr("=:{\n", peek(&s, 0)))
		step(&s);
	if (peek(&s, 0) == '=')
		return "this looks like a properties file such as RocketMQ's broker.conf: convert "
		       "it with `mosaic convert`";
	if (peek(&s, 0) == ':')
		return "this looks like YAML: a Mosaic configuration is JSON, which begins with { "
		       "and has keys in double quotes";
	return NULL;
}

/* ---- one token after the other ---- */

static const char *take_string(struct reader *r)
{
	step(r);
	while (peek(r, 0) != '"') {
		if (peek(r, 0) < 0 || peek(r, 0) == '\n' || peek(r, 0) == '\r')
			return "the string on this line has no closing double quote";
		if (peek(r, 0) == '\t')
			return "a tab inside a string must be written as \\t";
		if (peek(r, 0) == '\\' && !strchr("\"\\/bfnrtu", peek(r, 1)))
			return "a backslash inside a string must be doubled: \\\\";
		if (peek(r, 0) == '\\')
			step(r);
		step(r);
	}
	step(r);
	return NULL;
}

static const char *take_number(struct reader *r)
{
	if (peek(r, 0) == '0' && isdigit(peek(r, 1)))
		return "a number must not have a leading 0";
	while (isdigit(peek(r, 0)) || (peek(r, 0) > 0 && strchr("+-.eE", peek(r, 0))))
		step(r);
	if (isalpha(peek(r, 0)))
		return "a value with a unit must be in double quotes: \"64MiB\"";
	return NULL;
}

static const char *take_word(struct reader *r)
{
	static const char *const words[] = { "true", "false", "null", NULL };
	static const char *const meant[] = { "True", "False", "TRUE", "FALSE", "yes", "no", "on",
					     "off", NULL };
	bool is_word = begins_one_of(r, words), is_meant = begins_one_of(r, meant);
	struct reader s = *r;
	while (isalnum(peek(&s, 0)) || peek(&s, 0) == '_')
		step(&s);
	bool is_short = s.at - r->at <= 5;
	if (is_word && is_short) {
		*r = s;
		return NULL;
	}
	return is_meant && is_short && r->last == COLON
		       ? "a boolean must be written as true or false"
		       : "keys and strings must be in double quotes";
}

/* What is missing before a value or an opening bracket. */
static const char *gap_before(const struct reader *r)
{
	if (r->last != VALUE && r->last != CLOSE)
		return NULL;
	return r->depth == 0 ? "unexpected text after the end of the configuration"
			     : "a comma or a colon is missing before this position";
}

static const char *take_value(struct reader *r)
{
	/* As word processors and web pages write them: quotes, and blanks that look like others. */
	static const char *const quotes[] = { "\xe2\x80\x9c", "\xe2\x80\x9d", "\xe2\x80\x9e",
					      "\xe2\x80\x98", "\xe2\x80\x99", "\xc2\xab",
					      "\xc2\xbb", "'", "`", NULL };
	static const char *const blanks[] = { "\xc2\xa0", "\xe2\x80\x8b", "\xef\xbb\xbf",
					      "\xe3\x80\x80", NULL };
	if (begins_one_of(r, quotes))
		return "strings must be in straight double quotes: \"\"";
	if (begins_one_of(r, blanks))
		return "non-ASCII whitespace, perhaps copied from a web page: replace it with a "
		       "normal space";
	const char *gap = gap_before(r);
	if (gap)
		return gap;
	if (peek(r, 0) == '"')
		return take_string(r);
	if (isdigit(peek(r, 0)) || peek(r, 0) == '-')
		return take_number(r);
	return take_word(r);
}

static const char *take_sign(struct reader *r, enum token token)
{
	const char *what = token == OPEN ? gap_before(r) : NULL;
	if (token != OPEN && r->last == COLON)
		what = "a value is missing before this position";
	else if (token == COMMA && r->last != VALUE && r->last != CLOSE)
		what = "unexpected comma";
	else if (token == CLOSE && r->depth == 0)
		what = "this closing bracket has no opening bracket";
	else if (token == CLOSE && r->depth <= 64 && (r->arrays & 1) != (peek(r, 0) == ']'))
		what = "this closing bracket does not match the opening bracket";
	if (what)
		return what;
	if (token == OPEN)
		r->arrays = r->arrays << 1 | (peek(r, 0) == '[');
	else if (token == CLOSE)
		r->arrays >>= 1;
	r->depth += (token == OPEN) - (token == CLOSE);
	step(r);
	return NULL;
}

/* NULL: go on. Leaves r at the slip. */
static const char *take_token(struct reader *r)
{
	enum token token = VALUE;
	int c = peek(r, 0);
	if (c == '#' || (c == '/' && (peek(r, 1) == '/' || peek(r, 1) == '*')))
		return "JSON does not allow comments: remove this one";
	if (c == '=')
		return "a key and its value must be separated by a colon";
	if (c == '{' || c == '[')
		token = OPEN;
	else if (c == '}' || c == ']')
		token = CLOSE;
	else if (c == ',')
		token = COMMA;
	else if (c == ':')
		token = COLON;
	if (token == COMMA)
		r->comma = here(r, "trailing comma after the last item: remove it");
	const char *what = token == VALUE ? take_value(r) : take_sign(r, token);
	if (!what)
		r->last = token;
	return what;
}

struct slip slip_find(struct mosaic_slice text)
{
	struct reader r = { .text = text, .line = 1 };
	const char *what = other_format(&r);
	if (what)
		return here(&r, what);
	while (r.at < text.len) {
		enum token before = r.last;
		if (peek(&r, 0) == ' ' || peek(&r, 0) == '\t' || peek(&r, 0) == '\r' ||
		    peek(&r, 0) == '\n') {
			step(&r);
			continue;
		}
		what = take_token(&r);
		if (what)
			return here(&r, what);
		if (r.last == CLOSE && before == COMMA)
			return r.comma;
	}
	if (r.last == NOTHING)
		return here(&r, "the file is empty: write {} to use all defaults");
	return here(&r, r.depth > 0 ? "the file ends before its last bracket is closed" : NULL);
}
