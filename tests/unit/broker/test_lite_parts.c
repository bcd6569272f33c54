/* A snapshot of lite topics that is stored in several files (state/state_parts.h). */
#include "state/state_priv.h"
#include "lite_index_rig.h"

#define TOPICS 5000 /* several steps of the snapshot; each step becomes a part */

/* The store, with a count of the snapshot's files. */
static struct {
	struct mosaic_store_ops ops;
	int n_saves, fails_from;
	uint64_t largest;
} files;

static int32_t save_file(struct mosaic_store *store, struct mosaic_doc *doc)
{
	if (strstr(doc->name, "lite.state")) {
		files.largest = doc->len > files.largest ? doc->len : files.largest;
		if (files.n_saves++ >= files.fails_from)
			return MOSAIC_E_IO;
	}
	return w.r.store_ops->doc_save(store, doc);
}

static void saved(struct state *s, int status)
{
	(void)s;
	w.r.status = status;
}

/* Saves a snapshot on a disk that fails after `n_files`. Returns the status. */
static int save_until(int n_files)
{
	files.ops = *w.r.store_ops;
	files.ops.doc_save = save_file;
	files.n_saves = 0;
	files.fails_from = n_files;
	w.r.log->bytes.ops = &files.ops;
	lite_state(w.lite)->parts.part_bytes = 1000;
	w.r.status = MOSAIC_PENDING;
	state_save(lite_state(w.lite), saved);
	fake_host_run(&w.r.host);
	return w.r.status;
}

/* Adds a message, and saves a snapshot. Returns the log offset of the snapshot. */
static uint64_t send_and_save(void)
{
	send_to("counter", 1);
	assert_int_equal(save_until(INT32_MAX), 0);
	return lite_state(w.lite)->saved_at;
}

static void overwrite(const char *name, struct mosaic_slice content)
{
	struct mosaic_doc doc = { .req = { .done = rig_done, .data = &w.r },
				  .name = name,
				  .content = content.ptr,
				  .len = content.len };
	assert_true(w.r.store_ops->doc_save(w.r.store, &doc) >= 0);
	fake_host_run(&w.r.host);
}

static bool has_content(const char *name)
{
	struct mosaic_doc doc = { .req = { .done = rig_done, .data = &w.r }, .name = name };
	assert_true(log_doc_load(w.r.log, &doc) >= 0);
	fake_host_run(&w.r.host);
	if (doc.req.status == 0)
		log_doc_release(w.r.log, &doc);
	return doc.req.status == 0;
}

static int begin_many(void **state)
{
	begin(state);
	for (int i = 0; i < TOPICS; i++)
		send_to(NAME(i), 1);
	return 0;
}

static void assert_complete(int n_counted)
{
	assert_int_equal(lite_stats(w.lite).topics, TOPICS + 1);
	assert_int_equal(read_all("counter"), n_counted);
	for (int i = 0; i < TOPICS; i += 7)
		assert_int_equal(read_all(NAME(i)), 1);
}

static void assert_backup_was_loaded(void)
{
	assert_true(fake_host_logged(&w.r.host, "name=config/lite.state text"));
	assert_false(fake_host_logged(&w.r.host, "name=config/lite.state.bak"));
	assert_true(lite_state(w.lite)->has_document);
}

static void no_file_holds_much_of_the_snapshot(void **state)
{
	(void)state;
	uint64_t at = send_and_save(), bytes = lite_state(w.lite)->saved_bytes;
	assert_true(files.largest < bytes / 3);
	crash(MOSAIC_CRASH_POWER, 1);
	assert_false(fake_host_logged(&w.r.host, "state_not_loaded"));
	assert_int_equal(lite_state(w.lite)->saved_at, at);
	assert_int_equal(lite_state(w.lite)->saved_bytes, bytes);
	assert_complete(1);
}

static void a_missing_or_damaged_part_gives_way_to_the_backup(void **state)
{
	(void)state;
	for (int i = 0; i < 2; i++) {
		char name[32];
		send_and_save();
		send_and_save();
		snprintf(name, sizeof(name), "config/lite.state.%u.2",
			 lite_state(w.lite)->parts.set);
		assert_true(has_content(name));
		/* The content is a valid lite topic of an unlisted parent. */
		overwrite(name, i == 0 ? slice_str("") : slice("\1\2x\1\0\0\0\0", 8));
		kill_broker();
		assert_backup_was_loaded();
		assert_complete(2 * i + 2);
	}
}

static void an_interrupted_save_spares_the_snapshot_and_its_backup(void **state)
{
	(void)state;
	send_and_save();
	int n_files = files.n_saves, n_counted = 1;
	for (int n = 0; n < n_files; n++, n_counted += 3) {
		send_and_save();
		uint64_t at = send_and_save();
		kill_broker();
		send_to("counter", 1);
		assert_int_equal(save_until(n), MOSAIC_E_IO);
		kill_broker();
		assert_int_equal(lite_state(w.lite)->saved_at, at);
		assert_false(fake_host_logged(&w.r.host, "state_not_loaded"));
		overwrite("config/lite.state", slice_str("damaged"));
		kill_broker();
		assert_backup_was_loaded();
		assert_complete(n_counted + 3);
	}
}

static void a_failed_save_is_repeated(void **state)
{
	(void)state;
	send_to("counter", 1);
	assert_int_equal(save_until(1), MOSAIC_E_IO);
	files.fails_from = INT32_MAX;
	wait_ms(2000);
	kill_broker();
	assert_true(lite_state(w.lite)->has_document);
	assert_complete(1);
}

static void parts_are_emptied_when_the_snapshot_has_shrunk(void **state)
{
	static const char *const names[] = { "config/lite.state.0.3", "config/lite.state.1.0",
					     "config/lite.state.2.1" };
	(void)state;
	for (int set = 0; set < STATE_PART_SETS; set++)
		send_and_save();
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		assert_true(has_content(names[i]));
	delete_topic("P");
	set_topic("P", "+message.type=LITE");
	wait_ms(1000);
	for (int set = 0; set < STATE_PART_SETS; set++) {
		send_and_save();
		kill_broker();
	}
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		assert_false(has_content(names[i]));
	assert_int_equal(read_all("counter"), STATE_PART_SETS);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, begin_many, end)
	const struct CMUnitTest tests[] = {
		CASE(no_file_holds_much_of_the_snapshot),
		CASE(a_missing_or_damaged_part_gives_way_to_the_backup),
		CASE(an_interrupted_save_spares_the_snapshot_and_its_backup),
		CASE(a_failed_save_is_repeated),
		CASE(parts_are_emptied_when_the_snapshot_has_shrunk),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
