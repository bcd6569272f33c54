/* Which reign wrote what: the list and its text, as RocketMQ 5.3.3 writes it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

#include "base/err.h"
#include "log/epochs.h"

/* Two epochs as Apache's broker writes them. */
#define TWO "2\n1293851554\n1-0\n2-238\n"

static void it_is_written_as_it_was_read(void **state)
{
	(void)state;
	struct epochs e = { 0 };
	struct buf out = BUF_INIT;
	assert_int_equal(epochs_parse(&e, slice_str(TWO), NULL), 0);
	assert_int_equal(e.n, 2);
	assert_int_equal(e.list[1].number, 2);
	assert_int_equal(e.list[1].start, 238);
	assert_int_equal(e.highest, 2);
	epochs_write(&e, &out);
	assert_string_equal(buf_cstr(&out), TWO);
	epochs_free(&e);
	buf_clear(&out);
	epochs_write(&e, &out);
	assert_int_equal(epochs_parse(&e, buf_slice(&out), NULL), 0);
	assert_int_equal(e.n, 0);
	buf_free(&out);
}

static void any_other_byte_is_noticed(void **state)
{
	(void)state;
	char text[] = TWO;
	struct epochs e = { 0 };
	for (size_t len = 0; len < sizeof(TWO) - 1; len++)
		assert_int_equal(epochs_parse(&e, slice(text, len), NULL), MOSAIC_E_CORRUPT);
	for (size_t i = 0; i < sizeof(TWO) - 1; i++) {
		text[i] ^= 1;
		assert_int_equal(epochs_parse(&e, slice_str(text), NULL), MOSAIC_E_CORRUPT);
		assert_null(e.list);
		text[i] ^= 1;
	}
	/* With a checksum that fits: starts that do not ascend, no int, no number. */
	static const char *const bad[] = {
		"2\n880514136\n1-5\n2-5\n",
		"1\n1965327213\n2147483648-0\n",
		"1\n13196593\nx-0\n",
	};
	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		struct mosaic_error err = ERR_INIT;
		assert_int_equal(epochs_parse(&e, slice_str(bad[i]), &err), MOSAIC_E_CORRUPT);
		assert_non_null(strstr(err.text, "is not a valid epoch"));
	}
}

static void they_ascend_and_those_without_bytes_go(void **state)
{
	(void)state;
	struct epochs e = { 0 };
	assert_int_equal(epochs_add(&e, 0, 0), MOSAIC_E_INVAL);
	for (uint32_t i = 1; i <= 20; i++)
		assert_int_equal(epochs_add(&e, 10 * i, 100 * i), 0);
	assert_int_equal(epochs_add(&e, 200, 3000), MOSAIC_E_INVAL);
	assert_int_equal(epochs_add(&e, 201, 1999), MOSAIC_E_INVAL);
	assert_int_equal(epochs_add(&e, 201, 2000), 0); /* 200 has got nothing */
	assert_int_equal(e.n, 20);
	assert_int_equal(e.list[19].number, 201);
	assert_false(epochs_cut(&e, 2001));
	assert_true(epochs_cut(&e, 1500));
	assert_int_equal(e.n, 14);
	assert_int_equal(e.list[13].start, 1400);
	assert_int_equal(e.highest, 201);
	assert_false(epochs_trim(&e, 199));
	assert_true(epochs_trim(&e, 1250));
	assert_int_equal(e.n, 3);
	assert_int_equal(e.list[0].start, 1200);
	epochs_trim(&e, 5000); /* the last one is what the log's end is of */
	assert_int_equal(e.n, 1);
	epochs_free(&e);
}

/* Two masters that begin at the same place, and a backup that does not know the last one. */
static void two_lives_do_not_take_the_same_number(void **state)
{
	(void)state;
	struct epochs e = { 0 };
	uint64_t random = 1;
	uint32_t n_same = 0, before = 0;
	for (int i = 0; i < 20000; i++) {
		random = random * UINT64_C(6364136223846793005) + 1442695040888963407;
		uint32_t one = epochs_next(&e, random >> 20), other = epochs_next(&e, random >> 40);
		assert_true(one > e.highest && one <= EPOCH_NUMBER_MAX);
		n_same += one == other || one == before;
		before = one;
		e.highest = one;
	}
	assert_true(n_same < 20);
	e.highest = EPOCH_NUMBER_MAX - 1;
	assert_int_equal(epochs_next(&e, random), EPOCH_NUMBER_MAX);
	e.highest = EPOCH_NUMBER_MAX;
	assert_int_equal(epochs_next(&e, random), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(it_is_written_as_it_was_read),
		cmocka_unit_test(any_other_byte_is_noticed),
		cmocka_unit_test(they_ascend_and_those_without_bytes_go),
		cmocka_unit_test(two_lives_do_not_take_the_same_number),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
