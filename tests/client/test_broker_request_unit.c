/* Requests to a broker by name, and sends, across changes of the master, in virtual time. */
#include "engine/broker_request.h"
#include "producer/short_handle.h"
#include "producer/trace.h"
#include "send_rig.h"
#include "wire/message.h"
#include "wire/props.h"

#define ROUTE(addresses)                                                                          \
	"{\"brokerDatas\":[{\"brokerAddrs\":{" addresses "},\"brokerName\":\"A\"}],"              \
	"\"queueDatas\":[{\"brokerName\":\"A\",\"perm\":6,\"readQueueNums\":1,"                   \
	"\"writeQueueNums\":1}]}"
#define OLD_MASTER ROUTE("0:\"a:1\",1:\"a:2\"")
#define NO_MASTER ROUTE("1:\"a:2\"")
#define NEW_MASTER ROUTE("0:\"a:2\",1:\"a:1\"")
#define SILENT (-1)
#define DISCONNECTS (-2)

/* A NameServer and two replicas, which respond by themselves. */
struct cluster {
	struct rig rig;
	const char *route; /* NULL if the topic does not exist */
	struct {
		struct mosaic_conn *conn;
		int32_t response; /* a code, SILENT or DISCONNECTS */
		uint32_t n_requests, n_heartbeats;
	} replicas[2];
	uint32_t n_route_requests, n_trace_records, n_trace_keys;
	/* The request under test, and its outcome. */
	struct broker_request request;
	uint32_t n_done;
	int32_t status, code;
};

static uint32_t count_bytes(struct mosaic_slice text, uint8_t byte)
{
	uint32_t n = 0;
	for (size_t i = 0; i < text.len; i++)
		n += text.ptr[i] == byte;
	return n;
}

static bool next_frame(struct cluster *c, struct mosaic_conn **conn, const char *address,
		       struct fake_frame *f)
{
	if (!*conn || fake_conn_is_closed(*conn))
		*conn = fake_net_accept(c->rig.net, address);
	return *conn && fake_conn_next(*conn, f);
}

static void serve_replica(struct cluster *c, int i, const struct fake_frame *f)
{
	int32_t response = f->header.code == REQ_HEART_BEAT ? 0 : c->replicas[i].response;
	if (f->header.code == REQ_HEART_BEAT)
		c->replicas[i].n_heartbeats++;
	else
		c->replicas[i].n_requests++;
	if (slice_is(header_str(&f->header, "b"), TRACE_TOPIC)) {
		c->n_trace_records += count_bytes(f->body, TRACE_RECORD);
		c->n_trace_keys +=
			1 + count_bytes(props_find(header_str(&f->header, "i"), PROP_KEYS), ' ');
	}
	if (response == DISCONNECTS)
		fake_conn_close(c->replicas[i].conn);
	else if (response != SILENT && !header_is_oneway(&f->header))
		fake_conn_respond(c->replicas[i].conn, f->header.opaque, response, NO_BODY, NULL);
}

static void advance(struct cluster *c, uint32_t ms)
{
	struct fake_frame f;
	for (uint32_t passed = 0; passed < ms; passed += 10) {
		while (next_frame(c, &c->rig.ns, NS_A, &f)) {
			c->n_route_requests++;
			fake_conn_respond(c->rig.ns, f.header.opaque,
					  c->route ? 0 : RES_TOPIC_NOT_EXIST,
					  slice_str(c->route ? c->route : ""), NULL);
		}
		for (int i = 0; i < 2; i++)
			while (next_frame(c, &c->replicas[i].conn, i == 0 ? "a:1" : "a:2", &f))
				serve_replica(c, i, &f);
		fake_host_advance_ms(&c->rig.host, 10);
	}
}

static void on_done(struct ask *ask)
{
	struct cluster *c = ask->data;
	c->n_done++;
	c->status = ask->status;
	c->code = ask->response ? ask->response->code : -1;
}

static void start(struct cluster *c, enum retry_policy retry)
{
	c->n_done = c->replicas[0].n_requests = c->replicas[1].n_requests = 0;
	c->request = (struct broker_request){ .ask = { .code = REQ_ACK_MESSAGE, .data = c },
					      .done = on_done, .topic = "T", .broker_name = "A",
					      .retry = retry };
	broker_request_start(&c->rig.engine, &c->request, BROKER_REQUEST_NS);
}

