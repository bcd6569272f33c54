/*
 * Gateways in a cluster with several masters: the placement of keys, the cost of idle consumers,
 * and the effect of a sick master. The group "b0" has the master A and the slave B. The master
 * OTHER is "b3". Every clean stop also checks that the broker has freed all its memory.
 */
#include "base/err.h"
#include "gateway/check.h"
#include "gateway/link.h"
#include "sim/gateway_scene.h"
#include "wire/gateway_fields.h"
#include "wire/receipt.h"
#include "wire/sharding.h"
#include <stdio.h>

#define UNAVAILABLE MOSAIC_OUTCOME_UNAVAILABLE
#define PARENT "Chats"
#define CONSUMERS_MAX 400

/* ---- counting ---- */

static struct cost {
	uint32_t n_requests; /* from a gateway to a master */
	uint32_t n_wakeups;  /* runs of a call */
} cost;

/* Apache RocketMQ replaces the receipt at each renewal, and ignores the earlier ones. */
static struct apache_receipts {
	bool is_imitated;
	uint32_t n_used; /* requests with a newer receipt than the one before */
	int64_t pop_ms; /* of the last receipt that a gateway has used */
} receipts;

/* Counts the receipt, and makes a renewal unconditional, so that it gets a later pop time. */
static void imitate_apache_receipts(struct header *h)
{
	struct receipt receipt;
	if (receipt_parse(header_str(h, "extraInfo"), &receipt) != 0)
		return;
	receipts.n_used += receipt.pop_ms > receipts.pop_ms;
	receipts.pop_ms = receipt.pop_ms;
	for (uint32_t i = 0; i < h->n_fields; i++)
		if (slice_is(h->fields[i].key, FIELD_IF_UNCHANGED))
			h->fields[i].value = slice_str("false");
}

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names
__typeof__(link_send) __real_link_send, __wrap_link_send;
__typeof__(check_access) __real_check_access, __wrap_check_access;

void __wrap_link_send(struct gw_link *link, struct gw_job *job, struct outgoing *o)
{
	cost.n_requests++;
	if (receipts.is_imitated)
		imitate_apache_receipts(&o->req.header);
	__real_link_send(link, job, o);
}

