/* Retention in a replica group: rules F21 to F24, and the first rounds after a role change. */
#include "automatic/failover_priv.h"
#include "log/retention/holders.h"
#include "replica/rescue_peers.h"
#include "sim/failover_scene.h"
#include "sim/fault_scene.h"
#include "sim/stuck_backlog.h"
#include <signal.h>

#define DISK_BYTES (UINT64_C(4) << 20)
#define FILLER_BYTES 8000
#define DUE_MS 300000

enum pending { TIMER, DELAYED, RETRY, N_PENDING };

static bool is_rescue_forbidden;

__typeof__(rescue_peers_forbid) __real_rescue_peers_forbid, __wrap_rescue_peers_forbid;

const char *__wrap_rescue_peers_forbid(const struct replication *r)
{
	return is_rescue_forbidden ? "the test forbids it" : __real_rescue_peers_forbid(r);
}

static uint32_t n_failing_moves; /* the next attempts to supply a slave */
static bool is_deletion_slow;    /* a slave's next one */

__typeof__(retention_move_below) __real_retention_move_below, __wrap_retention_move_below;
enum retention_result __real_retention_secure(struct retention *r);
enum retention_result __wrap_retention_secure(struct retention *r);

enum retention_result __wrap_retention_move_below(struct retention *r, struct retention_move *move)
{
	if (n_failing_moves == 0)
		return __real_retention_move_below(r, move);
	n_failing_moves--;
	return RETENTION_ENDS;
}

enum retention_result __wrap_retention_secure(struct retention *r)
{
	if (!is_deletion_slow || !r->log->is_copy)
		return __real_retention_secure(r);
	is_deletion_slow = false;
	return retention_resume_after(r, 3 * SECOND_NS);
}

/* ---- helpers ---- */

static struct world *start_group(struct world *w, enum who last)
{
	w->cluster.config.disk_size = BACKLOG_DISK;
	w->cluster.config.saves_need_space = true;
	start(w, NAMESRV);
	for (enum who who = A; who <= last; who++)
		start(w, who);
	if (w->cluster.config.has_failover)
		await_set(w, last + 1);
	pass_ms(w, 7000);
	return w;
}

static void make_clicks(struct world *w)
{
	make_topic(w, A);
	assert_int_equal(ask(w, A, REQ_UPDATE_AND_CREATE_TOPIC,
			     FIELDS("topic", "Clicks", "readQueueNums", "1", "writeQueueNums", "1",
				    "perm", "6", "topicFilterType", "SINGLE_TAG", "order", "false"),
			     ""), RES_SUCCESS);
}

static uint64_t begin_of(struct world *w, enum who who)
{
	return member_log(w->members[who])->begin;
}

static struct retention *retention_of(struct world *w, enum who who)
{
	return log_retention(w->members[who]->broker->service.log);
}

static uint64_t percent_of(struct world *w, enum who who)
{
	return member_disk_used(w->members[who]) * 100 / DISK_BYTES;
}

static int32_t send_filler(struct world *w, enum who master, const char *topic)
{
	static char filler[FILLER_BYTES];
	memset(filler, 'x', sizeof(filler) - 1);
	return ask(w, master, REQ_SEND_MESSAGE_V2,
		   FIELDS("b", topic, "e", "0", "f", "0", "g", "1", "h", "0"), filler);
}

static void fill_with(struct world *w, enum who master, const char *topic, uint64_t percent)
{
	while (percent_of(w, master) < percent)
		assert_int_equal(send_filler(w, master, topic), RES_SUCCESS);
}

/* Other files fill the disk to this share. Returns their size. */
static uint64_t add_files(struct world *w, enum who who, uint64_t percent)
{
	uint64_t bytes = DISK_BYTES * percent / 100 - member_disk_used(w->members[who]);
	disk_of(w, who)->used += bytes;
	return bytes;
}

static void commit(struct world *w, enum who who, int64_t offset)
{
	char text[24];
	snprintf(text, sizeof(text), "%lld", (long long)offset);
	assert_int_equal(ask(w, who, REQ_UPDATE_CONSUMER_OFFSET,
			     FIELDS("consumerGroup", "G", "topic", TOPIC, "queueId", "0",
				    "commitOffset", text), ""), RES_SUCCESS);
}

