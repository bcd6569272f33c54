/* Consumer offsets and queue locks while the replicas of a group restart and change their roles. */
#include "disk.h"
#include "sim/consumer_scene.h"
#include <stdio.h>

#define LOCK_GRACE_MS 33000

static void hand_over(struct world *w)
{
	assert_int_equal(ask(w, A, REQ_UPDATE_BROKER_CONFIG, NULL, "brokerId=2"), RES_SUCCESS);
	pass_ms(w, 500);
	promote(w, B);
}

/* ---- offsets ---- */

/* Adds messages, and then pulls among them as consumers that have read at the slave meanwhile. */
static void assert_offset_15(struct world *w, enum who master, int32_t push, int32_t lite)
{
	pass_ms(w, 3000);
	send_many(w, master, 10);
	join_as_push_consumer(w, master);
	assert_int_equal(pull_at(w, master, "15"), push);
	assert_int_equal(lite_pull_at(w, master, "15"), lite);
}

static void a_handover_keeps_offsets_from_the_slave(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	hand_over(w);
	assert_offset_15(w, B, RES_SUCCESS, RES_SUCCESS);
	pass_ms(w, 200); /* A copies asynchronously */
	assert_int_equal(lite_pull_at(w, A, "15"), RES_SUCCESS);
	world_destroy(w);
}

static void a_clean_restart_keeps_offsets_from_the_slave(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	stop(w, A);
	start(w, A);
	assert_offset_15(w, A, RES_SUCCESS, RES_SUCCESS);
	world_destroy(w);
}

static void a_crash_with_a_quorum_keeps_offsets_from_the_slave(void **state)
{
	struct world *w = with_messages(SYNC);
	(void)state;
	crash(w, A, MOSAIC_CRASH_POWER);
	start(w, A);
	assert_offset_15(w, A, RES_SUCCESS, RES_SUCCESS);
	world_destroy(w);
}

static void a_quorum_that_crashed_too_proves_nothing(void **state)
{
	struct world *w = with_messages(SYNC);
	(void)state;
	crash(w, A, MOSAIC_CRASH_POWER);
	crash(w, B, MOSAIC_CRASH_POWER);
	start(w, B);
	start(w, A);
	assert_offset_15(w, A, RES_PULL_OFFSET_MOVED, RES_PULL_OFFSET_MOVED);
	world_destroy(w);
}

static void a_slave_cannot_vouch_for_what_it_has_just_copied(void **state)
{
	(void)state;
	for (uint64_t ms = 0; ms < 1000; ms += 250) {
		struct world *w = with_messages(SYNC);
		crash(w, A, MOSAIC_CRASH_PROCESS);
		lose_disk(w, B);
		start(w, A);
		pass_ms(w, ms);
		start(w, B);
		assert_offset_15(w, A, RES_PULL_OFFSET_MOVED, RES_PULL_OFFSET_MOVED);
		world_destroy(w);
	}
}

static void a_restart_without_replicas_checks_push_consumers(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	stop(w, B);
	stop(w, A);
	start(w, A);
	assert_offset_15(w, A, RES_PULL_OFFSET_MOVED, RES_SUCCESS);
	world_destroy(w);
}

static void a_crash_without_replication_checks_every_consumer(void **state)
{
	struct world *w = world_create(ASYNC);
	(void)state;
	start(w, OTHER);
	make_topic(w, OTHER);
	send_many(w, OTHER, 10);
	crash(w, OTHER, MOSAIC_CRASH_PROCESS);
	start(w, OTHER);
	assert_offset_15(w, OTHER, RES_PULL_OFFSET_MOVED, RES_PULL_OFFSET_MOVED);
	world_destroy(w);
}

static void an_offset_from_a_slave_is_checked_without_its_consumer(void **state)
{
	struct world *w = with_messages(ASYNC);
	const char *const *fields = FIELDS("consumerGroup", "G", "topic", TOPIC, "queueId", "0",
					   "commitOffset", "15", "mosaicOnlyForward", "true");
	(void)state;
	assert_int_equal(pull_at(w, A, "0"), RES_SUCCESS);
	pass_ms(w, 2000);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	promote(w, B);
	send_many(w, B, 10);
	for (int i = 0; i < 2; i++) {
		assert_int_equal(ask(w, B, REQ_UPDATE_CONSUMER_OFFSET, fields, ""),
				 RES_INVALID_PARAMETER);
		assert_int_equal(ask(w, B, REQ_QUERY_CONSUMER_OFFSET, fields, ""), RES_SUCCESS);
		assert_int_equal(w->offset, 10);
		pass_ms(w, 90000);
	}
	world_destroy(w);
}

