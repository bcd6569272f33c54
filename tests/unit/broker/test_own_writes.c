/* The writes that the broker makes itself follow the rules of a send. */
#include "transaction_rig.h"

/* ---- a store that returns E_AGAIN ---- */

static struct {
	const struct mosaic_store_ops *real;
	struct mosaic_store_ops ops;
	struct mosaic_req *waiter;
	bool is_busy;
} store;

static int32_t reserve(struct mosaic_stream *stream, uint32_t len, struct mosaic_span *span)
{
	return store.is_busy ? MOSAIC_E_AGAIN : store.real->reserve(stream, len, span);
}

static int32_t await_space(struct mosaic_stream *stream, struct mosaic_req *req)
{
	(void)stream;
	store.waiter = req;
	return MOSAIC_PENDING;
}

static void make_store_busy(struct rig *r)
{
	store.real = r->log->bytes.ops;
	store.ops = *store.real;
	store.ops.reserve = reserve;
	store.ops.room = await_space;
	store.is_busy = true;
	r->log->bytes.ops = &store.ops;
}

static void wake_waiter(struct rig *r)
{
	struct mosaic_req *waiter = store.waiter;
	store.waiter = NULL;
	if (waiter) {
		waiter->status = 0;
		waiter->done(waiter);
	}
	fake_host_run(&r->host);
}

static void free_store(struct rig *r)
{
	store.is_busy = false;
	wake_waiter(r);
	r->log->bytes.ops = store.real;
}

/* The request that was just posted survives a spurious wake-up and then succeeds. */
static void assert_waits_for_space(struct shop *s)
{
	fake_host_advance_ms(&s->r.host, 50);
	rig_no_answer(&s->r, s->c);
	wake_waiter(&s->r);
	rig_no_answer(&s->r, s->c);
	free_store(&s->r);
	assert_int_equal(rig_wait(&s->r, s->c).header.code, RES_SUCCESS);
	rig_no_answer(&s->r, s->c);
}

/* ---- helpers ---- */

/* The first record of the log is a plain message in queue 0 of T. */
static void open_broker(struct shop *s)
{
	s->options.timers = (struct timer_options){
		.is_enabled = true, .may_recall = true, .max_delay_ms = 3600000, .max_pending = 100
	};
	shop_open(s);
	assert_int_equal(rig_send(&s->r, s->c, "T", 0, "", "job").header.code, RES_SUCCESS);
}

static void post_send_back(struct shop *s, const char *level)
{
	fake_conn_request(s->c, REQ_CONSUMER_SEND_MSG_BACK, NO_BODY, "offset", "0", "group", "G",
			  "delayLevel", level, NULL);
}

static int64_t count(const struct shop *s, const char *topic)
{
	const struct queue *q = log_queue_find(s->r.log, slice_str(topic), 0);
	return q ? q->visible : 0;
}

static void send_delayed_messages(struct shop *s)
{
	rig_send(&s->r, s->c, "T", 0, "DELAY\0011\2", "level");
	rig_send(&s->r, s->c, "T", 0, "TIMER_DELAY_SEC\0011\2", "timer");
}

/* ---- cases ---- */

static void a_send_back_waits_for_a_busy_store(void **state)
{
	struct shop s = { 0 };
	(void)state;
	open_broker(&s);
	make_store_busy(&s.r);
	post_send_back(&s, "1");
	assert_waits_for_space(&s);
	make_store_busy(&s.r);
	post_send_back(&s, "-1");
	assert_waits_for_space(&s);
	fake_host_advance_ms(&s.r.host, 2000);
	assert_int_equal(count(&s, "%RETRY%G"), 1);
	assert_int_equal(count(&s, "%DLQ%G"), 1);
	shop_close(&s);
}

static void a_recall_waits_for_a_busy_store(void **state)
{
	struct shop s = { 0 };
	char handle[200];
	(void)state;
	open_broker(&s);
	struct fake_frame f = rig_send(&s.r, s.c, "T", 0, "TIMER_DELAY_SEC\0015\2", "timer");
	snprintf(handle, sizeof(handle), "%.*s", SLICE_ARG(header_str(&f.header, "recallHandle")));
	make_store_busy(&s.r);
	fake_conn_request(s.c, REQ_RECALL_MESSAGE, NO_BODY, "topic", "T", "recallHandle", handle,
			  NULL);
	assert_waits_for_space(&s);
	fake_host_advance_ms(&s.r.host, 10000);
	assert_int_equal(count(&s, "T"), 1);
	shop_close(&s);
}