static void hand_over(struct world *w, enum who master, enum who successor)
{
	assert_int_equal(ask(w, master, REQ_MOSAIC_HAND_OVER,
			     FIELDS("successor", w->members[successor]->address), ""), RES_SUCCESS);
}

static int32_t pop_one(struct world *w, enum who who)
{
	return ask(w, who, REQ_POP_MESSAGE,
		   FIELDS("consumerGroup", "P", "topic", TOPIC, "queueId", "0", "maxMsgNums", "1",
			  "invisibleTime", "300000", "initMode", "0"), "");
}

/* The oldest segment gets a message that is due in DUE_MS, and 16 more segments follow. */
static struct world *with_pending(struct world *w, enum pending kind)
{
	static const char *const props[] = { "TIMER_DELAY_SEC\001300\2", "DELAY\0019\2", "" };
	make_clicks(start_group(w, B));
	assert_int_equal(send_one(w, A, props[kind]), RES_SUCCESS);
	if (kind == RETRY)
		assert_int_equal(pop_one(w, A), RES_SUCCESS);
	fill_with(w, A, "Clicks", 25);
	pass_ms(w, 65000); /* a lease counts as work in progress for a minute */
	return w;
}

static void assert_delivered(struct world *w, enum who master, enum pending kind)
{
	assert_true(is_master(w, master));
	pass_ms(w, DUE_MS);
	assert_int_equal(pop_one(w, master), RES_SUCCESS);
	assert_true(kind == RETRY || count_messages(w, master) == 1);
	world_destroy(w);
}

/* ---- rule F21 ---- */

/* The master moves the message while its slave is down, and its copy is then truncated. */
static void F21_a_segment_stays_until_its_copies_are_published(void **)
{
	for (enum pending kind = 0; kind < N_PENDING; kind++) {
		struct world *w = with_pending(group_create_stopped(STRICT_PAIR), kind);
		stop(w, B);
		uint64_t end = member_log(w->members[A])->end, files = add_files(w, A, 88);
		pass_ms(w, 15000);
		assert_true(member_log(w->members[A])->end > end);
		assert_int_equal(begin_of(w, A), 0);

		crash(w, A, MOSAIC_CRASH_PROCESS);
		member_free_disk(w->members[A], files);
		w->cluster.config.keep_bytes = DISK_BYTES / 8; /* F22 would delay the disk rule */
		start(w, A);
		pass_ms(w, 15000);
		assert_int_equal(begin_of(w, A), 0); /* as a slave, it has replayed the copy */

		crash(w, A, MOSAIC_CRASH_POWER);
		w->cluster.config.keep_bytes = 0;
		start(w, B);
		pass_ms(w, 10000);
		start(w, A);
		await_set(w, 2);
		if (serving_master(w) == B)
			hand_over(w, B, A);
		pass_ms(w, 5000);
		assert_delivered(w, A, kind);
	}
}

static void the_segment_goes_as_soon_as_the_slave_is_back(void **)
{
	struct world *w = with_pending(group_create_stopped(STRICT_PAIR), TIMER);
	stop(w, B);
	(void)add_files(w, A, 88);
	pass_ms(w, 15000);
	start(w, B);
	await_set(w, 2);
	pass_ms(w, 1000);
	assert_in_range(percent_of(w, A), 0, 85);
	assert_delivered(w, A, TIMER);
}

/* The master may acknowledge alone only after it has saved a record without its slave. */
static void a_master_that_cannot_save_its_record_frees_its_disk(void **)
{
	struct world *w = start_group(group_create_stopped(PAIR), B);
	make_clicks(w);
	fill_with(w, A, "Clicks", 50);
	crash(w, B, MOSAIC_CRASH_POWER);
	send_oneway(w, A, "unpublished");
	(void)add_files(w, A, 100);
	pass_ms(w, 10000);
	assert_int_equal(send_one(w, A, ""), RES_SUCCESS);
	world_destroy(w);
}

