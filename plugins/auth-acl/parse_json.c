/* Parses JSON (RFC 8259) into a tree. Strings are unescaped in place, in the decoded copy. */
#include "tree.h"
#include <string.h>

#define DIGITS "0123456789"

struct acl_json {
	struct acl_parser *parser;
	char *next;
	const char *line_start;
	uint32_t line;
};

static struct acl_position position(const struct acl_json *j)
{
	return (struct acl_position){ j->line, (uint32_t)(j->next - j->line_start) + 1 };
}

static bool syntax_error(struct acl_json *j, const char *text)
{
	if (*j->next == '\0')
		text = "the text ends before the JSON value is complete";
	return acl_fail(j->parser, position(j), "invalid JSON: %s", text);
}

static void skip_space(struct acl_json *j)
{
	for (; *j->next && strchr(" \t\r\n", *j->next); j->next++)
		if (*j->next == '\n') {
			j->line++;
			j->line_start = j->next + 1;
		}
}

/* Consumes `c` if it is the next character that is not white space. */
static bool consume(struct acl_json *j, char c)
{
	skip_space(j);
	if (*j->next != c)
		return false;
	j->next++;
	return true;
}

/* Consumes \uXXXX and returns its value. Returns 0 if the input is something else. */
static uint32_t parse_unit(struct acl_json *j)
{
	static const char hex[] = DIGITS "abcdefABCDEF";
	uint32_t value = 0;
	if (strncmp(j->next, "\\u", 2) != 0)
		return 0;
	for (int i = 2; i < 6; i++) {
		const char *digit = j->next[i] ? strchr(hex, j->next[i]) : NULL;
		if (!digit)
			return 0;
		value = value << 4 | (uint32_t)(digit - hex < 16 ? digit - hex : digit - hex - 6);
	}
	j->next += 6;
	return value;
}

/* Consumes an escape sequence and returns its code point. Returns 0 if it is invalid or NUL. */
static uint32_t parse_escape(struct acl_json *j)
{
	static const char names[] = "\"\\/bfnrt", values[] = "\"\\/\b\f\n\r\t";
	const char *name = j->next[1] ? strchr(names, j->next[1]) : NULL;
	if (name) {
		j->next += 2;
		return (uint32_t)values[name - names];
	}
	uint32_t high = parse_unit(j);
	if (high < 0xd800 || high >= 0xe000)
		return high;
	uint32_t low = parse_unit(j);
	if (high >= 0xdc00 || low < 0xdc00 || low >= 0xe000)
		return 0;
	return 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00);
}

/* Parses the rest of a string after its opening quote. */
static bool parse_string(struct acl_json *j, const char **text)
{
	char *out = j->next;
	*text = out;
	while (*j->next != '"') {
		if ((uint8_t)*j->next < 0x20)
			return syntax_error(j, "a string lacks its closing quote or contains a "
					       "control character");
		if (*j->next != '\\') {
			*out++ = *j->next++;
			continue;
		}
		uint32_t code_point = parse_escape(j);
		if (code_point == 0)
			return syntax_error(j, "a string has an invalid escape sequence; write a "
					       "backslash as \\\\");
		out += acl_utf8_put(out, code_point);
	}
	*out = '\0';
	j->next++;
	return true;
}

/* No key accepts a number, so its syntax is checked only loosely. */
static bool parse_literal(struct acl_json *j, struct acl_node *node)
{
	static const char *const words[] = { "null", "true", "false" };
	size_t len = strspn(j->next, DIGITS "-") > 0 ? strspn(j->next, DIGITS "+-.eE") : 0;
	node->type = ACL_LITERAL;
	for (size_t i = 0; len == 0 && i < ACL_COUNT(words); i++)
		if (strncmp(j->next, words[i], strlen(words[i])) == 0) {
			len = strlen(words[i]);
			node->type = i == 0 ? ACL_NULL : ACL_LITERAL;
		}
	j->next += len;
	return len > 0 || syntax_error(j, "expected a value, such as a string in double quotes");
}

static bool parse_value(struct acl_json *j, struct acl_node *node, uint32_t depth);

static bool parse_key(struct acl_json *j, struct acl_node *member)
{
	if (!consume(j, '"'))
		return syntax_error(j, "expected a key in double quotes");
	return parse_string(j, &member->key) &&
	       (consume(j, ':') || syntax_error(j, "expected \":\" after the key"));
}

/* Parses the rest of an array or object after its opening bracket. */
static bool parse_children(struct acl_json *j, struct acl_node *node, uint32_t depth)
{
	bool is_object = node->type == ACL_OBJECT;
	char closing = is_object ? '}' : ']';
	struct acl_node **tail = &node->children;
	if (depth == ACL_DEPTH_MAX)
		return acl_fail(j->parser, node->at, "values are nested more than %d levels deep",
				ACL_DEPTH_MAX);
	if (consume(j, closing))
		return true;
	do {
		skip_space(j);
		if (*j->next == closing)
			return syntax_error(j, "remove the comma before this bracket");
		struct acl_node *child = acl_node_create(j->parser, ACL_NULL, position(j));
		if (!child || (is_object && !parse_key(j, child)) ||
		    !parse_value(j, child, depth + 1))
			return false;
		*tail = child;
		tail = &child->next;
		node->n_children++;
	} while (consume(j, ','));
	return consume(j, closing) ||
	       syntax_error(j, is_object ? "expected \",\" or \"}\"" : "expected \",\" or \"]\"");
}

static bool parse_value(struct acl_json *j, struct acl_node *node, uint32_t depth)
{
	if (consume(j, '"')) {
		node->type = ACL_STRING;
		return parse_string(j, &node->text);
	}
	if (*j->next != '{' && *j->next != '[')
		return parse_literal(j, node);
	node->type = *j->next++ == '{' ? ACL_OBJECT : ACL_ARRAY;
	return parse_children(j, node, depth);
}

const struct acl_node *acl_parse_json(struct acl_parser *p, struct mosaic_slice bytes)
{
	char *text = acl_decode(p, bytes);
	if (!text)
		return NULL;
	struct acl_json j = { p, text, text, 1 };
	skip_space(&j);
	struct acl_node *root = acl_node_create(p, ACL_NULL, position(&j));
	if (!root || !parse_value(&j, root, 0))
		return NULL;
	skip_space(&j);
	return *j.next == '\0' || syntax_error(&j, "unexpected text follows the final bracket of "
						   "the JSON value") ? root : NULL;
}
