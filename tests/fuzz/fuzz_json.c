/* json_read accepts what jansson accepts and gives the same; jansson can write all of it. */
#include "fuzz/fuzz.h"
#include "wire/json.h"

/* 3.0 is 3 to us, and 3.0 to jansson. */
static json_t *with_whole_numbers(const json_t *v)
{
	double x = json_real_value(v);
	if (json_is_real(v) && x >= -9e15 && x <= 9e15 && x == (double)(int64_t)x)
		return json_integer((int64_t)x);
	if (!json_is_array(v) && !json_is_object(v))
		return json_copy((json_t *)(uintptr_t)v);
	json_t *copy = json_is_array(v) ? json_array() : json_object(), *item;
	const char *key;
	size_t i, len;
	json_array_foreach(v, i, item) {
		json_array_append_new(copy, with_whole_numbers(item));
	}
	json_object_keylen_foreach((json_t *)(uintptr_t)v, key, len, item) {
		json_object_setn_new_nocheck(copy, key, len, with_whole_numbers(item));
	}
	return copy;
}

static bool are_equal(const json_t *a, const json_t *b)
{
	json_t *whole_a = with_whole_numbers(a), *whole_b = with_whole_numbers(b);
	bool is_equal = json_equal(whole_a, whole_b);
	json_decref(whole_a);
	json_decref(whole_b);
	return is_equal;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t *copy = fuzz_copy(data, size);
	struct mosaic_slice text = slice(copy, size);
	json_t *expected = json_loadb((const char *)data, size, JSON_ALLOW_NUL, NULL);
	json_t *got = json_read(text, NULL);
	if (expected && !fuzz_may_be_refused(data, size)) {
		ASSERT(got);
		ASSERT(are_equal(got, expected));
	}
	ASSERT(!got || json_dumpb(got, NULL, 0, 0) > 0); /* it refuses what is not UTF-8 */
	json_decref(got);
	json_decref(expected);
	free(copy);
	return 0;
}
