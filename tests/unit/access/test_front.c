/* The access check with a scripted auth plugin and a virtual clock: waiting, delays and limits. */
#include "access/access.h"
#include "rpc/caller.h"
#include "rpc/listener.h"
#include "support/fake_net.h"
#include "wire/codes.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

struct fixture {
	struct fake_host host;
	struct fake_net *net;
	struct dispatch dispatch;
	struct peer_handler service;
	struct access *access;
	struct access_front front;
	struct peer_listener listener;
	struct mosaic_login *pending;
	uint32_t n_verified;
};

/* The signature "good" is valid, "slow" takes time, "broken" makes the plugin fail. */
static int32_t identify(struct mosaic_auth *auth, struct mosaic_login *login)
{
	snprintf(login->user, sizeof(login->user), "%.*s", SLICE_ARG(login->name));
	((struct fixture *)(void *)auth)->n_verified++;
	if (slice_is(login->proof, "slow")) {
		((struct fixture *)(void *)auth)->pending = login;
		return MOSAIC_PENDING;
	}
	login->verdict = MOSAIC_VERDICT_WRONG_PROOF;
	if (slice_is(login->proof, "broken"))
		return MOSAIC_E_IO;
	return slice_is(login->proof, "good") ? 0 : MOSAIC_E_DENIED;
}

static uint32_t allows(struct mosaic_auth *auth, struct mosaic_permission *p)
{
	(void)auth;
	return slice_is(p->user, "odd") ? 77 : MOSAIC_VERDICT_ALLOWED;
}

static void echo_user(void *service, struct request *req)
{
	(void)service;
	reply_remark(&req->ticket, RES_SUCCESS, "%s", ticket_user(&req->ticket));
}

static void serve(void *dispatch, struct request *req)
{
	dispatch_request(dispatch, req, 0);
}

static struct fixture *begin(bool may_wait)
{
	static const struct mosaic_auth_ops ops = { .identify = identify, .allows = allows };
	static const struct request_row row =
		REQUEST_ROW(SEND_MESSAGE, echo_user, PUBLISHES, 0, "topic", NULL,
			    ON_TOPIC(MAY_PUB));
	struct fixture *f = calloc(1, sizeof(*f));
	assert_non_null(f);
	fake_host_init(&f->host);
	f->net = fake_net_create(&f->host);
	dispatch_add(&f->dispatch, &row, 1, NULL);
	f->service = (struct peer_handler){ .ctx = &f->dispatch, .request = serve };
	f->access = access_create(&(struct access_config){ .host = &f->host.host,
							   .ops = &ops,
							   .auth = (void *)f,
							   .auth_may_wait = may_wait,
							   .dispatch = &f->dispatch,
							   .node_user = "node",
							   .policy.admits_local = true });
	access_front_init(&f->front, f->access, &f->service);
	f->listener = (struct peer_listener){ .listener = { .address = "b:1", .max_frame = 4096 },
					      .host = &f->host.host,
					      .ops = &fake_net_ops,
					      .handler = &f->front.handler,
					      .max_peers = 9 };
	assert_int_equal(peer_listen(&f->listener, fake_net_transport(f->net), NULL), 0);
	return f;
}

static void end(struct fixture *f)
{
	fake_net_destroy(f->net);
	access_destroy(f->access);
	fake_host_fini(&f->host);
	free(f);
}

static void send_as(struct mosaic_conn *c, const char *user, const char *signature)
{
	fake_conn_request(c, REQ_SEND_MESSAGE, NO_BODY, "topic", "T", "AccessKey", user,
			  "Signature", signature, NULL);
}

static void expect(struct mosaic_conn *c, int32_t code, const char *remark_prefix)
{
	struct fake_frame frame;
	assert_true(fake_conn_next(c, &frame));
	assert_int_equal(frame.header.code, code);
	assert_true(slice_has_prefix(frame.header.remark, remark_prefix));
}

static void expect_nothing(struct mosaic_conn *c)
{
	struct fake_frame frame;
	assert_false(fake_conn_next(c, &frame));
}

static void finish_login(struct fixture *f, int32_t status)
{
	struct mosaic_req *req = &f->pending->req;
	assert_true(slice_is(f->pending->proof, "slow")); /* the request was copied */
	req->status = status;
	req->done(req);
}

static void a_pending_login_keeps_the_order_of_its_connection(void **state)
{
	struct fixture *f = begin(true);
	struct mosaic_conn *c = fake_net_dial(f->net, "b:1"), *other = fake_net_dial(f->net, "b:1");
	(void)state;
	send_as(c, "first", "slow");
	send_as(c, "second", "good");
	send_as(c, "third", "slow");
	send_as(other, "other", "good");
	expect(other, RES_SUCCESS, "other");
	expect_nothing(c);
	finish_login(f, 0);
	expect(c, RES_SUCCESS, "first");
	expect(c, RES_SUCCESS, "second");
	finish_login(f, MOSAIC_E_TIMEOUT);
	expect(c, RES_NO_PERMISSION, "the auth plugin could not check");
	end(f);
}

static void too_many_waiting_requests_close_the_connection(void **state)
{
	struct fixture *f = begin(true);
	struct mosaic_conn *c = fake_net_dial(f->net, "b:1");
	(void)state;
	for (int i = 0; i < 1024; i++)
		send_as(c, "u", "slow");
	assert_false(fake_conn_is_closed(c));
	send_as(c, "u", "slow");
	assert_true(fake_conn_is_closed(c));
	fake_host_advance_ms(&f->host, 1);
	finish_login(f, 0);
	expect_nothing(c);
	end(f);
}