static void assert_lost_offset_is_not_returned(uint64_t partition_ms)
{
	struct world *w = with_messages(ASYNC);
	const char *const *fields = FIELDS("consumerGroup", "G", "topic", TOPIC, "queueId", "0",
					   "commitOffset", "15");
	assert_int_equal(pull_at(w, A, "0"), RES_SUCCESS);
	start(w, C);
	pass_ms(w, 3000);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	assert_int_equal(ask(w, C, REQ_UPDATE_CONSUMER_OFFSET, fields, ""), RES_SUCCESS);
	part(w, B, C);
	promote(w, B);
	send_many(w, B, 10);
	assert_int_equal(pull_at(w, B, "10"), RES_SUCCESS); /* B trusts the group from now on */
	pass_ms(w, partition_ms);
	simnet_heal(w->cluster.sim.net);
	pass_ms(w, 10000);
	assert_int_equal(ask(w, B, REQ_QUERY_CONSUMER_OFFSET, fields, ""), RES_SUCCESS);
	assert_int_equal(w->offset, 10);
	world_destroy(w);
}

static void a_slave_returns_no_offset_from_a_lost_tail(void **state)
{
	(void)state;
	assert_lost_offset_is_not_returned(0);
	assert_lost_offset_is_not_returned(700000); /* the master's check has ended */
}

/* The second slave has the same log as the promoted one, which proves nothing. */
static void a_forced_promotion_checks_every_consumer(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	start(w, C);
	pass_ms(w, 3000);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	promote(w, B);
	assert_offset_15(w, B, RES_PULL_OFFSET_MOVED, RES_PULL_OFFSET_MOVED);
	world_destroy(w);
}

/* A consumer that read a new message at offset 10 from A would skip the one that B has there. */
static void a_crashed_master_reuses_no_offset_during_a_promotion(void **state)
{
	(void)state;
	for (uint64_t ms = 1; ms < 4000; ms *= 2) {
		struct world *w = with_messages(ASYNC);
		member_back_up(w->members[A]);
		send_many(w, A, 1);
		pass_ms(w, 100);
		crash(w, A, MOSAIC_CRASH_POWER);
		member_restore_backup(w->members[A]);
		assert_int_equal(ask(w, B, REQ_UPDATE_BROKER_CONFIG, NULL, "brokerId=0"),
				 RES_SUCCESS);
		pass_ms(w, ms);
		start(w, A);
		if (send_one(w, A, "") == RES_SUCCESS) {
			pass_ms(w, 10000);
			assert_int_equal(count_messages(w, A), 12);
		}
		world_destroy(w);
	}
}

static void consume_10(struct world *w)
{
	assert_int_equal(pull_at(w, A, "0"), RES_SUCCESS);
	assert_int_equal(ask(w, A, REQ_UPDATE_CONSUMER_OFFSET,
			     FIELDS("consumerGroup", "G", "topic", TOPIC, "queueId", "0",
				    "commitOffset", "10"), ""), RES_SUCCESS);
}

static void a_slave_moves_only_a_new_group_past_messages_that_it_has_deleted(void **state)
{
	struct world *w = with_messages(SYNC);
	(void)state;
	consume_10(w);
	shorten_retention(w, B);
	pass_ms(w, 3000);
	send_many(w, A, 2000);
	pass_ms(w, 15000);
	stop(w, A);
	pass_ms(w, 10000);
	assert_int_equal(lite_pull_at(w, B, "0"), RES_PULL_OFFSET_MOVED);
	assert_int_equal(pull_at(w, B, "10"), RES_SERVICE_NOT_AVAILABLE);
	start(w, A);
	assert_int_equal(pull_at(w, A, "10"), RES_SUCCESS);
	world_destroy(w);
}

