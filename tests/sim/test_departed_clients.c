/* What the relay does with the last requests of a client that has closed its connection. */
#include "sim/link_scene.h"
#include "wire/gateway_fields.h"

#define COMMIT REQ_UPDATE_CONSUMER_OFFSET
#define ACKS REQ_ACK_MESSAGE, REQ_BATCH_ACK_MESSAGE
/* The client repeats these itself, or they would renew its membership or its locks. */
#define DISPENSABLE                                                                                \
	SEND, REQ_PULL_MESSAGE, REQ_POP_MESSAGE, REQ_LOCK_BATCH_MQ, REQ_GET_MAX_OFFSET,            \
		REQ_CHANGE_MESSAGE_INVISIBLETIME, REQ_HEART_BEAT, REQ_UNREGISTER_CLIENT,           \
		REQ_HEART_BEAT | ONEWAY, REQ_UNREGISTER_CLIENT | ONEWAY

static const struct header check = { .code = REQ_CHECK_TRANSACTION_STATE };

static void expect_end_after_ms(uint64_t ms)
{
	pass_ms(ms);
	assert_int_equal(map_count(&scene.relay.links), 0);
	assert_false(scene.opening || relay_links_expect_responses(&scene.relay));
	assert_true(!MASTER || MASTER->is_closed);
	assert_int_equal(scene.relay.n_broken, 0);
	EXPECT(CLIENT, "");
}

static void deliver_held(int32_t code, const char *transcript)
{
	scene.has_heartbeat = true;
	request(1, code);
	disconnect_client();
	pass_ms(1000);
	assert_true(relay_links_expect_responses(&scene.relay));
	accept_link();
	EXPECT(MASTER, transcript);
	if (!header_is_oneway(&MASTER->last))
		respond(1);
	expect_end_after_ms(1);
	assert_true(MASTER->was_flushed);
}

static void held_acknowledgements_and_commits_are_delivered(void **state)
{
	(void)state;
	FOR_EACH (code, ACKS, COMMIT)
		deliver_held(code, "1");
}

static void held_oneway_requests_are_delivered(void **state)
{
	(void)state;
	FOR_EACH (code, SEND | ONEWAY, COMMIT | ONEWAY, REQ_END_TRANSACTION | ONEWAY,
		  REQ_ACK_MESSAGE | ONEWAY)
		deliver_held(code, "1:oneway");
}

static void held_unlocks_are_delivered_as_delayed(void **state)
{
	(void)state;
	FOR_EACH (code, UNLOCK, UNLOCK | ONEWAY)
		deliver_held(code, "1:delayed");
}

static void a_delayed_unlock_states_the_clients_age(void **state)
{
	(void)state;
	scene.relay.knows_client_age = true;
	deliver_held(UNLOCK, "1:delayed");
	assert_int_equal(HEADER_CLIENT_AGE_MS(MASTER->last.flag), 1001);
}

static void the_last_requests_wait_for_whichever_master_accepts_them(void **state)
{
	(void)state;
	request(1, REQ_ACK_MESSAGE);
	disconnect_client();
	end_opening(-1, false);
	end_opening(RES_SERVICE_NOT_AVAILABLE, false);
	await_opening();
	scene.master_address = NULL;
	pass_ms(1000);
	scene.master_address = "second";
	accept_link();
	assert_string_equal(scene.opening_address, "second");
	EXPECT(MASTER, "1");
}

static void other_requests_open_no_link(void **state)
{
	(void)state;
	FOR_EACH (code, DISPENSABLE) {
		request(1, code);
		await_opening();
		disconnect_client();
		expect_end_after_ms(0);
	}
}

static void other_requests_are_dropped_from_between_the_last_ones(void **state)
{
	(void)state;
	FOR_EACH (code, DISPENSABLE) {
		request(1, code);
		request(2, REQ_ACK_MESSAGE);
		request(3, code);
		request(4, COMMIT);
		request(5, code);
		disconnect_client();
		accept_link();
		EXPECT(MASTER, "2 4");
	}
}