static void transaction_ends_wait_for_a_busy_store(void **state)
{
	static const char *const verdicts[] = { COMMIT, ROLLBACK };
	struct shop s = { 0 };
	(void)state;
	open_broker(&s);
	for (size_t i = 0; i < ARRAY_LEN(verdicts); i++) {
		struct known_half half = shop_send(&s, verdicts[i], "");
		make_store_busy(&s.r);
		SHOP_POST_END(fake_conn_request, &s, half, "PG", verdicts[i]);
		assert_waits_for_space(&s);
	}
	shop_close(&s);
}

static void post_pop(struct shop *s, const char *poll_ms)
{
	fake_conn_request(s->c, REQ_POP_MESSAGE, NO_BODY, "consumerGroup", "G", "topic", "T",
			  "queueId", "0", "maxMsgNums", "1", "invisibleTime", "1000", "pollTime",
			  poll_ms, "initMode", "0", NULL);
}

/* The second pop finds the entry of the first one still unwritten. */
static void short_polling_pops_wait_for_a_busy_store(void **state)
{
	struct shop s = { 0 };
	(void)state;
	open_broker(&s);
	rig_send(&s.r, s.c, "T", 0, "", "next");
	make_store_busy(&s.r);
	post_pop(&s, "0");
	post_pop(&s, "0");
	fake_host_advance_ms(&s.r.host, 50);
	rig_no_answer(&s.r, s.c);
	free_store(&s.r);
	for (int i = 0; i < 2; i++)
		assert_int_equal(rig_wait(&s.r, s.c).header.code, RES_SUCCESS);
	shop_close(&s);
}

static void one_producer_cannot_park_for_everyone(void **state)
{
	struct shop s = { 0 };
	(void)state;
	open_broker(&s);
	struct mosaic_conn *bad = rig_dial(&s.r);
	make_store_busy(&s.r);
	for (int i = 0; i < 200; i++)
		rig_post(bad, "T", 0, "", "flood");
	assert_int_equal(rig_answer(&s.r, bad).header.code, RES_SYSTEM_BUSY);
	assert_int_equal(sends_parked(s.r.broker->sends), 100);
	assert_true(fake_host_logged(&s.r.host, "kind=parked_sends"));
	rig_post(s.c, "T", 0, "", "job");
	assert_waits_for_space(&s);
	shop_close(&s);
}

static void one_client_cannot_fill_the_gate_for_everyone(void **state)
{
	struct shop s = { 0 };
	(void)state;
	open_broker(&s);
	struct mosaic_conn *good = s.c, *bad = rig_dial(&s.r);
	struct gate *gate = log_gate(s.r.log);
	for (int i = 0; i < 20; i++)
		rig_send(&s.r, good, "T", 0, "", "job");
	s.r.broker->config.messages.max_waiting_acks = 8;
	gate->repl_gates = true;
	gate_set_repl_promise(gate, MOSAIC_PROMISE_KEPT);
	s.c = bad;
	for (int i = 0; i < 12; i++) {
		rig_post(bad, "T", 0, "", "flood");
		post_pop(&s, "0");
	}
	for (int i = 0; i < 8; i++)
		assert_int_equal(rig_answer(&s.r, bad).header.code, RES_SYSTEM_BUSY);
	s.c = good;
	rig_post(good, "T", 0, "", "job");
	post_pop(&s, "0");
	rig_no_answer(&s.r, good);
	gate_set_ackable(gate, log_end(s.r.log));
	for (int i = 0; i < 2; i++)
		assert_int_equal(rig_answer(&s.r, good).header.code, RES_SUCCESS);
	gate->repl_gates = false;
	shop_close(&s);
}

