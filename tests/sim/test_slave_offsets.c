/* The consumer offsets that a slave reports, corrects and returns to its master. */
#include "sim/consumer_scene.h"
#include "sim/failover_scene.h"
#include "sim/fault_scene.h"

/* The group is at offset 2, and every replica has saved that. */
static struct world *with_commit(struct world *w)
{
	create_group(w, A);
	commit_offset(w, A, "2");
	pass_ms(w, 12000);
	return w;
}

static void progress_at_a_slave_does_not_undo_a_reset_that_it_missed(void **state)
{
	struct world *w = with_commit(with_messages(SYNC));
	(void)state;
	part(w, A, B);
	pass_ms(w, 8000);
	commit_offset(w, B, "8");
	stop(w, B);
	heal(w);
	assert_int_equal(reset_offset(w, A, "0"), RES_SUCCESS);
	assert_int_equal(pull_at(w, A, "8"), RES_PULL_OFFSET_MOVED);
	assert_int_equal(pull_at(w, A, "0"), RES_SUCCESS);
	start(w, B);
	pass_ms(w, 5000);
	assert_int_equal(committed_offset(w, A), 0);
	world_destroy(w);
}

static void a_slave_does_not_return_a_lost_reset_as_progress(void **state)
{
	struct world *w = with_commit(trio_with_messages(ASYNC));
	(void)state;
	stop(w, B);
	reject_requests(w, A, REQ_MOSAIC_GET_TABLE_COPY);
	assert_int_equal(reset_offset(w, A, "8"), RES_SUCCESS);
	pass_ms(w, 2000);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	accept_requests();
	stop(w, C);
	start(w, B);
	promote(w, B);
	start(w, C);
	pass_ms(w, 10000);
	assert_int_equal(committed_offset(w, B), 2);
	world_destroy(w);
}

static void a_new_group_trusts_a_consumer_that_has_read_only_at_the_slave(void **state)
{
	struct world *w = world_create_stopped((struct cluster_config){ .copies = COPIES_ASYNC });
	(void)state;
	start(w, NAMESRV);
	start(w, A);
	start(w, B);
	pass_ms(w, 3000); /* only a topic that is created after the first record is checked */
	make_topic(w, A);
	join_as_push_consumer(w, A);
	send_many(w, A, 10);
	pass_ms(w, 2000);
	assert_int_equal(pull_at(w, B, "4"), RES_SUCCESS);
	commit_offset(w, B, "5");
	pass_ms(w, 3000);
	assert_int_equal(pull_at(w, A, "5"), RES_SUCCESS);
	world_destroy(w);
}

/* A cannot tell whether B has published the last records, and served the consumer from them. */
static void a_pull_waits_in_the_hidden_part_of_a_slaves_queue(void **state)
{
	struct world *w = trio_with_messages(SYNC_TWO);
	(void)state;
	recreate_with_10(w);
	stop(w, C);
	for (int i = 0; i < 5; i++)
		send_oneway(w, A, "an order");
	pass_ms(w, 200);
	assert_int_equal(ask(w, A, REQ_UPDATE_BROKER_CONFIG, NULL, "brokerId=3"), RES_SUCCESS);
	pass_ms(w, 500);
	promote(w, B);
	assert_int_equal(lite_pull_at(w, B, "0"), RES_SUCCESS); /* lifts the valid end */
	pass_ms(w, 200);
	crash(w, B, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 8000);
	assert_int_equal(lite_pull_at(w, A, "12"), RES_PULL_NOT_FOUND);
	world_destroy(w);
}

static void a_slave_leaves_messages_that_it_has_deleted_to_its_master(void **state)
{
	struct world *w = with_messages(SYNC);
	(void)state;
	shorten_retention(w, B);
	pass_ms(w, 3000);
	fill_segments(w, A);
	assert_int_equal(lite_pull_at(w, B, "0"), RES_PULL_RETRY_IMMEDIATELY);
	assert_int_equal(lite_pull_at(w, A, "0"), RES_SUCCESS);
	world_destroy(w);
}

