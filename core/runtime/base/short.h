/*
 * Copies and compares short byte strings inline. Most names and values in a request have a few
 * bytes, and a call into libc costs more than the work. No function touches a byte outside its
 * range: the first and the last word of a string overlap instead.
 */
#ifndef BASE_SHORT_H
#define BASE_SHORT_H

#include "base/bytes.h"
#include <stdbool.h>

/* Requires width <= len <= 2 * width. Reads everything before it writes. */
static inline void short_move_ends(uint8_t *out, const uint8_t *in, size_t len, size_t width)
{
	uint8_t first[16], last[16];
	memcpy(first, in, width);
	memcpy(last, in + len - width, width);
	memcpy(out, first, width);
	memcpy(out + len - width, last, width);
}

/* As memmove(), but `in` may be NULL if `len` is 0. Returns the end of the copy. */
__attribute__((always_inline)) static inline uint8_t *short_move(uint8_t *out, const uint8_t *in,
								 size_t len)
{
	if (len >= 8) {
		if (len <= 16)
			short_move_ends(out, in, len, 8);
		else if (len <= 32)
			short_move_ends(out, in, len, 16);
		else
			memmove(out, in, len);
	} else if (len >= 4) {
		short_move_ends(out, in, len, 4);
	} else if (len >= 2) {
		short_move_ends(out, in, len, 2);
	} else if (len == 1) {
		*out = *in;
	}
	return out + len;
}

/* Returns up to 8 bytes as a big-endian number. */
static inline uint64_t short_word(const uint8_t *p, size_t len)
{
	if (len >= 4)
		return (uint64_t)get_be32(p) << 8 * (len - 4) | get_be32(p + len - 4);
	if (len >= 2)
		return (uint64_t)get_be16(p) << 8 * (len - 2) | get_be16(p + len - 2);
	return len == 1 ? *p : 0;
}

/* Requires width <= len <= 2 * width. */
static inline bool short_ends_equal(const uint8_t *a, const uint8_t *b, size_t len, size_t width)
{
	return memcmp(a, b, width) == 0 && memcmp(a + len - width, b + len - width, width) == 0;
}

__attribute__((always_inline)) static inline bool short_equal(const uint8_t *a, const uint8_t *b,
							      size_t len)
{
	if (len < 4)
		return short_word(a, len) == short_word(b, len);
	if (len <= 8)
		return short_ends_equal(a, b, len, 4);
	for (size_t at = 0; at < len - 8; at += 8)
		if (memcmp(a + at, b + at, 8) != 0)
			return false;
	return memcmp(a + len - 8, b + len - 8, 8) == 0;
}

#endif