static void only_the_last_requests_remain_behind_a_draining_link(void **state)
{
	(void)state;
	open_link();
	scene.master_address = "second";
	request(1, REQ_LOCK_BATCH_MQ);
	request(2, COMMIT);
	disconnect_client();
	accept_link();
	EXPECT(MASTER, "2");
}

static void a_link_without_last_requests_is_flushed_and_closed_at_once(void **state)
{
	(void)state;
	open_link();
	request(1, SEND);
	request(2, REQ_LOCK_BATCH_MQ);
	request(3, COMMIT);
	disconnect_client();
	expect_end_after_ms(0);
	assert_true(MASTER->was_flushed);
}

static void an_open_link_ends_with_the_last_response(void **state)
{
	(void)state;
	FOR_EACH (code, ACKS, UNLOCK, UNLOCK | ONEWAY) {
		open_link();
		request(1, code);
		request(2, REQ_PULL_MESSAGE);
		disconnect_client();
		pass_ms(1000);
		receive(MASTER, &check, NULL, NULL);
		assert_int_equal(scene.n_calls, 0);
		assert_false(MASTER->is_closed);
		respond(1);
		expect_end_after_ms(51);
	}
}

static void a_prompt_response_ends_the_membership_at_once(void **state)
{
	(void)state;
	open_link();
	request(1, REQ_ACK_MESSAGE);
	disconnect_client();
	respond(1);
	expect_end_after_ms(1);
}

static void refused_acknowledgements_reach_the_next_master(void **state)
{
	(void)state;
	FOR_EACH (code, ACKS) {
		scene.has_heartbeat = true;
		open_link();
		request(1, code);
		request(2, SEND);
		request(3, code);
		refuse(1);
		request(4, code);
		disconnect_client();
		pass_ms(500);
		refuse(2), refuse(3);
		accept_link();
		EXPECT(MASTER, "1 3 4");
		pass_ms(500);
		respond(1), refuse(3), respond(4);
		accept_link();
		EXPECT(MASTER, "3");
		respond(3);
		expect_end_after_ms(1);
	}
}

static void a_broken_link_repeats_only_unlocks_and_only_once(void **state)
{
	(void)state;
	open_link();
	request(1, REQ_LOCK_BATCH_MQ);
	request(2, UNLOCK | ONEWAY);
	request(3, REQ_GET_MAX_OFFSET);
	request(4, REQ_ACK_MESSAGE);
	disconnect_client();
	break_link();
	accept_link();
	EXPECT(MASTER, "2:delayed");
	break_link();
	expect_end_after_ms(1);
}

static void a_refused_unlock_is_repeated_as_delayed(void **state)
{
	(void)state;
	open_link();
	request(1, UNLOCK);
	refuse(1);
	disconnect_client();
	accept_link();
	EXPECT(MASTER, "1:delayed");
}

static void a_stop_waits_for_an_unlock_between_two_links(void **state)
{
	(void)state;
	open_link();
	request(1, UNLOCK);
	disconnect_client();
	break_link();
	assert_true(relay_links_expect_responses(&scene.relay));
}

static void the_wait_for_a_link_is_limited_and_nothing_is_handled_locally(void **state)
{
	(void)state;
	request(1, UNLOCK);
	pass_ms(1000);
	disconnect_client();
	introduce_link();
	pass_ms(1450);
	assert_non_null(scene.opening);
	expect_end_after_ms(101);
}

static void a_link_that_is_opening_keeps_its_turn(void **state)
{
	(void)state;
	request(1, UNLOCK);
	introduce_link();
	disconnect_client();
	pass_ms(100);
	assert_true(link_is_introduced(scene.opening));
}

static void the_wait_for_a_response_is_limited(void **state)
{
	(void)state;
	open_link();
	request(1, REQ_ACK_MESSAGE);
	disconnect_client();
	expect_end_after_ms(1551);
}

static struct relay_identity identity;

static struct relay_identity identity_of(void *ctx, struct peer *client)
{
	(void)ctx, (void)client;
	return identity;
}

