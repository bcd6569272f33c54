/*
 * Examines text 16 bytes at a time with SSE2, which every x86-64 processor has. Other processors
 * use the functions that end in _scalar, which examine 8 bytes at a time in a little-endian word.
 * No function reads outside the given range.
 */
#ifndef WIRE_SCAN_H
#define WIRE_SCAN_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#ifdef __SSE2__
#include <emmintrin.h>
#endif

#define SCAN_ONES UINT64_C(0x0101010101010101)

static inline uint64_t scan_word(const uint8_t *p)
{
	uint64_t word;
	memcpy(&word, p, sizeof(word));
	return word;
}

/* Sets the top bit of the first byte that equals `byte`. Later bytes may be marked wrongly. */
static inline uint64_t scan_word_equal(uint64_t word, uint8_t byte)
{
	uint64_t x = word ^ SCAN_ONES * byte;
	return (x - SCAN_ONES) & ~x & SCAN_ONES * 0x80;
}

static inline size_t scan_either_scalar(const uint8_t *p, size_t len, uint8_t a, uint8_t b)
{
	size_t at = 0;
	for (; len - at >= 8; at += 8) {
		uint64_t word = scan_word(p + at);
		uint64_t found = scan_word_equal(word, a) | scan_word_equal(word, b);
		if (found != 0)
			return at + (unsigned)__builtin_ctzll(found) / 8;
	}
	while (at < len && p[at] != a && p[at] != b)
		at++;
	return at;
}

#ifdef __SSE2__
/* Returns one bit for each of 16 bytes, which is set if the byte equals `a` or `b`. */
static inline unsigned scan_block(const uint8_t *p, uint8_t a, uint8_t b)
{
	__m128i block = _mm_loadu_si128((const void *)p);
	__m128i is_a = _mm_cmpeq_epi8(block, _mm_set1_epi8((char)a));
	__m128i is_b = _mm_cmpeq_epi8(block, _mm_set1_epi8((char)b));
	return (unsigned)_mm_movemask_epi8(_mm_or_si128(is_a, is_b));
}
#endif

/* Returns the index of the first byte from `at` on that equals `a` or `b`, or `len` if there is
 * none. The bytes before `at` must be readable, because the last block may overlap them. */
static inline size_t scan_either_from(const uint8_t *p, size_t at, size_t len, uint8_t a, uint8_t b)
{
#ifdef __SSE2__
	for (; len - at >= 16; at += 16) {
		unsigned found = scan_block(p + at, a, b);
		if (found != 0)
			return at + (unsigned)__builtin_ctz(found);
	}
	if (len >= 16) {
		unsigned found = scan_block(p + len - 16, a, b) | 1U << 16;
		return at + (unsigned)__builtin_ctz(found >> (16 - (len - at)));
	}
#endif
	return at + scan_either_scalar(p + at, len - at, a, b);
}

static inline size_t scan_either(const uint8_t *p, size_t len, uint8_t a, uint8_t b)
{
	return scan_either_from(p, 0, len, a, b);
}

/* A cheaper search for callers that can do without the end of their text. Examines the blocks of 16
 * bytes that start no later than `last`. Returns the first `a` or `b` in them, or NULL. */
static inline uint8_t *scan_blocks(uint8_t *p, const uint8_t *last, uint8_t a, uint8_t b)
{
	for (; p <= last; p += 16) {
#ifdef __SSE2__
		unsigned found = scan_block(p, a, b);
		if (__builtin_expect(found != 0, 1))
			return p + (unsigned)__builtin_ctz(found);
#else
		size_t at = scan_either_scalar(p, 16, a, b);
		if (at < 16)
			return p + at;
#endif
	}
	return NULL;
}

static inline bool scan_is_plain_scalar(uint64_t word)
{
	uint64_t below_blank = (word - SCAN_ONES * 0x20) & ~word;
	uint64_t from_delete = (word + SCAN_ONES) | word;
	return (((below_blank | from_delete) & SCAN_ONES * 0x80) | scan_word_equal(word, '"') |
		scan_word_equal(word, '\\')) == 0;
}

/* Returns true if both words hold only printable ASCII without double quotes and backslashes. */
static inline bool scan_are_plain(uint64_t first, uint64_t second)
{
#ifdef __SSE2__
	__m128i block = _mm_set_epi64x((long long)second, (long long)first);
	/* Adding 1 makes 0x7F negative, so one signed comparison checks both ends of the range. */
	__m128i is_printable =
		_mm_cmpgt_epi8(_mm_add_epi8(block, _mm_set1_epi8(1)), _mm_set1_epi8(' '));
	__m128i is_special = _mm_or_si128(_mm_cmpeq_epi8(block, _mm_set1_epi8('"')),
					  _mm_cmpeq_epi8(block, _mm_set1_epi8('\\')));
	return _mm_movemask_epi8(_mm_andnot_si128(is_special, is_printable)) == 0xFFFF;
#else
	return scan_is_plain_scalar(first) && scan_is_plain_scalar(second);
#endif
}

/* Does the work of scan_copy_plain() for the `width` bytes at index `a` and those at index `b`. */
static inline bool scan_copy_two(uint8_t *out, const uint8_t *p, size_t a, size_t b, size_t width)
{
	uint64_t first = SCAN_ONES * ' ', second = SCAN_ONES * ' ';
	memcpy(&first, p + a, width);
	memcpy(&second, p + b, width);
	if (out) {
		memcpy(out + a, &first, width);
		memcpy(out + b, &second, width);
	}
	return scan_are_plain(first, second);
}

/* Returns true if the text has at least 4 bytes and needs no escapes. The text is then copied to
 * `out`, unless that is NULL. Overlapping pieces avoid a byte loop. */
static inline bool scan_copy_plain(uint8_t *out, const uint8_t *p, size_t len)
{
	if (len < 4)
		return false;
	if (len < 8)
		return scan_copy_two(out, p, 0, len - 4, 4);
	size_t at = 0;
	for (; len - at > 16; at += 16)
		if (!scan_copy_two(out, p, at, at + 8, 8))
			return false;
	return scan_copy_two(out, p, len >= 16 ? len - 16 : 0, len - 8, 8);
}

#endif
