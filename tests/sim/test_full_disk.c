/* A replica group with automatic failover whose disks fill up behind a stuck consumer group. */
#include "sim/disk_copy.h"
#include "sim/failover_scene.h"

#define FILLER_BYTES 8000
#define DISK_MESSAGES 512 /* fillers that a whole disk holds */
#define TIMER "TIMER_DELAY_SEC\001300\2"
#define HALF "TRAN_MSG\1true\2PGROUP\1PG\2UNIQ_KEY\1K\2"

static int32_t commit(struct world *w, enum who who, int64_t offset)
{
	char text[24];
	snprintf(text, sizeof(text), "%lld", (long long)offset);
	return ask(w, who, REQ_UPDATE_CONSUMER_OFFSET,
		   FIELDS("consumerGroup", "G", "topic", TOPIC, "queueId", "0", "commitOffset",
			  text), "");
}

static void stay_stuck(struct world *w, enum who who, int seconds)
{
	for (int i = 0; i < seconds; i++) {
		assert_int_equal(commit(w, who, 0), RES_SUCCESS);
		pass_ms(w, 1000);
	}
}

static struct world *create(void)
{
	struct world *w = group_create_stopped(TRIO);
	w->cluster.config.disk_size = "4MiB";
	start(w, NAMESRV);
	for (enum who who = A; who <= C; who++)
		start(w, who);
	await_set(w, 3);
	make_topic(w, A);
	send_many(w, A, 3);
	assert_int_equal(pull_at(w, A, "0"), RES_SUCCESS);
	stay_stuck(w, A, 8);
	return w;
}

static int32_t send_filler(struct world *w, enum who master, const char *topic)
{
	static char filler[FILLER_BYTES];
	memset(filler, 'x', sizeof(filler) - 1);
	return ask(w, master, REQ_SEND_MESSAGE_V2,
		   FIELDS("b", topic, "e", "0", "f", "0", "g", "1", "h", "0"), filler);
}

static void send_until_refused(struct world *w, enum who master)
{
	int n = 0;
	while (send_filler(w, master, TOPIC) == RES_SUCCESS) {
		assert_true(++n < DISK_MESSAGES);
		pass_ms(w, n < DISK_MESSAGES * 3 / 4 ? 1 : 250);
	}
	assert_non_null(strstr(w->remark, "the group G of the topic " TOPIC));
}

static void assert_resumes_after_catching_up(struct world *w, enum who master)
{
	assert_int_equal(pull_at(w, master, "0"), RES_SUCCESS);
	assert_int_equal(commit(w, master, count_messages(w, master)), RES_SUCCESS);
	pass_ms(w, 5000);
	assert_int_equal(serving_master(w), master);
	assert_int_equal(send_one(w, master, ""), RES_SUCCESS);
}

static void a_master_that_is_full_for_a_group_keeps_its_role(void **state)
{
	struct world *w = create();
	(void)state;
	send_until_refused(w, A);
	stay_stuck(w, A, 60);
	assert_int_equal(serving_master(w), A);
	assert_resumes_after_catching_up(w, A);
	world_destroy(w);
}

static void a_master_whose_disk_is_filled_by_other_files_resigns(void **state)
{
	struct world *w = create();
	struct disk *disk = w->members[A]->node->disk.state;
	(void)state;
	for (int n = 0; n < DISK_MESSAGES * 2 / 5; n++) /* too many to be rescued */
		assert_int_equal(send_filler(w, A, TOPIC), RES_SUCCESS);
	stay_stuck(w, A, 2);
	disk->used = 4 << 20;
	assert_int_not_equal(send_filler(w, A, TOPIC), RES_SUCCESS);
	pass_ms(w, 15000);
	enum who next = serving_master(w);
	assert_true(next == B || next == C);
	assert_int_equal(pull_at(w, next, "0"), RES_SUCCESS);
	assert_int_equal(send_one(w, next, ""), RES_SUCCESS);
	world_destroy(w);
}

/* The disks fill up before the slaves have polled the offsets again. */
static void the_next_master_has_the_messages_of_a_new_group(void **state)
{
	struct world *w = create();
	(void)state;
	send_until_refused(w, A);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	for (int i = 0; i < 60 && (serving_master(w) == A || serving_master(w) == NOBODY); i++)
		pass_ms(w, 500);
	enum who next = serving_master(w);
	assert_true(next == B || next == C);
	stay_stuck(w, next, 30);
	assert_int_equal(serving_master(w), next);
	assert_int_equal(send_one(w, next, ""), RES_SERVICE_NOT_AVAILABLE);
	assert_resumes_after_catching_up(w, next);
	world_destroy(w);
}

/* When the group stops, the slaves' time is almost a minute old. It is from the announcement of
 * the new group, or from a copy of all offsets. */
