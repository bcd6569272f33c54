/*
 * Blocking calls against a scripted broker: objects that are destroyed during a call, and a pop
 * consumer whose route or messages are not the usual ones. The sanitizers detect a call that uses
 * a freed object.
 */
#include "stand_in.h"
#include <malloc.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#define NEW(type, ...)                                                                            \
	(&(struct mosaic_##type){ .struct_size = sizeof(struct mosaic_##type), __VA_ARGS__ })
#define BODY { (const uint8_t *)"body", 4 }
#define RECEIPT "0 1 60000 0 0 a 0 0"
#define RECALL_HANDLE "djEgVCBhIDEgaw==" /* "v1 T a 1 k" */

struct fixture {
	struct stand_in broker;
	struct mosaic_client *client;
	struct mosaic_producer *producer;
	struct mosaic_consumer *consumer;
	struct mosaic_puller *puller;
	struct mosaic_popper *popper;
	struct mosaic_future *future;
	struct mosaic_slice body;
	const struct blocking_call *call;
	_Atomic pid_t caller; /* the thread's id, set just before its call */
	int32_t status;
	uint32_t count;
};

struct blocking_call {
	int32_t (*run)(struct fixture *f);
	void (*destroy)(struct fixture *f); /* the object of the call; NULL for the client */
	int32_t request;                    /* the call waits once the broker has this request */
	bool may_succeed;
};

static const struct mosaic_queue queue = { .topic = "T", .broker = "a" };

/* ---- destruction during a call ---- */

static int32_t receive(struct fixture *f)
{
	const struct mosaic_received *messages;
	return mosaic_popper_receive(f->popper, LONG_MS, &messages, &f->count);
}

static int32_t ack(struct fixture *f)
{
	return mosaic_popper_ack(f->popper, RECEIPT, NULL);
}

static int32_t poll_messages(struct fixture *f)
{
	const struct mosaic_received *messages;
	int32_t status = mosaic_puller_assign(f->puller, &queue, 1, NULL);
	if (status == 0)
		status = mosaic_puller_start(f->puller, NULL);
	if (status != 0)
		return status;
	do /* await_poll() may be polling at this moment */
		status = mosaic_puller_poll(f->puller, LONG_MS, &messages, &f->count);
	while (status == MOSAIC_E_INVAL);
	return status;
}

static int32_t subscribe_puller(struct fixture *f)
{
	return mosaic_puller_subscribe(f->puller, "T", MOSAIC_SQL92, "a > 1", NULL);
}

static int32_t subscribe_consumer(struct fixture *f)
{
	return mosaic_consumer_subscribe(f->consumer, "T", MOSAIC_SQL92, "a > 1", NULL);
}

static int32_t send_one(struct fixture *f)
{
	return mosaic_producer_send(f->producer, NEW(message, .topic = "T", .body = BODY), NULL);
}

static int32_t send_batch(struct fixture *f)
{
	return mosaic_producer_send_batch(f->producer, NEW(message, .topic = "T", .body = BODY), 1,
					  NULL);
}

static int32_t recall(struct fixture *f)
{
	return mosaic_producer_recall(f->producer, "T", RECALL_HANDLE, NULL);
}

static int32_t commit(void *data, const struct mosaic_message *m,
		      const struct mosaic_send_result *half)
{
	struct mosaic_producer *producer = data;
	(void)m;
	(void)half;
	mosaic_producer_destroy(&producer); /* does nothing, because it would wait for itself */
	return producer ? MOSAIC_TRANSACTION_COMMIT : MOSAIC_TRANSACTION_UNKNOWN;
}

static int32_t send_transaction(struct fixture *f)
{
	return mosaic_producer_send_transaction(
		f->producer, NEW(message, .topic = "T", .body = BODY), commit, f->producer, NULL);
}

static int32_t query_offset(struct fixture *f)
{
	int64_t offset;
	return mosaic_client_max_offset(f->client, &queue, &offset, NULL);
}

/* These leave the fixture's pointers unchanged, because the other thread reads them. */
static void destroy_popper(struct fixture *f)
{
	mosaic_popper_destroy(&(struct mosaic_popper *){ f->popper });
}

static void destroy_puller(struct fixture *f)
{
	mosaic_puller_destroy(&(struct mosaic_puller *){ f->puller });
}

static void destroy_consumer(struct fixture *f)
{
	mosaic_consumer_destroy(&(struct mosaic_consumer *){ f->consumer });
}

static void destroy_producer(struct fixture *f)
{
	mosaic_producer_destroy(&(struct mosaic_producer *){ f->producer });
}

static const struct blocking_call calls[] = {
	{ receive, destroy_popper, REQ_POP_MESSAGE, false },
	{ ack, destroy_popper, REQ_ACK_MESSAGE, true },
	{ poll_messages, destroy_puller, REQ_PULL_MESSAGE, false },
	{ subscribe_puller, destroy_puller, REQ_CHECK_CLIENT_CONFIG, false },
	{ subscribe_consumer, destroy_consumer, REQ_CHECK_CLIENT_CONFIG, false },
	{ send_one, destroy_producer, REQ_SEND_MESSAGE_V2, false },
	{ send_batch, destroy_producer, REQ_SEND_BATCH_MESSAGE, false },
	{ recall, destroy_producer, REQ_RECALL_MESSAGE, true },
	{ send_transaction, destroy_producer, REQ_END_TRANSACTION, true },
	{ query_offset, NULL, REQ_GET_MAX_OFFSET, false },
};

/* Holds the request of the call. A destroy waits for some requests, so those get a late reply. */
static bool respond(struct stand_in *s, struct asked *a)
{
	const struct fixture *f = (const struct fixture *)(void *)s;
	if (a->header->code != f->call->request)
		return false;
	a->is_held = !f->call->may_succeed && a->header->code != REQ_CHECK_CLIENT_CONFIG;
	a->delay_ms = a->is_held ? 0 : 200;
	return true;
}

static int32_t check(void *data, const struct mosaic_received *half)
{
	(void)data;
	(void)half;
	return MOSAIC_TRANSACTION_UNKNOWN;
}

static int32_t consume(void *data, const struct mosaic_received *m, uint32_t n, uint32_t *consumed)
{
	(void)data;
	(void)m;
	*consumed = n;
	return MOSAIC_CONSUMED;
}

static void open_fixture(struct fixture *f, bool (*answer)(struct stand_in *s, struct asked *a))
{
	stand_in_open(&f->broker, answer);
	struct mosaic_client *c = f->client = client_of(&f->broker);
	int32_t status = mosaic_producer_create(c, NEW(producer_options, .check = check),
						&f->producer, NULL);
	status |= mosaic_consumer_create(
		c, NEW(consumer_options, .group = "C", .listener = consume), &f->consumer, NULL);
	status |= mosaic_puller_create(c, NEW(puller_options, .group = "G"), &f->puller, NULL);
	status |= mosaic_popper_create(
		c, NEW(popper_options, .group = "P", .topic = "T", .expression = "Aa"), &f->popper,
		NULL);
	assert_int_equal(status, 0);
}

static void *run_call(void *fixture)
{
	struct fixture *f = fixture;
	f->status = f->call->run(f);
	return NULL;
}

/* A poll sends no request of its own. While one waits, a second poll is refused. */
static void await_poll(struct fixture *f)
{
	const struct mosaic_received *messages;
	uint32_t count;
	while (mosaic_puller_poll(f->puller, 0, &messages, &count) != MOSAIC_E_INVAL)
		nap_ms(1);
}

static void destroy_during(const struct blocking_call *call, bool destroys_client)
{
	struct fixture f = { .call = call };
	pthread_t thread;
	open_fixture(&f, respond);
	assert_int_equal(pthread_create(&thread, NULL, run_call, &f), 0);
	stand_in_await(&f.broker, call->request, 1);
	if (call->run == poll_messages)
		await_poll(&f);
	if (destroys_client)
		mosaic_client_destroy(&(struct mosaic_client *){ f.client });
	else
		call->destroy(&f);
	pthread_join(thread, NULL);
	assert_int_equal(f.count, 0);
	if (f.status != 0 && f.status != MOSAIC_E_CLOSED)
		assert_int_equal(f.status, MOSAIC_E_CANCELED);
	if (!call->may_succeed && call->request != REQ_CHECK_CLIENT_CONFIG)
		assert_int_not_equal(f.status, 0);
	if (!destroys_client)
		mosaic_client_destroy(&f.client);
	stand_in_close(&f.broker);
}

static void an_object_can_be_destroyed_during_each_blocking_call(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(calls); i++)
		if (calls[i].destroy)
			destroy_during(&calls[i], false);
}

static void the_client_can_be_destroyed_during_each_blocking_call(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(calls); i++)
		destroy_during(&calls[i], true);
}