static void a_reset_covers_queues_that_are_only_read(void **state)
{
	struct world *w = with_messages(SYNC);
	(void)state;
	assert_int_equal(pull_at(w, A, "0"), RES_SUCCESS);
	assert_int_equal(ask(w, A, REQ_UPDATE_AND_CREATE_TOPIC,
			     FIELDS("topic", TOPIC, "readQueueNums", "3", "writeQueueNums", "1",
				    "perm", "6", "topicFilterType", "SINGLE_TAG"), ""), 0);
	for (int i = 0; i < 2; i++) {
		assert_int_equal(ask(w, A, REQ_INVOKE_BROKER_TO_RESET_OFFSET,
				     FIELDS("topic", TOPIC, "group", "G", "timestamp", "0",
					    "queueId", i == 0 ? "-1" : "2"), ""), RES_SUCCESS);
		assert_true(answer_has(w, "\"queueId\":2"));
	}
	const struct offsets *copy = w->members[B]->broker->service.broker->tables.offsets;
	assert_int_equal(offsets_peek_reset(copy, slice_str(TOPIC), slice_str("G"), 1), 0);
	world_destroy(w);
}

static void an_empty_master_reports_no_lowered_offset(void **state)
{
	struct world *w = with_messages(SYNC);
	(void)state;
	consume_10(w);
	pass_ms(w, 12000);
	stop(w, B);
	lose_disk(w, A);
	start(w, A);
	make_topic(w, A);
	assert_int_equal(pull_at(w, A, "10"), RES_PULL_NOT_FOUND);
	assert_int_equal(ask(w, A, REQ_UPDATE_CONSUMER_OFFSET,
			     FIELDS("consumerGroup", "G", "topic", TOPIC, "queueId", "0",
				    "commitOffset", "10"), ""), RES_SUCCESS);
	stop(w, A);
	start(w, A);
	assert_int_equal(query_offset(w, A), RES_SYSTEM_ERROR);
	start(w, B);
	pass_ms(w, 5000);
	assert_int_equal(query_offset(w, A), RES_SUCCESS);
	assert_int_equal(w->offset, 10);
	world_destroy(w);
}

static void an_interrupted_restore_reports_no_lowered_offset(void **state)
{
	struct world *w = with_messages(SYNC);
	(void)state;
	consume_10(w);
	pass_ms(w, 12000);
	lose_disk(w, A);
	member_start_in(w->members[A], 0);
	while (!member_log(w->members[A]) || member_log(w->members[A])->end == 0)
		cluster_run(&w->cluster, MS_NS / 100);
	crash(w, A, MOSAIC_CRASH_POWER);
	crash(w, B, MOSAIC_CRASH_PROCESS);
	start(w, A);
	assert_int_equal(query_offset(w, A), RES_SYSTEM_ERROR);
	start(w, B);
	pass_ms(w, 10000);
	assert_int_equal(query_offset(w, A), RES_SUCCESS);
	assert_int_equal(w->offset, 10);
	world_destroy(w);
}

/* The consumer would skip the message that B has at the same offset. */
static void a_replaced_master_does_not_serve_its_tail(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	stop(w, B);
	send_many(w, A, 1);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	start(w, B);
	promote(w, B);
	send_many(w, B, 1);
	part(w, A, B);
	start(w, A);
	assert_int_equal(lite_pull_at(w, A, "10"), RES_PULL_RETRY_IMMEDIATELY);
	world_destroy(w);
}

/* An absent slave may have the topic. The record makes the response say "not replicated". */
static void a_deletion_without_effect_or_slaves_needs_a_record(void **state)
{
	struct world *w = with_messages(SYNC);
	(void)state;
	stop(w, B);
	pass_ms(w, 5000);
	uint64_t end = member_log(w->members[A])->end;
	assert_int_equal(ask(w, A, REQ_DELETE_TOPIC_IN_BROKER, FIELDS("topic", "Unknown"), ""),
			 RES_SUCCESS);
	assert_true(member_log(w->members[A])->end > end);
	world_destroy(w);
}

static void a_slave_lets_its_master_check_an_offset_after_a_crash(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	assert_int_equal(lite_pull_at(w, B, "9"), RES_SUCCESS);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	assert_int_equal(lite_pull_at(w, B, "15"), RES_PULL_NOT_FOUND);
	start(w, A);
	send_many(w, A, 10);
	pass_ms(w, 3000);
	assert_int_equal(lite_pull_at(w, B, "15"), RES_PULL_RETRY_IMMEDIATELY);
	assert_int_equal(lite_pull_at(w, A, "15"), RES_PULL_OFFSET_MOVED);
	assert_int_equal(lite_pull_at(w, A, "10"), RES_SUCCESS);
	pass_ms(w, 100);
	assert_int_equal(lite_pull_at(w, B, "12"), RES_SUCCESS);
	world_destroy(w);
}

