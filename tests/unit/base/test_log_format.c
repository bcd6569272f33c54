/* A string argument stays one value of a log line, whatever it contains. */
#include "base/log_format.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>

#define assert_formats(expected, ...)                                                              \
	do {                                                                                       \
		char line[LOG_FIELDS_BYTES];                                                       \
		log_format(line, __VA_ARGS__);                                                     \
		assert_string_equal(line, expected);                                               \
	} while (0)

static void a_value_cannot_add_a_field(void **state)
{
	(void)state;
	assert_formats("n=7 topic=T 100% rate=0.5", "n=%d topic=%s 100%% rate=%.1f", 7, "T", 0.5);
	assert_formats("topic=\"x level=error\" n=7", "topic=%s n=%lld", "x level=error", 7LL);
	assert_formats("topic=\"a b\" group=g", "topic=%.*s group=%s", 3, "a b c", "g");
	assert_formats("why=\"a\\\" b=\\\\\" n=1", "why=\"%s\" n=%u", "a\" b=\\", 1U);
	assert_formats("a=\"\\\"x\\\" b=\\\"y\\\"\"", "a=%s", "\"x\" b=\"y\"");
	assert_formats("a=\"\\\"x\\\\\\\"\"", "a=%s", "\"x\\\"");
}

static void formatted_text_is_not_escaped_again(void **state)
{
	(void)state;
	assert_formats("a=\"x \\\"y\\\"\" b=\"1 2\"", "a=%s b=%s", "\"x \\\"y\\\"\"", "1 2");
	assert_formats("a=1 b=\"c d\" e=\"f g\"", "%s e=%s", "a=1 b=\"c d\"", "f g");
}

static void control_characters_and_invalid_bytes_are_escaped(void **state)
{
	(void)state;
	assert_formats("a=\"\\n\\x1b\\u009b\\u2028\\xff\"", "a=%s",
		       "\n\033\xc2\x9b\xe2\x80\xa8\xff");
	assert_formats("a=gr\xc3\xbcn", "a=%s", "gr\xc3\xbcn");
}

static void a_truncated_value_is_closed(void **state)
{
	char value[2 * LOG_FIELDS_BYTES] = "", line[LOG_FIELDS_BYTES];
	(void)state;
	memset(value, '"', sizeof(value) - 1);
	log_format(line, "a=%s b=%s", value, "x y");
	assert_string_equal(line + strlen(line) - 5, "\\\"\\\"\"");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_value_cannot_add_a_field),
		cmocka_unit_test(formatted_text_is_not_escaped_again),
		cmocka_unit_test(control_characters_and_invalid_bytes_are_escaped),
		cmocka_unit_test(a_truncated_value_is_closed),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
