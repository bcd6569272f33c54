/* Names, literals and the values of properties, and how one is found among many. */
#ifndef SQL92_TEXT_H
#define SQL92_TEXT_H

#include <mosaic/base.h>
#include <stdbool.h>
#include <string.h>

#define ALWAYS_INLINE inline __attribute__((always_inline))
#define NOINLINE __attribute__((noinline))

enum reading { UNREAD, IS_NUMBER, IS_NO_NUMBER };

/* It remembers the numbers that it was read as. */
struct text {
	struct mosaic_slice bytes; /* ptr NULL: the message has no such property */
	uint64_t key;              /* of a sorted text: sql_text_key() */
	enum reading as_integer, as_double;
	int64_t integer;
	double real;
};

/* Most texts are short. Of two with the same length, up to 8 bytes, the key says whether they are
 * the same, for less than a call of memcmp costs. */
static inline uint64_t sql_text_key(struct mosaic_slice t)
{
	uint32_t first, last;
	if (t.len == 0)
		return 0;
	if (t.len < sizeof(first))
		return (uint64_t)(t.ptr[0] << 16 | t.ptr[t.len / 2] << 8 | t.ptr[t.len - 1]);
	memcpy(&first, t.ptr, sizeof(first));
	memcpy(&last, t.ptr + t.len - sizeof(last), sizeof(last));
	return (uint64_t)first << 32 | last;
}

/* Whether a sorted text stands there, where there are enough bytes for it. */
static inline bool sql_text_is(const struct text *t, const uint8_t *bytes)
{
	size_t len = t->bytes.len;
	return sql_text_key((struct mosaic_slice){ bytes, len }) == t->key &&
	       (len <= sizeof(t->key) || memcmp(bytes, t->bytes.ptr, len) == 0);
}

/* The order of sorted texts, which is not that of the alphabet. */
static inline int sql_text_compare(const struct text *a, const struct text *b)
{
	size_t len = a->bytes.len;
	if (a->key != b->key)
		return a->key < b->key ? -1 : 1;
	if (len != b->bytes.len)
		return len < b->bytes.len ? -1 : 1;
	return len <= sizeof(a->key) ? 0 : memcmp(a->bytes.ptr, b->bytes.ptr, len);
}

void sql_texts_sort(struct text *texts, uint32_t n);

/* The index among sorted texts; n if it is none of them. */
static ALWAYS_INLINE uint32_t sql_texts_find(const struct text *texts, uint32_t n,
					     struct mosaic_slice bytes)
{
	struct text wanted = { .bytes = bytes, .key = sql_text_key(bytes) };
	for (uint32_t low = 0, high = n; low < high;) {
		uint32_t middle = (low + high) / 2;
		int order = sql_text_compare(&wanted, &texts[middle]);
		if (order == 0)
			return middle;
		if (order < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return n;
}

#endif