static void a_valid_end_reaches_the_slave_although_its_record_was_lost(void **state)
{
	(void)state;
	for (uint64_t ms = 0; ms < 1000; ms += 25) {
		struct world *w = with_messages(SYNC);
		part(w, A, B);
		pass_ms(w, 8000 + ms);
		ask(w, A, REQ_DELETE_TOPIC_IN_BROKER, FIELDS("topic", TOPIC), "");
		make_topic(w, A);
		pass_ms(w, 5);
		crash(w, A, MOSAIC_CRASH_POWER);
		stop(w, B);
		simnet_heal(w->cluster.sim.net);
		start(w, A);
		pass_ms(w, 700);
		start(w, B);
		pass_ms(w, 400); /* A accepts sends, and B has not polled a second time */
		send_many(w, A, 10);
		crash(w, A, MOSAIC_CRASH_PROCESS);
		promote(w, B);
		assert_int_equal(lite_pull_at(w, B, "6"), RES_PULL_OFFSET_MOVED);
		world_destroy(w);
	}
}

static void a_slave_lets_its_master_check_an_offset_of_a_recreated_topic(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	assert_int_equal(lite_pull_at(w, B, "5"), RES_SUCCESS);
	assert_int_equal(ask(w, A, REQ_DELETE_TOPIC_IN_BROKER, FIELDS("topic", TOPIC), ""), 0);
	make_topic(w, A);
	send_many(w, A, 10);
	pass_ms(w, 3000);
	assert_int_equal(lite_pull_at(w, B, "6"), RES_PULL_RETRY_IMMEDIATELY);
	assert_int_equal(lite_pull_at(w, A, "6"), RES_PULL_OFFSET_MOVED);
	world_destroy(w);
}

/* The master is down. A consumer passes the check at the slave, and reads on from there. */
static void read_at_slave(struct world *w)
{
	pass_ms(w, 8000);
	assert_int_equal(lite_pull_at(w, B, "6"), RES_PULL_OFFSET_MOVED);
	assert_int_equal(lite_pull_at(w, B, "0"), RES_SUCCESS);
	assert_int_equal(lite_pull_at(w, B, "5"), RES_SUCCESS);
}

static void a_consumer_that_a_slave_has_checked_is_not_moved_back(void **state)
{
	(void)state;
	for (int i = 0; i < 2; i++) {
		struct world *w = with_messages(i == 0 ? SYNC : ASYNC);
		recreate_with_10(w);
		crash(w, A, MOSAIC_CRASH_PROCESS);
		read_at_slave(w);
		start(w, A);
		assert_int_not_equal(lite_pull_at(w, A, "6"), RES_PULL_OFFSET_MOVED);
		pass_ms(w, 3000); /* with repl-sync, messages are hidden until B has connected */
		assert_int_equal(lite_pull_at(w, A, "6"), RES_SUCCESS);
		join_as_push_consumer(w, A);
		assert_int_equal(pull_at(w, A, "6"), RES_PULL_OFFSET_MOVED);
		world_destroy(w);
	}
}

static bool is_save_wait_over; /* the groups' holder waits only a second for the offsets file */

__typeof__(document_saves_version) __real_document_saves_version, __wrap_document_saves_version;

bool __wrap_document_saves_version(struct document *doc, uint64_t version)
{
	return !is_save_wait_over && __real_document_saves_version(doc, version);
}

static void retention_deletes_no_unsaved_change(void **state)
{
	char body[6000] = { 0 };
	memset(body, 'x', sizeof(body) - 1);
	(void)state;
	for (uint64_t ms = 0; ms < 5000; ms += 1000) {
		struct world *w = with_messages(SYNC);
		recreate_with_10(w);
		pass_ms(w, 10000 + ms);
		struct log *log = w->members[A]->broker->service.log;
		assert_int_equal(lite_pull_at(w, A, "0"), RES_SUCCESS);
		pass_ms(w, 10);
		uint64_t lift_end = log_end(log);
		for (int i = 0; i < 40; i++)
			assert_int_equal(ask(w, A, REQ_SEND_MESSAGE_V2, SEND_FIELDS(""), body), 0);
		log_retention(log)->config = (struct retention_config){ .interval_ns = SECOND_NS,
									.size_bytes = 128 << 10 };
		is_save_wait_over = true;
		retention_now(log_retention(log));
		pass_ms(w, 300);
		is_save_wait_over = false;
		assert_true(log_begin(log) > lift_end);
		crash(w, A, MOSAIC_CRASH_PROCESS);
		start(w, A);
		pass_ms(w, 3000);
		assert_int_equal(lite_pull_at(w, A, "49"), RES_SUCCESS);
		world_destroy(w);
	}
}