/* ---- a full disk during a role change ---- */

static const char *filling_save; /* other files fill B's disk after it saves this as the master */
static uint64_t filling_bytes;

static void fill_after_save(struct member *m, struct mosaic_doc *doc)
{
	const struct replication *r = m->broker->service.replication;
	if (!filling_save || m->index != B || !r || r->part != PART_LEADS ||
	    !strstr(doc->name, filling_save) || r->replica.is_open)
		return;
	filling_save = NULL;
	filling_bytes = DISK_BYTES - member_disk_used(m);
	((struct disk *)m->node->disk.state)->used += filling_bytes;
}

static struct world *with_full_successor(struct world *w, const char *file)
{
	make_clicks(start_group(w, B));
	assert_int_equal(send_one(w, A, ""), RES_SUCCESS);
	fill_with(w, A, "Clicks", 2); /* no segment can be deleted */
	w->cluster.config.watch_save = fill_after_save;
	filling_save = file;
	(void)signal(SIGTERM, SIG_IGN); /* a broker that gives up must fail an assertion instead */
	hand_over(w, A, B);
	pass_ms(w, 20000);
	(void)signal(SIGTERM, SIG_DFL);
	assert_null(filling_save);
	assert_int_equal(w->members[B]->state, MEMBER_UP);
	return w;
}

static void a_winner_that_cannot_save_its_epoch_returns_as_a_slave(void **)
{
	static const char *const files[] = { "mosaicRoster.json", EPOCH_DOC };
	for (size_t i = 0; i < ARRAY_LEN(files); i++) {
		struct world *w = with_full_successor(group_create_stopped(STRICT_PAIR), files[i]);
		member_free_disk(w->members[B], filling_bytes);
		pass_ms(w, 20000);
		await_set(w, 2);
		assert_int_equal(send_one(w, serving_master(w), ""), RES_SUCCESS);
		assert_int_equal(count_messages(w, serving_master(w)), 2);
		world_destroy(w);
	}
}

static void a_promoted_slave_waits_for_space(void **)
{
	const struct cluster_config config = { .copies = COPIES_RECEIVED };
	struct world *w = with_full_successor(world_create_stopped(config), EPOCH_DOC);
	member_free_disk(w->members[B], filling_bytes);
	pass_ms(w, 20000);
	assert_true(is_master(w, A) != is_master(w, B));
	enum who master = is_master(w, A) ? A : B;
	assert_int_equal(send_one(w, master, ""), RES_SUCCESS);
	assert_int_equal(count_messages(w, master), 2);
	world_destroy(w);
}

static void a_broker_that_waits_for_space_can_stop(void **)
{
	struct world *w = with_full_successor(group_create_stopped(STRICT_PAIR), EPOCH_DOC);
	stop(w, B);
	world_destroy(w);
}

/* ---- rule F23 ---- */

/* A may acknowledge alone, so it deletes the segment. B is promoted without the copy. */
static struct world *with_truncated_copy(struct cluster_config config, enum pending kind)
{
	struct world *w = with_pending(world_create_stopped(config), kind);
	stop(w, B);
	uint64_t files = add_files(w, A, 88);
	pass_ms(w, 15000);
	assert_true(begin_of(w, A) > 0);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	member_free_disk(w->members[A], files);
	start(w, B);
	promote(w, B);
	pass_ms(w, 10000);
	start(w, A);
	return w;
}

static void F23_a_former_master_gets_the_pending_messages_back(void **)
{
	for (enum pending kind = 0; kind < N_PENDING; kind++) {
		const struct cluster_config config = { .copies = COPIES_ASYNC };
		struct world *w = with_truncated_copy(config, kind);
		pass_ms(w, 5000);
		crash(w, B, MOSAIC_CRASH_PROCESS);
		promote(w, A);
		pass_ms(w, 10000);
		assert_delivered(w, A, kind);
	}
}

