/* What goes on at a slave while its master is gone, and flows back: locks and delayed messages. */
#include "sim/scene.h"
#include <stdio.h>

#define IN_1_S "DELAY\1" "1\2"
#define IN_30_S "DELAY\1" "4\2"

static bool locks(struct world *w, enum who at, const char *client, int queue)
{
	char body[300];
	snprintf(body, sizeof(body),
		 "{\"consumerGroup\":\"G\",\"clientId\":\"%s\",\"mqSet\":[{\"topic\":\"" TOPIC
		 "\",\"brokerName\":\"b0\",\"queueId\":%d}]}", client, queue);
	assert_int_equal(ask(w, at, REQ_LOCK_BATCH_MQ, NULL, body), RES_SUCCESS);
	return answer_has(w, TOPIC);
}

static void locks_go_to_the_slave_and_back(void **state)
{
	struct world *w = world_create(ASYNC);
	(void)state;
	assert_true(locks(w, A, "ann", 0));
	assert_true(locks(w, A, "ann", 1));
	pass_ms(w, 40000);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	assert_false(locks(w, B, "bob", 1));
	assert_true(locks(w, B, "ann", 0));
	pass_ms(w, 25000); /* a copy ends when the lock itself would */
	assert_true(locks(w, B, "bob", 1));
	start(w, A);
	assert_false(locks(w, A, "bob", 0));
	assert_false(locks(w, A, "ann", 1));
	assert_true(locks(w, A, "bob", 1));
	world_destroy(w);
}

/* Clients ask only the broker with id 0 for locks. */
static void routes_name_the_slave_for_a_master_that_fell_silent(void **state)
{
	struct world *w = world_create(ASYNC);
	(void)state;
	crash(w, A, MOSAIC_CRASH_POWER);
	pass_ms(w, 30000);
	ask(w, NAMESRV, REQ_GET_ROUTEINFO_BY_TOPIC, FIELDS("topic", TOPIC), "");
	assert_true(answer_has(w, "{\"0\":\"10.0.0.2:10911\"}") && answer_has(w, "\"perm\":4"));
	start(w, A);
	pass_ms(w, 1000);
	ask(w, NAMESRV, REQ_GET_ROUTEINFO_BY_TOPIC, FIELDS("topic", TOPIC), "");
	assert_true(answer_has(w, "\"0\":\"10.0.0.1:10911\"") && answer_has(w, "\"perm\":6"));
	world_destroy(w);
}

/* Of four delayed messages A has just delivered one: the cursors of its slaves do not know that. */
static struct world *with_delayed_messages(void)
{
	struct world *w = world_create(SYNC);
	start(w, OTHER);
	for (int i = 0; i < 3; i++)
		assert_int_equal(send_one(w, A, IN_30_S "KEYS\1late\2"), RES_SUCCESS);
	start(w, C);
	pass_ms(w, 5000);
	assert_int_equal(send_one(w, A, IN_1_S), RES_SUCCESS);
	for (int ms = 0; count_messages(w, B) == 0; ms++)
		assert_true(ms < 10000);
	return w;
}

static void are_delivered(struct world *w, enum who master, int there, int elsewhere)
{
	pass_ms(w, 60000);
	assert_int_equal(count_messages(w, master), there);
	assert_int_equal(count_messages(w, OTHER), elsewhere);
}

static void delayed_messages_go_through_another_master_once(void **state)
{
	(void)state;
	for (enum who next = A; next <= C; next++) {
		struct world *w = with_delayed_messages();
		make_topic(w, OTHER);
		crash(w, A, MOSAIC_CRASH_PROCESS);
		pass_ms(w, 15000);
		assert_int_equal(count_messages(w, OTHER), 0);
		pass_ms(w, 15000);
		assert_int_equal(pull_at(w, OTHER, "2"), RES_SUCCESS);
		assert_true(answer_has(w, "an order") && answer_has(w, "KEYS\1late"));
		if (next == A)
			start(w, A);
		else
			promote(w, next);
		are_delivered(w, next, 1, 3);
		world_destroy(w);
	}
}

static void without_another_master_they_wait(void **state)
{
	struct world *w = with_delayed_messages();
	(void)state;
	crash(w, A, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 40000);
	assert_true(was_logged(w, "delayed_messages_wait"));
	start(w, A);
	make_topic(w, OTHER);
	are_delivered(w, A, 4, 0);
	world_destroy(w);
}

static void a_promoted_slave_does_not_deliver_again(void **state)
{
	struct world *w = with_delayed_messages();
	(void)state;
	crash(w, A, MOSAIC_CRASH_PROCESS);
	promote(w, B);
	make_topic(w, OTHER);
	are_delivered(w, B, 4, 0);
	world_destroy(w);
}

static void a_master_that_nameservers_still_see_is_not_gone(void **state)
{
	struct world *w = with_delayed_messages();
	(void)state;
	make_topic(w, OTHER);
	part(w, A, B);
	are_delivered(w, A, 4, 0);
	world_destroy(w);
}

static void a_slave_that_was_away_does_not_stand_in(void **state)
{
	struct world *w = with_delayed_messages();
	(void)state;
	make_topic(w, OTHER);
	crash(w, B, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 40000);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	start(w, B);
	are_delivered(w, C, 4, 0);
	world_destroy(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(locks_go_to_the_slave_and_back),
		cmocka_unit_test(routes_name_the_slave_for_a_master_that_fell_silent),
		cmocka_unit_test(delayed_messages_go_through_another_master_once),
		cmocka_unit_test(without_another_master_they_wait),
		cmocka_unit_test(a_promoted_slave_does_not_deliver_again),
		cmocka_unit_test(a_master_that_nameservers_still_see_is_not_gone),
		cmocka_unit_test(a_slave_that_was_away_does_not_stand_in),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