static void failed_logins_are_delayed_but_lock_nobody_out(void **state)
{
	struct fixture *f = begin(false);
	struct mosaic_conn *c = fake_net_dial(f->net, "b:1"), *owner = fake_net_dial(f->net, "b:1");
	(void)state;
	send_as(owner, "u", "good");
	expect(owner, RES_SUCCESS, "u");
	for (int i = 0; i < 50; i++) {
		send_as(c, "u", "guess");
		if (i >= 10) {
			expect_nothing(c);
			fake_host_advance_ms(&f->host, 1000);
		}
		expect(c, RES_NO_PERMISSION, "check signature failed.");
	}
	send_as(c, "u", "guess");
	send_as(c, "u", "good"); /* a pipelined guess gains nothing */
	send_as(owner, "u", "good");
	expect(owner, RES_SUCCESS, "u");
	expect_nothing(c);
	fake_host_advance_ms(&f->host, 1000);
	expect(c, RES_NO_PERMISSION, "check signature failed.");
	expect(c, RES_SUCCESS, "u");
	fake_host_advance_ms(&f->host, 61000);
	for (int i = 0; i < 11; i++) /* the last one is still delayed when the connection closes */
		send_as(c, "u", "guess");
	expect(c, RES_NO_PERMISSION, "check signature failed.");
	end(f);
}

static void more_connections_give_an_address_no_more_guesses(void **state)
{
	(void)state;
	for (int may_wait = 0; may_wait < 2; may_wait++) {
		struct fixture *f = begin(may_wait);
		struct mosaic_conn *c[8];
		for (size_t i = 0; i < ARRAY_LEN(c); i++)
			c[i] = fake_net_dial(f->net, "b:1");
		for (int i = 0; i < 11; i++)
			send_as(c[0], "u", "guess");
		for (size_t i = 1; i < ARRAY_LEN(c); i++)
			send_as(c[i], "u", i < 7 ? "guess" : "good");
		for (uint32_t n = 11; n < 18; n++) {
			assert_int_equal(f->n_verified, n);
			expect_nothing(c[7]);
			fake_host_advance_ms(&f->host, 20);
		}
		expect(c[7], RES_SUCCESS, "u");
		end(f);
	}
}

static void a_faulty_plugin_allows_nothing(void **state)
{
	struct fixture *f = begin(false);
	struct mosaic_conn *c = fake_net_dial(f->net, "b:1");
	(void)state;
	send_as(c, "u", "broken");
	expect(c, RES_NO_PERMISSION, "the auth plugin could not check");
	send_as(c, "odd", "good");
	expect(c, RES_NO_PERMISSION, "User:odd has no permission");
	end(f);
}

static void a_connection_has_a_limited_number_of_users(void **state)
{
	struct fixture *f = begin(false);
	struct mosaic_conn *c = fake_net_dial(f->net, "b:1");
	(void)state;
	for (int i = 0; i <= 256; i++) {
		char name[16];
		snprintf(name, sizeof(name), "u%d", i);
		send_as(c, name, "good");
		expect(c, i < 256 ? RES_SUCCESS : RES_NO_PERMISSION,
		       i < 256 ? name : "at most 256");
	}
	end(f);
}

/* The test's transport has no conn_info(), like a plugin of version 1.0. */
static void a_replica_needs_a_recent_request_of_the_node_user(void **state)
{
	const struct mosaic_address loopback = { .ip = { 127, 0, 0, 1 }, .ip_len = 4 };
	struct fixture *f = begin(false);
	struct mosaic_conn *c = fake_net_dial(f->net, "b:1");
	struct mosaic_address from = LIST_ENTRY(f->listener.peers.next, struct peer, link)->address;
	(void)state;
	assert_false(access_admits_replica(f->access, &fake_net_ops, c, &loopback));
	assert_false(access_admits_replica(f->access, &fake_net_ops, c, &from));
	send_as(c, "node", "good");
	fake_host_advance_ms(&f->host, 59000);
	assert_true(access_admits_replica(f->access, &fake_net_ops, c, &from));
	fake_host_advance_ms(&f->host, 2000);
	assert_false(access_admits_replica(f->access, &fake_net_ops, c, &from));
	end(f);
}

static void address_ranges_are_parsed_strictly(void **state)
{
	static const char *const invalid[] = { "",	     "10.0.0",	    "10.0.0.0/33", "::/129",
					       "10.0.0.0/", "10.0.0.0/-1", "localhost" };
	struct ip_range range, inside, outside;
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
		assert_false(ip_range_parse(slice_str(invalid[i]), &range));
	assert_true(ip_range_parse(slice_str("10.0.0.0/9"), &range));
	assert_true(ip_range_parse(slice_str("::ffff:10.127.0.1"), &inside));
	assert_true(ip_range_parse(slice_str("10.128.0.1"), &outside));
	assert_true(ip_range_contains(&range, inside.ip));
	assert_false(ip_range_contains(&range, outside.ip));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_pending_login_keeps_the_order_of_its_connection),
		cmocka_unit_test(too_many_waiting_requests_close_the_connection),
		cmocka_unit_test(failed_logins_are_delayed_but_lock_nobody_out),
		cmocka_unit_test(more_connections_give_an_address_no_more_guesses),
		cmocka_unit_test(a_faulty_plugin_allows_nothing),
		cmocka_unit_test(a_connection_has_a_limited_number_of_users),
		cmocka_unit_test(a_replica_needs_a_recent_request_of_the_node_user),
		cmocka_unit_test(address_ranges_are_parsed_strictly),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
