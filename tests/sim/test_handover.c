/* A manual handover must keep metadata changes that have no record, and move no consumer back. */
#include "sim/consumer_scene.h"
#include "sim/failover_scene.h"
#include "sim/fault_scene.h"

static void begin_handover(struct world *w)
{
	assert_int_equal(ask(w, A, REQ_MOSAIC_HAND_OVER,
			     FIELDS("successor", w->members[B]->address), ""), RES_SUCCESS);
}

/* The handover may have been completed or rolled back. */
static enum who settled_master(struct world *w)
{
	pass_ms(w, 20000);
	assert_int_equal(is_master(w, A) + is_master(w, B), 1);
	return is_master(w, A) ? A : B;
}

static bool has_7_queues(struct world *w, enum who who)
{
	assert_int_equal(ask(w, who, REQ_GET_TOPIC_CONFIG, FIELDS("topic", TOPIC), ""), 0);
	return answer_has(w, "\"readQueueNums\":7");
}

static int32_t unknown_space(struct mosaic_store *store, struct mosaic_space *space)
{
	(void)store;
	(void)space;
	return MOSAIC_E_UNSUPPORTED;
}

static void a_handover_waits_until_the_successor_has_saved_its_tables(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	/* B's runtime information would otherwise wait for the hung disk to report its space. */
	w->plugins.store.ops.store.space = unknown_space;
	member_set_disk_full(w->members[A], true);
	disk_of(w, B)->sync_ns = 60 * SECOND_NS;
	set_queues(w, A, "7");
	pass_ms(w, 2000);
	assert_true(has_7_queues(w, B));
	begin_handover(w);
	pass_ms(w, 1000);
	crash(w, B, MOSAIC_CRASH_PROCESS);
	disk_of(w, B)->sync_ns = 0;
	start(w, B);
	assert_true(has_7_queues(w, settled_master(w)));
	world_destroy(w);
}

static void a_handover_keeps_a_reset_that_waits_for_disk_space(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	create_group(w, A);
	commit_offset(w, A, "8");
	pass_ms(w, 2000);
	member_set_disk_full(w->members[A], true);
	reject_requests(w, A, REQ_MOSAIC_GET_TABLE_COPY);
	assert_int_equal(reset_offset(w, A, "3"), RES_SUCCESS);
	begin_handover(w);
	assert_int_equal(committed_offset(w, settled_master(w)), 3);
	accept_requests();
	world_destroy(w);
}

/* A master that has recently undone a deletion rebuilds its consume queues when it reopens. */
static void a_handover_with_a_rebuild_moves_no_consumer_back(void **state)
{
	struct world *w = with_messages(SYNC);
	(void)state;
	edit_file(w, A, "config/deletions.json", "rebuildQueues", "true");
	begin_handover(w);
	assert_int_equal(settled_master(w), B);
	send_many(w, B, 10);
	assert_int_equal(lite_pull_at(w, B, "15"), RES_SUCCESS);
	world_destroy(w);
}

static void a_handover_is_not_reported_as_a_mistake_of_the_consumers(void **state)
{
	struct world *w = with_messages(SYNC);
	(void)state;
	join_as_push_consumer(w, A);
	assert_int_equal(lite_pull_at(w, A, "0"), RES_SUCCESS);
	commit_offset(w, A, "10");
	begin_handover(w);
	assert_int_equal(settled_master(w), B);
	for (int i = 0; i < 5; i++) {
		for (enum who who = A; who <= B; who++) {
			join_as_push_consumer(w, who);
			assert_int_equal(ask(w, who, REQ_MOSAIC_GET_FINDINGS, NULL, ""), 0);
			assert_true(answer_has(w, "{\"rows\":[]}"));
		}
		pass_ms(w, 30000);
	}
	world_destroy(w);
}

static void assert_refused(struct world *w, enum who at, enum who successor, const char *cause)
{
	assert_int_equal(ask(w, at, REQ_MOSAIC_HAND_OVER,
			     FIELDS("successor", w->members[successor]->address), ""),
			 RES_SYSTEM_ERROR);
	assert_non_null(strstr(w->remark, cause));
}

static void a_second_handover_is_refused_during_the_first(void **state)
{
	struct world *w = world_create(ASYNC);
	(void)state;
	part(w, A, B);
	begin_handover(w);
	assert_refused(w, A, B, "a handover to");
	assert_int_equal(settled_master(w), A);
	world_destroy(w);
}

static void a_manual_group_refuses_an_impossible_handover(void **state)
{
	struct world *w = world_create(SYNC);
	(void)state;
	assert_refused(w, A, OTHER, "is not a known slave of this master");
	assert_refused(w, B, A, "this broker is not the master");
	assert_refused(w, B, B, "this slave is still connected to its master");
	send_many(w, A, 1);
	stop(w, B);
	crash(w, A, MOSAIC_CRASH_POWER);
	start(w, A);
	assert_refused(w, A, B, "because it is not accepting messages yet");
	start(w, B);
	pass_ms(w, 10000);
	begin_handover(w);
	assert_int_equal(settled_master(w), B);
	world_destroy(w);
}

static void a_failover_group_refuses_an_impossible_handover(void **state)
{
	struct world *w = group_create(TRIO);
	(void)state;
	assert_refused(w, B, C, "this broker is not the master");
	assert_refused(w, A, OTHER, "cannot become the master");
	assert_int_equal(ask(w, B, REQ_MOSAIC_HAND_OVER,
			     FIELDS("successor", w->members[B]->address, "forced", "true"), ""),
			 RES_SYSTEM_ERROR);
	assert_non_null(strstr(w->remark, "this slave can still reach its master"));
	stop(w, B);
	await_set(w, 2);
	begin_handover(w);
	assert_refused(w, A, C, "a handover of the master role is already");
	for (int s = 0; s < 120 && !was_logged(w, "the successor is not in the in-sync set"); s++)
		pass_ms(w, 1000);
	assert_true(was_logged(w, "the successor is not in the in-sync set"));
	send_many(w, A, 1);
	stop(w, NAMESRV);
	pass_ms(w, 10000);
	assert_refused(w, A, C, "the failover coordinator is unavailable");
	world_destroy(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_handover_waits_until_the_successor_has_saved_its_tables),
		cmocka_unit_test(a_handover_keeps_a_reset_that_waits_for_disk_space),
		cmocka_unit_test(a_handover_with_a_rebuild_moves_no_consumer_back),
		cmocka_unit_test(a_handover_is_not_reported_as_a_mistake_of_the_consumers),
		cmocka_unit_test(a_second_handover_is_refused_during_the_first),
		cmocka_unit_test(a_manual_group_refuses_an_impossible_handover),
		cmocka_unit_test(a_failover_group_refuses_an_impossible_handover),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