static void a_pull_that_a_slave_took_for_a_tool_does_not_count(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	recreate_with_10(w);
	stop(w, A);
	pass_ms(w, 8000);
	assert_int_equal(pull_at(w, B, "6"), RES_SUCCESS);
	start(w, A);
	join_as_push_consumer(w, A);
	assert_int_equal(pull_at(w, A, "7"), RES_PULL_OFFSET_MOVED);
	world_destroy(w);
}

static void a_check_at_a_slave_with_a_shorter_history_does_not_count(void **state)
{
	struct world *w = with_messages(SYNC);
	(void)state;
	crash(w, A, MOSAIC_CRASH_POWER);
	crash(w, B, MOSAIC_CRASH_POWER);
	start(w, B);
	start(w, A);
	pass_ms(w, 3000);
	shorten_retention(w, B);
	pass_ms(w, 3000);
	send_many(w, A, 2000);
	pass_ms(w, 15000);
	stop(w, A);
	pass_ms(w, 8000);
	assert_int_equal(lite_pull_at(w, B, "0"), RES_PULL_OFFSET_MOVED);
	start(w, A);
	pass_ms(w, 3000);
	assert_int_equal(lite_pull_at(w, A, "2000"), RES_PULL_OFFSET_MOVED);
	world_destroy(w);
}

static void a_check_at_a_slave_with_a_diverged_log_does_not_count(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	recreate_with_10(w);
	stop(w, A);
	member_back_up(w->members[A]);
	start(w, A);
	send_many(w, A, 10);
	pass_ms(w, 3000);
	stop(w, A);
	read_at_slave(w);
	member_restore_backup(w->members[A]);
	part(w, A, B);
	start(w, A);
	pass_ms(w, 8000);
	send_many(w, A, 20);
	stop(w, A);
	simnet_heal(w->cluster.sim.net);
	start(w, A);
	assert_int_equal(lite_pull_at(w, A, "15"), RES_PULL_OFFSET_MOVED);
	world_destroy(w);
}

static void a_check_at_a_slave_that_missed_a_deletion_does_not_count(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	recreate_with_10(w);
	stop(w, B);
	recreate_with_10(w);
	stop(w, A);
	start(w, B);
	read_at_slave(w);
	start(w, A);
	assert_int_equal(lite_pull_at(w, A, "6"), RES_PULL_OFFSET_MOVED);
	world_destroy(w);
}

/* Offset 15 could be that of a message that the master lost in its crash. */
static void a_check_at_a_slave_does_not_outlast_a_possible_loss(void **state)
{
	(void)state;
	for (int restarts = 0; restarts < 2; restarts++) {
		struct world *w = with_messages(ASYNC);
		recreate_with_10(w);
		crash(w, A, MOSAIC_CRASH_PROCESS);
		read_at_slave(w);
		part(w, A, B);
		start(w, A);
		pass_ms(w, 8000);
		send_many(w, A, 10);
		if (restarts)
			stop(w, A);
		simnet_heal(w->cluster.sim.net);
		if (restarts)
			start(w, A);
		assert_offset_15(w, A, RES_PULL_OFFSET_MOVED, RES_PULL_OFFSET_MOVED);
		assert_int_equal(lite_pull_at(w, A, "6"), RES_PULL_OFFSET_MOVED);
		world_destroy(w);
	}
}

/* ---- locks ---- */

static int32_t request_queue(struct world *w, enum who at, int32_t code, const char *client)
{
	char body[300];
	snprintf(body, sizeof(body),
		 "{\"consumerGroup\":\"G\",\"clientId\":\"%s\",\"mqSet\":[{\"topic\":\"" TOPIC
		 "\",\"brokerName\":\"b0\",\"queueId\":0}]}", client);
	return ask(w, at, code, NULL, body);
}

static int32_t unlock(struct world *w, enum who at, const char *client)
{
	return request_queue(w, at, REQ_UNLOCK_BATCH_MQ, client);
}

static bool locks(struct world *w, enum who at, const char *client)
{
	assert_int_equal(request_queue(w, at, REQ_LOCK_BATCH_MQ, client), RES_SUCCESS);
	return answer_has(w, TOPIC);
}