bool __wrap_check_access(struct gw_job *job, enum right right, struct mosaic_slice topic,
			 struct mosaic_slice group)
{
	cost.n_wakeups++;
	return __real_check_access(job, right, topic, group);
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

/* ---- helpers ---- */

/* Runs a statement at a broker. */
#define IN(who, statement) AT(who, (void)api; (void)client; statement)

/* Returns the milliseconds until the counter has reached `n`. */
static uint32_t ms_until(const uint32_t *counter, uint32_t n)
{
	uint32_t ms = 0;
	for (; ms < 40000 && *counter < n; ms += 5)
		pass_ms(w, 5);
	assert_int_equal(*counter, n);
	return ms;
}

/* ---- producers ---- */

struct send {
	struct mosaic_publish publish;
	struct mosaic_gateway_message message;
	const struct mosaic_gateway_message *messages[1];
	uint32_t n_done;
	int64_t offset;
	char remark[JOB_REMARK_BYTES];
};

static uint64_t send_timeout_ns; /* of the next send; 0: the default */

static void on_sent(struct mosaic_gateway_call *call)
{
	struct send *s = (struct send *)(void *)call;
	s->n_done++;
	if (call->outcome != OK)
		snprintf(s->remark, sizeof(s->remark), "%.*s", SLICE_ARG(call->remark));
	s->offset = call->outcome == OK ? s->publish.results->queue_offset : -1;
}

/* Returns one of the keys whose queue belongs to the group of A, or else to OTHER. */
static const char *key_at(enum who owner, uint32_t index)
{
	static char keys[2][CONSUMERS_MAX][12];
	char *key = keys[owner == OTHER][index];
	for (uint32_t i = 0, n = 0; n <= index; i++) {
		snprintf(key, sizeof(keys[0][0]), "k%u", i);
		n += sharding_queue(slice_str(key), 2) == (owner == OTHER);
	}
	return key;
}

/* `key` is NULL for a normal message. */
static void begin_send(struct send *s, enum who gateway, const char *topic, const char *key)
{
	bool is_lite = strcmp(topic, PARENT) == 0;
	*s = (struct send){ .publish = { .call.done = on_sent, .messages = s->messages,
					 .n_messages = 1 },
			    .message = { .topic = slice_str(topic), .body = slice_str("x") },
			    .messages = { &s->message } };
	s->message.type = !key ? MOSAIC_TYPE_NORMAL : is_lite ? MOSAIC_TYPE_LITE : MOSAIC_TYPE_FIFO;
	*(is_lite ? &s->message.lite_topic : &s->message.order_key) = slice_str(key);
	s->publish.call.timeout_ns = send_timeout_ns;
	send_timeout_ns = 0;
	IN(gateway, api->publish(client, &s->publish));
}

static uint32_t send_via(enum who gateway, const char *topic, const char *key)
{
	struct send s;
	begin_send(&s, gateway, topic, key);
	ms_until(&s.n_done, 1);
	return s.publish.call.outcome;
}

static int64_t n_stored(enum who master)
{
	assert_int_equal(ask(w, master, REQ_GET_MAX_OFFSET, FIELDS("topic", TOPIC, "queueId", "0"),
			     ""), RES_SUCCESS);
	return w->offset;
}

/* ---- consumers ---- */

static struct consumer {
	struct mosaic_receive receive;
	struct mosaic_gateway_client *client;
	enum who gateway;
	bool repeats;
} consumers[CONSUMERS_MAX];

static uint32_t n_received, n_changed;

static void poll_topic(struct consumer *c, const char *topic);

static void on_polled(struct mosaic_gateway_call *call)
{
	struct consumer *c = (struct consumer *)(void *)call;
	n_received += c->receive.n_messages;
	if (c->repeats && call->outcome == OK)
		poll_topic(c, (const char *)c->receive.topic.ptr);
}

static void poll_topic(struct consumer *c, const char *topic)
{
	c->receive = (struct mosaic_receive){ .call.done = on_polled, .topic = slice_str(topic),
					      .group = slice_str(topic), .invisible_ms = 3600000,
					      .wait_ms = 20000, .max_messages = 1 };
	sites[c->gateway].api->receive(c->client, &c->receive);
}

/* Starts consumers of the group that has the name of the topic. */
static void start_consumers(enum who gateway, const char *topic, uint32_t first, uint32_t end)
{
	static const struct mosaic_address address = { { 10, 9, 9, 9 }, 4, 5, "10.9.9.9:5" };
	for (uint32_t i = first; i < end; i++) {
		struct consumer *c = &consumers[i];
		char id[16] = "me"; /* to the masters, consumer 0 is also each site's own client */
		if (i > 0)
			snprintf(id, sizeof(id), "c%u", i);
		const struct mosaic_gateway_client_info info = { .struct_size = sizeof(info),
								 .id = slice_str(id),
								 .address = &address };
		*c = (struct consumer){ .gateway = gateway, .repeats = true };
		IN(gateway, assert_int_equal(api->client_open(api->port, &info, &c->client), 0));
		IN(gateway, poll_topic(c, topic));
		pass_ms(w, 2);
	}
	pass_ms(w, 300);
}

static void on_changed(struct mosaic_gateway_call *call)
{
	(void)call;
	n_changed++;
}

/* Returns the milliseconds that the change takes. */
static uint32_t change(enum who gateway, struct mosaic_gateway_client *consumer, uint32_t action,
		       const char *name)
{
	const struct mosaic_slice names[] = { slice_str(name) };
	struct mosaic_subscribe s = { .call.done = on_changed, .topic = slice_str(PARENT),
				      .group = slice_str(PARENT), .action = action, .names = names,
				      .n_names = 1 };
	IN(gateway, api->subscribe(consumer, &s));
	uint32_t ms = ms_until(&n_changed, n_changed + 1);
	assert_int_equal(s.call.outcome, OK);
	return ms;
}

static uint32_t subscribe(const struct consumer *c, const char *name)
{
	return change(c->gateway, c->client, MOSAIC_SUBSCRIBE_ADD, name);
}

/* ---- the cluster ---- */

static void put_topic(enum who master, const char *topic, const char *perm)
{
	const char *type = strcmp(topic, PARENT) == 0 ? "+message.type=LITE" : "";
	assert_int_equal(ask(w, master, REQ_UPDATE_AND_CREATE_TOPIC,
			     FIELDS("topic", topic, "readQueueNums", "1", "writeQueueNums", "1",
				    "perm", perm, "topicFilterType", "SINGLE_TAG", "order", "false",
				    "attributes", type), ""), RES_SUCCESS);
}

static void put_lite_group(const char *more_attributes)
{
	char body[200];
	snprintf(body, sizeof(body), "{\"groupName\":\"" PARENT "\",\"attributes\":{"
		 "\"+lite.bind.topic\":\"" PARENT "\"%s}}", more_attributes);
	for (enum who who = A; who <= OTHER; who += OTHER)
		assert_int_equal(ask(w, who, REQ_UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, NULL, body),
				 RES_SUCCESS);
}

static int set_up(void **state)
{
	(void)state;
	w = world_create_stopped(
		(struct cluster_config){ .copies = COPIES_ASYNC, .configure = configure });
	start(w, NAMESRV);
	start(w, A);
	start(w, B);
	start(w, OTHER);
	pass_ms(w, 25000); /* the NameServer is no longer young */
	for (enum who who = A; who <= OTHER; who += OTHER) {
		put_topic(who, TOPIC, "6");
		put_topic(who, PARENT, "6");
	}
	put_lite_group("");
	pass_ms(w, 2000);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	for (uint32_t i = 0; i < CONSUMERS_MAX; i++)
		consumers[i].repeats = false;
	for (enum who who = A; who <= OTHER; who++)
		if (w->members[who]->state != MEMBER_DOWN)
			stop(w, who);
	world_destroy(w);
	memset(sites, 0, sizeof(sites));
	n_received = 0;
	return 0;
}

static void hand_over_to_slave(void)
{
	assert_int_equal(ask(w, A, REQ_MOSAIC_HAND_OVER,
			     FIELDS("successor", w->members[B]->address), ""), RES_SUCCESS);
}

/* ---- placement ---- */

static void a_key_waits_for_a_master_whose_slave_is_registered(void **state)
{
	(void)state;
	stop(w, A);
	pass_ms(w, 60000);
	for (enum who gateway = B; gateway <= OTHER; gateway += OTHER - B) {
		assert_int_equal(send_via(gateway, TOPIC, key_at(A, 0)), UNAVAILABLE);
		assert_int_equal(send_via(gateway, PARENT, key_at(A, 0)), UNAVAILABLE);
		assert_int_equal(send_via(gateway, TOPIC, NULL), OK);
	}
	assert_int_equal(n_stored(OTHER), 2);
}

static void a_new_gateway_keeps_the_keys_of_a_master_that_restarts_alone(void **state)
{
	struct send s;
	(void)state;
	crash(w, OTHER, MOSAIC_CRASH_PROCESS);
	stop(w, B);
	start(w, B);
	pass_ms(w, 1000);
	begin_send(&s, B, TOPIC, key_at(OTHER, 0));
	pass_ms(w, 500);
	start(w, OTHER);
	ms_until(&s.n_done, 1);
	assert_int_equal(s.publish.call.outcome, OK);
	assert_int_equal(n_stored(OTHER), 1);
}

static void all_gateways_move_the_keys_of_a_departed_master_after_20_s(void **state)
{
	(void)state;
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), OK);
	stop(w, OTHER);
	pass_ms(w, 12000);
	for (enum who gateway = A; gateway <= B; gateway++)
		assert_int_equal(send_via(gateway, TOPIC, key_at(OTHER, 0)), UNAVAILABLE);
	pass_ms(w, 3000);
	for (enum who gateway = A; gateway <= B; gateway++)
		assert_int_equal(send_via(gateway, TOPIC, key_at(OTHER, 0)), OK);
	assert_int_equal(n_stored(A), 2);
}