static void a_handover_waits_for_the_pending_messages(void **)
{
	const struct cluster_config config = { .copies = COPIES_RECEIVED, .goes_on = true };
	struct world *w = with_truncated_copy(config, TIMER);
	hand_over(w, B, A); /* before B has polled A */
	pass_ms(w, 4000);
	assert_true(is_master(w, B));
	hand_over(w, B, A);
	pass_ms(w, 10000);
	assert_delivered(w, A, TIMER);
}

static void use_default_interval(struct member *, struct broker_service_config *config)
{
	config->retention.interval_ns = 10 * SECOND_NS;
}

static void a_new_master_repeats_a_failed_move(void **)
{
	const struct cluster_config config = { .copies = COPIES_ASYNC,
					       .configure = use_default_interval };
	struct world *w = with_truncated_copy(config, TIMER);
	n_failing_moves = 2;
	pass_ms(w, 7000);
	crash(w, B, MOSAIC_CRASH_PROCESS);
	promote(w, A);
	pass_ms(w, 10000);
	assert_delivered(w, A, TIMER);
}

/* B's log begins later than A's. */
static struct world *with_shorter_slave(struct world *w)
{
	w->cluster.config.slave_keep_bytes = DISK_BYTES / 8;
	make_clicks(start_group(w, B));
	fill_with(w, A, "Clicks", 25);
	pass_ms(w, 10000);
	assert_true(begin_of(w, B) > begin_of(w, A));
	return w;
}

/* A sees B join again, and its first attempts to supply it fail. */
static void rejoin(struct world *w, uint32_t n_failures)
{
	w->members[A]->broker->service.replication->gaps.n_joins = 0;
	n_failing_moves = n_failures;
	pass_ms(w, 1500);
}

static void sends_continue_while_a_handover_waits(void **)
{
	struct world *w = with_shorter_slave(group_create_stopped(PAIR));
	rejoin(w, 7);
	hand_over(w, A, B);
	for (int n = 0; n < 50; n++) {
		pass_ms(w, 20);
		assert_int_equal(w->members[A]->broker->service.replication->state, STATE_MASTER);
	}
	pass_ms(w, 8000);
	assert_int_equal(serving_master(w), B);
	world_destroy(w);
}

static void a_master_that_stops_hands_over_all_the_same(void **)
{
	struct world *w = with_shorter_slave(group_create_stopped(PAIR));
	retention_of(w, A)->config.interval_ns = 10 * SECOND_NS;
	rejoin(w, 100);
	member_leave(w->members[A]);
	pass_ms(w, 4000);
	assert_int_equal(serving_master(w), B);
	n_failing_moves = 0;
	world_destroy(w);
}

static void a_full_master_puts_off_the_move_but_no_handover(void **)
{
	const struct cluster_config config = { .copies = COPIES_RECEIVED };
	struct world *w = with_shorter_slave(world_create_stopped(config));
	struct retention *disk = retention_of(w, A);
	disk->config.force_percent = 0;
	disk->config.stop_percent = 10;
	pass_ms(w, 1500);
	rejoin(w, 1);
	assert_int_equal(n_failing_moves, 1);
	assert_int_equal(metric_of(w, A, "mosaicSuppliesSlave"), 0);
	disk->config.stop_percent = 90;
	pass_ms(w, 3000);
	assert_int_equal(n_failing_moves, 0);
	world_destroy(w);
}

/* ---- rule F24 ---- */

static struct world *create_pair(int kind)
{
	if (kind == 0)
		return group_create_stopped(STRICT_PAIR);
	return world_create_stopped(
		(struct cluster_config){ .copies = kind == 1 ? COPIES_RECEIVED : COPIES_ASYNC });
}

/* B replaces A, which returns with a new disk. */
static void replace_master(struct world *w, uint64_t files)
{
	member_free_disk(w->members[B], files);
	lose_disk(w, A);
	if (!w->cluster.config.has_failover)
		promote(w, B);
	pass_ms(w, 10000);
	start(w, A);
	pass_ms(w, 20000);
}