/* C keeps the master's tables and offsets, but none of its commit log. */
static void a_slave_that_restarts_in_its_first_copy_reports_no_lowered_offset(void **state)
{
	struct world *w = with_commit(with_messages(ASYNC));
	(void)state;
	start(w, C);
	pass_ms(w, 300);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	crash(w, C, MOSAIC_CRASH_POWER);
	assert_true(stream_cut(member_log(w->members[C]), 0));
	start(w, C);
	assert_int_equal(query_offset(w, C), RES_SYSTEM_ERROR);
	stop(w, C); /* saves the lowered offset, which then fits the log */
	start(w, C);
	assert_int_equal(query_offset(w, C), RES_SYSTEM_ERROR);
	start(w, A);
	pass_ms(w, 5000);
	assert_int_equal(query_offset(w, C), RES_SUCCESS);
	world_destroy(w);
}

/* Without a second slave, B publishes nothing, and so takes no offsets from its polls. */
static void a_new_slave_does_not_claim_that_a_group_has_no_offset(void **state)
{
	struct world *w = world_create(SYNC_TWO);
	(void)state;
	send_oneway(w, A, "an order");
	create_group(w, A);
	commit_offset(w, A, "1");
	pass_ms(w, 2000);
	assert_int_equal(query_offset(w, B), RES_SYSTEM_ERROR);
	world_destroy(w);
}

/* C's snapshot has the topic, but precedes the group's first commit. */
static void a_new_slave_that_knows_the_topic_awaits_the_offsets(void **)
{
	struct world *w = world_create(SYNC_TWO);
	stop(w, B);
	send_oneway(w, A, "an order");
	start(w, C);
	pass_ms(w, 2000);
	create_group(w, A);
	commit_offset(w, A, "1");
	pass_ms(w, 2000);
	assert_int_equal(query_offset(w, C), RES_SYSTEM_ERROR);
	world_destroy(w);
}

static void a_slave_that_drops_one_topic_keeps_the_groups_other_offsets(void **state)
{
	struct world *w = with_commit(with_messages(ASYNC));
	const char *const *other = FIELDS("consumerGroup", "G", "topic", "TBW102", "queueId", "0",
					  "commitOffset", "5");
	struct blob *saved = read_file(w, B, OFFSETS_FILE);
	(void)state;
	assert_int_equal(ask(w, B, REQ_UPDATE_CONSUMER_OFFSET, other, ""), RES_SUCCESS);
	commit_offset(w, A, "3"); /* B replaces its table by A's, which lacks the other topic */
	pass_ms(w, 1500);
	assert_int_equal(committed_offset(w, B), 3);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	crash(w, B, MOSAIC_CRASH_PROCESS);
	write_file(w, B, OFFSETS_FILE, saved);
	start(w, B);
	assert_int_equal(committed_offset(w, B), 2);
	world_destroy(w);
}

/* A slave of an earlier release could save a commit after the deletion of its topic. */
static void a_promoted_slave_reports_no_offset_in_a_deleted_topic(void **state)
{
	struct world *w = with_commit(with_messages(SYNC));
	(void)state;
	assert_int_equal(ask(w, A, REQ_DELETE_TOPIC_IN_BROKER, FIELDS("topic", TOPIC), ""), 0);
	pass_ms(w, 2000);
	stop(w, A);
	stop(w, B);
	edit_file(w, B, OFFSETS_FILE, "offsetTable", "{\"" TOPIC "@G\":{\"0\":8}}");
	start(w, B);
	promote(w, B);
	start(w, A);
	pass_ms(w, 5000);
	assert_int_equal(query_offset(w, B), RES_QUERY_NOT_FOUND);
	world_destroy(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(progress_at_a_slave_does_not_undo_a_reset_that_it_missed),
		cmocka_unit_test(a_slave_does_not_return_a_lost_reset_as_progress),
		cmocka_unit_test(a_new_group_trusts_a_consumer_that_has_read_only_at_the_slave),
		cmocka_unit_test(a_pull_waits_in_the_hidden_part_of_a_slaves_queue),
		cmocka_unit_test(a_slave_leaves_messages_that_it_has_deleted_to_its_master),
		cmocka_unit_test(a_slave_that_restarts_in_its_first_copy_reports_no_lowered_offset),
		cmocka_unit_test(a_new_slave_does_not_claim_that_a_group_has_no_offset),
		cmocka_unit_test(a_new_slave_that_knows_the_topic_awaits_the_offsets),
		cmocka_unit_test(a_slave_that_drops_one_topic_keeps_the_groups_other_offsets),
		cmocka_unit_test(a_promoted_slave_reports_no_offset_in_a_deleted_topic),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