static void a_topic_of_only_a_departed_master_is_unavailable_until_it_is_deleted(void **state)
{
	(void)state;
	put_topic(OTHER, "Single", "6");
	pass_ms(w, 1000);
	stop(w, OTHER);
	pass_ms(w, 100);
	assert_int_equal(send_via(A, "Single", "k"), UNAVAILABLE);
	assert_int_equal(ask(w, NAMESRV, REQ_GET_ROUTEINFO_BY_TOPIC, FIELDS("topic", "Single"), ""),
			 RES_TOPIC_NOT_EXIST);
	assert_int_equal(ask(w, NAMESRV, REQ_DELETE_TOPIC_IN_NAMESRV, FIELDS("topic", "Single"),
			     ""), RES_SUCCESS);
	assert_int_equal(send_via(A, "Single", "k"), MOSAIC_OUTCOME_NO_TOPIC);
}

static void read_only_queues_get_no_keys_while_their_master_is_away(void **state)
{
	(void)state;
	put_topic(A, TOPIC, "4");
	pass_ms(w, 2000);
	stop(w, A);
	pass_ms(w, 3000);
	assert_int_equal(send_via(OTHER, TOPIC, key_at(A, 0)), OK);
}

static void an_old_route_places_no_key(void **state)
{
	(void)state;
	put_topic(OTHER, TOPIC, "4");
	pass_ms(w, 1000);
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), OK);
	put_topic(OTHER, TOPIC, "6");
	pass_ms(w, 10000);
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), OK);
	assert_int_equal(n_stored(OTHER), 1);
}

