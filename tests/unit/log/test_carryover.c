/* A role change keeps the consume queues in memory, unsynced, and recovery reads none of them. */
#include "log_fixture.h"

#define QUEUES 20

static void send_to_all(struct fixture *f, const char *body)
{
	for (int32_t id = 0; id < QUEUES; id++)
		assert_int_equal(fixture_send(f, "A", id, body, NULL), 0);
}

/* Leaves one synced and two unsynced entries in each queue. */
static void close_for_role_change(struct fixture *f, struct carryover *carryover)
{
	fixture_init(f);
	assert_int_equal(fixture_open(f), 0);
	send_to_all(f, "synced");
	fixture_stop(f, CLEAN);
	assert_int_equal(fixture_open(f), 0);
	send_to_all(f, "kept");
	send_to_all(f, "last");
	log_carry_out(f->log, carryover);
	fixture_stop(f, CLEAN);
	assert_int_equal(fixture_disk_queue(f, "A", 0)->synced, QUEUE_UNIT_BYTES);
	f->carryover = carryover;
}

static void expect_all_messages(struct fixture *f)
{
	for (int32_t id = 0; id < QUEUES; id++) {
		fixture_expect(f, "A", id, 0, "synced");
		fixture_expect(f, "A", id, 1, "kept");
		fixture_expect(f, "A", id, 2, "last");
	}
}

static void recovery_does_not_read_each_kept_queue(void **state)
{
	(void)state;
	struct fixture f;
	struct carryover carryover = { 0 };
	close_for_role_change(&f, &carryover);
	f.disk.fail_read = MOSAIC_E_IO;
	f.disk.fail_read_after = QUEUES - 1;
	assert_int_equal(fixture_open(&f), 0);
	f.disk.fail_read = 0;
	expect_all_messages(&f);
	carryover_clear(&carryover);
	fixture_fini(&f);
}

/* Creates the topic "A" in a log that has records. A broker notes that offset like a deletion. */
static void create_topic_late(struct fixture *f)
{
	fixture_init(f);
	assert_int_equal(fixture_open(f), 0);
	assert_int_equal(fixture_send(f, "B", 0, "earlier", NULL), 0);
	fixture_delete_topic(f, "A");
	send_to_all(f, "kept");
}

/* Changes the role. The opening fails if it needs a read for each queue. */
static void reopen_with_few_reads(struct fixture *f)
{
	struct carryover carryover = { 0 };
	log_carry_out(f->log, &carryover);
	fixture_stop(f, CLEAN);
	f->carryover = &carryover;
	f->disk.fail_read = MOSAIC_E_IO;
	f->disk.fail_read_after = QUEUES - 1;
	assert_int_equal(fixture_open(f), 0);
	f->disk.fail_read = 0;
	f->carryover = NULL;
	carryover_clear(&carryover);
}

static void recovery_does_not_search_kept_queues_for_a_deleted_topic(void **state)
{
	(void)state;
	struct fixture f;
	create_topic_late(&f);
	reopen_with_few_reads(&f);
	for (int32_t id = 0; id < QUEUES; id++)
		fixture_expect(&f, "A", id, 0, "kept");
	fixture_fini(&f);
}

static void recovery_does_not_search_kept_queues_that_have_expired(void **state)
{
	(void)state;
	struct fixture f;
	create_topic_late(&f);
	uint64_t begin = (f.end / f.disk.segment_bytes + 2) * f.disk.segment_bytes;
	while (f.end <= begin)
		assert_int_equal(fixture_send(&f, "B", 0, "later", NULL), 0);
	fixture_stop(&f, CLEAN);
	fixture_disk_log(&f)->begin = begin;
	assert_int_equal(fixture_open(&f), 0);
	reopen_with_few_reads(&f);
	for (int32_t id = 0; id < QUEUES; id++) {
		assert_int_equal(fixture_queue(&f, "A", id)->min_offset, 1);
		assert_int_equal(fixture_queue(&f, "A", id)->max_offset, 1);
	}
	fixture_fini(&f);
}

static void recovery_discards_a_kept_queue_of_a_deleted_topic(void **state)
{
	(void)state;
	struct fixture f;
	struct carryover carryover = { 0 };
	close_for_role_change(&f, &carryover);
	deletions_add(&f.deletions, &f.deletions.topics, slice_str("A"), f.end);
	assert_int_equal(fixture_open(&f), 0);
	for (int32_t id = 0; id < QUEUES; id++)
		assert_int_equal(fixture_queue(&f, "A", id)->max_offset, 0);
	carryover_clear(&carryover);
	fixture_fini(&f);
}

static void kept_entries_are_durable_after_the_next_stop(void **state)
{
	(void)state;
	struct fixture f;
	struct carryover carryover = { 0 };
	close_for_role_change(&f, &carryover);
	assert_int_equal(fixture_open(&f), 0);
	assert_int_equal(f.log->checkpoint.file.n_units, QUEUES);
	carryover_clear(&carryover);
	f.carryover = NULL;
	fixture_stop(&f, CLEAN);
	for (int32_t id = 0; id < QUEUES; id++)
		assert_int_equal(fixture_disk_queue(&f, "A", id)->synced, 3 * QUEUE_UNIT_BYTES);
	assert_int_equal(fixture_open(&f), 0);
	expect_all_messages(&f);
	fixture_fini(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(recovery_does_not_read_each_kept_queue),
		cmocka_unit_test(recovery_does_not_search_kept_queues_for_a_deleted_topic),
		cmocka_unit_test(recovery_does_not_search_kept_queues_that_have_expired),
		cmocka_unit_test(recovery_discards_a_kept_queue_of_a_deleted_topic),
		cmocka_unit_test(kept_entries_are_durable_after_the_next_stop),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