/* At 88 % the slave can wait, at 98 % only briefly, and at 100 % it deletes at once. */
static void F24_a_fuller_slave_keeps_the_pending_messages(void **)
{
	static const uint64_t percents[] = { 88, 98, 100 };
	for (int pair = 0; pair < 3; pair++) {
		for (enum pending kind = 0; kind < N_PENDING; kind++) {
			struct world *w = with_pending(create_pair(pair), kind);
			uint64_t files = add_files(w, B, percents[(pair + kind) % 3]);
			pass_ms(w, 15000);
			assert_in_range(percent_of(w, B), 0, 85);
			assert_int_equal(begin_of(w, A), 0);
			const struct replication *b = w->members[B]->broker->service.replication;
			assert_false(b->roster.lacks_pending);
			crash(w, A, MOSAIC_CRASH_PROCESS);
			replace_master(w, files);
			assert_delivered(w, B, kind);
		}
	}
}

static void a_slave_keeps_them_if_its_master_dies_before_the_move(void **)
{
	for (int pair = 0; pair < 3; pair++) {
		struct world *w = with_pending(create_pair(pair), (enum pending)pair);
		uint64_t files = add_files(w, B, 98);
		n_failing_moves = 100;
		pass_ms(w, 2500);
		crash(w, A, MOSAIC_CRASH_PROCESS);
		n_failing_moves = 0;
		pass_ms(w, 30000);
		replace_master(w, files);
		assert_delivered(w, B, (enum pending)pair);
	}
}

static void a_slave_that_could_not_wait_is_not_in_sync(void **)
{
	struct world *w = start_group(group_create_stopped(TRIO), C);
	make_clicks(w);
	assert_int_equal(send_one(w, A, "TIMER_DELAY_SEC\001300\2"), RES_SUCCESS);
	fill_with(w, A, "Clicks", 25);
	n_failing_moves = 1000;
	uint64_t files = add_files(w, B, 98);
	pass_ms(w, 15000);
	assert_true(begin_of(w, B) > 0);
	member_free_disk(w->members[B], files);
	stop(w, B);
	start(w, B);
	pass_ms(w, 10000);
	assert_false(is_member(w, B));
	n_failing_moves = 0;
	await_set(w, 3);
	hand_over(w, A, B);
	pass_ms(w, 5000);
	assert_delivered(w, B, TIMER);
}

static void timers_that_do_not_fit_the_slave_are_not_moved_for_ever(void **)
{
	static char body[FILLER_BYTES];
	struct world *w = start_group(create_pair(2), B);
	make_clicks(w);
	memset(body, 'x', sizeof(body) - 1);
	while (percent_of(w, A) < 20)
		assert_int_equal(ask(w, A, REQ_SEND_MESSAGE_V2,
				     FIELDS("b", TOPIC, "e", "0", "f", "0", "g", "1", "h", "0", "i",
					    "TIMER_DELAY_SEC\0013000\2"), body), RES_SUCCESS);
	pass_ms(w, 1000);
	(void)add_files(w, B, 98);
	pass_ms(w, 120000);
	uint64_t end = member_log(w->members[A])->end;
	assert_in_range(end, DISK_BYTES / 4, DISK_BYTES / 2);
	pass_ms(w, 60000);
	assert_in_range(member_log(w->members[A])->end, end, end + FILLER_BYTES);
	world_destroy(w);
}

/* ---- rule F22 ---- */

/* G's first messages are rescued, and its backlog then grows until sends are refused. */
static struct world *with_held_backlog(struct world *w)
{
	stuck_create(start_group(w, C), A);
	assert_true(stuck_flood(w, A));
	for (int n = 0; send_filler(w, A, TOPIC) == RES_SUCCESS; n++) {
		assert_true(n < 1000);
		commit(w, A, 0);
		pass_ms(w, 250);
	}
	assert_non_null(strstr(w->remark, "the group G"));
	return w;
}