static void a_master_obeys_a_write_permission_that_was_wiped_at_the_nameserver(void **state)
{
	(void)state;
	assert_int_equal(ask(w, NAMESRV, REQ_WIPE_WRITE_PERM_OF_BROKER, FIELDS("brokerName", "b3"),
			     ""), RES_SUCCESS);
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), OK);
	assert_int_equal(send_via(OTHER, TOPIC, key_at(OTHER, 0)), OK);
	assert_int_equal(n_stored(A), 2);
}

static void a_send_that_a_drained_master_refuses_goes_to_another_one(void **state)
{
	(void)state;
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), OK);
	assert_int_equal(ask(w, OTHER, REQ_UPDATE_BROKER_CONFIG, NULL,
			     "mosaicDraining=true\nbrokerPermission=4\n"), RES_SUCCESS);
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), OK);
	assert_int_equal(n_stored(A), 1);
}

/* The brokers dial the NameServer every 3 s, and OTHER begins 1.5 s after A and B. */
static void keys_wait_until_the_brokers_have_found_a_restarted_nameserver(void **state)
{
	(void)state;
	stop(w, NAMESRV);
	stop(w, OTHER);
	pass_ms(w, 1500);
	start(w, OTHER);
	pass_ms(w, 10000);
	start(w, NAMESRV);
	while (ask(w, NAMESRV, REQ_GET_ROUTEINFO_BY_TOPIC, FIELDS("topic", TOPIC), "") != 0)
		pass_ms(w, 100);
	pass_ms(w, 500);
	assert_int_equal(ask(w, NAMESRV, REQ_GET_ROUTEINFO_BY_TOPIC, FIELDS("topic", TOPIC), ""),
			 RES_SUCCESS);
	enum who early = answer_has(w, "b3") ? OTHER : A, late = early == A ? OTHER : A;
	assert_false(answer_has(w, "b0") && answer_has(w, "b3"));
	assert_int_equal(send_via(early, TOPIC, key_at(late, 0)), OK);
	assert_int_equal(n_stored(late), 1);
}

