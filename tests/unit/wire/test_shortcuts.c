/* Compares the optimized parsers and formatters with simple versions, on seeded random input. */
#include "base/base64.h"
#include "base/buf.h"
#include "base/hash.h"
#include "base/num.h"
#include "base/short.h"
#include "wire/escape.h"
#include "wire/header.h"
#include "wire/props.h"
#include "wire/scan.h"
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define ROUNDS 10000

static uint32_t pick(uint64_t *seed, size_t n)
{
	*seed = *seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
	return (uint32_t)((*seed >> 33) % n);
}

/* The allocation has the exact size, so that AddressSanitizer detects a read beyond the text. */
static uint8_t *exact_copy(const void *bytes, size_t len)
{
	uint8_t *copy = malloc(len > 0 ? len : 1);
	assert_non_null(copy);
	return len > 0 ? memcpy(copy, bytes, len) : copy;
}

/* Returns up to 70 bytes of `usual`, with a random share of bytes from `rare`. */
static uint8_t *random_text(uint64_t *seed, const char *usual, const char *rare, size_t *len)
{
	uint8_t text[70];
	uint32_t rarity = 2 + pick(seed, 40);
	*len = pick(seed, sizeof(text) + 1);
	for (size_t i = 0; i < *len; i++) {
		const char *from = pick(seed, rarity) == 0 ? rare : usual;
		text[i] = (uint8_t)from[pick(seed, strlen(from))];
	}
	return exact_copy(text, *len);
}

static void assert_same_text(struct mosaic_slice a, struct mosaic_slice b)
{
	assert_int_equal(!a.ptr, !b.ptr);
	assert_true(slice_eq(a, b));
}

static void vector_and_scalar_search_find_the_first_match(void **state)
{
	uint64_t seed = 1;
	(void)state;
	for (int round = 0; round < ROUNDS; round++) {
		size_t len, first = 0;
		uint8_t *text = random_text(&seed, "a#]\x80\xa2\xdc\xff\x01", "\"\\", &len);
		while (first < len && text[first] != '"' && text[first] != '\\')
			first++;
		assert_int_equal(scan_either(text, len, '"', '\\'), first);
		assert_int_equal(scan_either_scalar(text, len, '"', '\\'), first);
		if (len >= 16)
			assert_ptr_equal(scan_blocks(text, text + len - 16, '"', '\\'),
					 first < len - len % 16 ? text + first : NULL);
		size_t from = pick(&seed, len + 1);
		assert_int_equal(scan_either_from(text, from, len, '"', '\\'),
				 from + scan_either_scalar(text + from, len - from, '"', '\\'));
		free(text);
	}
}

static void short_text_is_moved_and_compared_as_by_libc(void **state)
{
	uint64_t seed = 10;
	(void)state;
	for (int round = 0; round < ROUNDS; round++) {
		size_t len;
		uint8_t *text = random_text(&seed, "abcdefgh", "\xff", &len);
		uint8_t *copy = exact_copy(text, len);
		size_t n = pick(&seed, len + 1);
		size_t from = pick(&seed, len - n + 1), to = pick(&seed, len - n + 1);
		memmove(text + to, text + from, n);
		assert_ptr_equal(short_move(copy + to, copy + from, n), copy + to + n);
		assert_same_text(slice(copy, len), slice(text, len));
		assert_true(short_equal(copy, text, len));
		if (len > 0) {
			copy[pick(&seed, len)] ^= (uint8_t)(1 << pick(&seed, 8));
			assert_false(short_equal(copy, text, len));
		}
		free(copy);
		free(text);
	}
}

static void every_byte_is_classified_in_every_position(void **state)
{
	(void)state;
	for (unsigned byte = 0; byte < 256; byte++)
		for (size_t at = 0; at < 16; at++) {
			uint8_t text[] = " ~ ~#![]~ ~ 09az";
			bool is_plain = byte >= ' ' && byte <= '~' && byte != '"' && byte != '\\';
			text[at] = (uint8_t)byte;
			assert_int_equal(scan_are_plain(scan_word(text), scan_word(text + 8)),
					 is_plain);
			assert_int_equal(scan_is_plain_scalar(scan_word(text + at / 8 * 8)),
					 is_plain);
		}
}