static void assert_outcome(const struct cluster *c, int32_t status, int32_t code)
{
	assert_int_equal(c->n_done, 1);
	assert_int_equal(c->status, status);
	assert_int_equal(c->code, code);
}

static int set_up(void **state)
{
	struct cluster *c = calloc(1, sizeof(*c));
	assert_non_null(c);
	rig_open(&c->rig, NS_A);
	c->route = OLD_MASTER;
	*state = c;
	return 0;
}

static int tear_down(void **state)
{
	struct cluster *c = *state;
	rig_close(&c->rig); /* fails if a timer is left */
	free(c);
	return 0;
}

/* Lets the engine cache the route, and then changes it at the NameServer. */
static void change_route(struct cluster *c, const char *route, int32_t old_master_response)
{
	start(c, RETRY_NEVER);
	advance(c, 500);
	assert_outcome(c, 0, RES_SUCCESS);
	c->route = route;
	c->replicas[0].response = old_master_response;
}

static void a_missing_route_is_fetched_until_the_nameserver_has_it(void **state)
{
	struct cluster *c = *state;
	c->route = NULL;
	start(c, RETRY_IF_NOT_EXECUTED);
	advance(c, 1000);
	assert_int_equal(c->n_done, 0);
	c->route = OLD_MASTER;
	advance(c, 600);
	assert_outcome(c, 0, RES_SUCCESS);
}

static void a_refusal_by_a_former_master_is_retried_at_the_new_one(void **state)
{
	struct cluster *c = *state;
	change_route(c, NEW_MASTER, RES_SERVICE_NOT_AVAILABLE);
	start(c, RETRY_IF_NOT_EXECUTED);
	advance(c, 200);
	assert_outcome(c, 0, RES_SUCCESS);
	assert_int_equal(c->replicas[1].n_requests, 1);
}

static void a_request_waits_while_the_route_shows_only_a_slave(void **state)
{
	struct cluster *c = *state;
	change_route(c, NO_MASTER, RES_SERVICE_NOT_AVAILABLE);
	start(c, RETRY_IF_NOT_EXECUTED);
	advance(c, 1500);
	assert_true(broker_request_is_failing(&c->request));
	assert_int_equal(c->replicas[1].n_requests, 0);
	assert_in_range(c->n_route_requests, 3, 8);
	c->route = NEW_MASTER;
	advance(c, 1000);
	assert_outcome(c, 0, RES_SUCCESS);
}

static void the_last_failure_is_returned_within_the_time_limit(void **state)
{
	struct cluster *c = *state;
	change_route(c, OLD_MASTER, RES_SERVICE_NOT_AVAILABLE);
	start(c, RETRY_ALWAYS);
	advance(c, 3000);
	assert_outcome(c, 0, RES_SERVICE_NOT_AVAILABLE);
	c->route = NO_MASTER;
	start(c, RETRY_ALWAYS);
	advance(c, 3000);
	assert_outcome(c, MOSAIC_E_CLOSED, -1);
}

static void a_request_that_may_have_been_executed_is_repeated_only_if_that_is_safe(void **state)
{
	struct cluster *c = *state;
	change_route(c, OLD_MASTER, RES_SLAVE_NOT_AVAILABLE);
	start(c, RETRY_IF_NOT_EXECUTED);
	advance(c, 500);
	assert_outcome(c, 0, RES_SLAVE_NOT_AVAILABLE);
	c->replicas[0].response = DISCONNECTS;
	start(c, RETRY_IF_NOT_EXECUTED);
	advance(c, 1500);
	assert_outcome(c, MOSAIC_E_CLOSED, -1);
	assert_int_equal(c->replicas[0].n_requests, 1);
	c->route = NEW_MASTER;
	start(c, RETRY_ALWAYS);
	advance(c, 500);
	assert_outcome(c, 0, RES_SUCCESS);
}

static void a_request_leaves_a_silent_master_that_has_been_replaced(void **state)
{
	struct cluster *c = *state;
	change_route(c, NEW_MASTER, SILENT);
	start(c, RETRY_ALWAYS);
	advance(c, 1200);
	assert_outcome(c, 0, RES_SUCCESS);
}