static void a_former_master_grants_no_lock(void **state)
{
	struct world *w = world_create(ASYNC);
	(void)state;
	assert_int_equal(ask(w, A, REQ_UPDATE_BROKER_CONFIG, NULL, "brokerId=2"), RES_SUCCESS);
	pass_ms(w, 500);
	assert_false(locks(w, A, "ann"));
	assert_false(locks(w, B, "ann"));
	promote(w, B);
	assert_true(locks(w, B, "bob"));
	assert_false(locks(w, A, "ann"));
	assert_true(locks(w, A, "bob")); /* relayed to the master */
	world_destroy(w);
}

static void a_slave_confirms_a_lock_only_while_the_master_honours_it(void **state)
{
	struct world *w = world_create(ASYNC);
	(void)state;
	assert_true(locks(w, A, "ann"));
	part(w, A, B);
	pass_ms(w, 20000);
	assert_true(locks(w, B, "ann"));
	pass_ms(w, 20000);
	assert_false(locks(w, B, "ann"));
	world_destroy(w);
}

static void a_lock_of_the_last_moment_survives_a_failover(void **state)
{
	struct world *w = world_create(ASYNC);
	(void)state;
	assert_true(locks(w, A, "ann"));
	crash(w, A, MOSAIC_CRASH_PROCESS);
	promote(w, B);
	assert_false(locks(w, B, "bob"));
	assert_true(locks(w, B, "ann"));
	world_destroy(w);
}

static void only_the_first_slave_grants_locks(void **state)
{
	struct world *w = world_create(ASYNC);
	(void)state;
	start(w, C);
	pass_ms(w, 3000);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 7000);
	assert_false(locks(w, C, "bob"));
	assert_true(locks(w, B, "ann"));
	crash(w, B, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 7000);
	assert_false(locks(w, C, "bob"));
	world_destroy(w);
}

static void no_slave_confirms_a_released_lock(void **state)
{
	(void)state;
	for (enum who at = A; at <= B; at++) {
		struct world *w = world_create(ASYNC);
		start(w, C);
		pass_ms(w, 3000);
		assert_true(locks(w, A, "ann"));
		if (at == B) {
			crash(w, A, MOSAIC_CRASH_PROCESS);
			pass_ms(w, 7000); /* until B grants locks */
		}
		assert_int_equal(unlock(w, at, "ann"), RES_SUCCESS);
		assert_int_equal(w->body_len, 0);
		if (at == A)
			crash(w, A, MOSAIC_CRASH_PROCESS);
		pass_ms(w, 2000);
		assert_false(locks(w, C, "ann"));
		promote(w, B);
		assert_true(locks(w, B, "bob"));
		world_destroy(w);
	}
}

static void a_slave_refuses_a_release_while_its_master_grants_locks(void **state)
{
	struct world *w = world_create(ASYNC);
	(void)state;
	assert_true(locks(w, A, "ann"));
	assert_int_equal(unlock(w, B, "ann"), RES_SERVICE_NOT_AVAILABLE);
	assert_true(locks(w, B, "ann"));
	assert_false(locks(w, A, "bob"));
	assert_true(locks(w, A, "ann"));
	crash(w, A, MOSAIC_CRASH_PROCESS);
	promote(w, B);
	assert_false(locks(w, B, "bob"));
	assert_true(locks(w, B, "ann"));
	world_destroy(w);
}

static void a_replica_that_may_have_missed_a_lock_waits_until_it_expires(void **state)
{
	(void)state;
	for (enum who first = A; first <= B; first++) {
		struct world *w = with_messages(ASYNC);
		crash(w, B, MOSAIC_CRASH_PROCESS);
		assert_true(locks(w, A, "ann"));
		stop(w, A);
		start(w, first);
		pass_ms(w, 10000);
		assert_false(locks(w, first, "bob"));
		start(w, first == A ? B : A);
		pass_ms(w, 19000);
		assert_false(locks(w, A, "bob"));
		assert_true(was_logged(w, "queue_locks_delayed"));
		pass_ms(w, LOCK_GRACE_MS - 29000 + 100);
		assert_true(locks(w, A, "bob"));
		world_destroy(w);
	}
}

static void a_renewal_reaches_the_slave_before_the_response(void **state)
{
	struct world *w = world_create(ASYNC);
	(void)state;
	assert_true(locks(w, A, "ann"));
	pass_ms(w, 20000);
	assert_true(locks(w, A, "ann"));
	crash(w, A, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 50000);
	assert_false(locks(w, B, "bob"));
	pass_ms(w, 11000);
	assert_true(locks(w, B, "bob"));
	world_destroy(w);
}