/* ---- destruction during a call that has no request at the broker ---- */

static int32_t send_body(struct fixture *f)
{
	const struct mosaic_message *message = NEW(message, .topic = "T", .body = f->body);
	f->caller = gettid();
	return mosaic_producer_send(f->producer, message, NULL);
}

static int32_t await_future(struct fixture *f)
{
	f->caller = gettid();
	return mosaic_future_wait(f->future, LONG_MS, NULL);
}

static pthread_t start_call(struct fixture *f)
{
	pthread_t thread;
	assert_int_equal(pthread_create(&thread, NULL, run_call, f), 0);
	while (f->caller == 0)
		nap_ms(1);
	return thread;
}

static bool is_asleep(pid_t thread_id)
{
	char path[64], state = '?';
	snprintf(path, sizeof(path), "/proc/self/task/%d/stat", (int)thread_id);
	FILE *file = fopen(path, "re");
	assert_non_null(file);
	assert_int_equal(fscanf(file, "%*s %*s %c", &state), 1);
	fclose(file);
	return state == 'S';
}

static int64_t cpu_time_ms(pthread_t thread)
{
	clockid_t clock;
	struct timespec time;
	assert_int_equal(pthread_getcpuclockid(thread, &clock), 0);
	assert_int_equal(clock_gettime(clock, &time), 0);
	return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static void a_producer_can_be_destroyed_while_a_send_compresses_its_body(void **state)
{
	static const struct blocking_call call = { send_body, NULL, REQ_SEND_MESSAGE_V2, false };
	static uint8_t body[2 << 20];
	struct fixture f = { .call = &call, .body = { body, sizeof(body) } };
	uint32_t random = 1;
	(void)state;
	for (size_t i = 0; i < sizeof(body); i++) {
		random = random * 1664525 + 1013904223;
		body[i] = (uint8_t)(random >> 28);
	}
	open_fixture(&f, respond);
	pthread_t thread = start_call(&f);
	int64_t began_ms = cpu_time_ms(thread);
	while (cpu_time_ms(thread) < began_ms + 3 && !is_asleep(f.caller))
		nap_ms(1);
	destroy_producer(&f);
	pthread_join(thread, NULL);
	if (f.status != MOSAIC_E_CLOSED)
		assert_int_equal(f.status, MOSAIC_E_CANCELED);
	mosaic_client_destroy(&f.client);
	stand_in_close(&f.broker);
}

static void a_future_can_be_freed_while_a_thread_waits_for_it(void **state)
{
	static const struct blocking_call call = { await_future, NULL, REQ_SEND_MESSAGE_V2, false };
	struct fixture f = { .call = &call };
	(void)state;
	open_fixture(&f, respond);
	const struct mosaic_message *message = NEW(message, .topic = "T", .body = BODY);
	assert_int_equal(mosaic_producer_send_future(f.producer, message, &f.future), 0);
	pthread_t thread = start_call(&f);
	while (!is_asleep(f.caller))
		nap_ms(1);
	mosaic_future_free(&(struct mosaic_future *){ f.future });
	mosaic_client_destroy(&f.client);
	pthread_join(thread, NULL);
	assert_int_equal(f.status, MOSAIC_E_CANCELED);
	stand_in_close(&f.broker);
}

/* ---- the pop consumer ---- */

static void put_popped(struct asked *a, int64_t offset, const char *props)
{
	snprintf(a->fields, sizeof(a->fields),
		 "\"popTime\":\"%lld\",\"invisibleTime\":\"60000\",\"reviveQid\":\"0\"",
		 (long long)time(NULL) * 1000);
	put_record(a, &(struct message){ .body = BODY, .queue_offset = offset,
					 .props = slice_str(props) });
}

/* "Aa" and "BB" have the same hash, so Apache RocketMQ returns both. */
static bool pop_other_tag_first(struct stand_in *s, struct asked *a)
{
	if (a->header->code == REQ_ACK_MESSAGE)
		s->data = slice_is(header_str(a->header, "offset"), "1") ? s : NULL;
	if (a->header->code != REQ_POP_MESSAGE)
		return false;
	uint32_t n = s->n[REQ_POP_MESSAGE % 1000];
	put_popped(a, n, n == 1 ? "TAGS\1BB\2" : "TAGS\1Aa\2");
	return true;
}

static void a_message_with_an_unwanted_tag_is_acknowledged_and_not_returned(void **state)
{
	struct fixture f = { .count = 0 };
	const struct mosaic_received *messages;
	(void)state;
	open_fixture(&f, pop_other_tag_first);
	assert_int_equal(mosaic_popper_receive(f.popper, LONG_MS, &messages, &f.count), 0);
	assert_int_equal(f.count, 1);
	assert_string_equal(messages[0].tag, "Aa");
	stand_in_await(&f.broker, REQ_ACK_MESSAGE, 1);
	mosaic_client_destroy(&f.client);
	stand_in_close(&f.broker);
	assert_int_equal(f.broker.n[REQ_ACK_MESSAGE % 1000], 1);
	assert_non_null(f.broker.data);
}

static bool list_only_a_slave_first(struct stand_in *s, struct asked *a)
{
	if (a->header->code == REQ_POP_MESSAGE) {
		put_popped(a, 0, "TAGS\1Aa\2");
		return true;
	}
	if (a->header->code != REQ_GET_ROUTEINFO_BY_TOPIC || s->n[a->header->code] > 2)
		return false;
	put_text(a,
		 "{\"brokerDatas\":[{\"brokerName\":\"a\",\"brokerAddrs\":{\"1\":"
		 "\"127.0.0.1:%u\"}}],\"queueDatas\":[{\"brokerName\":\"a\",\"perm\":6,"
		 "\"readQueueNums\":1,\"writeQueueNums\":1}]}",
		 s->port);
	return true;
}

static void a_receive_continues_when_the_master_returns(void **state)
{
	struct fixture f = { .count = 0 };
	(void)state;
	open_fixture(&f, list_only_a_slave_first);
	assert_int_equal(receive(&f), 0);
	assert_int_equal(f.count, 1);
	mosaic_client_destroy(&f.client);
	stand_in_close(&f.broker);
}

/* Both brokers refuse pops at different times. The route then has no readable queue, and the
 * NameServer stops responding. */
static bool fail_and_hold_the_route(struct stand_in *s, struct asked *a)
{
	uint32_t n_routes = s->n[REQ_GET_ROUTEINFO_BY_TOPIC];
	if (a->header->code == REQ_POP_MESSAGE) {
		a->code = RES_NO_PERMISSION;
		a->delay_ms = s->other ? 150 : 300;
		return true;
	}
	if (a->header->code != REQ_GET_ROUTEINFO_BY_TOPIC || n_routes == 1)
		return false;
	put_text(a, "{\"brokerDatas\":[],\"queueDatas\":[]}");
	a->is_held = n_routes > 2;
	return true;
}

static void a_receive_times_out_while_several_brokers_wait_for_the_route(void **state)
{
	struct fixture f = { .count = 0 };
	struct stand_in other;
	const struct mosaic_received *messages;
	(void)state;
	stand_in_open(&other, fail_and_hold_the_route);
	open_fixture(&f, fail_and_hold_the_route);
	pthread_mutex_lock(&f.broker.lock);
	f.broker.other = &other;
	pthread_mutex_unlock(&f.broker.lock);
	assert_int_equal(mosaic_popper_receive(f.popper, 1500, &messages, &f.count), MOSAIC_E_IO);
	mosaic_client_destroy(&f.client);
	stand_in_close(&f.broker);
	stand_in_close(&other);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_object_can_be_destroyed_during_each_blocking_call),
		cmocka_unit_test(the_client_can_be_destroyed_during_each_blocking_call),
		cmocka_unit_test(a_producer_can_be_destroyed_while_a_send_compresses_its_body),
		cmocka_unit_test(a_future_can_be_freed_while_a_thread_waits_for_it),
		cmocka_unit_test(a_message_with_an_unwanted_tag_is_acknowledged_and_not_returned),
		cmocka_unit_test(a_receive_continues_when_the_master_returns),
		cmocka_unit_test(a_receive_times_out_while_several_brokers_wait_for_the_route),
	};
	mallopt(M_PERTURB, 0x5a); /* makes a use of freed memory visible without a sanitizer */
	return cmocka_run_group_tests(tests, NULL, NULL);
}