static void a_request_that_is_unsafe_to_repeat_stays_with_a_silent_master(void **state)
{
	struct cluster *c = *state;
	change_route(c, NEW_MASTER, SILENT);
	start(c, RETRY_IF_NOT_EXECUTED);
	advance(c, 3100);
	assert_outcome(c, MOSAIC_E_TIMEOUT, -1);
	assert_int_equal(c->replicas[1].n_requests, 0);
}

static void a_single_attempt_still_refreshes_the_route(void **state)
{
	struct cluster *c = *state;
	change_route(c, NEW_MASTER, RES_SERVICE_NOT_AVAILABLE);
	start(c, RETRY_NEVER);
	advance(c, 100);
	assert_outcome(c, 0, RES_SERVICE_NOT_AVAILABLE);
	start(c, RETRY_NEVER);
	advance(c, 100);
	assert_outcome(c, 0, RES_SUCCESS);
}

static void a_single_attempt_outlasts_the_time_limit_for_its_route(void **state)
{
	struct cluster *c = *state;
	c->replicas[0].response = SILENT;
	c->request = (struct broker_request){ .ask = { .code = REQ_POP_MESSAGE, .data = c },
					      .done = on_done, .topic = "T", .broker_name = "A",
					      .retry = RETRY_NEVER, .hold_ns = SECOND_NS };
	broker_request_start(&c->rig.engine, &c->request, BROKER_REQUEST_NS);
	advance(c, 3500);
	assert_int_equal(c->n_done, 0);
	advance(c, 600);
	assert_outcome(c, MOSAIC_E_TIMEOUT, -1);
	assert_false(ask_waits(&c->request.ask));
}

static void a_route_that_was_forgotten_is_fetched_again(void **state)
{
	struct cluster *c = *state;
	change_route(c, OLD_MASTER, RES_SERVICE_NOT_AVAILABLE);
	advance(c, 400000);
	assert_null(route_peek(&c->rig.engine, "T"));
	c->route = NEW_MASTER;
	start(c, RETRY_ALWAYS);
	advance(c, 200);
	assert_outcome(c, 0, RES_SUCCESS);
}

static void closing_the_engine_cancels_a_paused_request(void **state)
{
	struct cluster *c = *state;
	change_route(c, NO_MASTER, RES_SERVICE_NOT_AVAILABLE);
	start(c, RETRY_ALWAYS);
	advance(c, 500);
	engine_close(&c->rig.engine);
	assert_outcome(c, MOSAIC_E_CANCELED, -1);
}

static void a_send_waits_for_the_new_master(void **state)
{
	struct cluster *c = *state;
	struct outcome sent;
	change_route(c, NO_MASTER, RES_SERVICE_NOT_AVAILABLE);
	rig_send(&c->rig, "T", &sent);
	advance(c, 1000);
	c->route = NEW_MASTER;
	advance(c, 200);
	assert_int_equal(sent.n, 1);
	assert_int_equal(sent.result.status, 0);
}

static void a_quiet_transactional_producer_sends_heartbeats_to_a_new_master(void **state)
{
	struct cluster *c = *state;
	const struct send_shape half = { .sys_flag = SYS_TRANSACTION_PREPARED };
	struct mosaic_message m = rig_message("T", "half");
	struct beat_producer group = { .name = "G" };
	struct outcome sent;
	producer_group_join(&c->rig.engine, &group);
	rig_send_message(&c->rig, &m, &half, &sent);
	advance(c, 400000);
	assert_int_equal(c->replicas[1].n_heartbeats, 0);
	c->route = NEW_MASTER;
	advance(c, 31000);
	assert_int_not_equal(c->replicas[1].n_heartbeats, 0);
	list_remove(&group.link);
}