static void a_new_slave_keeps_a_backlog_that_begins_with_rescued_messages(void **)
{
	struct world *w = with_held_backlog(group_create_stopped(TRIO));
	reject_requests(w, A, REQ_MOSAIC_GET_RESCUED);
	reject_requests(w, B, REQ_MOSAIC_GET_RESCUED);
	crash(w, C, MOSAIC_CRASH_PROCESS);
	lose_disk(w, C);
	start(w, C);
	pass_ms(w, 15000);
	accept_requests();
	await_set(w, 3);
	pass_ms(w, 5000);
	assert_true(stuck_is_served(w, C));
	assert_int_equal(begin_of(w, C), begin_of(w, A));
	world_destroy(w);
}

/* G returns while B is down. */
static void a_restarted_slave_waits_to_learn_which_groups_are_live(void **)
{
	struct world *w = start_group(create_pair(2), B);
	stuck_create(w, A);
	fill_with(w, A, TOPIC, 50);
	pass_ms(w, 300000);
	stop(w, B);
	commit(w, A, 0);
	reject_requests(w, A, REQ_MOSAIC_GET_TABLE_COPY);
	start(w, B);
	(void)add_files(w, B, 88);
	for (int n = 0; n < 30; n++) {
		commit(w, A, 0);
		pass_ms(w, 1000);
	}
	accept_requests();
	pass_ms(w, 5000);
	assert_true(stuck_is_served(w, B));
	world_destroy(w);
}

static void a_slave_that_never_learns_the_needs_frees_its_disk(void **)
{
	struct world *w = start_group(group_create_stopped(PAIR), B);
	make_clicks(w);
	fill_with(w, A, "Clicks", 50);
	reject_requests(w, A, REQ_MOSAIC_GET_TABLE_COPY);
	stop(w, B);
	start(w, B);
	pass_ms(w, 5000);
	(void)add_files(w, B, 89);
	pass_ms(w, 60000);
	assert_int_equal(begin_of(w, B), 0);
	pass_ms(w, 560000);
	assert_in_range(percent_of(w, B), 0, 85);
	accept_requests();
	world_destroy(w);
}

static bool reports_lacking_backlog(struct world *w, enum who who)
{
	return w->members[who]->broker->service.replication->roster.lacks_backlog;
}

/* B's disk has half the size, and G needs more than that. */
static struct world *with_smaller_slave(enum group_shape shape)
{
	struct world *w = group_create_stopped(shape);
	w->cluster.config.second_disk_size = "2MiB";
	stuck_create(start_group(w, shape == TRIO ? C : B), A);
	while (percent_of(w, A) < 60) {
		assert_int_equal(send_filler(w, A, TOPIC), RES_SUCCESS);
		commit(w, A, 0);
		pass_ms(w, 250);
		assert_true(begin_of(w, B) == 0 || reports_lacking_backlog(w, B));
	}
	pass_ms(w, 5000);
	assert_true(begin_of(w, B) > 0);
	assert_int_equal(metric_of(w, B, "mosaicIsElectable"), 0);
	return w;
}

static void F22_a_slave_without_a_live_backlog_is_not_in_sync(void **)
{
	struct world *w = with_smaller_slave(TRIO);
	assert_false(is_member(w, B));
	stop(w, B);
	start(w, B);
	pass_ms(w, 10000);
	assert_false(is_member(w, B));

	crash(w, C, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 5000);
	assert_int_equal(send_one(w, A, ""), RES_SUCCESS);
	start(w, C);
	commit(w, A, count_messages(w, A));
	await_set(w, 3);
	pass_ms(w, 3000);
	assert_int_equal(metric_of(w, B, "mosaicIsElectable"), 1);
	world_destroy(w);
}

static void such_a_slave_still_confirms_new_messages_in_a_pair(void **)
{
	struct world *w = with_smaller_slave(PAIR);
	assert_true(is_member(w, B));
	world_destroy(w);
}

static void a_master_does_not_hand_over_to_such_a_slave(void **)
{
	struct world *w = with_smaller_slave(PAIR);
	hand_over(w, A, B);
	pass_ms(w, 20000);
	assert_int_equal(serving_master(w), A);
	world_destroy(w);
}

static void such_a_slave_returns_the_role_to_its_former_master(void **)
{
	struct world *w = with_smaller_slave(PAIR);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 5000);
	assert_int_equal(serving_master(w), B);
	start(w, A);
	pass_ms(w, 15000);
	assert_int_equal(serving_master(w), A);
	world_destroy(w);
}