static void text_is_escaped_as_its_single_bytes_are(void **state)
{
	uint64_t seed = 2;
	(void)state;
	for (int round = 0; round < ROUNDS; round++) {
		size_t len;
		uint8_t expected[6 * 70] = { 0 }, *end = expected;
		uint8_t *text = random_text(&seed, "ab 0~!", "\"\\\n\x01\x1f\x7f\xe4", &len);
		for (size_t i = 0; i < len; i++)
			end = escape_put(end, slice(text + i, 1));
		size_t expected_len = (size_t)(end - expected);
		uint8_t *out = exact_copy(expected, expected_len);
		memset(out, 0, expected_len);
		assert_int_equal(escape_len(slice(text, len)), expected_len);
		assert_ptr_equal(escape_put(out, slice(text, len)), out + expected_len);
		assert_same_text(slice(out, expected_len), slice(expected, expected_len));
		free(out);
		free(text);
	}
}

static void numbers_are_parsed_as_by_strtoll(void **state)
{
	static const char *const starts[] = { "", "-", "+", "0000", "92233720368547758",
					      "-92233720368547758", "184467440737095516" };
	uint64_t seed = 3;
	(void)state;
	for (int round = 0; round < ROUNDS; round++) {
		char text[64], *end;
		const char *start = starts[pick(&seed, ARRAY_LEN(starts))];
		int len = snprintf(text, sizeof(text), "%s", start);
		for (uint32_t n = pick(&seed, pick(&seed, 2) ? 4 : 23); n > 0; n--)
			text[len++] = "000123456789/:-"[pick(&seed, pick(&seed, 20) ? 12 : 15)];
		text[len] = '\0';
		errno = 0;
		int64_t expected = strtoll(text, &end, 10), value = 0;
		bool is_valid = errno == 0 && end != text && *end == '\0';
		assert_int_equal(num_parse_i64(slice_str(text), &value) == 0, is_valid);
		assert_true(value == (is_valid ? expected : 0));
	}
}

static void numbers_are_formatted_as_by_printf(void **state)
{
	uint64_t seed = 4;
	(void)state;
	for (int round = 0; round < ROUNDS; round++) {
		char expected[24];
		uint8_t text[24] = { 0 }, bytes[11];
		uint64_t value = 1;
		for (uint32_t n = pick(&seed, 19); n > 0; n--)
			value *= 10;
		value = round % 2 ? value - pick(&seed, 2) : seed >> round % 64;
		value = pick(&seed, 2) ? value : 0 - value;
		int len = snprintf(expected, sizeof(expected), "%" PRId64, (int64_t)value);
		assert_int_equal(num_format_i64(text, (int64_t)value), len);
		assert_string_equal((const char *)text, expected);

		size_t n_bytes = 1 + pick(&seed, sizeof(bytes));
		for (size_t i = 0; i < n_bytes; i++) {
			bytes[i] = (uint8_t)pick(&seed, 256);
			snprintf(expected + 2 * i, 3, "%02X", bytes[i]);
		}
		memset(text, 0, sizeof(text));
		num_format_hex(text, bytes, n_bytes);
		assert_string_equal((const char *)text, expected);
	}
}

/* The formatter converts the two halves of 8 digits separately. */
static void every_group_of_four_digits_is_formatted_and_parsed(void **state)
{
	(void)state;
	for (int64_t half = 0; half < 10000; half++) {
		char expected[24];
		uint8_t text[24];
		int64_t value = half * 10000 + 9999 - half, parsed;
		size_t len = (size_t)snprintf(expected, sizeof(expected), "%" PRId64, value);
		assert_same_text(slice(text, num_format_i64(text, value)), slice(expected, len));
		assert_int_equal(num_parse_i64(slice(text, len), &parsed), 0);
		assert_int_equal(parsed, value);
	}
}

static void text_is_hashed_as_its_single_characters_are(void **state)
{
	uint64_t seed = 7;
	(void)state;
	for (int round = 0; round < ROUNDS; round++) {
		size_t len;
		uint8_t *text = random_text(&seed, "aZ0\x7f", "\xff", &len);
		uint32_t expected = 5;
		for (size_t i = 0; i < len; i++)
			expected = 31 * expected + (text[i] == 0xFF ? 0xFFFD : text[i]);
		assert_int_equal(hash_java_more(5, slice(text, len)), (int32_t)expected);
		free(text);
	}
}

static void properties_are_split_as_by_a_byte_loop(void **state)
{
	uint64_t seed = 5;
	(void)state;
	for (int round = 0; round < ROUNDS; round++) {
		size_t len;
		uint8_t *text = random_text(&seed, "aB\x03\x81", "\x01\x02", &len);
		struct props_iter it = props_iter(slice(text, len));
		struct mosaic_slice name, value;
		for (size_t start = 0, end; start < len; start = end + 1) {
			size_t separator = start;
			for (end = start; end < len && text[end] != 2;)
				end++;
			while (separator < end && text[separator] != 1)
				separator++;
			if (separator == start || separator + 1 >= end)
				continue;
			assert_true(props_next(&it, &name, &value));
			assert_same_text(name, slice(text + start, separator - start));
			assert_same_text(value, slice(text + separator + 1, end - separator - 1));
		}
		assert_false(props_next(&it, &name, &value));
		free(text);
	}
}