/* ---- cost ---- */

/* Returns the cost of ten messages at each master. A lite message goes to one of 20 consumers. */
static struct cost cost_of_messages(const char *topic, uint32_t first_key)
{
	cost = (struct cost){ 0 };
	for (uint32_t i = 0; i < 20; i++) {
		uint32_t n_expected = n_received + 1;
		assert_int_equal(send_via(B, topic, key_at(i % 2 ? A : OTHER, first_key + i)), OK);
		assert_in_range(ms_until(&n_received, n_expected), 0, 200);
		pass_ms(w, 50);
	}
	return cost;
}

static void assert_cost_is_independent_of_idle_consumers(const char *topic)
{
	start_consumers(A, topic, 0, 20);
	struct cost few = cost_of_messages(topic, 0);
	start_consumers(A, topic, 20, CONSUMERS_MAX);
	struct cost many = cost_of_messages(topic, 20);
	assert_in_range(few.n_requests, 40, 20 * 6);
	assert_in_range(many.n_requests, 40, few.n_requests + 10);
	assert_in_range(many.n_wakeups, 40, few.n_wakeups + 10);
	pass_ms(w, 20000);
	cost = (struct cost){ 0 };
	pass_ms(w, 20000); /* each consumer starts one receive, which pops at the local master */
	assert_in_range(cost.n_requests, CONSUMERS_MAX, CONSUMERS_MAX + 20);
	assert_in_range(cost.n_wakeups, CONSUMERS_MAX, 3 * CONSUMERS_MAX + 20);
}

static void a_message_wakes_one_consumer(void **state)
{
	(void)state;
	assert_cost_is_independent_of_idle_consumers(TOPIC);
}

static void a_message_wakes_one_consumer_of_a_wildcard_group(void **state)
{
	(void)state;
	put_lite_group(",\"+lite.sub.wildcard\":\"true\"");
	assert_cost_is_independent_of_idle_consumers(PARENT);
}

static void idle_lite_consumers_do_not_poll(void **state)
{
	(void)state;
	start_consumers(A, PARENT, 0, 20);
	for (uint32_t i = 0; i < 20; i++)
		subscribe(&consumers[i], key_at(i % 2 ? A : OTHER, i));
	cost = (struct cost){ 0 };
	pass_ms(w, 5000); /* each watch is renewed once */
	assert_in_range(cost.n_requests, 0, 2 * 20);
	assert_int_equal(cost.n_wakeups, 0);
	assert_in_range(cost_of_messages(PARENT, 0).n_wakeups, 40, 20 * 6);
}

static void a_burst_reaches_as_many_consumers_as_it_has_messages(void **state)
{
	static struct send sends[100];
	(void)state;
	start_consumers(A, TOPIC, 0, 150);
	for (uint32_t i = 0; i < 150; i++)
		consumers[i].repeats = false;
	for (size_t i = 0; i < ARRAY_LEN(sends); i++)
		begin_send(&sends[i], OTHER, TOPIC, key_at(OTHER, 0));
	assert_in_range(ms_until(&n_received, ARRAY_LEN(sends)), 0, 200);
}

static void a_watch_outlives_the_consumer_that_started_it(void **state)
{
	(void)state;
	start_consumers(A, TOPIC, 0, 3);
	for (uint32_t i = 0; i < 3; i += 2) {
		IN(A, api->client_close(consumers[i].client, 1));
		pass_ms(w, 100);
	}
	assert_int_equal(send_via(B, TOPIC, key_at(OTHER, 0)), OK);
	assert_in_range(ms_until(&n_received, 1), 0, 100);
}

