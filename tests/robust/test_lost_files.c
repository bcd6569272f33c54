/*
 * Everything but the commit log can be lost, and the log brings it back: files are taken away or
 * damaged while the program does not run. Then every message that was acknowledged is at its
 * offset, and new ones go on behind the old.
 *
 * KILL_ROUNDS=n loses files n times, from KILL_SEED=n; the folder of a test that failed stays.
 */
#include "load.h"
#include "support/scratch.h"
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Small files: a few hundred messages fill some of each kind. */
#define STORE ", \"segment\": \"1MiB\", \"queueSegment\": \"4000\""
#define INDEX ", \"indexSlots\": 1000, \"indexEntries\": 4000"
#define TOPICS 3
#define ROUNDS 3 /* in one folder: what a recovery has made is lost again */

struct trial {
	struct child c;
	struct load loads[TOPICS];
	unsigned seed;
};

static void trial_open(struct trial *t, unsigned seed)
{
	static const char *const topics[TOPICS] = { "LostA", "LostB", "LostC" };

	t->seed = seed;
	child_init(&t->c);
	print_message("KILL_SEED=%u in %s\n", seed, t->c.dir);
	child_config(&t->c, STORE, child_keeping_flush(), "", INDEX);
	for (int i = 0; i < TOPICS; i++)
		load_init(&t->loads[i], topics[i], 200);
	child_start(&t->c);
}

static void trial_close(struct trial *t)
{
	child_stop(&t->c);
	for (int i = 0; i < TOPICS; i++)
		load_free(&t->loads[i]);
	child_fini(&t->c);
}

static unsigned any(struct trial *t, size_t n)
{
	return (unsigned)rand_r(&t->seed) % (unsigned)n;
}

/* Messages to one topic after the other, so that units of the first are the last to be written;
 * ended while some are under way. */
static void end_under_load(struct trial *t, bool is_killed)
{
	struct client clients[TOPICS];
	for (int i = 0; i < TOPICS; i++) {
		client_open(&clients[i], t->c.broker[0]);
		clients[i].props = "KEYS\001lost\002";
	}
	for (int i = 0; i < TOPICS; i++)
		assert_true(load_run(&t->loads[i], &clients[i], 500 + any(t, 1000), 100));
	if (is_killed)
		child_kill(&t->c);
	else
		child_stop(&t->c);
	for (int i = 0; i < TOPICS; i++) {
		load_drain(&t->loads[i], &clients[i]); /* answers that had left count */
		client_close(&clients[i]);
	}
}

/* ---- after the start ---- */

/* The first new message of each queue takes the place behind the last one that was found. */
static void check_goes_on(struct load *l, const struct child *c)
{
	load_send(l, c, LOAD_QUEUES);
	for (int q = 0; q < LOAD_QUEUES; q++)
		assert_true(l->found[q] < l->size[q] && l->acked[q][l->found[q]] != 0);
}

static void start_and_check(struct trial *t)
{
	child_start(&t->c);
	for (int i = 0; i < TOPICS; i++) {
		load_check(&t->loads[i], t->c.broker[0]);
		check_goes_on(&t->loads[i], &t->c);
	}
}

/* ---- losses ---- */

enum how {
	GONE,
	EMPTY,
	GARBAGE
};

struct loss {
	const char *what; /* in the store's folder; one of those that fit */
	enum how how;
};

static void fill(struct trial *t, const char *path)
{
	uint8_t bytes[4096];
	int fd = open(path, O_WRONLY | O_CLOEXEC);
	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = (uint8_t)any(t, 256);
	assert_true(fd >= 0);
	assert_int_equal(pwrite(fd, bytes, sizeof(bytes), 0), sizeof(bytes));
	close(fd);
}

/* Settings that are garbage and have no backup are not thrown away: the program asks. */
static bool may_be_garbage(const char *path)
{
	char backup[256];
	snprintf(backup, sizeof(backup), "%s.bak", path);
	return !strstr(path, "/config/") || access(backup, F_OK) == 0;
}

/* False: there is nothing that fits. */
static bool lose(struct trial *t, const struct loss *loss)
{
	static const char *const words[] = { "lost", "emptied", "garbage" };
	char pattern[256];
	glob_t found;

	snprintf(pattern, sizeof(pattern), "%s/store/%s", t->c.dir, loss->what);
	if (glob(pattern, 0, NULL, &found) != 0)
		return false;
	const char *path = found.gl_pathv[any(t, found.gl_pathc)]; /* they are sorted */
	bool is_done = loss->how != GARBAGE || may_be_garbage(path);
	if (is_done)
		print_message("  %s: %s\n", words[loss->how], path + strlen(t->c.dir) + 1);
	if (loss->how == GONE)
		scratch_remove(path);
	else if (loss->how == EMPTY)
		assert_int_equal(truncate(path, 0), 0);
	else if (is_done)
		fill(t, path);
	globfree(&found);
	return is_done;
}

static const struct loss losses[] = {
	{ "abort", GONE },
	{ "lock", GONE },
	{ "checkpoint", GONE },
	{ "checkpoint", EMPTY },
	{ "checkpoint", GARBAGE },
	{ "index", GONE },
	{ "index/*", GONE },
	{ "index/*", GARBAGE },
	{ "consumequeue/*/*/*", GONE },
	{ "consumequeue/*/*/*", GONE },
	{ "consumequeue/*/*", GONE },
	{ "consumequeue/*", GONE },
	{ "consumequeue", GONE },
	{ "config", GONE },
	{ "config/*.json", GONE },
	{ "config/*.json", EMPTY },
	{ "config/*.json", GARBAGE },
};