static void a_rolling_restart_delays_no_lock(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	for (int who = B; who >= A; who--) {
		stop(w, who);
		start(w, who);
		pass_ms(w, 200);
	}
	assert_true(locks(w, A, "ann"));
	world_destroy(w);
}

/* A and B can both open as masters, because neither finds the other's port open. */
static void a_starting_master_grants_no_lock_while_a_slave_may_be_promoted(void **state)
{
	struct world *w = with_messages(SYNC);
	(void)state;
	start(w, C);
	pass_ms(w, 3000);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	stop(w, B);
	start(w, A);
	assert_false(locks(w, A, "ann"));
	pass_ms(w, 4000);
	assert_true(locks(w, A, "ann"));
	world_destroy(w);
}

static void a_provisional_master_grants_locks(void **state)
{
	struct world *w = with_messages(SYNC);
	(void)state;
	start(w, C);
	pass_ms(w, 3000);
	stop(w, C);
	stop(w, A);
	promote(w, B);
	assert_true(locks(w, B, "ann"));
	world_destroy(w);
}

static void a_former_master_does_not_revive_a_released_lock(void **state)
{
	struct world *w = with_messages(ASYNC);
	(void)state;
	start(w, C);
	pass_ms(w, 3000);
	assert_true(locks(w, A, "ann"));
	assert_int_equal(ask(w, A, REQ_UPDATE_BROKER_CONFIG, NULL, "brokerId=3"), RES_SUCCESS);
	part(w, A, B);
	pass_ms(w, 7000);
	assert_int_equal(unlock(w, B, "ann"), RES_SUCCESS); /* A misses this release */
	promote(w, B);
	for (int i = 0; i < 20; i++) {
		assert_false(locks(w, C, "ann"));
		pass_ms(w, 500);
	}
	world_destroy(w);
}

static void a_connection_from_before_a_power_cut_loses_no_grant(void **state)
{
	(void)state;
	for (uint64_t ms = 0; ms < 1000; ms += 25) {
		struct world *w = with_messages(ASYNC);
		pass_ms(w, ms);
		crash(w, B, MOSAIC_CRASH_POWER);
		pass_ms(w, 200); /* A may send a poll, which then waits for a retransmission */
		start(w, B);
		pass_ms(w, 20);
		uint64_t began_ns = w->cluster.sim.now_ns;
		assert_true(locks(w, A, "ann"));
		/* The copy must not time out, even if B's next poll would fetch the lock. */
		assert_in_range(w->cluster.sim.now_ns - began_ns, 0, 400 * MS_NS);
		crash(w, A, MOSAIC_CRASH_PROCESS);
		promote(w, B);
		assert_false(locks(w, B, "bob"));
		world_destroy(w);
	}
}

static void a_grant_reaches_a_slave_that_has_just_restarted(void **state)
{
	(void)state;
	for (uint64_t ms = 2000; ms < 3000; ms += 200) {
		struct world *w = with_messages(ASYNC);
		stop(w, B);
		pass_ms(w, ms);
		start(w, B);
		pass_ms(w, 100);
		assert_true(locks(w, A, "ann"));
		crash(w, A, MOSAIC_CRASH_PROCESS);
		promote(w, B);
		assert_false(locks(w, B, "bob"));
		world_destroy(w);
	}
}

/* A's connection attempt from the outage may still be pending when B is back. */
static void a_slave_that_a_grant_may_not_reach_keeps_its_grace_period(void **state)
{
	(void)state;
	for (uint64_t ms = 5000; ms < 9000; ms += 400) {
		struct world *w = with_messages(ASYNC);
		crash(w, B, MOSAIC_CRASH_POWER);
		pass_ms(w, ms);
		start(w, B);
		pass_ms(w, 100);
		assert_true(locks(w, A, "ann"));
		crash(w, A, MOSAIC_CRASH_PROCESS);
		promote(w, B);
		assert_false(locks(w, B, "bob"));
		world_destroy(w);
	}
}

static void an_isolated_master_grants_no_lock(void **state)
{
	struct world *w = world_create(ASYNC);
	(void)state;
	part(w, A, B);
	part(w, A, NAMESRV);
	pass_ms(w, 30000);
	assert_true(locks(w, B, "ann"));
	assert_false(locks(w, A, "bob"));
	world_destroy(w);
}

