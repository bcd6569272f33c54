/*
 * Runs every public operation of libmosaic across a handover, a NameServer restart and a forced
 * promotion, against real servers and with the longest legal names.
 *
 * A scenario prepares its objects before the event and uses them after it. Each scenario has its
 * own client, whose periodic route refresh is off. Its operation must therefore notice the new
 * master by itself, without help from a timer or from another scenario.
 */
#include "consume_rig.h"
#include "wire/codes.h"
#include <signal.h>
#include <stdatomic.h>

#define NEW(type, ...)                                                                            \
	(&(struct mosaic_##type){ .struct_size = sizeof(struct mosaic_##type), __VA_ARGS__ })
#define MESSAGE(s, text, ...)                                                                     \
	NEW(message, .topic = (s)->queue.topic, .body = { (const uint8_t *)(text), strlen(text) }, \
	    __VA_ARGS__)
#define OK(call) assert_int_equal((call), 0)
#define HOUR_MS 3600000
#define NAME_LEN 127    /* of a broker and a topic */
#define CLUSTER_LEN 115 /* the reply topic's name is the cluster's, followed by "_REPLY_TOPIC" */
#define GROUP_LEN 255
#define INSTANCE_LEN 1000

struct cluster {
	struct child namesrv, replicas[2];
	int master; /* index in replicas */
	char namesrv_address[32], name[NAME_LEN + 1], cluster_name[CLUSTER_LEN + 1];
	int round;
};

/* The state of one scenario. */
struct scenario {
	struct cluster *cluster;
	struct mosaic_queue queue; /* the only queue of the scenario's topic */
	char group[GROUP_LEN + 1], receipt[512];
	struct mosaic_client *client, *other_client;
	struct mosaic_producer *producer;
	struct mosaic_consumer *consumer;
	struct mosaic_puller *puller;
	struct mosaic_popper *popper;
	struct mosaic_send_result sent;
	struct sink sink;
	atomic_int outcome;     /* that the transaction check returns */
	atomic_int n_callbacks; /* that reported success */
};

static void pad(char *out, size_t len, const char *prefix, int number)
{
	size_t used = (size_t)snprintf(out, len + 1, "%s%d", prefix, number);
	memset(out + used, '_', len - used);
	out[len] = '\0';
}

/* ---- the servers ---- */

static void start_namesrv(struct cluster *c)
{
	char text[256];
	snprintf(text, sizeof(text),
		 "{ \"roles\": [\"namesrv\"], \"namesrv\": { \"listen\": \"127.0.0.1:%u\", "
		 "\"kvConfig\": \"kv.json\" } }",
		 c->namesrv.namesrv ? c->namesrv.namesrv : reserve_port());
	child_config_text(&c->namesrv, text);
	child_start(&c->namesrv);
	snprintf(c->namesrv_address, sizeof(c->namesrv_address), "127.0.0.1:%u",
		 c->namesrv.namesrv);
}

static void start_replica(struct cluster *c, int id)
{
	char text[2048];
	snprintf(text, sizeof(text),
		 "{ \"roles\": [\"broker\"], \"broker\": { \"name\": \"%s\", \"cluster\": \"%s\","
		 "\"role\": \"%s\", \"id\": %d, \"address\": \"127.0.0.1\", \"namesrv\": [\"%s\"],"
		 "\"indexSlots\": 1000, \"indexEntries\": 20000,"
		 "\"transport\": { \"plugin\": \"transport-tcp\", \"listen\": \"127.0.0.1:0\" },"
		 "\"store\": { \"plugin\": \"store-mmap\", \"dir\": \"store\","
		 "\"segment\": \"4MiB\" }, \"flush\": { \"plugin\": \"flush-async\" },"
		 "\"replication\": { \"plugin\": \"repl-async\" }, \"transactions\": {"
		 "\"firstCheck\": \"0s\", \"checkInterval\": \"200ms\", \"maxChecks\": 10000 } } }",
		 c->name, c->cluster_name, id == 0 ? "master" : "slave", id, c->namesrv_address);
	child_init(&c->replicas[id]);
	child_config_text(&c->replicas[id], text);
	child_start(&c->replicas[id]);
}

static int64_t runtime_number(const struct child *broker, const char *key)
{
	struct client client;
	struct answer a;
	client_open(&client, broker->broker[0]);
	client_call(&client, &a, REQ_GET_BROKER_RUNTIME_INFO, NULL, 0, NULL);
	json_t *body = a.code == 0 ? json_loadb((const char *)a.body, a.body_len, 0, NULL) : NULL;
	const char *text = json_string_value(json_object_get(json_object_get(body, "table"), key));
	int64_t number = text ? strtoll(text, NULL, 10) : -1;
	json_decref(body);
	answer_free(&a);
	client_close(&client);
	return number;
}

static void await_replication(const struct cluster *c)
{
	const struct child *master = &c->replicas[c->master], *slave = &c->replicas[!c->master];
	AWAIT(runtime_number(master, "mosaicReplicasConnected") == 1);
	int64_t end = runtime_number(master, "commitLogMaxOffset");
	AWAIT(runtime_number(slave, "commitLogMaxOffset") >= end);
}

static void promote(struct cluster *c, const char *option)
{
	const char *const args[] = { "mosaic", "promote", c->name, "-n", c->namesrv_address,
				     option, NULL };
	char text[4096];
	struct child command;
	child_init(&command);
	if (child_command(&command, text, sizeof(text), args) != 0)
		fail_msg("%s", text);
	child_fini(&command);
	c->master = !c->master;
}

static void hand_over(struct cluster *c)
{
	promote(c, NULL);
}

static void force_promotion(struct cluster *c)
{
	child_kill(&c->replicas[c->master]);
	promote(c, "--force");
}

static void restart_namesrv(struct cluster *c)
{
	child_kill(&c->namesrv);
	start_namesrv(c);
}

/* ---- helpers of the scenarios ---- */

static struct mosaic_client *start_client(const struct cluster *c, uint32_t refresh_ms)
{
	static int n_clients;
	struct mosaic_client *client;
	char instance[INSTANCE_LEN + 1];
	snprintf(instance, sizeof(instance), "%0*d", INSTANCE_LEN, n_clients++);
	OK(mosaic_client_create(NEW(client_options, .namesrv = c->namesrv_address,
				    .route_refresh_ms = refresh_ms, .instance = instance),
				&client, NULL));
	OK(mosaic_client_start(client, NULL));
	assert_string_equal(strchr(mosaic_client_id(client), '@') + 1, instance);
	return client;
}

static int32_t check(void *scenario, const struct mosaic_received *half)
{
	struct scenario *s = scenario;
	return strcmp(half->topic, s->queue.topic) == 0 ? s->outcome : MOSAIC_TRANSACTION_UNKNOWN;
}

static void start_producer(struct scenario *s, struct mosaic_client *client)
{
	OK(mosaic_producer_create(client,
				  NEW(producer_options, .group = s->group, .timeout_ms = 10000,
				      .check = check, .check_data = s, .trace = 1),
				  &s->producer, NULL));
}

static void send_text(struct scenario *s, const char *text)
{
	if (mosaic_producer_send(s->producer, MESSAGE(s, text, .keys = "key"), &s->sent) != 0)
		fail_msg("%s", s->sent.text);
}

/* Stores a message at the current master without using the scenario's client. */
static void store_directly(const struct scenario *s, const char *text)
{
	struct client client;
	client_open(&client, s->cluster->replicas[s->cluster->master].broker[0]);
	OK(client_send_wait(&client, s->queue.topic, 0, text, strlen(text), NULL));
	client_close(&client);
}

static int64_t max_offset(struct scenario *s)
{
	int64_t offset;
	OK(mosaic_client_max_offset(s->client, &s->queue, &offset, NULL));
	return offset;
}

/* ---- scenarios of the producer ---- */

static void send_first(struct scenario *s)
{
	send_text(s, "0");
}

static void blocking_send(struct scenario *s)
{
	send_text(s, "1");
	assert_string_equal(s->sent.broker, s->queue.broker);
	OK(mosaic_producer_send(s->producer, MESSAGE(s, "2", .sharding_key = "k"), NULL));
	OK(mosaic_producer_send(s->producer, MESSAGE(s, "3", .queue = &s->queue), NULL));
	OK(mosaic_producer_send_oneway(s->producer, MESSAGE(s, "4", .tag = "tag")));
	OK(mosaic_producer_send_oneway_wait(s->producer, MESSAGE(s, "5", .tag = "tag"), NULL));
	OK(mosaic_producer_queues(s->producer, s->queue.topic, NULL, &(uint32_t){ 0 }, NULL));
	AWAIT(max_offset(s) == 6);
}

static void on_sent(void *scenario, const struct mosaic_send_result *result)
{
	((struct scenario *)scenario)->n_callbacks += result->status == 0;
}

static void asynchronous_sends(struct scenario *s)
{
	struct mosaic_future *future;
	OK(mosaic_producer_send_async(s->producer, MESSAGE(s, "1", .tag = "tag"), on_sent, s));
	OK(mosaic_producer_send_future(s->producer, MESSAGE(s, "2", .tag = "tag"), &future));
	OK(mosaic_future_wait(future, LONG_MS, NULL));
	mosaic_future_free(&future);
	mosaic_producer_stop(s->producer, LONG_MS);
	assert_int_equal(s->n_callbacks, 1);
}

static void batch_sends(struct scenario *s)
{
	const struct mosaic_message two[] = { *MESSAGE(s, "1", .tag = "a"),
					      *MESSAGE(s, "2", .tag = "b") };
	uint32_t n_stored;
	OK(mosaic_producer_send_batch(s->producer, two, 2, NULL));
	OK(mosaic_producer_send_parts(s->producer, two, 2, &n_stored, NULL));
	assert_int_equal(n_stored, 2);
}

static void send_timer(struct scenario *s)
{
	int64_t due_ms = (int64_t)time(NULL) * 1000 + HOUR_MS;
	OK(mosaic_producer_send(s->producer, MESSAGE(s, "0", .deliver_ms = due_ms), &s->sent));
}

static void recall_timer(struct scenario *s)
{
	OK(mosaic_producer_recall(s->producer, s->queue.topic, s->sent.recall_handle, NULL));
	assert_int_equal(mosaic_producer_recall(s->producer, "TBW102", s->sent.recall_handle, NULL),
			 MOSAIC_E_IO);
}

static int32_t leave_open(void *data, const struct mosaic_message *m,
			  const struct mosaic_send_result *half)
{
	(void)data;
	(void)m;
	(void)half;
	return MOSAIC_TRANSACTION_UNKNOWN;
}

/* This producer sends nothing after the event, so it needs the periodic refresh. */
static void open_transaction(struct scenario *s)
{
	mosaic_producer_destroy(&s->producer);
	s->other_client = start_client(s->cluster, 50);
	start_producer(s, s->other_client);
	OK(mosaic_producer_send_transaction(s->producer, MESSAGE(s, "0", .tag = "tag"), leave_open,
					    NULL, NULL));
}

static void commit_by_check(struct scenario *s)
{
	s->outcome = MOSAIC_TRANSACTION_COMMIT;
	AWAIT(max_offset(s) == 1);
}

/* ---- scenarios of the push consumer ---- */

static void start_consumer(struct scenario *s, struct mosaic_consumer_options *o)
{
	o->group = s->group;
	o->from = MOSAIC_FROM_FIRST;
	o->threads = 1;
	o->listener_data = o->listener ? (void *)s : &s->sink;
	o->listener = o->listener ? o->listener : sink_listen;
	s->consumer = rig_consumer(s->client, o, s->queue.topic, NULL);
	send_text(s, "0");
}

static void start_concurrent(struct scenario *s)
{
	start_consumer(s, NEW(consumer_options, .trace = 1));
}

static void start_orderly(struct scenario *s)
{
	start_consumer(s, NEW(consumer_options, .is_orderly = 1));
}

static void start_broker_balanced(struct scenario *s)
{
	start_consumer(s, NEW(consumer_options, .rebalance = MOSAIC_REBALANCE_BROKER));
}

static void start_broadcasting(struct scenario *s)
{
	start_consumer(s, NEW(consumer_options, .model = MOSAIC_BROADCASTING,
			      .offset_dir = s->cluster->namesrv.dir));
}

static void consume_next(struct scenario *s)
{
	mosaic_consumer_suspend(s->consumer);
	store_directly(s, "1");
	mosaic_consumer_resume(s->consumer);
	AWAIT(sink_distinct(&s->sink) == 2);
	OK(mosaic_consumer_subscribe(s->consumer, s->queue.topic, MOSAIC_SQL92, "a > 1", NULL));
	OK(mosaic_consumer_unsubscribe(s->consumer, s->queue.topic));
	mosaic_consumer_stop(s->consumer, LONG_MS);
	mosaic_consumer_destroy(&s->consumer);
}

static struct mosaic_client_metrics metrics_of(struct mosaic_client *client)
{
	struct mosaic_client_metrics metrics = { .struct_size = sizeof(metrics) };
	mosaic_client_metrics(client, &metrics);
	return metrics;
}

static void start_retrying(struct scenario *s)
{
	s->group[GROUP_LEN - strlen("%RETRY%")] = '\0'; /* the retry topic's name must fit */
	start_concurrent(s);
	AWAIT(sink_count(&s->sink) == 1);
}

static void send_back(struct scenario *s)
{
	pthread_mutex_lock(&s->sink.lock);
	s->sink.refusals = 1;
	pthread_mutex_unlock(&s->sink.lock);
	store_directly(s, "1");
	AWAIT(metrics_of(s->client).sent_back > 0);
}

static void start_popping(struct scenario *s)
{
	struct client admin;
	struct answer a;
	char body[512];
	int len = snprintf(body, sizeof(body),
			   "{\"topic\":\"%s\",\"consumerGroup\":\"%s\",\"mode\":\"POP\"}",
			   s->queue.topic, s->group);
	client_open(&admin, s->cluster->replicas[s->cluster->master].broker[0]);
	client_call(&admin, &a, REQ_SET_MESSAGE_REQUEST_MODE, body, (size_t)len, NULL);
	OK(a.code);
	answer_free(&a);
	client_close(&admin);
	/* A pop that the client abandons during the event can still take the next message. That
	 * message must become visible again while the test waits. */
	start_consumer(s, NEW(consumer_options, .rebalance = MOSAIC_REBALANCE_BROKER,
			      .invisible_ms = 10000));
	AWAIT(metrics_of(s->client).acknowledged == 1);
}

static void pop_and_acknowledge(struct scenario *s)
{
	store_directly(s, "1");
	AWAIT(metrics_of(s->client).acknowledged >= 2);
}

static int32_t reply_to_requests(void *scenario, const struct mosaic_received *m, uint32_t count,
				 uint32_t *consumed)
{
	struct scenario *s = scenario;
	*consumed = count;
	if (mosaic_received_property(m, "CORRELATION_ID"))
		(void)mosaic_producer_reply(s->producer, m, m->body, NULL);
	return MOSAIC_CONSUMED;
}

static void start_replier(struct scenario *s)
{
	start_consumer(s, NEW(consumer_options, .listener = reply_to_requests));
}

static void on_reply(void *scenario, int32_t status, const struct mosaic_received *reply)
{
	((struct scenario *)scenario)->n_callbacks += status == 0 && reply->body.ptr[0] == '7';
}

static void request_reply(struct scenario *s)
{
	OK(mosaic_producer_request(s->producer, MESSAGE(s, "7", .tag = "tag"), LONG_MS, on_reply,
				   s));
	AWAIT(s->n_callbacks == 1);
}

/* ---- scenarios of the lite pull consumer and of offsets ---- */

static bool polls(struct scenario *s, uint8_t body)
{
	const struct mosaic_received *m;
	uint32_t count;
	OK(mosaic_puller_poll(s->puller, 100, &m, &count));
	return count > 0 && m[count - 1].body.ptr[0] == body;
}

static void create_puller(struct scenario *s, uint32_t model)
{
	send_text(s, "0");
	OK(mosaic_puller_create(s->client,
				NEW(puller_options, .group = s->group, .from = MOSAIC_FROM_FIRST,
				    .model = model, .offset_dir = s->cluster->namesrv.dir,
				    .is_manual = 1, .trace = 1),
				&s->puller, NULL));
}

static void start_subscribed_puller(struct scenario *s)
{
	create_puller(s, MOSAIC_BROADCASTING);
	OK(mosaic_puller_subscribe(s->puller, s->queue.topic, MOSAIC_TAGS, NULL, NULL));
	OK(mosaic_puller_start(s->puller, NULL));
	AWAIT(polls(s, '0'));
}

static void start_assigned_puller(struct scenario *s)
{
	create_puller(s, MOSAIC_CLUSTERING);
	OK(mosaic_puller_assign(s->puller, &s->queue, 1, NULL));
	OK(mosaic_puller_filter(s->puller, s->queue.topic, MOSAIC_TAGS, "*", NULL));
	OK(mosaic_puller_start(s->puller, NULL));
	AWAIT(polls(s, '0'));
}

static void poll_next(struct scenario *s)
{
	struct mosaic_queue assigned;
	uint32_t count = 1;
	store_directly(s, "1");
	AWAIT(polls(s, '1'));
	OK(mosaic_puller_assignment(s->puller, &assigned, &count));
	assert_memory_equal(&assigned, &s->queue, sizeof(assigned));
	OK(mosaic_puller_pause(s->puller, &s->queue, 1));
	OK(mosaic_puller_seek(s->puller, &s->queue, 1));
	OK(mosaic_puller_pause(s->puller, &s->queue, 0));
	AWAIT(polls(s, '1'));
	OK(mosaic_puller_commit(s->puller, NULL));
	mosaic_puller_stop(s->puller);
	mosaic_puller_destroy(&s->puller);
}

static void commit_offsets(struct scenario *s)
{
	int64_t offset;
	OK(mosaic_puller_commit(s->puller, NULL));
	OK(mosaic_puller_commit_offset(s->puller, &s->queue, 1, NULL));
	OK(mosaic_client_committed(s->client, s->group, &s->queue, &offset, NULL));
	assert_int_equal(offset, 1);
}

static void query_offsets(struct scenario *s)
{
	int64_t offset;
	assert_int_equal(max_offset(s), 1);
	OK(mosaic_client_min_offset(s->client, &s->queue, &offset, NULL));
	assert_int_equal(offset, 0);
	OK(mosaic_client_offset_at(s->client, &s->queue, 1, &offset, NULL));
	assert_int_equal(offset, 0);
}

/* ---- scenarios of the pop consumer ---- */

static void create_popper(struct scenario *s, struct mosaic_client *client)
{
	OK(mosaic_popper_create(client,
				NEW(popper_options, .group = s->group, .topic = s->queue.topic,
				    .from = MOSAIC_FROM_FIRST, .invisible_ms = HOUR_MS, .trace = 1),
				&s->popper, NULL));
}

static void receive_one(struct scenario *s, const char *body)
{
	const struct mosaic_received *m;
	uint32_t count;
	OK(mosaic_popper_receive(s->popper, LONG_MS, &m, &count));
	assert_int_equal(count, 1);
	assert_string_equal((const char *)m->body.ptr, body);
	snprintf(s->receipt, sizeof(s->receipt), "%s", m->receipt);
}

static void pop_first(struct scenario *s)
{
	send_text(s, "0");
	create_popper(s, s->client);
	receive_one(s, "0");
}

static void pop_next(struct scenario *s)
{
	store_directly(s, "1");
	receive_one(s, "1");
}

static void acknowledge(struct scenario *s)
{
	OK(mosaic_popper_ack(s->popper, s->receipt, NULL));
	assert_int_equal(metrics_of(s->other_client ? s->other_client : s->client).acknowledged, 1);
}

static void change_invisible_time(struct scenario *s)
{
	OK(mosaic_popper_change(s->popper, s->receipt, HOUR_MS, s->receipt, NULL));
	acknowledge(s);
}

static void acknowledge_in_new_client(struct scenario *s)
{
	mosaic_popper_destroy(&s->popper);
	s->other_client = start_client(s->cluster, HOUR_MS);
	create_popper(s, s->other_client);
	acknowledge(s);
}

static void send_lite(struct scenario *s, const char *name)
{
	const struct mosaic_property property = { MOSAIC_PROPERTY_LITE_TOPIC, name };
	OK(mosaic_producer_send(s->producer,
				MESSAGE(s, name, .properties = &property, .n_properties = 1),
				NULL));
}

static void pop_first_lite(struct scenario *s)
{
	struct client admin;
	struct answer a;
	char body[512];
	int len = snprintf(body, sizeof(body),
			   "{\"groupName\":\"%s\",\"attributes\":{\"+lite.bind.topic\":\"%s\"}}",
			   s->group, s->queue.topic);
	client_open(&admin, s->cluster->replicas[s->cluster->master].broker[0]);
	client_call(&admin, &a, REQ_UPDATE_AND_CREATE_TOPIC, NULL, 0, "topic", s->queue.topic,
		    "defaultTopic", "TBW102", "readQueueNums", "1", "writeQueueNums", "1", "perm",
		    "6", "topicFilterType", "SINGLE_TAG", "order", "false", "attributes",
		    "+message.type=LITE", NULL);
	OK(a.code);
	answer_free(&a);
	client_call(&admin, &a, REQ_UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, body, (size_t)len, NULL);
	OK(a.code);
	answer_free(&a);
	client_close(&admin);
	OK(mosaic_popper_create(s->client,
				NEW(popper_options, .group = s->group, .topic = s->queue.topic,
				    .is_lite = 1, .invisible_ms = HOUR_MS),
				&s->popper, NULL));
	OK(mosaic_popper_subscribe(s->popper, "first", MOSAIC_LITE_RESUME, 0, NULL));
	send_lite(s, "first");
	receive_one(s, "first");
}

/* The first subscription must be renewed, because a new master does not know it. */
static void pop_next_lite(struct scenario *s)
{
	OK(mosaic_popper_subscribe(s->popper, "second", MOSAIC_LITE_RESUME, 0, NULL));
	change_invisible_time(s);
	send_lite(s, "second");
	receive_one(s, "second");
	send_lite(s, "first");
	receive_one(s, "first");
	OK(mosaic_popper_unsubscribe(s->popper, "first", NULL));
}

/* ---- running the scenarios ---- */

static const struct {
	const char *name;
	void (*before)(struct scenario *s), (*after)(struct scenario *s);
} scripts[] = {
	{ "NewClient", pop_first, acknowledge_in_new_client },
	{ "Send", send_first, blocking_send },
	{ "Async", send_first, asynchronous_sends },
	{ "Batch", send_first, batch_sends },
	{ "Recall", send_timer, recall_timer },
	{ "Check", open_transaction, commit_by_check },
	{ "Concurrent", start_concurrent, consume_next },
	{ "Orderly", start_orderly, consume_next },
	{ "BrokerBalanced", start_broker_balanced, consume_next },
	{ "Broadcasting", start_broadcasting, consume_next },
	{ "SendBack", start_retrying, send_back },
	{ "PushPop", start_popping, pop_and_acknowledge },
	{ "Reply", start_replier, request_reply },
	{ "Subscribed", start_subscribed_puller, poll_next },
	{ "Assigned", start_assigned_puller, poll_next },
	{ "Commit", start_assigned_puller, commit_offsets },
	{ "Offsets", send_first, query_offsets },
	{ "Receive", pop_first, pop_next },
	{ "Ack", pop_first, acknowledge },
	{ "Change", pop_first, change_invisible_time },
	{ "Lite", pop_first_lite, pop_next_lite },
};
#define N_SCRIPTS (sizeof(scripts) / sizeof(scripts[0]))

static struct scenario *open_scenario(struct cluster *c, const char *name)
{
	struct scenario *s = calloc(1, sizeof(*s));
	struct client admin;
	struct answer a;
	char topic[NAME_LEN + 1];
	uint32_t count = 1;
	assert_non_null(s);
	s->cluster = c;
	sink_init(&s->sink);
	pad(topic, NAME_LEN, name, c->round);
	pad(s->group, GROUP_LEN, name, c->round);
	client_open(&admin, c->replicas[c->master].broker[0]);
	client_call(&admin, &a, REQ_UPDATE_AND_CREATE_TOPIC, NULL, 0, "topic", topic,
		    "defaultTopic", "TBW102", "readQueueNums", "1", "writeQueueNums", "1", "perm",
		    "6", "topicFilterType", "SINGLE_TAG", "order", "false", NULL);
	OK(a.code);
	answer_free(&a);
	client_close(&admin);
	s->client = start_client(c, HOUR_MS);
	AWAIT(mosaic_client_queues(s->client, topic, 0, NULL, &(uint32_t){ 0 }, NULL) == 0);
	OK(mosaic_client_queues(s->client, topic, 1, &s->queue, &count, NULL));
	start_producer(s, s->client);
	return s;
}

static void close_scenario(struct scenario *s)
{
	mosaic_client_stop(s->client);
	mosaic_client_destroy(&s->client);
	mosaic_client_destroy(&s->other_client);
	sink_fini(&s->sink);
	free(s);
}

struct event {
	struct cluster *cluster;
	void (*happen)(struct cluster *c);
};

static int32_t commit_after_event(void *event, const struct mosaic_message *m,
				  const struct mosaic_send_result *half)
{
	const struct event *e = event;
	(void)m;
	(void)half;
	await_replication(e->cluster);
	e->happen(e->cluster);
	return MOSAIC_TRANSACTION_COMMIT;
}

/* The event happens during a local transaction. Only END_TRANSACTION can commit that transaction,
 * because its check returns MOSAIC_TRANSACTION_UNKNOWN. */
static void run_scenarios(struct cluster *c, void (*happen)(struct cluster *c))
{
	struct scenario *all[N_SCRIPTS];
	c->round++;
	for (size_t i = 0; i < N_SCRIPTS; i++) {
		all[i] = open_scenario(c, scripts[i].name);
		scripts[i].before(all[i]);
	}
	struct scenario *t = open_scenario(c, "Transaction");
	OK(mosaic_producer_send_transaction(t->producer, MESSAGE(t, "0", .tag = "tag"),
					    commit_after_event, &(struct event){ c, happen },
					    NULL));
	for (size_t i = 0; i < N_SCRIPTS; i++) {
		print_message("%s\n", scripts[i].name);
		scripts[i].after(all[i]);
	}
	AWAIT(max_offset(t) == 1);
	close_scenario(t);
	for (size_t i = 0; i < N_SCRIPTS; i++)
		close_scenario(all[i]);
}

/* Returns whether the trace topic has a record of this type that contains the scenario's group. */
static bool is_traced(const struct scenario *s, const struct mosaic_received *m, const char *type)
{
	for (const char *at = (const char *)m->body.ptr; *at; at += strcspn(at, "\2") + 1)
		if (strncmp(at, type, strlen(type)) == 0 &&
		    memmem(at, strcspn(at, "\2"), s->group, GROUP_LEN))
			return true;
	return false;
}

static void pop_and_lite_pull_consumers_write_traces(void **state)
{
	struct scenario *pop = open_scenario(*state, "TracedPop");
	struct scenario *pull = open_scenario(*state, "TracedPull");
	struct mosaic_popper *reader;
	uint32_t found = 0;
	pop_first(pop);
	acknowledge(pop);
	mosaic_popper_destroy(&pop->popper);
	start_assigned_puller(pull);
	mosaic_puller_stop(pull->puller);
	OK(mosaic_popper_create(pop->client,
				NEW(popper_options, .group = "Reader", .from = MOSAIC_FROM_FIRST,
				    .topic = "RMQ_SYS_TRACE_TOPIC"),
				&reader, NULL));
	while (found != 15) {
		const struct mosaic_received *m;
		uint32_t count;
		OK(mosaic_popper_receive(reader, WAIT_MS, &m, &count));
		assert_int_not_equal(count, 0);
		for (uint32_t i = 0; i < count; i++)
			found |= is_traced(pop, &m[i], "SubBefore") |
				 is_traced(pop, &m[i], "SubAfter") << 1 |
				 is_traced(pull, &m[i], "SubBefore") << 2 |
				 is_traced(pull, &m[i], "SubAfter") << 3;
	}
	close_scenario(pop);
	close_scenario(pull);
}

static void every_operation_survives_a_handover(void **state)
{
	run_scenarios(*state, hand_over);
}

static void every_operation_survives_a_nameserver_restart(void **state)
{
	run_scenarios(*state, restart_namesrv);
}

static void every_operation_survives_a_forced_promotion(void **state)
{
	run_scenarios(*state, force_promotion);
}

static int start_cluster(void **state)
{
	struct cluster *c = calloc(1, sizeof(*c));
	assert_non_null(c);
	*state = c;
	pad(c->name, NAME_LEN, "broker", 0);
	pad(c->cluster_name, CLUSTER_LEN, "cluster", 0);
	child_init(&c->namesrv);
	start_namesrv(c);
	start_replica(c, 0);
	start_replica(c, 1);
	await_replication(c);
	return 0;
}

static int stop_cluster(void **state)
{
	struct cluster *c = *state;
	child_fini(&c->replicas[0]);
	child_fini(&c->replicas[1]);
	child_fini(&c->namesrv);
	free(c);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(pop_and_lite_pull_consumers_write_traces),
		cmocka_unit_test(every_operation_survives_a_handover),
		cmocka_unit_test(every_operation_survives_a_nameserver_restart),
		cmocka_unit_test(every_operation_survives_a_forced_promotion), /* must be last */
	};
	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, start_cluster, stop_cluster);
}