static void a_waiting_receive_finds_a_master_that_joins_its_topic(void **state)
{
	(void)state;
	put_topic(A, "Growing", "6");
	pass_ms(w, 1000);
	start_consumers(A, "Growing", 0, 1);
	put_topic(OTHER, "Growing", "6");
	pass_ms(w, 500);
	assert_int_equal(send_via(OTHER, "Growing", key_at(OTHER, 0)), OK);
	assert_in_range(ms_until(&n_received, 1), 0, 5000);
}

/* ---- a sick master ---- */

static void keyed_sends_do_not_wait_for_the_keys_of_another_master(void **state)
{
	static struct send stuck[5000];
	struct send s;
	(void)state;
	crash(w, OTHER, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 100);
	const char *key = key_at(OTHER, 0);
	for (size_t i = 0; i < ARRAY_LEN(stuck); i++) {
		begin_send(&stuck[i], A, TOPIC, key);
		pass_ms(w, i % 10 == 0);
	}
	begin_send(&s, A, TOPIC, key_at(A, 0));
	assert_in_range(ms_until(&s.n_done, 1), 0, 50);
	assert_int_equal(s.publish.call.outcome, OK);
	assert_int_equal(stuck[ARRAY_LEN(stuck) - 1].n_done, 0);
}

static void sends_of_one_key_keep_their_order_while_they_wait(void **state)
{
	static struct send sends[20];
	(void)state;
	stop(w, OTHER);
	for (size_t i = 0; i < ARRAY_LEN(sends); i++) {
		begin_send(&sends[i], A, TOPIC, key_at(OTHER, 0));
		pass_ms(w, 7);
	}
	start(w, OTHER);
	for (size_t i = 0; i < ARRAY_LEN(sends); i++) {
		ms_until(&sends[i].n_done, 1);
		assert_int_equal(sends[i].publish.call.outcome, OK);
		assert_int_equal(sends[i].offset, i);
	}
}

static void begin_abandoned_send(struct send *s)
{
	send_timeout_ns = 60 * SECOND_NS;
	begin_send(s, A, TOPIC, key_at(OTHER, 0));
	IN(A, api->abandon(api->port, &s->publish.call));
}

static void an_abandoned_send_gets_no_further_attempt(void **state)
{
	struct send s;
	(void)state;
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), OK);
	begin_abandoned_send(&s); /* the attempt in flight finishes */
	ms_until(&s.n_done, 1);
	assert_int_equal(s.publish.call.outcome, OK);

	member_set_disk_full(w->members[OTHER], true);
	pass_ms(w, 15000);
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), UNAVAILABLE);
	begin_abandoned_send(&s); /* it is refused, and the job does not run again */
	ms_until(&s.n_done, 1);
	assert_int_equal(s.publish.call.outcome, MOSAIC_OUTCOME_CANCELED);
	member_set_disk_full(w->members[OTHER], false);

	stop(w, OTHER);
	pass_ms(w, 100);
	begin_abandoned_send(&s); /* it waits for a master */
	assert_in_range(ms_until(&s.n_done, 1), 0, 50);
	assert_int_equal(s.publish.call.outcome, MOSAIC_OUTCOME_CANCELED);
	start(w, OTHER);
	pass_ms(w, 5000);
	assert_int_equal(n_stored(OTHER), 2);
}

static void normal_sends_avoid_a_master_for_as_long_as_it_hangs(void **state)
{
	struct send s;
	(void)state;
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), OK);
	part(w, A, OTHER);
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), UNAVAILABLE);
	for (int i = 0; i < 60; i++) {
		begin_send(&s, A, TOPIC, NULL);
		assert_in_range(ms_until(&s.n_done, 1), 0, 50);
		assert_int_equal(s.publish.call.outcome, OK);
		pass_ms(w, 500);
	}
}

