/* A client that loses its secret, its user or a permission loses it at every master, in whichever
 * order the brokers load the change. The client uses the gateway of the slave B, so its links to
 * A and OTHER are remote, or that of A, which also has a local link. */
#include "sim/gateway_scene.h"

enum change { NEW_SECRET, REMOVED_USER, LOST_PERMISSION };

static void join(enum who who, const char *group)
{
	struct mosaic_join j = { .call = call_with(on_done), .topic = slice_str(TOPIC),
				 .group = slice_str(group) };
	AT(who, api->join(client, &j));
	assert_int_equal(await(), OK);
}

/* Leaves an open transaction at each master. */
static void start_as_eve(enum who gateway)
{
	has_access = true;
	start_cluster();
	user = secret = "eve";
	join(gateway, NULL);
	join(gateway, "G");
	for (int i = 0; i < 2 * QUEUES; i++)
		assert_int_equal(
			publish_message(gateway, message(MOSAIC_TYPE_TRANSACTION, NULL, "t")), OK);
	pass_ms(w, 1500); /* for the heartbeats */
}

static void load(enum who who, enum change change)
{
	sites[who].eves_secret = change == NEW_SECRET ? "new" : NULL;
	sites[who].removed_user = change == REMOVED_USER ? "eve" : NULL;
	sites[who].denied_user = change == LOST_PERMISSION ? "eve" : NULL;
	reload_rules(who);
	pass_ms(w, 100);
}

static bool has_member(enum who master)
{
	return ask(w, master, REQ_GET_CONSUMER_LIST_BY_GROUP,
		   FIELDS("consumerGroup", "G", "AccessKey", "node", "Signature", "node"),
		   "") == RES_SUCCESS;
}

static bool gets_check_backs(enum who gateway)
{
	sites[gateway].checked_id[0] = '\0';
	pass_ms(w, 35000); /* longer than the interval of heartbeats */
	return sites[gateway].checked_id[0] != '\0';
}

static void assert_locked_out(enum who gateway)
{
	assert_false(has_member(A) || has_member(OTHER));
	assert_false(gets_check_backs(gateway));
	assert_false(has_member(A) || has_member(OTHER));
}

static void a_replaced_secret_gets_no_check_backs(void **state)
{
	(void)state;
	start_as_eve(A);
	load(A, NEW_SECRET);
	load(OTHER, NEW_SECRET);
	assert_locked_out(A);
	secret = "new";
	join(A, NULL);
	assert_int_equal(publish(A, A, "x"), OK);
	assert_int_equal(publish(A, OTHER, "x"), OK);
	assert_true(gets_check_backs(A));
}

/* The masters cannot know that the gateway's links are for the old secret. */
static void a_replaced_secret_ends_when_the_gateway_reloads_last(void **state)
{
	(void)state;
	start_as_eve(B);
	load(A, NEW_SECRET);
	load(OTHER, NEW_SECRET);
	assert_true(gets_check_backs(B));
	assert_true(has_member(A));
	load(B, NEW_SECRET);
	assert_locked_out(B);
}

static void the_new_secret_is_not_disturbed_when_the_masters_reload_last(void **state)
{
	(void)state;
	start_as_eve(B);
	load(B, NEW_SECRET);
	secret = "new";
	join(B, "G");
	pass_ms(w, 1500);
	begin_receive(B, 20000, 0)->broker = slice_str("b3");
	pass_ms(w, 500);
	load(A, NEW_SECRET);
	load(OTHER, NEW_SECRET);
	assert_true(has_member(A) && has_member(OTHER));
	assert_false(last.is_done);
	assert_int_equal(await(), OK);
	assert_int_equal(publish(B, A, "x"), OK);
}

/* The masters keep their rules, as Apache RocketMQ does, which knows only the node user. */
static void assert_gateway_alone_enforces(enum change change, uint32_t outcome)
{
	start_as_eve(B);
	begin_receive(B, 20000, 0)->broker = slice_str("b3");
	pass_ms(w, 500);
	assert_true(has_member(A) && has_member(OTHER));
	load(B, change);
	pass_ms(w, 200);
	assert_true(last.is_done);
	assert_int_equal(last.outcome, outcome);
	assert_locked_out(B);
}

static void a_replaced_secret_ends_a_waiting_receive(void **state)
{
	(void)state;
	assert_gateway_alone_enforces(NEW_SECRET, MOSAIC_OUTCOME_UNAUTHENTICATED);
}

static void a_removed_user_loses_everything(void **state)
{
	(void)state;
	assert_gateway_alone_enforces(REMOVED_USER, MOSAIC_OUTCOME_UNAUTHENTICATED);
}

static void a_permission_can_be_withdrawn_and_granted_again(void **state)
{
	(void)state;
	assert_gateway_alone_enforces(LOST_PERMISSION, MOSAIC_OUTCOME_FORBIDDEN);
	sites[B].denied_user = NULL;
	reload_rules(B);
	pass_ms(w, 2000);
	assert_true(has_member(A) && has_member(OTHER));
	assert_true(gets_check_backs(B));
}

static void a_receive_without_a_membership_ends_with_its_permission(void **state)
{
	(void)state;
	has_access = true;
	start_cluster();
	user = secret = "eve";
	begin_receive(B, 20000, 0)->broker = slice_str("b3");
	pass_ms(w, 500);
	load(B, LOST_PERMISSION);
	pass_ms(w, 200);
	assert_true(last.is_done);
	assert_int_equal(last.outcome, MOSAIC_OUTCOME_FORBIDDEN);
}

static void a_change_for_another_user_disturbs_nothing(void **state)
{
	(void)state;
	start_as_eve(B);
	sites[B].removed_user = "bob";
	reload_rules(B);
	pass_ms(w, 50);
	assert_true(has_member(A) && has_member(OTHER));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(a_replaced_secret_gets_no_check_backs),
		CASE(a_replaced_secret_ends_when_the_gateway_reloads_last),
		CASE(the_new_secret_is_not_disturbed_when_the_masters_reload_last),
		CASE(a_replaced_secret_ends_a_waiting_receive),
		CASE(a_removed_user_loses_everything),
		CASE(a_permission_can_be_withdrawn_and_granted_again),
		CASE(a_receive_without_a_membership_ends_with_its_permission),
		CASE(a_change_for_another_user_disturbs_nothing),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
