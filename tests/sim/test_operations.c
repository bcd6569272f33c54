/* What operators do to a pair over the years, drawn from SEED, each right behind the other. */
#include "base/num.h"
#include "sim/scene.h"
#include <stdio.h>

#define ROUNDS 60
#define QUEUE_OF_GROUP "consumerGroup", "G", "topic", TOPIC, "queueId", "0"

struct years {
	struct world *w;
	enum who master, slave;
	int64_t n;         /* acknowledged since the topic was made, for now or for later */
	int64_t committed; /* no replica may say more */
};

static uint64_t draw(struct years *y, uint64_t n)
{
	return sim_below(&y->w->cluster.sim, n);
}

static void send_some(struct years *y)
{
	static const char *const props[] = { "", "DELAY\1" "2\2", "TIMER_DELAY_SEC\1" "4\2" };
	for (uint64_t i = 0, n = 1 + draw(y, 20); i < n; i++, y->n++)
		assert_int_equal(send_one(y->w, y->master, props[i ? draw(y, 3) : 0]), RES_SUCCESS);
}

static void commit_all(struct years *y)
{
	char text[24];
	y->committed = count_messages(y->w, y->master);
	snprintf(text, sizeof(text), "%lld", (long long)y->committed);
	pull_at(y->w, y->master, text);
	assert_int_equal(ask(y->w, y->master, REQ_UPDATE_CONSUMER_OFFSET,
			     FIELDS(QUEUE_OF_GROUP, "commitOffset", text), ""), RES_SUCCESS);
}

static void make_anew(struct years *y)
{
	sim_say(&y->w->cluster.sim, "the topic is made anew");
	assert_int_equal(ask(y->w, y->master, REQ_DELETE_TOPIC_IN_BROKER, FIELDS("topic", TOPIC),
			     ""), RES_SUCCESS);
	pass_ms(y->w, draw(y, 2) * draw(y, 1500));
	make_topic(y->w, y->master);
	y->n = y->committed = 0;
}

static void change_places(struct years *y)
{
	enum who was = y->master;
	promote(y->w, y->slave);
	y->master = y->slave;
	y->slave = was;
}

static void strike(struct years *y)
{
	struct world *w = y->w;
	enum who any = draw(y, 2) ? A : B;
	switch (draw(y, 5)) {
	case 0:
		crash(w, y->master, MOSAIC_CRASH_PROCESS);
		change_places(y);
		start(w, y->slave);
		break;
	case 1:
		ask(w, y->master, REQ_UPDATE_BROKER_CONFIG, NULL, "brokerId=7");
		pass_ms(w, 1000);
		change_places(y);
		break;
	case 2:
		any = y->master == A ? any : A; /* a promoted master needs --force then */
		lose_disk(w, any);
		start(w, any);
		break;
	case 3:
		crash(w, y->slave, MOSAIC_CRASH_POWER);
		pass_ms(w, 6000); /* a change fails while the master still waits for this slave */
		make_anew(y);
		start(w, y->slave);
		break;
	default:
		crash(w, any, MOSAIC_CRASH_POWER);
		start(w, any);
	}
}

static void both_have_what_was_sent_and_no_group_skips_any(void **state)
{
	struct years y = { .w = world_create(SYNC), .master = A, .slave = B };
	(void)state;
	for (int round = 0; round < ROUNDS; round++) {
		send_some(&y);
		commit_all(&y);
		pass_ms(y.w, draw(&y, 2) * 2000);
		if (draw(&y, 2)) {
			make_anew(&y);
			send_some(&y);
		}
		bool is_sudden = draw(&y, 2);
		pass_ms(y.w, is_sudden ? 0 : 1500 + draw(&y, 5000));
		strike(&y);
		pass_ms(y.w, 25000);
		assert_true(is_master(y.w, y.master));
		/* Delayed messages of a topic that was deleted in the last moment may come. */
		if (is_sudden)
			y.n = num_max(y.n, count_messages(y.w, y.master));
		for (enum who who = A; who <= B; who++) {
			assert_int_equal(count_messages(y.w, who), y.n);
			ask(y.w, who, REQ_QUERY_CONSUMER_OFFSET, FIELDS(QUEUE_OF_GROUP), "");
			assert_true(y.w->offset <= y.committed);
		}
	}
	world_destroy(y.w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(both_have_what_was_sent_and_no_group_skips_any),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
