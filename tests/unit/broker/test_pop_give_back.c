/* Pops that have taken messages, but whose consumer gets no receipts. */
#include "pop/pops_priv.h"
#include "pop_steps.h"

/* Returns the connection of a pop that has taken "a", and whose response waits for the disk. */
static struct mosaic_conn *begin_slow_pop(struct pop_rig *x, struct pop_ask ask)
{
	struct mosaic_conn *c = rig_dial(&x->r);
	send_to(x, 0, "a");
	x->r.log->gate.flush_gates = true;
	post_pop(c, ask);
	rig_no_answer(&x->r, c);
	assert_int_equal(figures(x).popped, 1);
	return c;
}

static void flush(struct pop_rig *x)
{
	rig_durable(&x->r, x->r.appended);
	x->r.log->gate.flush_gates = false;
	pass_ms(x, 10);
}

static void close_and_flush(struct pop_rig *x, struct mosaic_conn *c)
{
	fake_conn_close(c);
	fake_host_run(&x->r.host);
	flush(x);
}

static void a_closed_connection_costs_no_time_and_no_attempt(void **state)
{
	struct pop_rig *x = *state;
	close_and_flush(x, begin_slow_pop(x, PLAIN));
	pop_gives(x, PLAIN, "a");
	assert_int_equal(figures(x).popped_again, 0);
}

static void a_client_that_does_not_read_costs_no_time(void **state)
{
	struct pop_rig *x = *state;
	fake_conn_block(begin_slow_pop(x, PLAIN), true);
	flush(x);
	pop_gives(x, PLAIN, "a");
}

static void a_body_that_does_not_fit_costs_no_time(void **state)
{
	struct pop_rig *x = *state;
	fake_conn_refuse_spans(begin_slow_pop(x, PLAIN));
	flush(x);
	pop_gives(x, PLAIN, "a");
}

static void a_replication_timeout_costs_no_time_and_no_attempt(void **state)
{
	struct pop_rig *x = *state;
	struct gate *gate = log_gate(x->r.log);
	send_to(x, 0, "a");
	x->r.broker->config.self.may_be_replaced = gate->repl_gates = true;
	gate_set_repl_promise(gate, MOSAIC_PROMISE_KEPT);
	post_pop(x->c, ASK(.invisible_ms = 60000));
	rig_no_answer(&x->r, x->c);
	pass_ms(x, 5000);
	assert_int_equal(code_of(x), RES_SERVICE_NOT_AVAILABLE);
	pass_ms(x, 10);
	gate_set_ackable(gate, log_end(x->r.log));
	x->r.broker->config.self.may_be_replaced = gate->repl_gates = false;
	pop_gives(x, PLAIN, "a");
	assert_int_equal(figures(x).popped_again, 0);
}

static void a_late_response_keeps_its_messages(void **state)
{
	struct pop_rig *x = *state;
	struct mosaic_conn *c = begin_slow_pop(x, PLAIN);
	pass_ms(x, 5000); /* the flush times out */
	answer_has(x, c, "a");
	close_and_flush(x, c);
	pop_gives(x, PLAIN, "");
}

static void an_ordered_pop_keeps_its_messages_for_its_attempt(void **state)
{
	struct pop_rig *x = *state;
	close_and_flush(x, begin_slow_pop(x, ASK(.is_ordered = true, .attempt = "1")));
	pop_gives(x, ASK(.is_ordered = true, .attempt = "2"), "");
	pop_gives(x, ASK(.is_ordered = true, .attempt = "1"), "a");
}

/* The second pop's entry is not in the log yet, so the lease still matches the first pop. */
static void an_expired_pop_does_not_give_back_what_another_has_taken(void **state)
{
	struct pop_rig *x = *state;
	struct mosaic_conn *first = begin_slow_pop(x, ASK(.invisible_ms = 1000));
	pass_ms(x, 1001);
	fill_disk(x, MOSAIC_E_AGAIN);
	post_pop(x->c, PLAIN);
	rig_no_answer(&x->r, x->c);
	assert_int_equal(figures(x).popped, 2);
	close_and_flush(x, first);
	restore_disk(x);
	pass_ms(x, 10);
	answer_has(x, x->c, "a");
	pop_gives(x, PLAIN, "");
}

static void a_pop_from_before_a_reset_does_not_give_back_what_another_has_taken(void **state)
{
	struct pop_rig *x = *state;
	struct mosaic_conn *first = begin_slow_pop(x, PLAIN);
	x->r.log->gate.flush_gates = false;
	pop_rig_reset(x, "G", 0, 0);
	pass_ms(x, 1);
	pop_gives(x, PLAIN, "a");
	close_and_flush(x, first);
	pop_gives(x, PLAIN, "");
}

static const struct mosaic_store_ops *real_store;

/* An append reserves its consume-queue entry first, and then its record. */
static int32_t room_for_one(struct mosaic_stream *stream, uint32_t len, struct mosaic_span *span)
{
	if (len > QUEUE_UNIT_BYTES)
		slow_disk.ops.reserve = no_room;
	return real_store->reserve(stream, len, span);
}

/* The deletion writes the waiting pop. The entry that gives its message back finds no space. */
static void a_deleted_group_gets_no_offset(void **state)
{
	struct pop_rig *x = *state;
	struct mosaic_conn *c = rig_dial(&x->r);
	send_to(x, 0, "ab");
	pop_gives(x, ASK(.most = 1), "a");
	fill_disk(x, MOSAIC_E_AGAIN);
	post_pop(c, PLAIN);
	rig_no_answer(&x->r, c);
	fake_conn_close(c);
	fake_host_run(&x->r.host);
	real_store = x->r.store_ops;
	slow_disk.ops.reserve = room_for_one;
	offsets_delete_group(x->r.broker->tables.offsets, slice_str("G"));
	restore_disk(x);
	pass_ms(x, 10);
	assert_int_equal(pop_rig_offset(x, "G", 0), -1);
}

static void a_former_master_appends_nothing(void **state)
{
	struct pop_rig *x = *state;
	struct mosaic_conn *c = begin_slow_pop(x, PLAIN);
	broker_set_role(x->r.broker, ROLE_MASTER, ROLE_SLAVE, 1);
	uint64_t end = log_end(x->r.log);
	close_and_flush(x, c);
	assert_int_equal(log_end(x->r.log), end);
}

static void a_log_that_breaks_leaves_the_journal_unchanged(void **state)
{
	struct pop_rig *x = *state;
	fake_conn_close(begin_slow_pop(x, PLAIN));
	fake_host_run(&x->r.host);
	log_fail(x->r.log, &(struct mosaic_error){ .code = MOSAIC_E_IO });
	assert_true(journal_is_empty(&broker_pops(x->r.broker)->journal));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(a_closed_connection_costs_no_time_and_no_attempt),
		CASE(a_client_that_does_not_read_costs_no_time),
		CASE(a_body_that_does_not_fit_costs_no_time),
		CASE(a_replication_timeout_costs_no_time_and_no_attempt),
		CASE(a_late_response_keeps_its_messages),
		CASE(an_ordered_pop_keeps_its_messages_for_its_attempt),
		CASE(an_expired_pop_does_not_give_back_what_another_has_taken),
		CASE(a_pop_from_before_a_reset_does_not_give_back_what_another_has_taken),
		CASE(a_deleted_group_gets_no_offset),
		CASE(a_former_master_appends_nothing),
		CASE(a_log_that_breaks_leaves_the_journal_unchanged),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
