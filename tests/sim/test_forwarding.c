/* An acting master forwards delayed messages to a master that refuses them or responds late. */
#include "sim/scene.h"
#include <stdio.h>

#define LEVEL_10_S "DELAY\0013\2"
#define TIMER_10_S "TIMER_DELAY_SEC\00110\2"
#define TIMER_15_S "TIMER_DELAY_SEC\00115\2"
#define LARGE "a body that is too long for the other master"

static struct broker *broker_of(const struct world *w, enum who who)
{
	return w->members[who]->broker->service.broker;
}

static struct world *with_other_master(void)
{
	struct world *w = world_create(ASYNC);
	start(w, OTHER);
	make_topic(w, OTHER);
	return w;
}

static void create_topic(struct world *w, enum who at, const char *topic, const char *attributes)
{
	assert_int_equal(ask(w, at, REQ_UPDATE_AND_CREATE_TOPIC,
			     FIELDS("topic", topic, "readQueueNums", "1", "writeQueueNums", "1",
				    "perm", "6", "topicFilterType", "SINGLE_TAG", "order", "false",
				    "attributes", attributes), ""),
			 RES_SUCCESS);
}

static void send_to(struct world *w, const char *topic, const char *props, const char *body)
{
	assert_int_equal(ask(w, A, REQ_SEND_MESSAGE_V2,
			     FIELDS("b", topic, "e", "0", "f", "0", "g", "1", "h", "0", "i", props),
			     body),
			 RES_SUCCESS);
}

static int64_t count_in(struct world *w, enum who at, const char *topic)
{
	assert_int_equal(ask(w, at, REQ_GET_MAX_OFFSET, FIELDS("topic", topic, "queueId", "0"), ""),
			 RES_SUCCESS);
	return w->offset;
}

static void lose_master_for_ms(struct world *w, uint64_t ms)
{
	pass_ms(w, 2000);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	pass_ms(w, ms);
}

static void restart_master(struct world *w)
{
	start(w, A);
	pass_ms(w, 10000);
}

static void a_typed_topic_accepts_forwarded_messages(void **state)
{
	static const char *const types[] = { "+message.type=DELAY", "+message.type=NORMAL" };
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(types); i++) {
		struct world *w = with_other_master();
		broker_of(w, OTHER)->config.messages.checks_type = true;
		create_topic(w, A, "Typed", "");
		create_topic(w, OTHER, "Typed", types[i]);
		send_to(w, "Typed", LEVEL_10_S, "level");
		send_to(w, "Typed", TIMER_10_S, "timer");
		lose_master_for_ms(w, 12000);
		assert_int_equal(count_in(w, OTHER, "Typed"), 2);
		restart_master(w);
		assert_int_equal(count_in(w, A, "Typed"), 0);
		world_destroy(w);
	}
}

static void a_refused_timer_holds_up_no_other_and_is_left_to_the_master(void **state)
{
	(void)state;
	for (enum who next = A; next <= B; next++) {
		struct world *w = with_other_master();
		broker_of(w, OTHER)->config.messages.max_message_bytes = 20;
		send_to(w, TOPIC, TIMER_10_S, "before");
		send_to(w, TOPIC, TIMER_10_S, LARGE);
		send_to(w, TOPIC, TIMER_15_S, "after");
		lose_master_for_ms(w, 30000);
		assert_int_equal(count_messages(w, OTHER), 2);
		if (next == A)
			restart_master(w);
		else
			promote(w, B);
		assert_int_equal(count_messages(w, next), 1);
		assert_int_equal(pull_at(w, next, "0"), RES_SUCCESS);
		assert_true(answer_has(w, LARGE));
		world_destroy(w);
	}
}

/* There are more of them than the agenda has room for. */
static void skipped_timers_are_forwarded_once_their_topic_exists(void **state)
{
	struct world *w = with_other_master();
	(void)state;
	create_topic(w, A, "Rare", "");
	for (int i = 0; i < 20; i++)
		send_to(w, "Rare", TIMER_10_S, "rare");
	send_to(w, TOPIC, TIMER_15_S, "common");
	lose_master_for_ms(w, 20000);
	assert_int_equal(count_messages(w, OTHER), 1);
	create_topic(w, OTHER, "Rare", "");
	pass_ms(w, 10000);
	assert_int_equal(count_in(w, OTHER, "Rare"), 20);
	restart_master(w);
	assert_int_equal(count_in(w, A, "Rare") + count_messages(w, A), 0);
	world_destroy(w);
}

