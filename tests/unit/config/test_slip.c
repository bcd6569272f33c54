/* Each mistake that people make in a file of JSON is named where it stands, with what to do. */
#include "config/slip.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

static void assert_slip(const char *text, uint32_t line, uint32_t column, const char *part)
{
	struct slip s = slip_find(slice_str(text));
	if (s.line != line || s.column != column || !s.what || !strstr(s.what, part))
		fail_msg("%s\nwanted %u:%u %s\ngot    %u:%u %s", text, line, column, part, s.line,
			 s.column, s.what ? s.what : "nothing");
}

static void each_mistake_has_its_place_and_its_mend(void **state)
{
	static const struct {
		const char *text;
		uint32_t line, column;
		const char *part;
	} rows[] = {
		{ "{ // mine\n}", 1, 3, "does not allow comments" },
		{ "{\n  \"a\": 1 /* mine */ }", 2, 10, "does not allow comments" },
		{ "{\n# mine\n}", 2, 1, "does not allow comments" },
		{ "{ \"a\": [1, 2,\n ] }", 1, 13, "trailing comma" },
		{ "{ \"a\": 1,\n}", 1, 9, "trailing comma" },
		{ "{ \"a\": 1,, \"b\": 2 }", 1, 10, "unexpected comma" },
		{ "{ 'a': 1 }", 1, 3, "straight double quotes" },
		{ "{ \xe2\x80\x9c" "a\xe2\x80\x9d: 1 }", 1, 3, "straight double quotes" },
		{ "{\xc2\xa0\"a\": 1 }", 1, 2, "non-ASCII whitespace" },
		{ "{ a: 1 }", 1, 3, "double quotes" },
		{ "{ \"a\": broker }", 1, 8, "double quotes" },
		{ "{ \"a\": yes }", 1, 8, "true or false" },
		{ "{ \"a\": 64MiB }", 1, 10, "\"64MiB\"" },
		{ "{ \"a\": 010 }", 1, 8, "leading 0" },
		{ "{ \"a\": 1\n  \"b\": 2 }", 2, 3, "comma or a colon is missing" },
		{ "{ \"a\" = 1 }", 1, 7, "colon" },
		{ "{ \"a\": }", 1, 8, "value is missing" },
		{ "{ \"a\": \"C:\\data\" }", 1, 11, "must be doubled" },
		{ "{ \"a\": \"x\n }", 1, 10, "no closing double quote" },
		{ "{ \"a\": [ 1 }", 1, 12, "does not match" },
		{ "{ \"a\": 1 } }", 1, 12, "no opening bracket" },
		{ "{ \"a\": 1 }\n{}", 2, 1, "after the end" },
		{ "{ \"a\": { \"b\": 1 }", 1, 18, "ends before its last bracket" },
		{ " \n", 2, 1, "is empty" },
		{ "# mine\nbrokerName = broker-a\n", 1, 1, "mosaic convert" },
		{ "roles:\n  - broker\n", 1, 1, "YAML" },
	};
	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		assert_slip(rows[i].text, rows[i].line, rows[i].column, rows[i].part);
}

/* A parser that refuses a text for another reason keeps its own word for it. */
static void nothing_is_found_where_nothing_is_wrong(void **state)
{
	static const char text[] =
		"{ \"a\": [1, -2.5e3, true, null, \"\\u00e4 // # '\"], \"b\": {} }";
	(void)state;
	assert_null(slip_find(slice_str(text)).what);
	assert_null(slip_find(slice_str("[]")).what);
}

static void any_cut_text_ends(void **state)
{
	static const char text[] = "{ \"a\\n\": [1, 64MiB, tr\xe2\x80\x9c /* x */ }, -0 // \\ ";
	(void)state;
	for (size_t from = 0; from < sizeof(text); from++)
		for (size_t n = 0; from + n < sizeof(text); n++) {
			char *copy = malloc(n + 1); /* its end is watched by the sanitizer */
			memcpy(copy, text + from, n);
			slip_find(slice(copy, n));
			free(copy);
		}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_mistake_has_its_place_and_its_mend),
		cmocka_unit_test(nothing_is_found_where_nothing_is_wrong),
		cmocka_unit_test(any_cut_text_ends),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
