#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "lite/slab.h"
#include <string.h>

#define N 20000

static int n_emptied;

static void count_emptied(struct slabs *slabs)
{
	assert_non_null(slabs->empty);
	n_emptied++;
}

static size_t size_of(int i)
{
	return i % 100 == 0 ? (size_t)i + 1 : (size_t)i % 300 + 1;
}

static void assert_bytes(const uint8_t *object, size_t size, int value)
{
	assert_int_equal(object[0], value);
	assert_memory_equal(object, object + 1, size - 1);
}

static void objects_are_zeroed_and_do_not_overlap(void **state)
{
	static uint8_t *objects[N];
	struct slabs slabs = { .emptied = count_emptied };
	(void)state;
	for (int round = 0; round < 2; round++) {
		for (int i = 0; i < N; i += round + 1) {
			slab_free(&slabs, objects[i], size_of(i));
			objects[i] = slab_alloc(&slabs, size_of(i));
			assert_int_equal((uintptr_t)objects[i] % 8, 0);
			assert_bytes(objects[i], size_of(i), 0);
			memset(objects[i], i % 251, size_of(i));
		}
	}
	for (int i = 0; i < N; i++) {
		assert_bytes(objects[i], size_of(i), i % 251);
		slab_free(&slabs, objects[i], size_of(i));
	}
	assert_int_equal(slabs.used_bytes, 0);
	assert_false(slabs_unmap_empty(&slabs, SIZE_MAX));
	slabs_trim(&slabs);
	assert_int_equal(slabs.mapped_bytes, 0);
}

static void empty_slabs_are_unmapped_while_others_are_in_use(void **state)
{
	static void *objects[N];
	struct slabs slabs = { .emptied = count_emptied };
	(void)state;
	n_emptied = 0;
	for (int i = 0; i < N; i++)
		objects[i] = slab_alloc(&slabs, 80);
	assert_int_equal(slabs.used_bytes, N * 80);
	size_t mapped = slabs.mapped_bytes;
	for (int i = 1; i < N; i++)
		slab_free(&slabs, objects[i], 80);
	assert_int_equal(slabs.mapped_bytes, mapped);
	assert_int_equal(n_emptied, mapped > 0); /* AddressSanitizer's build has no slabs */
	assert_false(slabs_unmap_empty(&slabs, SIZE_MAX));
	assert_true(slabs.mapped_bytes <= mapped / 6);
	slab_free(&slabs, objects[0], 80);
	slabs_unmap_empty(&slabs, SIZE_MAX);
	slabs_trim(&slabs);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(objects_are_zeroed_and_do_not_overlap),
		cmocka_unit_test(empty_slabs_are_unmapped_while_others_are_in_use),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
