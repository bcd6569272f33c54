#include "loop/log_json.h"
#include "base/compiler.h"
#include "base/log_format.h"
#include "base/slice.h"

#define KEY_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"
#define CLOSING_BYTES 2 /* a quote and a brace */

struct log_json_output {
	char *out;
	size_t len, limit;
	bool is_full;
};

struct log_pair {
	struct mosaic_slice key, value;
	bool is_quoted;
};

static void append(struct log_json_output *j, const char *bytes, size_t n)
{
	j->is_full |= j->len + n > j->limit;
	if (j->is_full)
		return;
	memcpy(j->out + j->len, bytes, n);
	j->len += n;
}

/* A quoted logfmt value has the same escapes as JSON, except for \xNN. That one stays visible as
 * text, because it may stand for a byte that is not valid UTF-8. */
static void append_value(struct log_json_output *j, struct mosaic_slice value, bool has_escapes)
{
	char piece[LOG_ESCAPE_BYTES + 1] = "\\";
	const char *at = (const char *)value.ptr, *end = at + value.len;
	while (at < end) {
		if (has_escapes && *at == '\\' && at + 1 < end && strchr("\"\\nrt", at[1])) {
			append(j, at, 2);
			at += 2;
			continue;
		}
		log_escape_next(&at, end, piece + 1);
		const char *text = piece[1] == '"' || piece[1] == '\\' ? piece : piece + 1;
		append(j, text, strlen(text));
	}
}

static void append_member(struct log_json_output *j, const char *prefix, struct log_pair pair)
{
	size_t before = j->len;
	append(j, before == 0 ? "{\"" : ",\"", 2);
	append(j, prefix, strlen(prefix));
	append(j, (const char *)pair.key.ptr, pair.key.len);
	append(j, "\":\"", 3);
	if (j->is_full) {
		j->len = before;
		return;
	}
	append_value(j, pair.value, pair.is_quoted);
	j->out[j->len++] = '"';
}

static void append_text(struct log_json_output *j, const char *key, const char *text)
{
	append_member(j, "", (struct log_pair){ slice_str(key), slice_str(text), false });
}

/* Returns the text after the pair, or NULL if `at` does not begin with a pair. */
static const char *parse_pair(const char *at, struct log_pair *pair)
{
	pair->key = slice(at, strspn(at, KEY_BYTES));
	at += pair->key.len;
	if (pair->key.len == 0 || *at++ != '=')
		return NULL;
	pair->is_quoted = *at == '"';
	const char *begin = at += pair->is_quoted;
	while (*at && *at != (pair->is_quoted ? '"' : ' '))
		at += pair->is_quoted && *at == '\\' && at[1] ? 2 : 1;
	pair->value = slice(begin, (size_t)(at - begin));
	if (pair->is_quoted && *at++ != '"')
		return NULL;
	return *at == '\0' || *at == ' ' ? at + strspn(at, " ") : NULL;
}

static bool is_reserved(struct mosaic_slice key, const struct log_json_line *line)
{
	return slice_is(key, "ts") || slice_is(key, "level") || slice_is(key, "event") ||
	       (line->plugin && slice_is(key, "plugin"));
}

size_t log_json_write(const struct log_json_line *line, char *out, size_t capacity)
{
	struct log_json_output j = { .out = out, .limit = capacity - CLOSING_BYTES };
	struct log_pair pair;
	const char *text = line->text ? line->text : "", *at = text;
	append_text(&j, "ts", line->time);
	append_text(&j, "level", line->level);
	append_text(&j, "event", line->event);
	if (line->plugin)
		append_text(&j, "plugin", line->plugin);
	while (at && *at)
		at = parse_pair(at, &pair);
	if (!at)
		append_text(&j, "text", text);
	else
		for (at = text; at && *at;) {
			at = parse_pair(at, &pair);
			append_member(&j, is_reserved(pair.key, line) ? "field_" : "", pair);
		}
	out[j.len++] = '}';
	return j.len;
}