static void a_master_that_waits_for_its_slave_grants_locks(void **state)
{
	struct world *w = world_create(SYNC);
	(void)state;
	crash(w, B, MOSAIC_CRASH_PROCESS);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	start(w, A);
	pass_ms(w, LOCK_GRACE_MS);
	assert_int_equal(send_one(w, A, ""), RES_SERVICE_NOT_AVAILABLE);
	assert_true(locks(w, A, "ann"));
	world_destroy(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_handover_keeps_offsets_from_the_slave),
		cmocka_unit_test(a_clean_restart_keeps_offsets_from_the_slave),
		cmocka_unit_test(a_crash_with_a_quorum_keeps_offsets_from_the_slave),
		cmocka_unit_test(a_quorum_that_crashed_too_proves_nothing),
		cmocka_unit_test(a_slave_cannot_vouch_for_what_it_has_just_copied),
		cmocka_unit_test(a_restart_without_replicas_checks_push_consumers),
		cmocka_unit_test(a_crash_without_replication_checks_every_consumer),
		cmocka_unit_test(an_offset_from_a_slave_is_checked_without_its_consumer),
		cmocka_unit_test(a_slave_returns_no_offset_from_a_lost_tail),
		cmocka_unit_test(a_forced_promotion_checks_every_consumer),
		cmocka_unit_test(a_crashed_master_reuses_no_offset_during_a_promotion),
		cmocka_unit_test(a_slave_moves_only_a_new_group_past_messages_that_it_has_deleted),
		cmocka_unit_test(a_reset_covers_queues_that_are_only_read),
		cmocka_unit_test(an_empty_master_reports_no_lowered_offset),
		cmocka_unit_test(an_interrupted_restore_reports_no_lowered_offset),
		cmocka_unit_test(a_replaced_master_does_not_serve_its_tail),
		cmocka_unit_test(a_deletion_without_effect_or_slaves_needs_a_record),
		cmocka_unit_test(a_slave_lets_its_master_check_an_offset_after_a_crash),
		cmocka_unit_test(a_valid_end_reaches_the_slave_although_its_record_was_lost),
		cmocka_unit_test(a_slave_lets_its_master_check_an_offset_of_a_recreated_topic),
		cmocka_unit_test(a_consumer_that_a_slave_has_checked_is_not_moved_back),
		cmocka_unit_test(retention_deletes_no_unsaved_change),
		cmocka_unit_test(a_pull_that_a_slave_took_for_a_tool_does_not_count),
		cmocka_unit_test(a_check_at_a_slave_with_a_shorter_history_does_not_count),
		cmocka_unit_test(a_check_at_a_slave_with_a_diverged_log_does_not_count),
		cmocka_unit_test(a_check_at_a_slave_that_missed_a_deletion_does_not_count),
		cmocka_unit_test(a_check_at_a_slave_does_not_outlast_a_possible_loss),
		cmocka_unit_test(a_former_master_grants_no_lock),
		cmocka_unit_test(a_slave_confirms_a_lock_only_while_the_master_honours_it),
		cmocka_unit_test(a_lock_of_the_last_moment_survives_a_failover),
		cmocka_unit_test(only_the_first_slave_grants_locks),
		cmocka_unit_test(a_slave_refuses_a_release_while_its_master_grants_locks),
		cmocka_unit_test(no_slave_confirms_a_released_lock),
		cmocka_unit_test(a_replica_that_may_have_missed_a_lock_waits_until_it_expires),
		cmocka_unit_test(a_renewal_reaches_the_slave_before_the_response),
		cmocka_unit_test(a_rolling_restart_delays_no_lock),
		cmocka_unit_test(a_starting_master_grants_no_lock_while_a_slave_may_be_promoted),
		cmocka_unit_test(a_provisional_master_grants_locks),
		cmocka_unit_test(a_former_master_does_not_revive_a_released_lock),
		cmocka_unit_test(a_connection_from_before_a_power_cut_loses_no_grant),
		cmocka_unit_test(a_grant_reaches_a_slave_that_has_just_restarted),
		cmocka_unit_test(a_slave_that_a_grant_may_not_reach_keeps_its_grace_period),
		cmocka_unit_test(an_isolated_master_grants_no_lock),
		cmocka_unit_test(a_master_that_waits_for_its_slave_grants_locks),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