static void a_short_timeout_does_not_make_a_healthy_master_a_suspect(void **state)
{
	const struct mosaic_gateway_port *port = sites[A].api->port;
	(void)state;
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), OK);
	send_timeout_ns = 1;
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), UNAVAILABLE);
	for (int i = 0; i < 30; i++, pass_ms(w, 100))
		IN(A, assert_false(suspect_is(port, slice_str("b3"))));
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), OK);
	part(w, A, OTHER);
	send_timeout_ns = 100 * MS_NS;
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), UNAVAILABLE);
	pass_ms(w, 2000);
	IN(A, assert_true(suspect_is(port, slice_str("b3"))));
}

static void assert_lack_of_space_at_once(enum who gateway, const char *key)
{
	struct send s;
	send_timeout_ns = 20 * SECOND_NS;
	begin_send(&s, gateway, TOPIC, key);
	assert_in_range(ms_until(&s.n_done, 1), 0, 500);
	assert_int_equal(s.publish.call.outcome, UNAVAILABLE);
	assert_non_null(strstr(s.remark, status_text(MOSAIC_E_NOSPACE)));
}

static void a_send_fails_at_once_if_all_its_masters_have_a_full_disk(void **state)
{
	(void)state;
	member_set_disk_full(w->members[OTHER], true);
	pass_ms(w, 15000);
	assert_lack_of_space_at_once(A, key_at(OTHER, 0));
	assert_lack_of_space_at_once(OTHER, key_at(OTHER, 0));
	for (int i = 0; i < 4; i++)
		assert_int_equal(send_via(A, TOPIC, NULL), OK);
	member_set_disk_full(w->members[A], true);
	pass_ms(w, 15000);
	assert_lack_of_space_at_once(A, NULL);
	member_set_disk_full(w->members[A], false);
	member_set_disk_full(w->members[OTHER], false);
	pass_ms(w, 15000);
	assert_int_equal(send_via(A, TOPIC, key_at(OTHER, 0)), OK);
}

static void receives_pass_over_a_master_that_hangs(void **state)
{
	(void)state;
	start_consumers(A, TOPIC, 0, 1);
	consumers[0].repeats = false;
	pass_ms(w, 30000); /* its link is open, and its watches have ended */
	part(w, A, OTHER);
	IN(A, poll_topic(&consumers[0], TOPIC));
	pass_ms(w, 100);
	consumers[0].repeats = true;
	for (uint32_t i = 1; i <= 30; i++) {
		assert_int_equal(send_via(A, TOPIC, key_at(A, 0)), OK);
		assert_in_range(ms_until(&n_received, i), 0, i == 1 ? 500 : 50);
		pass_ms(w, 1000);
	}
}

static void a_subscription_does_not_wait_for_a_master_that_is_down(void **state)
{
	(void)state;
	stop(w, OTHER);
	start_consumers(A, PARENT, 0, 1);
	assert_in_range(subscribe(&consumers[0], key_at(OTHER, 0)), 0, 100);
	pass_ms(w, 10000);
	start(w, OTHER);
	assert_int_equal(send_via(A, PARENT, key_at(OTHER, 0)), OK);
	assert_in_range(ms_until(&n_received, 1), 0, 1000);
}

static void lite_topics_resume_after_a_handover_at_every_gateway(void **state)
{
	static const enum who gateways[] = { A, B, OTHER };
	struct send sends[ARRAY_LEN(gateways)];
	(void)state;
	for (uint32_t i = 0; i < ARRAY_LEN(gateways); i++) {
		start_consumers(gateways[i], PARENT, i, i + 1);
		subscribe(&consumers[i], key_at(A, i));
	}
	hand_over_to_slave();
	for (uint32_t i = 0; i < ARRAY_LEN(gateways); i++)
		begin_send(&sends[i], gateways[i], PARENT, key_at(A, i));
	assert_in_range(ms_until(&n_received, ARRAY_LEN(gateways)), 0, 1000);
	assert_true(is_master(w, B));
}