static void deliveries_wait_for_a_busy_store(void **state)
{
	struct shop s = { 0 };
	(void)state;
	open_broker(&s);
	send_delayed_messages(&s);
	make_store_busy(&s.r);
	fake_host_advance_ms(&s.r.host, 5000);
	assert_int_equal(count(&s, "T"), 1);
	free_store(&s.r);
	fake_host_advance_ms(&s.r.host, 200);
	assert_int_equal(count(&s, "T"), 3);
	shop_close(&s);
}

static bool read_flag(void *flag)
{
	return *(bool *)flag;
}

static void a_fenced_master_delivers_nothing(void **state)
{
	struct shop s = { 0 };
	bool is_fenced = true;
	(void)state;
	open_broker(&s);
	send_delayed_messages(&s);
	s.r.broker->config.self.is_fenced = read_flag;
	s.r.broker->config.self.fence_ctx = &is_fenced;
	fake_host_advance_ms(&s.r.host, 5000);
	assert_int_equal(count(&s, "T"), 1);
	is_fenced = false;
	fake_host_advance_ms(&s.r.host, 200);
	assert_int_equal(count(&s, "T"), 3);
	shop_close(&s);
}

static void a_fenced_master_redelivers_nothing_to_a_waiting_pop(void **state)
{
	struct shop s = { 0 };
	bool is_fenced = true;
	(void)state;
	open_broker(&s);
	post_pop(&s, "0");
	assert_int_equal(rig_wait(&s.r, s.c).header.code, RES_SUCCESS);
	post_pop(&s, "20000");
	rig_no_answer(&s.r, s.c);
	s.r.broker->config.self.is_fenced = read_flag;
	s.r.broker->config.self.fence_ctx = &is_fenced;
	fake_host_advance_ms(&s.r.host, 5000);
	rig_no_answer(&s.r, s.c);
	is_fenced = false;
	fake_host_advance_ms(&s.r.host, 200);
	assert_int_equal(rig_answer(&s.r, s.c).header.code, RES_SUCCESS);
	shop_close(&s);
}

static void a_send_back_is_confirmed_only_when_it_is_replicated(void **state)
{
	static const char *const levels[] = { "1", "-1" }; /* a retry and a dead letter */
	struct shop s = { 0 };
	(void)state;
	open_broker(&s);
	struct gate *gate = log_gate(s.r.log);
	gate->repl_gates = true;
	for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
		uint64_t end = log_end(s.r.log);
		gate_set_repl_promise(gate, MOSAIC_PROMISE_NOT_NOW);
		post_send_back(&s, levels[i]);
		assert_int_equal(rig_wait(&s.r, s.c).header.code, RES_SERVICE_NOT_AVAILABLE);
		assert_int_equal(log_end(s.r.log), end);
		gate_set_repl_promise(gate, MOSAIC_PROMISE_KEPT);
		post_send_back(&s, levels[i]);
		fake_host_advance_ms(&s.r.host, 100);
		rig_no_answer(&s.r, s.c);
		assert_true(log_end(s.r.log) > end);
		gate_set_ackable(gate, log_end(s.r.log));
		assert_int_equal(rig_answer(&s.r, s.c).header.code, RES_SUCCESS);
	}
	post_send_back(&s, "1");
	fake_host_advance_ms(&s.r.host, 6000);
	assert_int_equal(rig_answer(&s.r, s.c).header.code, RES_FLUSH_SLAVE_TIMEOUT);
	gate->repl_gates = false;
	shop_close(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_send_back_waits_for_a_busy_store),
		cmocka_unit_test(a_recall_waits_for_a_busy_store),
		cmocka_unit_test(transaction_ends_wait_for_a_busy_store),
		cmocka_unit_test(short_polling_pops_wait_for_a_busy_store),
		cmocka_unit_test(one_producer_cannot_park_for_everyone),
		cmocka_unit_test(one_client_cannot_fill_the_gate_for_everyone),
		cmocka_unit_test(deliveries_wait_for_a_busy_store),
		cmocka_unit_test(a_fenced_master_delivers_nothing),
		cmocka_unit_test(a_fenced_master_redelivers_nothing_to_a_waiting_pop),
		cmocka_unit_test(a_send_back_is_confirmed_only_when_it_is_replicated),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
