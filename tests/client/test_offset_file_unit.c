/* The offset files of broadcasting groups: letter case, and the C++ client's format. */
#include "base/err.h"
#include "consumer/cpp_offsets.h"
#include "consumer/offset_file.h"
#include "support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

static bool ignores_case;

int __real_access(const char *path, int mode);
int __wrap_access(const char *path, int mode);

int __wrap_access(const char *path, int mode)
{
	return ignores_case ? 0 : __real_access(path, mode);
}

static void the_second_name_is_refused_only_if_case_is_ignored(void **state)
{
	struct mosaic_error error = ERR_INIT;
	struct offset_file *first, *second, *late;
	char dir[SCRATCH_MAX];
	(void)state;
	scratch_make_fast(dir, "offsets");
	assert_int_equal(offset_file_open(dir, "Cache", &first, &error), 0);
	assert_int_equal(offset_file_open(dir, "cache", &second, &error), 0);
	offset_file_put(first, "T", 1);
	offset_file_put(second, "T", 2);
	ignores_case = true;
	assert_int_equal(offset_file_write(first, &error), 0);
	assert_int_equal(offset_file_write(second, &error), MOSAIC_E_INVAL);
	assert_int_equal(offset_file_open(dir, "CACHE", &late, &error), MOSAIC_E_INVAL);
	assert_non_null(strstr(error.text, "only in letter case"));
	ignores_case = false;
	assert_int_equal(offset_file_write(second, &error), 0);
	offset_file_close(&first);
	offset_file_close(&second);
	scratch_remove(dir);
}

static void an_archive_is_reproduced_and_refused_if_truncated(void **state)
{
	char text[] = "22 serialization::archive 10 0 0 1 0 0 0 "
		      "45 {\"brokerName\":\"a@b\",\"queueId\":11,\"topic\":\"T\"} 7\n";
	struct buf written = BUF_INIT;
	json_t *offsets = cpp_offsets_parse(text);
	(void)state;
	assert_int_equal(json_integer_value(json_object_get(offsets, "T@a@b@11")), 7);
	cpp_offsets_format(offsets, &written);
	assert_string_equal(buf_cstr(&written), text);
	buf_free(&written);
	json_decref(offsets);
	for (size_t len = strlen(text) - 1; len-- > 0;) {
		text[len] = '\0';
		assert_null(cpp_offsets_parse(text));
	}
	offsets = cpp_offsets_parse("22 serialization::archive 12 0 0 0 0");
	assert_non_null(offsets);
	json_decref(offsets);
}

static void writers_of_one_archive_keep_the_offsets_of_other_queues(void **state)
{
	static const char *const keys[] = { "T@a@0", "U@a@0" };
	struct offset_file *files[2];
	char dir[SCRATCH_MAX], path[SCRATCH_MAX + 32];
	int64_t offset = 0;
	(void)state;
	scratch_make_fast(dir, "offsets");
	snprintf(path, sizeof(path), "%s/host/group/offsets.Json", dir);
	for (int i = 0; i < 2; i++)
		assert_int_equal(offset_file_open_cpp(path, &files[i], NULL), 0);
	for (int i = 0; i < 2; i++) {
		offset_file_put(files[i], keys[i], 5 + i);
		assert_int_equal(offset_file_write(files[i], NULL), 0);
		offset_file_close(&files[i]);
	}
	assert_int_equal(offset_file_open_cpp(path, &files[0], NULL), 0);
	for (int i = 0; i < 2; i++) {
		assert_true(offset_file_get(files[0], keys[i], &offset));
		assert_int_equal(offset, 5 + i);
	}
	offset_file_close(&files[0]);
	scratch_remove(dir);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_second_name_is_refused_only_if_case_is_ignored),
		cmocka_unit_test(an_archive_is_reproduced_and_refused_if_truncated),
		cmocka_unit_test(writers_of_one_archive_keep_the_offsets_of_other_queues),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