static void a_failover_does_not_shorten_the_time_of_a_stopped_group(void **state)
{
	(void)state;
	for (int n_copies = 0; n_copies < 2; n_copies++) {
		struct world *w = create();
		stay_stuck(w, A, 40 + 60 * n_copies);
		crash(w, A, MOSAIC_CRASH_PROCESS);
		pass_ms(w, 55000);
		send_until_refused(w, serving_master(w));
		world_destroy(w);
	}
}

static int32_t pop_one(struct world *w, enum who who)
{
	return ask(w, who, REQ_POP_MESSAGE,
		   FIELDS("consumerGroup", "P", "topic", TOPIC, "queueId", "0", "maxMsgNums", "1",
			  "invisibleTime", "300000", "initMode", "0"), "");
}

static void make_other_topic(struct world *w)
{
	assert_int_equal(ask(w, A, REQ_UPDATE_AND_CREATE_TOPIC,
			     FIELDS("topic", "Other", "readQueueNums", "1", "writeQueueNums", "1",
				    "perm", "6", "topicFilterType", "SINGLE_TAG", "order", "false"),
			     ""), RES_SUCCESS);
}

/* The group P gets all three messages, and keeps them invisible. */
static struct world *create_with_leases(void)
{
	struct world *w = create();
	make_other_topic(w);
	assert_int_equal(commit(w, A, 3), RES_SUCCESS);
	for (int i = 0; i < 3; i++)
		assert_int_equal(pop_one(w, A), RES_SUCCESS);
	return w;
}

/* Sends the n-th filler to a topic that nobody reads. */
static int32_t send_other(struct world *w, int n)
{
	pass_ms(w, n < DISK_MESSAGES * 3 / 4 ? 1 : 250);
	return send_filler(w, A, "Other");
}

/* P's leases are in the first segment. Later segments hold a backlog too large to be rescued. */
static struct world *create_with_backlog_behind_leases(void)
{
	struct world *w = create_with_leases();
	pass_ms(w, 60000); /* a lease counts as work in progress for a minute */
	for (int n = 0; n < DISK_MESSAGES / 2; n++)
		assert_int_equal(send_filler(w, A, n <= 10 ? "Other" : TOPIC), RES_SUCCESS);
	assert_int_equal(commit(w, A, count_messages(w, A)), RES_SUCCESS);
	return w;
}

/* A slave learns of the carry from the log, but of the group's new offset only later. */
static void slaves_keep_the_backlog_behind_carried_retries(void **state)
{
	struct world *w = create_with_backlog_behind_leases();
	(void)state;
	for (int n = DISK_MESSAGES / 2; send_other(w, n) == RES_SUCCESS; n++)
		assert_true(n < DISK_MESSAGES);
	assert_non_null(strstr(w->remark, "the group P of the topic " TOPIC));
	for (enum who who = B; who <= C; who++)
		assert_int_equal(pull_at(w, who, "3"), RES_SUCCESS);
	world_destroy(w);
}

/* B's retention runs just after the carry, usually before a checkpoint has the new offset. */
static void a_slave_keeps_the_messages_at_the_offset_that_it_reports(void **)
{
	const char *const *fields = FIELDS("consumerGroup", "P", "topic", TOPIC, "queueId", "0");
	struct world *w = create_with_backlog_behind_leases();
	for (int n = DISK_MESSAGES / 2; member_log(w->members[A])->begin == 0; n++)
		assert_int_equal(send_other(w, n), RES_SUCCESS);
	retention_now(log_retention(w->members[B]->broker->service.log));
	pass_ms(w, 100);
	assert_int_equal(ask(w, B, REQ_QUERY_CONSUMER_OFFSET, fields, ""), RES_SUCCESS);
	assert_true(w->offset == 0 || w->offset == 3);
	assert_int_equal(pull_at(w, B, w->offset == 3 ? "3" : "0"), RES_SUCCESS);
	world_destroy(w);
}

static void the_next_master_delivers_carried_retries_once(void **state)
{
	struct world *w = create_with_leases();
	(void)state;
	for (int n = 0; n < DISK_MESSAGES; n++)
		assert_int_equal(send_other(w, n), RES_SUCCESS);
	assert_int_equal(pull_at(w, A, "0"), RES_PULL_OFFSET_MOVED);
	crash(w, A, MOSAIC_CRASH_POWER);
	pass_ms(w, 30000);
	enum who next = serving_master(w);
	assert_true(next == B || next == C);
	assert_int_equal(pop_one(w, next), RES_POLLING_TIMEOUT);
	pass_ms(w, 270000);
	for (int i = 0; i < 4; i++)
		assert_int_equal(pop_one(w, next), i < 3 ? RES_SUCCESS : RES_POLLING_TIMEOUT);
	world_destroy(w);
}

