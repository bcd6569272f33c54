/* Converts text, as editors save it, to validated UTF-8. */
#include "tree.h"
#include <string.h>

size_t acl_utf8_prefix(const uint8_t *bytes, size_t len)
{
	static const uint32_t smallest[] = { 0, 1, 0x80, 0x800, 0x10000 };
	size_t at = 0;
	while (at < len) {
		uint32_t c = bytes[at];
		size_t n = c < 0x80 ? 1 : c < 0xc0 ? 0 : c < 0xe0 ? 2 : c < 0xf0 ? 3 : 4;
		if (n == 0 || c >= 0xf8 || n > len - at)
			break;
		c &= n == 1 ? 0x7fu : 0x7fu >> n;
		for (size_t i = 1; i < n; i++) {
			if ((bytes[at + i] & 0xc0) != 0x80)
				return at;
			c = c << 6 | (bytes[at + i] & 0x3fu);
		}
		if (c < smallest[n] || c > 0x10ffff || (c >= 0xd800 && c < 0xe000))
			break;
		at += n;
	}
	return at;
}

size_t acl_utf8_put(char *out, uint32_t code_point)
{
	size_t n = code_point < 0x80 ? 1 : code_point < 0x800 ? 2 : code_point < 0x10000 ? 3 : 4;
	for (size_t i = n - 1; i > 0; i--, code_point >>= 6)
		out[i] = (char)(0x80 | (code_point & 0x3f));
	out[0] = (char)(n == 1 ? code_point : (0xff00u >> n & 0xff) | code_point);
	return n;
}

static uint32_t utf16_unit(const uint8_t *bytes, bool is_big_endian)
{
	return (uint32_t)bytes[!is_big_endian] << 8 | bytes[is_big_endian];
}

/* Returns the length of the result. Invalid input becomes invalid UTF-8, so that the caller's
 * validation finds its line. */
static size_t from_utf16(struct mosaic_slice in, bool is_big_endian, char *out)
{
	size_t len = 0, at = 0;
	for (; at + 2 <= in.len; at += 2) {
		uint32_t c = utf16_unit(in.ptr + at, is_big_endian);
		uint32_t low = at + 4 <= in.len ? utf16_unit(in.ptr + at + 2, is_big_endian) : 0;
		if (c >= 0xd800 && c < 0xdc00 && low >= 0xdc00 && low < 0xe000) {
			c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
			at += 2;
		}
		len += acl_utf8_put(out + len, c);
	}
	if (at < in.len)
		out[len++] = '\xff';
	return len;
}

char *acl_decode(struct acl_parser *p, struct mosaic_slice bytes)
{
	/* UTF-16 starts with a byte-order mark or with an ASCII character. */
	uint32_t first = bytes.len >= 2 ? utf16_unit(bytes.ptr, true) : 0x2020;
	bool is_big_endian = first == 0xfeff || first < 0x100;
	bool is_utf16 = is_big_endian || first == 0xfffe || (first & 0xff) == 0;
	char *text = acl_parser_alloc(p, (is_utf16 ? bytes.len / 2 * 3 : bytes.len) + 2);
	size_t len = bytes.len;
	if (!text)
		return NULL;
	if (is_utf16)
		len = from_utf16(bytes, is_big_endian, text);
	else if (len > 0)
		memcpy(text, bytes.ptr, len);
	size_t valid = acl_utf8_prefix((const uint8_t *)text, len);
	if (valid == len)
		return strncmp(text, "\xef\xbb\xbf", 3) == 0 ? text + 3 : text;
	struct acl_position at = { .line = 1 };
	for (size_t i = 0; i < valid; i++)
		at.line += text[i] == '\n';
	acl_fail(p, at, "the text is neither valid UTF-8 nor valid UTF-16; save it as UTF-8");
	return NULL;
}