static void it_also_returns_the_role_to_a_master_that_the_backlog_has_filled(void **)
{
	struct world *w = with_smaller_slave(PAIR);
	while (send_filler(w, A, TOPIC) == RES_SUCCESS) {
		commit(w, A, 0);
		pass_ms(w, 250);
	}
	uint64_t begin = begin_of(w, A);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 5000);
	assert_int_equal(serving_master(w), B);
	start(w, A);
	pass_ms(w, 15000);
	assert_int_equal(serving_master(w), A);
	assert_int_equal(begin_of(w, A), begin);
	world_destroy(w);
}

/* G has stopped, and the copy of its backlog exceeds the space that other files leave on B. */
static void a_slave_reports_a_small_backlog_that_it_had_no_space_to_rescue(void **)
{
	struct world *w = start_group(group_create_stopped(TRIO), C);
	stuck_create(w, A);
	for (int i = 0; i < 3; i++)
		assert_int_equal(send_filler(w, A, TOPIC), RES_SUCCESS);
	fill_with(w, A, "Clicks", 80);
	pass_ms(w, 300000);
	add_files(w, B, 99);
	for (int n = 0; begin_of(w, B) == 0; n++) {
		assert_true(n < 1000);
		pass_ms(w, 10);
	}
	assert_true(reports_lacking_backlog(w, B));
	world_destroy(w);
}

/* The file is as the full disk has left it. The deletion has freed the disk. */
static void a_crash_on_a_full_disk_does_not_end_the_report(void **)
{
	struct world *w = with_smaller_slave(TRIO);
	crash(w, B, MOSAIC_CRASH_PROCESS);
	edit_file(w, B, "config/mosaicRoster.json", "lacksBacklog", "false");
	edit_file(w, B, "config/mosaicRoster.json", "lacksPending", "false");
	edit_file(w, B, "config/mosaicRoster.json", "accountedBegin", "0");
	disk_of(w, B)->used = 0;
	start(w, B);
	pass_ms(w, 10000);
	assert_false(is_member(w, B));
	world_destroy(w);
}

/* The master needs nothing below B's log as long as B has not deleted the segment. */
static void a_poll_before_the_deletion_does_not_end_the_report(void **)
{
	is_deletion_slow = true;
	world_destroy(with_smaller_slave(PAIR));
	assert_false(is_deletion_slow);
}

/* G loses its oldest messages while it is stopped, and then returns. */
static void a_slave_spares_a_live_group_that_has_lost_messages(void **)
{
	struct world *w = start_group(group_create_stopped(STRICT_PAIR), B);
	stuck_create(w, A);
	pass_ms(w, 300000);
	while (begin_of(w, A) < DISK_BYTES / 2) {
		assert_int_equal(send_filler(w, A, TOPIC), RES_SUCCESS);
		pass_ms(w, 250);
	}
	for (int n = 0; n < 280; n++) { /* until the slave knows that G is live */
		commit(w, A, 0);
		pass_ms(w, 250);
	}
	uint64_t begin = begin_of(w, B);
	for (int n = 0; send_filler(w, A, TOPIC) == RES_SUCCESS; n++) {
		assert_true(n < 1000);
		commit(w, A, 0);
		pass_ms(w, 250);
	}
	assert_non_null(strstr(w->remark, "the group G"));
	pass_ms(w, 5000);
	assert_int_equal(begin_of(w, B), begin);
	world_destroy(w);
}

/* ---- the first rounds ---- */

static void a_new_master_continues_the_disk_rule(void **)
{
	struct world *w = start_group(group_create_stopped(STRICT_PAIR), B);
	make_clicks(w);
	fill_with(w, A, "Clicks", 84);
	hand_over(w, A, B);
	while (serving_master(w) != B)
		pass_ms(w, 20);
	await_set(w, 2);
	for (int n = 0; n < 100; n++) { /* 2 % of the disk in a second */
		assert_int_equal(send_filler(w, B, "Clicks"), RES_SUCCESS);
		pass_ms(w, 100);
	}
	world_destroy(w);
}

