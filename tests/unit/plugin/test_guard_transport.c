/* Whatever a transport does, the core hears what transport.h promises, and the log names it. */
#include "plugin/guard.h"
#include "support/fake_host.h"
#include "support/idle_transport.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

struct fixture {
	struct fake_host host;
	struct transport_guard guard;
	const struct mosaic_transport_ops *ops;
	struct mosaic_transport real, *transport;
	struct mosaic_conn conn, *handle;
	struct mosaic_listen listener;
	uint32_t n_frames, n_closed, n_done;
};

static void frame(void *user, struct mosaic_conn *conn, uint8_t *bytes, uint32_t len)
{
	struct fixture *f = user;
	(void)bytes, (void)len;
	assert_ptr_equal(conn, f->handle);
	f->n_frames++;
}

static void closed(void *user, struct mosaic_conn *conn, int32_t status, const char *why)
{
	(void)conn, (void)status;
	assert_non_null(why);
	((struct fixture *)user)->n_closed++;
}

static void done(struct mosaic_req *req)
{
	((struct fixture *)req->data)->n_done++;
}

static const struct mosaic_conn_events events = { .frame = frame, .closed = closed };

static int32_t accepted(void *user, struct mosaic_conn *conn, const struct mosaic_address *peer,
			const struct mosaic_conn_events **out, void **conn_user)
{
	assert_int_equal(peer->ip_len, 4);
	((struct fixture *)user)->handle = conn;
	*out = &events;
	*conn_user = user;
	return 0;
}

static int setup(void **state)
{
	struct fixture *f = *state = calloc(1, sizeof(*f));
	struct plugin_instance place = { &idle_transport, &f->real };
	fake_host_init(&f->host);
	f->listener = (struct mosaic_listen){ .max_frame = 50, .user = f, .accepted = accepted };
	return guard_transport(&f->guard, &place, &f->host.host, &f->ops, &f->transport, NULL) ||
	       f->ops->listen(f->transport, &f->listener, NULL) ||
	       idle_accept(&f->real, &f->conn, 4);
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	assert_false(f->host.failed); /* no promise of the log is at stake */
	f->ops->destroy(f->transport);
	fake_host_fini(&f->host);
	free(f);
	return 0;
}

#define assert_said(f, text)                                                                      \
	assert_non_null(strstr(buf_cstr(&(f)->host.log), "the plugin transport-idle " text))

static void give(struct mosaic_conn *c, uint32_t len)
{
	c->events->frame(c->user, c, c->room, len);
}

static void nothing_is_heard_after_closed(void **state)
{
	struct fixture *f = *state;
	give(&f->conn, 46);
	idle_close_at_once(&f->conn, 0, NULL);
	assert_int_equal(f->host.log.len, 0);
	idle_close_at_once(&f->conn, 0, "again");
	for (int i = 0; i < 200; i++) { /* also when others have its memory */
		struct mosaic_conn other;
		idle_accept(&f->real, &other, 4);
		give(&f->conn, 10);
		idle_close_at_once(&other, 0, "gone");
	}
	assert_int_equal(f->n_frames, 1);
	assert_int_equal(f->n_closed, 201);
	assert_said(f, "called closed() on a closed connection");
}

static void closed_inside_a_call_comes_later(void **state)
{
	struct fixture *f = *state;
	assert_non_null(f->ops->reserve(f->handle, 1));
	f->ops->conn_close(f->handle, 0, "enough");
	assert_int_equal(f->n_closed, 0);
	assert_null(f->ops->reserve(f->handle, 1));
	fake_host_run(&f->host);
	assert_int_equal(f->n_closed, 1);
	assert_said(f, "called closed() while the server was still inside a call");
}

static void a_frame_that_is_too_long_closes(void **state)
{
	struct fixture *f = *state;
	give(&f->conn, 60);
	fake_host_run(&f->host);
	assert_int_equal(f->n_frames, 0);
	assert_int_equal(f->n_closed, 1);
	assert_said(f, "delivered a frame of 60 bytes, but the connection's frame size limit "
		       "(max_frame) is 50");
}

static int32_t not_on_core(const struct mosaic_host *host)
{
	(void)host;
	return 0;
}

static void another_thread_does_not_reach_the_core(void **state)
{
	struct fixture *f = *state;
	f->host.host.on_core = not_on_core;
	give(&f->conn, 10);
	assert_int_equal(f->n_frames, 0);
	assert_true(idle_accept(&f->real, &f->conn, 4) < 0);
	assert_said(f, "called frame() outside the core thread");
}