static void a_subscription_that_ended_at_another_gateway_is_not_restored(void **state)
{
	(void)state;
	start_consumers(A, PARENT, 0, 1);
	subscribe(&consumers[0], key_at(A, 0));
	change(B, sites[B].client, MOSAIC_SUBSCRIBE_REPLACE_ALL, key_at(A, 1));
	subscribe(&consumers[0], key_at(A, 2));
	subscribe(&consumers[0], key_at(A, 3));
	change(OTHER, sites[OTHER].client, MOSAIC_SUBSCRIBE_REMOVE, key_at(A, 2));
	hand_over_to_slave();
	for (uint32_t i = 0; i < 4; i++) {
		assert_int_equal(send_via(OTHER, PARENT, key_at(A, i)), OK);
		pass_ms(w, 2000);
		assert_int_equal(n_received, (i + 1) / 2); /* only 1 and 3 are subscribed */
	}
}

/* ---- renewals ---- */

static void each_settlement_uses_the_receipt_of_the_last_renewal(void **state)
{
	(void)state;
	start_cluster();
	for (int gives_back = 0; gives_back <= 1; gives_back++) {
		assert_int_equal(publish(A, OTHER, "slow"), OK);
		assert_int_equal(receive(A, 1000, MOSAIC_RECEIVE_RENEW), 1);
		receipts = (struct apache_receipts){ .is_imitated = true };
		pass_ms(w, 75000); /* two renewals */
		if (gives_back)
			AT(A, api->client_close(client, 1));
		else
			assert_int_equal(ack(A, last), OK);
		assert_int_equal(receive(OTHER, 1000, 0), gives_back);
		receipts.is_imitated = false;
		assert_int_equal(receipts.n_used, 3);
	}
}

#define CLUSTER_CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CLUSTER_CASE(a_key_waits_for_a_master_whose_slave_is_registered),
		CLUSTER_CASE(a_new_gateway_keeps_the_keys_of_a_master_that_restarts_alone),
		CLUSTER_CASE(all_gateways_move_the_keys_of_a_departed_master_after_20_s),
		CLUSTER_CASE(a_topic_of_only_a_departed_master_is_unavailable_until_it_is_deleted),
		CLUSTER_CASE(read_only_queues_get_no_keys_while_their_master_is_away),
		CLUSTER_CASE(an_old_route_places_no_key),
		CLUSTER_CASE(a_master_obeys_a_write_permission_that_was_wiped_at_the_nameserver),
		CLUSTER_CASE(a_send_that_a_drained_master_refuses_goes_to_another_one),
		CLUSTER_CASE(keys_wait_until_the_brokers_have_found_a_restarted_nameserver),
		CLUSTER_CASE(a_message_wakes_one_consumer),
		CLUSTER_CASE(a_message_wakes_one_consumer_of_a_wildcard_group),
		CLUSTER_CASE(idle_lite_consumers_do_not_poll),
		CLUSTER_CASE(a_burst_reaches_as_many_consumers_as_it_has_messages),
		CLUSTER_CASE(a_watch_outlives_the_consumer_that_started_it),
		CLUSTER_CASE(a_waiting_receive_finds_a_master_that_joins_its_topic),
		CLUSTER_CASE(keyed_sends_do_not_wait_for_the_keys_of_another_master),
		CLUSTER_CASE(sends_of_one_key_keep_their_order_while_they_wait),
		CLUSTER_CASE(an_abandoned_send_gets_no_further_attempt),
		CLUSTER_CASE(normal_sends_avoid_a_master_for_as_long_as_it_hangs),
		CLUSTER_CASE(a_short_timeout_does_not_make_a_healthy_master_a_suspect),
		CLUSTER_CASE(a_send_fails_at_once_if_all_its_masters_have_a_full_disk),
		CLUSTER_CASE(receives_pass_over_a_master_that_hangs),
		CLUSTER_CASE(a_subscription_does_not_wait_for_a_master_that_is_down),
		CLUSTER_CASE(lite_topics_resume_after_a_handover_at_every_gateway),
		CLUSTER_CASE(a_subscription_that_ended_at_another_gateway_is_not_restored),
		CASE(each_settlement_uses_the_receipt_of_the_last_renewal),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