static void a_property_is_found_as_by_iteration(void **state)
{
	static const char *const names[] = { "a", "aa", "aB", "", "a\1a", "a\2a" };
	uint64_t seed = 8;
	(void)state;
	for (int round = 0; round < ROUNDS; round++) {
		size_t len;
		uint8_t *text = random_text(&seed, "aaa\x01\x02", "B", &len);
		const char *wanted = names[pick(&seed, ARRAY_LEN(names))];
		struct props_iter it = props_iter(slice(text, len));
		struct mosaic_slice name, value, last = slice(NULL, 0);
		while (props_next(&it, &name, &value))
			last = slice_is(name, wanted) ? value : last;
		assert_same_text(props_find(slice(text, len), wanted), last);
		free(text);
	}
}

static void well_known_names_do_not_share_a_bit(void **state)
{
	uint64_t bits = 0;
	(void)state;
	for (uint32_t i = 0; i < prop_n_keys; i++)
		bits |= prop_key_bit(prop_keys[i]);
	assert_int_equal(__builtin_popcountll(bits), prop_n_keys);
}

static void base64_is_encoded_as_bit_by_bit(void **state)
{
	static const char digits[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
	uint64_t seed = 9;
	(void)state;
	for (int round = 0; round < ROUNDS / 10; round++) {
		size_t len;
		uint8_t *text = random_text(&seed, "a 7\xff\x80\xfb\x3e", "\x01", &len);
		struct buf out = BUF_INIT;
		(void)buf_room(&out, 1);
		base64_encode(slice(text, len), &out);
		assert_int_equal(out.len, (len + 2) / 3 * 4);
		for (size_t i = 0; i < out.len; i++) {
			unsigned digit = 0;
			for (size_t bit = 6 * i; bit < 6 * i + 6; bit++)
				digit = 2 * digit +
					(bit < 8 * len && (text[bit / 8] << bit % 8 & 0x80));
			assert_int_equal(out.data[i], 6 * i < 8 * len ? digits[digit] : '=');
		}
		buf_free(&out);
		free(text);
	}
}

/* The two columns mean the same, but the decoder has no shortcut for the second. */
static void put_json_string(uint64_t *seed, struct buf json[2])
{
	static const char *const pieces[][2] = {
		{ "a", "a" },           { "a longer piece of text", "a longer piece of text" },
		{ ":", ":" },           { ",", "," },
		{ "'", "'" },           { "\\\"", "\\\"" },
		{ "\\\\", "\\\\" },     { "\\\",\\\"", "\\\",\\\"" },
		{ "\\u0001", "\\x01" }, { "\\u0009", "\\x09" },
		{ "\\u0000", "\\x00" }, { "\\u000a", "\\x0a" },
		{ "\\u0012", "\\x12" }, { "\\u000:", "\\x0:" },
		{ "\\u000/", "\\x0/" },
	};
	uint32_t n_kinds = pick(seed, 4) ? 5 : ARRAY_LEN(pieces) - (pick(seed, 20) ? 2 : 0);
	const char *quote = pick(seed, 30) ? "\"" : "'";
	for (int i = 0; i < 2; i++)
		buf_append_str(&json[i], quote);
	for (uint32_t n = pick(seed, 4); n > 0; n--) {
		const char *const *piece = pieces[pick(seed, n_kinds)];
		for (int i = 0; i < 2 && piece[0][0] != quote[0]; i++)
			buf_append_str(&json[i], piece[i]);
	}
	for (int i = 0; i < 2; i++)
		buf_append_str(&json[i], quote);
}

static void put_json_syntax(struct buf json[2], const char *syntax)
{
	buf_append_str(&json[0], syntax);
	buf_printf(&json[1], " %s ", syntax);
}

static void put_json_member(uint64_t *seed, struct buf json[2])
{
	static const char *const keys[] = { "code",     "flag",  "opaque", "version",
					    "language", "codes", "serializeTypeCurrentRPC" };
	static const char *const values[] = { "0",        "999999999", "2147483647", "-5",
					      "\"12\"",   "null",      "\"JAVA\"",   "\"JSON\"",
					      "310",      "2147483648",
					      "18446744073709551617", "00000000001", "\"cPP\"",
					      "\"G\\u004f\"", "\"9\"", "'GO'" };
	const char *key = keys[pick(seed, ARRAY_LEN(keys))];
	const char *value = values[pick(seed, ARRAY_LEN(values))];
	buf_printf(&json[0], "\"%s\":%s,", key, value);
	buf_printf(&json[1], "\"%s\" : %s , ", key, value);
}

static void put_json_header(uint64_t *seed, struct buf json[2])
{
	static const char *const commas[] = { ",,", "", ":" };
	static const char *const ends[] = { "}}", ",}}", "} }", "}", "", ",\"" };
	uint32_t n_fields = pick(seed, 20) ? pick(seed, 8) : HEADER_MAX_FIELDS - 1 + pick(seed, 3);
	put_json_syntax(json, "{");
	for (uint32_t n = pick(seed, 4); n > 0; n--)
		put_json_member(seed, json);
	put_json_syntax(json, "\"extFields\":{");
	for (uint32_t i = 0; i < n_fields; i++) {
		if (i > 0)
			put_json_syntax(json, pick(seed, 200) ? "," : commas[pick(seed, 3)]);
		put_json_string(seed, json);
		put_json_syntax(json, pick(seed, 400) ? ":" : ",");
		if (pick(seed, 10))
			put_json_string(seed, json);
		else
			put_json_syntax(json, pick(seed, 2) ? "null" : "12");
	}
	put_json_syntax(json, ends[pick(seed, ARRAY_LEN(ends))]);
}

static void compact_headers_decode_as_headers_with_blanks_do(void **state)
{
	uint64_t seed = 6;
	int n_valid = 0;
	(void)state;
	for (int round = 0; round < ROUNDS / 2; round++) {
		struct buf json[2] = { BUF_INIT, BUF_INIT };
		struct header h[2];
		uint8_t *bytes[2];
		int rc[2];
		put_json_header(&seed, json);
		for (int i = 0; i < 2; i++) {
			bytes[i] = exact_copy(json[i].data, json[i].len);
			rc[i] = header_decode(bytes[i], (uint32_t)json[i].len, SERIALIZE_JSON,
					      &h[i]);
			buf_free(&json[i]);
		}
		assert_int_equal(rc[0], rc[1]);
		assert_memory_equal(&h[0], &h[1], offsetof(struct header, n_fields));
		assert_int_equal(h[0].n_fields, h[1].n_fields);
		for (uint32_t i = 0; rc[0] == 0 && i < h[0].n_fields; i++) {
			assert_same_text(h[0].fields[i].key, h[1].fields[i].key);
			assert_same_text(h[0].fields[i].value, h[1].fields[i].value);
		}
		n_valid += rc[0] == 0;
		free(bytes[0]);
		free(bytes[1]);
	}
	assert_in_range(n_valid, ROUNDS / 8, ROUNDS / 3);
}

static void no_header_is_read_beyond_its_end(void **state)
{
	static const char json[] = "{\"code\":1,\"extFields\":{\"a\":\"1\",\"fifteen letters\":"
				   "\"2\",\"b\":\"fifteen letters\",\"c\":\"\\u0001\"},\"flag\":0,"
				   "\"language\":\"GO\",\"opaque\":1234567890}";
	size_t page = (size_t)sysconf(_SC_PAGESIZE);
	uint8_t *memory = mmap(NULL, 2 * page, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	struct header h;
	int rc = -1;
	(void)state;
	assert_int_equal(mprotect(memory, page, PROT_READ | PROT_WRITE), 0);
	for (uint32_t len = 1; len < sizeof(json); len++) {
		uint8_t *bytes = memcpy(memory + page - len, json, len);
		bytes[len - 1] = '}'; /* any other end is refused at once */
		rc = header_decode(bytes, len, SERIALIZE_JSON, &h);
	}
	assert_int_equal(rc, 0);
	assert_int_equal(munmap(memory, 2 * page), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(vector_and_scalar_search_find_the_first_match),
		cmocka_unit_test(short_text_is_moved_and_compared_as_by_libc),
		cmocka_unit_test(every_byte_is_classified_in_every_position),
		cmocka_unit_test(text_is_escaped_as_its_single_bytes_are),
		cmocka_unit_test(numbers_are_parsed_as_by_strtoll),
		cmocka_unit_test(numbers_are_formatted_as_by_printf),
		cmocka_unit_test(every_group_of_four_digits_is_formatted_and_parsed),
		cmocka_unit_test(text_is_hashed_as_its_single_characters_are),
		cmocka_unit_test(properties_are_split_as_by_a_byte_loop),
		cmocka_unit_test(a_property_is_found_as_by_iteration),
		cmocka_unit_test(well_known_names_do_not_share_a_bit),
		cmocka_unit_test(base64_is_encoded_as_bit_by_bit),
		cmocka_unit_test(compact_headers_decode_as_headers_with_blanks_do),
		cmocka_unit_test(no_header_is_read_beyond_its_end),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
