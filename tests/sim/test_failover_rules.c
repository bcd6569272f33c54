/*
 * One scene for each of the failover rules F1 to F10. A scene returns true if nothing was lost. It
 * must return true for the real code, and false for the mutant that disables its rule.
 */
#include "sim/failover_mutants.h"
#include "sim/failover_scene.h"

#define SETTLE_MS 12000

/* Returns true if the group then has a master that shows at least n messages. A wrongly elected
 * master soon gives way, because no slave follows it, so some scenes must also look early. */
static bool serves_after(struct world *w, uint64_t ms, int64_t n)
{
	pass_ms(w, ms);
	enum who master = serving_master(w);
	return master != NOBODY && count_messages(w, master) >= n;
}

static bool serves(struct world *w, int64_t n)
{
	return serves_after(w, SETTLE_MS, n);
}

static int64_t try_send(struct world *w, enum who who)
{
	return send_one(w, who, "") == RES_SUCCESS;
}

static bool member_misses_a_message(struct world *w)
{
	simnet_block(w->cluster.sim.net, w->members[A]->node, w->members[B]->node);
	int64_t n = try_send(w, A);
	assert_int_equal(n, 1);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	sim_node_pause(w->members[C]->node, 3 * SECOND_NS);
	return serves_after(w, 6000, n) && serves(w, n) && try_send(w, serving_master(w));
}

static bool master_is_cut_off(struct world *w)
{
	isolate(w, A);
	int64_t n = try_send(w, A) + try_send(w, A);
	pass_ms(w, 2000);
	heal(w);
	return serves(w, n);
}

static void cut_master_off_when_joined(void *ctx, const char *key, struct mosaic_slice value)
{
	struct world *w = ctx;
	struct mosaic_error err = { .struct_size = sizeof(err) };
	struct group_record record;
	(void)key;
	if (group_record_decode(value, &record, &err) == 0 && record.n_in_sync == 2)
		isolate(w, A);
}

static bool outcome_of_a_join_is_unknown(struct world *w)
{
	stop(w, B);
	await_set(w, 1);
	w->cluster.coordinator->on_swap = cut_master_off_when_joined;
	w->cluster.coordinator->ctx = w;
	start(w, B);
	while (!is_member(w, B))
		pass_ms(w, 1);
	w->cluster.coordinator->on_swap = NULL;
	int64_t n = try_send(w, A);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	return serves(w, n);
}

static bool slave_dies_and_master_loses_its_disk(struct world *w)
{
	send_many(w, A, 3);
	crash(w, B, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 3000);
	lose_disk(w, A);
	start(w, A);
	start(w, B);
	return serves(w, 3);
}

/* B returns first, with an old backup that was taken after a clean stop. */
static void restore_slave(struct world *w)
{
	stop(w, B);
	member_back_up(w->members[B]);
	start(w, B);
	await_set(w, 2);
	send_many(w, A, 3);
	member_restore_backup(w->members[B]);
}

static bool slave_is_restored_while_master_is_away(struct world *w)
{
	restore_slave(w);
	isolate(w, A);
	start(w, B);
	pass_ms(w, 8000);
	heal(w);
	return serves_after(w, 3000, 3) && serves(w, 3);
}

static bool shortest_log_starts_first(struct world *w)
{
	restore_slave(w);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	start(w, B);
	pass_ms(w, 8000);
	start(w, A);
	return serves(w, 3);
}

static bool has_one_master_after(struct world *w, uint64_t ms)
{
	pass_ms(w, ms);
	return is_master(w, A) + is_master(w, B) + is_master(w, C) == 1;
}

static bool replaced_master_resumes(struct world *w)
{
	sim_node_pause(w->members[A]->node, 5 * SECOND_NS);
	return has_one_master_after(w, 7000) && has_one_master_after(w, 5000);
}

/* No rule can save these messages at A. They must at least stay at B. */
static bool only_member_is_restored(struct world *w)
{
	stop(w, B);
	await_set(w, 1);
	member_back_up(w->members[A]);
	start(w, B);
	await_set(w, 2);
	send_many(w, A, 3);
	pass_ms(w, 100);
	stop(w, B);
	await_set(w, 1);
	member_restore_backup(w->members[A]);
	start(w, A);
	await_set(w, 1);
	start(w, B);
	pass_ms(w, SETTLE_MS);
	return count_messages(w, B) == 3;
}