static void an_address_is_made_sound(void **state)
{
	struct fixture *f = *state;
	idle_accept(&f->real, &f->conn, 200);
	assert_said(f, "returned an address with an invalid ip_len of 200");
}

static void a_dial_ends_once_and_never_with_a_dead_connection(void **state)
{
	struct fixture *f = *state;
	struct mosaic_connect req = { .req = { .done = done, .data = f }, .events = &events };
	assert_int_equal(f->ops->connect(f->transport, &req), MOSAIC_PENDING);
	struct mosaic_connect *given = f->real.dial;
	struct mosaic_conn conn = { .events = given->events, .user = given->user };
	given->conn = &conn;
	idle_close_at_once(&conn, 0, "reset");
	given->req.done(&given->req);
	given->req.done(&given->req);
	assert_int_equal(f->n_done, 1);
	assert_int_equal(req.req.status, MOSAIC_E_CLOSED);
	assert_said(f, "completed connect twice");
}

static void no_connection_outlives_close(void **state)
{
	struct fixture *f = *state;
	struct mosaic_req req = { .done = done, .data = f };
	assert_int_equal(f->ops->close(f->transport, &req), MOSAIC_PENDING);
	fake_host_run(&f->host);
	assert_int_equal(f->n_closed, 1);
	assert_int_equal(f->n_done, 1);
	assert_said(f, "completed close() before calling closed() for every connection");
}

static bool is_kept(void *kept, const struct mosaic_conn *conn)
{
	return conn == kept;
}

static void disconnect(struct fixture *f, struct mosaic_conn *kept)
{
	assert_false(guard_disconnect(&f->guard, "test", is_kept, kept));
	fake_host_run(&f->host);
	assert_true(guard_disconnect(&f->guard, "test", is_kept, kept));
}

static void a_disconnect_leaves_only_kept_connections(void **state)
{
	struct fixture *f = *state;
	struct mosaic_conn *kept = f->handle, other;
	assert_int_equal(idle_accept(&f->real, &other, 4), 0);
	disconnect(f, kept);
	assert_int_equal(f->n_closed, 1);
	assert_int_equal(f->real.n_unlistens, 1);
	assert_non_null(f->ops->reserve(kept, 1));
	assert_true(idle_accept(&f->real, &other, 4) < 0);

	struct mosaic_listen next = f->listener, *first_copy = f->real.listener;
	assert_int_equal(f->ops->listen(f->transport, &next, NULL), 0);
	assert_ptr_equal(f->real.listener, first_copy); /* role changes accumulate no memory */
	assert_int_equal(idle_accept(&f->real, &other, 4), 0);
}

static void a_canceled_dial_outlives_the_memory_of_its_caller(void **state)
{
	struct fixture *f = *state;
	char address[] = "host:1";
	struct mosaic_error err = { .struct_size = sizeof(err) };
	struct mosaic_connect req = { .req = { .done = done, .data = f }, .address = address,
				      .events = &events, .user = f, .error = &err };
	assert_int_equal(f->ops->connect(f->transport, &req), MOSAIC_PENDING);
	disconnect(f, f->handle);
	assert_int_equal(f->n_done, 1);
	assert_int_equal(req.req.status, MOSAIC_E_CANCELED);
	memset(address, 0, sizeof(address));
	memset(&req, 0, sizeof(req));

	struct mosaic_connect *given = f->real.dial;
	struct mosaic_conn conn = { .events = given->events, .user = given->user };
	assert_string_equal(given->address, "host:1");
	assert_ptr_not_equal(given->error, &err);
	given->conn = &conn;
	given->req.done(&given->req);
	fake_host_run(&f->host);
	assert_int_equal(f->n_done + f->n_closed, 1);
	assert_ptr_equal(f->guard.conns.next, f->guard.conns.prev); /* only the kept one is open */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		T(nothing_is_heard_after_closed),
		T(closed_inside_a_call_comes_later),
		T(a_frame_that_is_too_long_closes),
		T(another_thread_does_not_reach_the_core),
		T(an_address_is_made_sound),
		T(a_dial_ends_once_and_never_with_a_dead_connection),
		T(no_connection_outlives_close),
		T(a_disconnect_leaves_only_kept_connections),
		T(a_canceled_dial_outlives_the_memory_of_its_caller),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