static void no_trace_record_or_key_is_lost_with_keys_of_any_length(void **state)
{
	static const size_t lengths[] = { 10, 200, 5000, 31900 };
	static char key[PROPS_SENT_MAX];
	struct cluster *c = *state;
	struct tracer tracer;
	char id[40];
	tracer_init(&tracer, &c->rig.engine, &c->rig.balance);
	for (uint32_t i = 0; i < ARRAY_LEN(lengths); i++) {
		c->n_trace_records = c->n_trace_keys = 0;
		for (int n = 0; n < 200; n++) {
			snprintf(id, sizeof(id), "%032d", n);
			snprintf(key, sizeof(key), "%0*d", (int)lengths[i], n);
			tracer_add(&tracer, slice_str("Pub\2"), slice_str(id), slice_str(key));
		}
		advance(c, 1100);
		assert_int_equal(c->n_trace_records, 200);
		assert_int_equal(c->n_trace_keys, 400);
	}
	assert_int_equal(c->rig.engine.numbers.traces_lost, 0);
	tracer_free(&tracer);
}

static void a_recall_handle_survives_names_of_every_length(void **state)
{
	char topic[TOPIC_MAX + 1] = "", broker[BROKER_NAME_MAX];
	struct buf original = BUF_INIT, restored = BUF_INIT, decoded = BUF_INIT;
	struct mosaic_send_result result;
	(void)state;
	memset(broker, 'b', sizeof(broker));
	for (size_t len = 1; len <= TOPIC_MAX; len++) {
		topic[len - 1] = 'T';
		struct recall_handle h = { slice_str(topic), slice(broker, sizeof(broker)),
					   slice_str("1800000000000"), slice_str(MESSAGE_ID) };
		buf_clear(&original);
		buf_clear(&restored);
		recall_handle_write(&h, &original);
		short_handle_store(buf_slice(&original), result.recall_handle,
				   sizeof(result.recall_handle));
		assert_true(recall_handle_read(slice_str(result.recall_handle), &decoded, &h));
		assert_false(short_handle_restore(&h, "Other"));
		assert_int_equal(short_handle_restore(&h, topic),
				 original.len >= sizeof(result.recall_handle));
		recall_handle_write(&h, &restored);
		assert_string_equal(buf_cstr(&restored), buf_cstr(&original));
	}
	buf_free(&original);
	buf_free(&restored);
	buf_free(&decoded);
}

static void count_properties(void *n, const struct mosaic_message *m,
			     const struct mosaic_send_result *result)
{
	(void)result;
	*(uint32_t *)n = m->tag ? m->n_properties : 0;
}

static void a_send_hook_sees_all_properties(void **state)
{
	struct cluster *c = *state;
	struct mosaic_property properties[200];
	struct mosaic_message m = rig_message("T", "body");
	struct outcome sent;
	uint32_t n_seen = 0;
	for (uint32_t i = 0; i < ARRAY_LEN(properties); i++)
		properties[i] = (struct mosaic_property){ "name", "value" };
	m.properties = properties;
	m.n_properties = ARRAY_LEN(properties);
	m.tag = "tag";
	c->rig.sender.hook = count_properties;
	c->rig.sender.hook_data = &n_seen;
	rig_send_message(&c->rig, &m, NULL, &sent);
	advance(c, 100);
	assert_int_equal(n_seen, 203); /* with UNIQ_KEY, WAIT and TAGS */
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(a_missing_route_is_fetched_until_the_nameserver_has_it),
		CASE(a_refusal_by_a_former_master_is_retried_at_the_new_one),
		CASE(a_request_waits_while_the_route_shows_only_a_slave),
		CASE(the_last_failure_is_returned_within_the_time_limit),
		CASE(a_request_that_may_have_been_executed_is_repeated_only_if_that_is_safe),
		CASE(a_request_leaves_a_silent_master_that_has_been_replaced),
		CASE(a_request_that_is_unsafe_to_repeat_stays_with_a_silent_master),
		CASE(a_single_attempt_still_refreshes_the_route),
		CASE(a_single_attempt_outlasts_the_time_limit_for_its_route),
		CASE(a_route_that_was_forgotten_is_fetched_again),
		CASE(closing_the_engine_cancels_a_paused_request),
		CASE(a_send_waits_for_the_new_master),
		CASE(a_quiet_transactional_producer_sends_heartbeats_to_a_new_master),
		CASE(no_trace_record_or_key_is_lost_with_keys_of_any_length),
		CASE(a_recall_handle_survives_names_of_every_length),
		CASE(a_send_hook_sees_all_properties),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
