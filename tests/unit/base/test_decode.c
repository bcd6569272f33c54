/* Text as editors save it: the same lines, whatever the encoding and the pieces it comes in. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "base/decode.h"
#include <string.h>

#define TEXT "gr\xc3\xbc\xc3\x9f\n\xf0\x9f\x8d\x95"

/* In pieces of so many bytes; gives the fault. */
static const char *feed(struct mosaic_slice in, size_t piece, struct buf *out)
{
	struct decoder d = { .form = DECODE_BEGIN };
	const char *fault = NULL;
	for (size_t at = 0; at < in.len && !fault; at += piece) {
		size_t n = in.len - at < piece ? in.len - at : piece;
		fault = decoder_feed(&d, slice(in.ptr + at, n), false, out);
	}
	return fault ? fault : decoder_feed(&d, slice(NULL, 0), true, out);
}

static void every_encoding_with_a_mark_is_the_same_text(void **state)
{
	static const char little[] = "\xff\xfeg\0r\0\xfc\0\xdf\0\n\0\x3c\xd8\x55\xdf",
			  big[] = "\xfe\xff\0g\0r\0\xfc\0\xdf\0\n\xd8\x3c\xdf\x55";
	const struct mosaic_slice forms[] = { slice_str(TEXT), slice_str("\xef\xbb\xbf" TEXT),
					      slice((const uint8_t *)little, sizeof(little) - 1),
					      slice((const uint8_t *)big, sizeof(big) - 1) };
	(void)state;
	for (size_t i = 0; i < 4; i++)
		for (size_t piece = 1; piece < 20; piece++) {
			struct buf out = BUF_INIT;
			assert_null(feed(forms[i], piece, &out));
			assert_string_equal(buf_cstr(&out), TEXT);
			buf_free(&out);
		}
}

/* What has no mark are bytes, whatever they are; a mark alone is an empty text. */
static void bytes_stay_as_they_are(void **state)
{
	static const char *const texts[] = { "\xff", "\xef\xbb", "\xe9t\xe9", "a", "" };
	struct buf out = BUF_INIT;
	(void)state;
	for (size_t i = 0; i < 5; i++) {
		buf_clear(&out);
		assert_null(feed(slice_str(texts[i]), 1, &out));
		assert_string_equal(buf_cstr(&out), texts[i]);
	}
	buf_clear(&out);
	assert_null(feed(slice_str("\xff\xfe"), 2, &out));
	assert_int_equal(out.len, 0);
	buf_free(&out);
}

static void what_cannot_be_read_is_named(void **state)
{
	static const struct {
		const char *text;
		size_t len;
		const char *fault;
	} cases[] = { { "\xff\xfe\0\0a\0\0\0", 8, "UTF-32" },
		      { "a\0b\0c\0", 6, "without a byte-order mark" },
		      { "\0a\0b", 4, "without a byte-order mark" },
		      { "\xff\xfe" "a", 3, "ends in the middle of a character" },
		      { "\xff\xfe\x55\xdf", 4, "contains invalid UTF-16" },
		      { "\xff\xfe\x3c\xd8" "a\0", 6, "contains invalid UTF-16" } };
	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct buf out = BUF_INIT;
		const char *fault =
			feed(slice((const uint8_t *)cases[i].text, cases[i].len), 100, &out);
		assert_non_null(fault);
		assert_non_null(strstr(fault, cases[i].fault));
		buf_free(&out);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_encoding_with_a_mark_is_the_same_text),
		cmocka_unit_test(bytes_stay_as_they_are),
		cmocka_unit_test(what_cannot_be_read_is_named),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