static void lose_by_chance(uint32_t rounds, unsigned seed)
{
	struct trial t;
	uint64_t n_acked = 0;
	trial_open(&t, seed);
	for (uint32_t round = 0; round < rounds; round++) {
		bool is_killed = any(&t, 2) == 0;
		end_under_load(&t, is_killed);
		print_message(" %s\n", is_killed ? "killed" : "stopped");
		for (unsigned n = 1 + any(&t, 4); n > 0; n--)
			(void)lose(&t, &losses[any(&t, sizeof(losses) / sizeof(losses[0]))]);
		start_and_check(&t);
	}
	for (int i = 0; i < TOPICS; i++)
		n_acked += t.loads[i].n_acked;
	print_message("%s: %u times files lost, %llu acknowledged, all there\n", child_store(),
		      rounds, (unsigned long long)n_acked);
	trial_close(&t);
}

static void the_log_brings_back_whatever_else_is_lost(void **state)
{
	(void)state;
	uint64_t rounds = case_number("KILL_ROUNDS", 2 * ROUNDS);
	unsigned seed = (unsigned)case_number("KILL_SEED", 1);
	for (uint64_t n = 0; n < rounds; n += ROUNDS)
		lose_by_chance(ROUNDS, seed++);
}

/* ---- what was lost for good once ---- */

static void lose_these(bool is_killed, const char *const *paths)
{
	struct trial t;
	trial_open(&t, 1);
	end_under_load(&t, false); /* leaves a checkpoint, behind which a recovery begins */
	child_start(&t.c);
	end_under_load(&t, is_killed);
	for (; *paths; paths++)
		assert_true(lose(&t, &(struct loss){ *paths, GONE }));
	start_and_check(&t);
	trial_close(&t);
}

#define LOSS_TEST(name, is_killed, ...)                                                            \
	static void name(void **state)                                                             \
	{                                                                                          \
		(void)state;                                                                       \
		lose_these(is_killed, (const char *const[]){ __VA_ARGS__, NULL });                 \
	}

LOSS_TEST(the_first_file_of_a_queue_comes_back, false,
	  "consumequeue/LostA/0/00000000000000000000")
LOSS_TEST(the_folder_of_a_topic_comes_back, false, "consumequeue/LostB")
LOSS_TEST(the_folder_of_a_topic_comes_back_after_a_kill, true, "consumequeue/LostB")
LOSS_TEST(a_kill_is_noticed_without_the_file_abort, true, "abort")
LOSS_TEST(a_queue_comes_back_without_a_checkpoint, false, "checkpoint", "consumequeue/LostC/2")
LOSS_TEST(a_queue_comes_back_without_the_topics, false, "config/topics.json",
	  "consumequeue/LostC/1")
LOSS_TEST(a_queue_comes_back_beside_one_without_its_first_files, false, "consumequeue/LostA/0",
	  "consumequeue/LostA/3/00000000000000004000")

/* The index is made again behind the back of a broker that serves already. */
static void check_key(const char *topic, const struct child *c)
{
	uint64_t until = now_ns() + WAIT_MS * UINT64_C(1000000);
	struct client client;
	struct answer a;
	int32_t code;
	client_open(&client, c->broker[0]);
	do {
		code = client_call(&client, &a, 12, NULL, 0, "topic", topic, "key", "lost",
				   "maxNum", "32", "beginTimestamp", "0", "endTimestamp",
				   "9000000000000", NULL);
		answer_free(&a);
		if (code == 22)
			usleep(10000);
	} while (code == 22 && now_ns() < until); /* QUERY_NOT_FOUND */
	assert_int_equal(code, 0);
	client_close(&client);
}

static void messages_are_found_by_key_without_the_old_index(void **state)
{
	(void)state;
	struct trial t;

	trial_open(&t, 1);
	end_under_load(&t, false);
	assert_true(lose(&t, &(struct loss){ "index", GONE }));
	start_and_check(&t);
	for (int i = 0; i < TOPICS; i++)
		check_key(t.loads[i].topic, &t.c);
	trial_close(&t);
}

int main(void)
{
	if (!child_store_is_usable())
		return 0;
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_first_file_of_a_queue_comes_back),
		cmocka_unit_test(the_folder_of_a_topic_comes_back),
		cmocka_unit_test(the_folder_of_a_topic_comes_back_after_a_kill),
		cmocka_unit_test(a_kill_is_noticed_without_the_file_abort),
		cmocka_unit_test(a_queue_comes_back_without_a_checkpoint),
		cmocka_unit_test(a_queue_comes_back_without_the_topics),
		cmocka_unit_test(a_queue_comes_back_beside_one_without_its_first_files),
		cmocka_unit_test(messages_are_found_by_key_without_the_old_index),
		cmocka_unit_test(the_log_brings_back_whatever_else_is_lost),
	};
	const struct CMUnitTest only_by_chance[] = {
		cmocka_unit_test(the_log_brings_back_whatever_else_is_lost),
	};
	return getenv("KILL_ROUNDS") ? cmocka_run_group_tests(only_by_chance, NULL, NULL)
				     : cmocka_run_group_tests(tests, NULL, NULL);
}