/* G is no longer live, but is given time to reconnect. */
static void a_restarted_broker_waits_for_its_groups(void **)
{
	struct world *w = world_create_stopped((struct cluster_config){ .copies = COPIES_ASYNC });
	stuck_create(start_group(w, A), A);
	fill_with(w, A, TOPIC, 80);
	pass_ms(w, 300000);
	stop(w, A);
	(void)add_files(w, A, 88);
	start(w, A);
	pass_ms(w, 4000);
	assert_int_equal(begin_of(w, A), 0);
	pass_ms(w, 4000);
	assert_true(begin_of(w, A) > 0);
	world_destroy(w);
}

static void an_idle_backlog_outlasts_a_moment_without_rescue(void **)
{
	struct world *w = start_group(group_create_stopped(STRICT_PAIR), B);
	stuck_create(w, A);
	pass_ms(w, 300000);
	fill_with(w, A, "Clicks", 84);
	is_rescue_forbidden = true;
	fill_with(w, A, "Clicks", 86);
	pass_ms(w, 3000);
	is_rescue_forbidden = false;
	pass_ms(w, 3000);
	assert_true(begin_of(w, A) > 0);
	assert_true(stuck_is_served(w, A));
	world_destroy(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(F21_a_segment_stays_until_its_copies_are_published),
		cmocka_unit_test(the_segment_goes_as_soon_as_the_slave_is_back),
		cmocka_unit_test(a_master_that_cannot_save_its_record_frees_its_disk),
		cmocka_unit_test(a_winner_that_cannot_save_its_epoch_returns_as_a_slave),
		cmocka_unit_test(a_promoted_slave_waits_for_space),
		cmocka_unit_test(a_broker_that_waits_for_space_can_stop),
		cmocka_unit_test(F23_a_former_master_gets_the_pending_messages_back),
		cmocka_unit_test(a_handover_waits_for_the_pending_messages),
		cmocka_unit_test(a_new_master_repeats_a_failed_move),
		cmocka_unit_test(sends_continue_while_a_handover_waits),
		cmocka_unit_test(a_master_that_stops_hands_over_all_the_same),
		cmocka_unit_test(a_full_master_puts_off_the_move_but_no_handover),
		cmocka_unit_test(F24_a_fuller_slave_keeps_the_pending_messages),
		cmocka_unit_test(a_slave_keeps_them_if_its_master_dies_before_the_move),
		cmocka_unit_test(a_slave_that_could_not_wait_is_not_in_sync),
		cmocka_unit_test(timers_that_do_not_fit_the_slave_are_not_moved_for_ever),
		cmocka_unit_test(a_slave_spares_a_live_group_that_has_lost_messages),
		cmocka_unit_test(a_restarted_slave_waits_to_learn_which_groups_are_live),
		cmocka_unit_test(a_slave_that_never_learns_the_needs_frees_its_disk),
		cmocka_unit_test(a_new_slave_keeps_a_backlog_that_begins_with_rescued_messages),
		cmocka_unit_test(F22_a_slave_without_a_live_backlog_is_not_in_sync),
		cmocka_unit_test(such_a_slave_still_confirms_new_messages_in_a_pair),
		cmocka_unit_test(a_master_does_not_hand_over_to_such_a_slave),
		cmocka_unit_test(such_a_slave_returns_the_role_to_its_former_master),
		cmocka_unit_test(it_also_returns_the_role_to_a_master_that_the_backlog_has_filled),
		cmocka_unit_test(a_slave_reports_a_small_backlog_that_it_had_no_space_to_rescue),
		cmocka_unit_test(a_crash_on_a_full_disk_does_not_end_the_report),
		cmocka_unit_test(a_poll_before_the_deletion_does_not_end_the_report),
		cmocka_unit_test(a_new_master_continues_the_disk_rule),
		cmocka_unit_test(a_restarted_broker_waits_for_its_groups),
		cmocka_unit_test(an_idle_backlog_outlasts_a_moment_without_rescue),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