static void more_timers_than_can_be_skipped_wait_for_the_master(void **state)
{
	struct world *w = with_other_master();
	(void)state;
	create_topic(w, A, "Rare", "");
	for (int i = 0; i < FORWARDED_SKIPPED_MAX + 5; i++)
		send_to(w, "Rare", "TIMER_DELAY_SEC\00160\2", "rare");
	lose_master_for_ms(w, 80000);
	assert_int_equal(w->members[B]->broker->service.replication->roster.timers.n_skipped,
			 FORWARDED_SKIPPED_MAX);
	restart_master(w);
	assert_int_equal(count_in(w, A, "Rare"), FORWARDED_SKIPPED_MAX + 5);
	world_destroy(w);
}

static void a_message_whose_slave_is_late_is_not_sent_again(void **state)
{
	struct world *w = with_other_master();
	(void)state;
	log_gate(broker_of(w, OTHER)->tables.log)->repl_gates = true; /* no slave ever confirms */
	send_to(w, TOPIC, LEVEL_10_S, "level");
	send_to(w, TOPIC, TIMER_10_S, "timer");
	lose_master_for_ms(w, 60000);
	assert_int_equal(count_messages(w, OTHER), 2);
	restart_master(w);
	assert_int_equal(count_messages(w, A), 0);
	world_destroy(w);
}

static void a_suspended_or_isolated_master_repeats_nothing(void **state)
{
	(void)state;
	for (int is_suspended = 0; is_suspended <= 1; is_suspended++) {
		struct world *w = with_other_master();
		send_to(w, TOPIC, LEVEL_10_S, "level");
		send_to(w, TOPIC, TIMER_10_S, "timer");
		pass_ms(w, 2000);
		if (is_suspended) {
			sim_node_pause(w->members[A]->node, 45 * SECOND_NS);
		} else {
			part(w, A, B);
			part(w, A, NAMESRV);
		}
		pass_ms(w, 40000);
		assert_int_equal(count_messages(w, OTHER), 2);
		simnet_heal(w->cluster.sim.net);
		pass_ms(w, 30000);
		assert_int_equal(count_messages(w, A), 0);
		world_destroy(w);
	}
}

static void a_slave_with_other_levels_keeps_the_delays_of_its_master(void **state)
{
	(void)state;
	for (enum who next = A; next <= B; next++) {
		struct world *w = with_other_master();
		struct broker *master = broker_of(w, A);
		master->config.messages.delays =
			(struct delay_table){ 20, { [0] = 120, [18] = 10, [19] = 120 } };
		struct sim_node *was = sim_enter(&w->cluster.sim, w->members[A]->node);
		levels_fit(master->levels);
		sim_leave(&w->cluster.sim, was);
		send_to(w, TOPIC, "DELAY\0011\2", "long");
		send_to(w, TOPIC, "DELAY\00119\2", "short");
		send_to(w, TOPIC, "DELAY\00120\2", "long too");
		lose_master_for_ms(w, 30000);
		assert_int_equal(count_messages(w, OTHER), 1);
		if (next == A)
			restart_master(w);
		else
			promote(w, B);
		assert_int_equal(count_messages(w, next), 0);
		pass_ms(w, 90000);
		assert_int_equal(count_messages(w, next), 2);
		world_destroy(w);
	}
}

/* A slave with old cursors reports delivered messages as pending, and has to search its log for
 * their deliveries when it takes over. */
static void a_slave_follows_the_deliveries_of_its_master(void **state)
{
	struct world *w = world_create(ASYNC);
	char cursors[64];
	(void)state;
	for (int n = 1; n <= 2; n++) {
		send_to(w, TOPIC, LEVEL_10_S, "level");
		send_to(w, TOPIC, TIMER_10_S, "timer");
		pass_ms(w, 40000); /* a broker reports only a cursor that it has saved */
		assert_int_equal(count_in(w, B, TOPIC), 2 * n);
		assert_int_equal(ask(w, B, REQ_GET_BROKER_RUNTIME_INFO, NULL, ""), RES_SUCCESS);
		snprintf(cursors, sizeof(cursors), "\"scheduleMessageOffset_3\":\"%d,%d\"", n, n);
		assert_true(answer_has(w, cursors));
		assert_true(answer_has(w, "\"timerCongestNum\":\"0\""));
	}
	crash(w, A, MOSAIC_CRASH_PROCESS);
	promote(w, B);
	pass_ms(w, 15000);
	assert_int_equal(count_in(w, B, TOPIC), 4);
	world_destroy(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_typed_topic_accepts_forwarded_messages),
		cmocka_unit_test(a_refused_timer_holds_up_no_other_and_is_left_to_the_master),
		cmocka_unit_test(skipped_timers_are_forwarded_once_their_topic_exists),
		cmocka_unit_test(more_timers_than_can_be_skipped_wait_for_the_master),
		cmocka_unit_test(a_message_whose_slave_is_late_is_not_sent_again),
		cmocka_unit_test(a_suspended_or_isolated_master_repeats_nothing),
		cmocka_unit_test(a_slave_with_other_levels_keeps_the_delays_of_its_master),
		cmocka_unit_test(a_slave_follows_the_deliveries_of_its_master),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