static void expect_identity(bool is_known)
{
	const struct header *h = &scene.introduction;
	assert_true(slice_is(header_str(h, "clientAddress"), "192.0.2.1:4711"));
	assert_true(header_bool(h, "tracksSecret", false));
	assert_int_equal(header_bool(h, "clientIsLocal", false), is_known);
	assert_int_equal(slice_is(header_str(h, "clientUser"), "shop"), is_known);
	assert_int_equal(slice_is(header_str(h, "socketAddress"), "192.0.2.9:1"), is_known);
	assert_int_equal(h->n_fields, is_known ? 6 : 3);
}

static void each_link_has_the_identity_that_the_client_had(void **state)
{
	char socket[] = "192.0.2.9:1", user[] = "shop";
	(void)state;
	FOR_EACH (is_known, false, true) {
		identity = is_known ? (struct relay_identity){ socket, user, true }
				    : (struct relay_identity){ .user = "" };
		scene.relay.identity_of = identity_of;
		open_link();
		expect_identity(is_known);
		request(1, UNLOCK);
		disconnect_client();
		identity = (struct relay_identity){ .user = "other" };
		if (is_known)
			socket[0] = user[0] = 'x'; /* the strings were borrowed */
		refuse(1);
		accept_link();
		expect_identity(is_known);
	}
}

static void a_master_that_was_paused_for_the_client_is_read_again(void **state)
{
	(void)state;
	open_link();
	request(1, SEND);
	request(2, REQ_ACK_MESSAGE);
	CLIENT->unsent_bytes = 1u << 20;
	respond(1);
	assert_true(MASTER->is_paused);
	disconnect_client();
	assert_false(MASTER->is_paused);
}

static void a_client_that_does_not_read_is_closed_and_its_last_requests_remain(void **state)
{
	(void)state;
	open_link();
	request(1, SEND);
	request(2, REQ_ACK_MESSAGE);
	CLIENT->is_full = true;
	respond(1);
	assert_true(CLIENT->is_closed && !CLIENT->was_flushed);
	respond(7); /* these arrive before the relay learns of the close */
	receive(MASTER, &check, NULL, NULL);
	refuse(2);
	accept_link();
	EXPECT(MASTER, "2");
}

static void a_closed_connection_is_not_resumed(void **state)
{
	(void)state;
	open_link();
	request(1, SEND);
	CLIENT->unsent_bytes = MASTER->unsent_bytes = 1u << 20;
	request(2, UNLOCK);
	assert_true(CLIENT->is_paused && MASTER->is_paused);
	break_link();
	disconnect_client();
	accept_link();
	EXPECT(MASTER, "2:delayed");
}

static void a_stopped_relay_keeps_no_link(void **state)
{
	(void)state;
	relay_links_stop(&scene.relay);
	request(1, UNLOCK);
	disconnect_client();
	expect_end_after_ms(0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		SCENE(held_acknowledgements_and_commits_are_delivered),
		SCENE(held_oneway_requests_are_delivered),
		SCENE(held_unlocks_are_delivered_as_delayed),
		SCENE(a_delayed_unlock_states_the_clients_age),
		SCENE(the_last_requests_wait_for_whichever_master_accepts_them),
		SCENE(other_requests_open_no_link),
		SCENE(other_requests_are_dropped_from_between_the_last_ones),
		SCENE(only_the_last_requests_remain_behind_a_draining_link),
		SCENE(a_link_without_last_requests_is_flushed_and_closed_at_once),
		SCENE(an_open_link_ends_with_the_last_response),
		SCENE(a_prompt_response_ends_the_membership_at_once),
		SCENE(refused_acknowledgements_reach_the_next_master),
		SCENE(a_broken_link_repeats_only_unlocks_and_only_once),
		SCENE(a_refused_unlock_is_repeated_as_delayed),
		SCENE(a_stop_waits_for_an_unlock_between_two_links),
		SCENE(the_wait_for_a_link_is_limited_and_nothing_is_handled_locally),
		SCENE(a_link_that_is_opening_keeps_its_turn),
		SCENE(the_wait_for_a_response_is_limited),
		SCENE(each_link_has_the_identity_that_the_client_had),
		SCENE(a_master_that_was_paused_for_the_client_is_read_again),
		SCENE(a_client_that_does_not_read_is_closed_and_its_last_requests_remain),
		SCENE(a_closed_connection_is_not_resumed),
		SCENE(a_stopped_relay_keeps_no_link),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