static bool outdated_replica_finds_no_record(struct world *w)
{
	stop(w, B);
	await_set(w, 1);
	send_many(w, A, 3);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	coord_memory_wipe(w->cluster.coordinator);
	start(w, B);
	pass_ms(w, 8000);
	start(w, A);
	return serves(w, 3);
}

static bool topic_changes_at_a_cut_off_master(struct world *w)
{
	isolate(w, A);
	bool has_succeeded = ask(w, A, REQ_UPDATE_AND_CREATE_TOPIC,
				 FIELDS("topic", "Late", "readQueueNums", "1", "writeQueueNums",
					"1", "perm", "6", "topicFilterType", "SINGLE_TAG",
					"order", "false"), "") == RES_SUCCESS;
	crash(w, A, MOSAIC_CRASH_POWER);
	assert_true(serves(w, 0));
	assert_int_equal(ask(w, serving_master(w), REQ_GET_ALL_TOPIC_CONFIG, NULL, ""),
			 RES_SUCCESS);
	return !has_succeeded || answer_has(w, "Late");
}

static bool master_dies_after_a_lock(struct world *w)
{
	assert_true(lock_queue(w, A, "first"));
	crash(w, A, MOSAIC_CRASH_PROCESS);
	await_set(w, 2);
	return !lock_queue(w, serving_master(w), "second");
}

static const struct rule {
	const char *name;
	enum failover_mutant mutant;
	enum group_shape shape;
	bool (*scene)(struct world *w);
} rules[] = {
	{ "F1_waits_for_every_member", F1_COUNTS_ANY_SLAVE, TRIO, member_misses_a_message },
	{ "F2_member_counts_until_the_swap", F2_DROPS_BEFORE_SWAP, PAIR, master_is_cut_off },
	{ "F3_joiner_is_required_first", F3_IGNORES_JOINERS, PAIR, outcome_of_a_join_is_unknown },
	{ "F4_set_keeps_its_minimum", F4_SHRINKS_BELOW_MINIMUM, STRICT_PAIR,
	  slave_dies_and_master_loses_its_disk },
	{ "F5_only_a_proven_member_stands", F5_TRUSTS_ANY_INCARNATION, STRICT_PAIR,
	  slave_is_restored_while_master_is_away },
	{ "F6_unproven_members_compare_logs", F6_ASKS_NO_MEMBER, STRICT_PAIR,
	  shortest_log_starts_first },
	{ "F7_each_master_has_a_new_term", F7_KEEPS_TERM, TRIO, replaced_master_resumes },
	{ "F8_visible_messages_are_not_truncated", F8_TRUNCATES_ANYTHING, PAIR,
	  only_member_is_restored },
	{ "F9_write_back_needs_every_replica", F9_WRITES_BACK_ALONE, PAIR,
	  outdated_replica_finds_no_record },
	{ "F10_change_succeeds_only_when_replicated", F10_RESPONDS_EARLY, TRIO,
	  topic_changes_at_a_cut_off_master },
	{ "F10_new_master_knows_the_locks", F10_FORGETS_LOCKS, TRIO, master_dies_after_a_lock },
};

static bool play(const struct rule *rule, enum failover_mutant mutant)
{
	failover_mutant_set(mutant);
	struct world *w = group_create(rule->shape);
	bool is_kept = rule->scene(w);
	world_destroy(w);
	return is_kept;
}

static void rule_holds_and_its_mutant_is_found(void **state)
{
	const struct rule *rule = *state;
	assert_true(play(rule, NO_MUTANT));
	assert_false(play(rule, rule->mutant));
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_LEN(rules)];
	for (size_t i = 0; i < ARRAY_LEN(rules); i++)
		tests[i] = (struct CMUnitTest){ .name = rules[i].name,
						.test_func = rule_holds_and_its_mutant_is_found,
						.initial_state = (void *)(uintptr_t)&rules[i] };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