/* Sends a message that stays pending, and then fills A's disk almost up to its disk rule. */
static struct world *create_with_pending(const char *props, const char *slave_disk_size)
{
	struct world *w = group_create_stopped(STRICT_PAIR);
	w->cluster.config.disk_size = "4MiB";
	w->cluster.config.second_disk_size = slave_disk_size;
	start(w, NAMESRV);
	start(w, A);
	start(w, B);
	await_set(w, 2);
	make_topic(w, A);
	make_other_topic(w);
	assert_int_equal(send_one(w, A, props), RES_SUCCESS);
	for (int n = 0; n < DISK_MESSAGES * 7 / 10; n++) {
		assert_int_equal(send_filler(w, A, "Other"), RES_SUCCESS);
		pass_ms(w, n < DISK_MESSAGES / 2 ? 1 : 250);
	}
	return w;
}

/* B's disk is a little smaller, so its disk rule begins before A has moved the pending message. */
static void a_slave_keeps_pending_messages_that_its_master_has_not_moved(void **state)
{
	static const char *const kinds[] = { HALF, TIMER, "DELAY\0019\2" };
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		struct world *w = create_with_pending(kinds[i], "3750KiB");
		pass_ms(w, 20000);
		assert_false(was_logged(w, "segment_held"));
		crash(w, A, MOSAIC_CRASH_PROCESS);
		pass_ms(w, 20000);
		start(w, A);
		pass_ms(w, i == 0 ? 10000 : 300000);
		assert_int_equal(serving_master(w), B);
		assert_int_equal(i == 0 ? metric_of(w, B, "mosaicOpenTransactions")
					: count_messages(w, B), 1);
		world_destroy(w);
	}
}

static void a_much_smaller_slave_keeps_copying_despite_a_timer(void **state)
{
	(void)state;
	struct world *w = create_with_pending(TIMER, "3MiB");
	assert_true(was_logged(w, "segment_deleted"));
	world_destroy(w);
}

/* The leases of an orderly group are not carried, so their records go with their segment. */
static void a_master_that_joined_late_delivers_rescued_leases(void **state)
{
	struct world *w = create_with_leases();
	(void)state;
	assert_int_equal(ask(w, A, REQ_UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
			     FIELDS("groupName", "P"),
			     "{\"groupName\":\"P\",\"consumeMessageOrderly\":true}"), RES_SUCCESS);
	for (int n = 0; n < DISK_MESSAGES; n++)
		assert_int_equal(send_other(w, n), RES_SUCCESS);
	send_many(w, A, 1);
	assert_int_equal(pop_one(w, A), RES_SUCCESS);
	for (enum who who = B; who <= C; who++) {
		crash(w, who, MOSAIC_CRASH_PROCESS);
		lose_disk(w, who);
		start(w, who);
		pass_ms(w, 15000);
	}
	crash(w, A, MOSAIC_CRASH_POWER);
	pass_ms(w, 330000);
	for (int i = 0; i < 5; i++)
		assert_int_equal(pop_one(w, serving_master(w)),
				 i < 4 ? RES_SUCCESS : RES_POLLING_TIMEOUT);
	world_destroy(w);
}

/* B must delete old segments before it has copied all of A's log. */
static void a_new_slave_with_a_smaller_disk_catches_up(void **state)
{
	(void)state;
	for (int restarts_master = 0; restarts_master < 2; restarts_master++) {
		struct world *w = group_create_stopped(STRICT_PAIR);
		w->cluster.config.disk_size = "4MiB";
		start(w, NAMESRV);
		start(w, A);
		start(w, B);
		await_set(w, 2);
		make_topic(w, A);
		for (int i = 0; i < DISK_MESSAGES / 4; i++)
			assert_int_equal(send_filler(w, A, TOPIC), RES_SUCCESS);
		pass_ms(w, 5000);
		crash(w, B, MOSAIC_CRASH_PROCESS);
		lose_disk(w, B);
		w->cluster.config.second_disk_size = "512KiB";
		if (restarts_master) {
			crash(w, A, MOSAIC_CRASH_PROCESS);
			start(w, A);
		}
		start(w, B);
		pass_ms(w, 60000);
		assert_int_equal(send_one(w, A, ""), RES_SUCCESS);
		world_destroy(w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_master_that_is_full_for_a_group_keeps_its_role),
		cmocka_unit_test(a_master_whose_disk_is_filled_by_other_files_resigns),
		cmocka_unit_test(a_new_slave_with_a_smaller_disk_catches_up),
		cmocka_unit_test(the_next_master_has_the_messages_of_a_new_group),
		cmocka_unit_test(a_failover_does_not_shorten_the_time_of_a_stopped_group),
		cmocka_unit_test(slaves_keep_the_backlog_behind_carried_retries),
		cmocka_unit_test(a_slave_keeps_the_messages_at_the_offset_that_it_reports),
		cmocka_unit_test(the_next_master_delivers_carried_retries_once),
		cmocka_unit_test(a_slave_keeps_pending_messages_that_its_master_has_not_moved),
		cmocka_unit_test(a_much_smaller_slave_keeps_copying_despite_a_timer),
		cmocka_unit_test(a_master_that_joined_late_delivers_rescued_leases),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
