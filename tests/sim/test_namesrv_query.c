/*
 * Every reader of routes gets the results of a healthy cluster while one of two NameServers fails.
 * The readers run at A, and have cached nothing. The group "b0" is A with its slave B, and the
 * master OTHER is "b3".
 */
#include "cluster/neighbours.h"
#include "cluster/registrar_priv.h"
#include "sim/endpoint_scene.h"
#include <stdio.h>

#define ELSEWHERE "Payments" /* exists only at OTHER */

enum fault { STOPPED, HUNG, RESTARTED, RESTARTED_WITH_BROKER, FAULTS };

static struct member *namesrvs[CLUSTER_NAMESRVS];
static uint32_t n_listed; /* NameServers that the brokers use */
static bool has_endpoints; /* instead of gateways */
static char proxy_for[80];

static void configure_broker(struct member *m, struct broker_service_config *config)
{
	if (has_endpoints)
		configure_endpoint(m, config);
	else
		configure(m, config);
	config->settings.registrar.n_namesrv = m->index == C ? 0 : n_listed;
	config->settings.messages.memory_bytes = 100; /* so that no queue counts as young */
	if (m->index == C)
		configs[C].proxy_for = proxy_for;
}

static void create_at(enum who who, const char *topic)
{
	assert_int_equal(ask(w, who, REQ_UPDATE_AND_CREATE_TOPIC,
			     FIELDS("topic", topic, "readQueueNums", "3", "writeQueueNums", "3",
				    "perm", "6", "topicFilterType", "SINGLE_TAG", "order", "false"),
			     ""), RES_SUCCESS);
}

/* NAMESRV then names the NameServer at this position. */
static void start_world(uint32_t n_namesrvs, uint32_t position)
{
	w = world_create_stopped(
		(struct cluster_config){ .copies = COPIES_ASYNC, .configure = configure_broker });
	simnet_set_steady(w->cluster.sim.net);
	n_listed = n_namesrvs;
	namesrvs[0] = w->members[NAMESRV];
	namesrvs[1] = cluster_add_namesrv(&w->cluster);
	w->members[C]->is_replica = false;
	w->members[C]->name = NULL;
	snprintf(proxy_for, sizeof(proxy_for), "%s;%s", namesrvs[0]->address, namesrvs[1]->address);
	for (uint32_t i = 0; i < n_namesrvs; i++) {
		w->members[NAMESRV] = namesrvs[i];
		start(w, NAMESRV);
	}
	w->members[NAMESRV] = namesrvs[position];
	start(w, A);
	start(w, B);
	start(w, OTHER);
	pass_ms(w, 5000);
	create_at(A, TOPIC);
	create_at(OTHER, TOPIC);
	create_at(OTHER, ELSEWHERE);
	pass_ms(w, 40000);
}

static bool namesrv_lists(const char *broker)
{
	assert_int_equal(ask(w, NAMESRV, REQ_GET_BROKER_CLUSTER_INFO, NULL, ""), RES_SUCCESS);
	return answer_has(w, broker);
}

/* A NameServer that restarts has "b0", and lacks OTHER until simnet_heal(). */
static void inject(enum fault fault)
{
	if (fault == HUNG) {
		sim_node_pause(w->members[NAMESRV]->node, 60 * SECOND_NS);
		return;
	}
	stop(w, NAMESRV);
	if (fault == STOPPED)
		return;
	if (fault == RESTARTED_WITH_BROKER)
		stop(w, A);
	part(w, OTHER, NAMESRV);
	start(w, NAMESRV);
	if (fault == RESTARTED_WITH_BROKER)
		start(w, A);
	while (registrar_n_registered(w->members[A]->broker->service.broker->registrar) < n_listed)
		pass_ms(w, 10);
	assert_true(namesrv_lists("b0"));
	assert_false(namesrv_lists("b3"));
}

/* ---- the readers ---- */

static void place_keys(void)
{
	assert_int_equal(publish(A, OTHER, "first"), OK);
	assert_int_equal(publish(A, A, "second"), OK);
	int64_t n_stored[MEMBERS] = { 0 };
	for (enum who who = A; who <= OTHER; who += OTHER)
		for (char id[2] = "0"; id[0] < '0' + QUEUES; id[0]++) {
			assert_int_equal(ask(w, who, REQ_GET_MAX_OFFSET,
					     FIELDS("topic", TOPIC, "queueId", id), ""), 0);
			n_stored[who] += w->offset;
		}
	assert_int_equal(n_stored[A], 1);
	assert_int_equal(n_stored[OTHER], 1);
}

static void describe_with_creation(void)
{
	/* The call's default timeout is shorter than a NameServer's start. */
	if (describe(A, ELSEWHERE, 1) == MOSAIC_OUTCOME_UNAVAILABLE && n_listed == 1)
		describe(A, ELSEWHERE, 1);
	assert_int_equal(last.outcome, OK);
	assert_string_equal(last.text, "b3");
}

static void ask_endpoint_at(enum who who)
{
	struct user *u = user_at(0, listens[who]);
	assert_true(route_lists(u, "b3"));
	assert_non_null(strstr(u->last.body, "b0"));
	assert_int_equal(call(u, REQ_GET_ROUTEINFO_BY_TOPIC, FIELDS("topic", ELSEWHERE), ""), 0);
	assert_int_equal(call(u, REQ_GET_ROUTEINFO_BY_TOPIC, FIELDS("topic", "Nowhere"), ""),
			 RES_TOPIC_NOT_EXIST);
}

static void ask_endpoint(void)
{
	ask_endpoint_at(A);
}

static void ask_proxy(void)
{
	start(w, C);
	ask_endpoint_at(C);
}

static void ask_assignment(void)
{
	assert_int_equal(ask(w, A, REQ_HEART_BEAT, NULL, HEARTBEAT("me")), RES_SUCCESS);
	uint64_t began_ns = w->cluster.sim.now_ns;
	assert_int_equal(ask(w, A, REQ_QUERY_ASSIGNMENT, NULL,
			     "{\"topic\":\"" TOPIC "\",\"consumerGroup\":\"G\",\"clientId\":\"me\","
			     "\"strategyName\":\"AVG\",\"messageModel\":\"CLUSTERING\"}"), 0);
	assert_true(answer_has(w, "b0") && answer_has(w, "b3"));
	assert_true(w->cluster.sim.now_ns - began_ns < 2 * SECOND_NS);
}

static void note_ready(struct visit *v)
{
	(void)v;
	last.is_done = true;
}

static void list_neighbours(void)
{
	struct neighbours *n = w->members[A]->broker->service.broker->neighbours;
	struct visit v = { .ready = note_ready };
	last = (struct result){ 0 };
	struct sim_node *was = sim_enter(&w->cluster.sim, w->members[A]->node);
	visit_prepare(n, &v);
	sim_leave(&w->cluster.sim, was);
	await();
	json_t *names = neighbours_in_cluster(n);
	assert_int_equal(json_array_size(names), 1);
	assert_string_equal(json_string_value(json_array_get(names, 0)), "b3");
	json_decref(names);
}

static int32_t query_start(enum who who)
{
	assert_int_equal(ask(w, who, REQ_HEART_BEAT, NULL, HEARTBEAT("me")), RES_SUCCESS);
	return ask(w, who, REQ_QUERY_CONSUMER_OFFSET,
		   FIELDS("consumerGroup", "G", "topic", TOPIC, "queueId", "0"), "");
}

/* The group starts at OTHER while A has 2 messages. A then receives 3 more. */
static void start_group_elsewhere(void)
{
	assert_int_equal(ask(w, OTHER, REQ_UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, NULL,
			     "{\"groupName\":\"G\",\"attributes\":{\"+start.position\":\"last\"}}"),
			 RES_SUCCESS);
	send_many(w, A, 2);
	pass_ms(w, 100);
	assert_int_equal(query_start(OTHER), RES_SUCCESS);
	pass_ms(w, 100);
	send_many(w, A, 3);
}

static void find_group_start(void)
{
	assert_int_equal(query_start(A), RES_SUCCESS);
	assert_int_equal(w->offset, 2);
}

static void send_delayed(void)
{
	assert_int_equal(send_one(w, A, "DELAY\1" "4\2"), RES_SUCCESS); /* due in 30 s */
	pass_ms(w, 2000);
}

/* This reader runs at the slave B. */
static void forward_delayed(void)
{
	assert_int_equal(count_messages(w, OTHER), 0);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 33000);
	assert_int_equal(count_messages(w, OTHER), 1);
}

/* ---- the cases ---- */

struct reader {
	void (*read)(void);
	void (*prepare)(void); /* may be NULL */
};

static void prepare(const struct reader *reader, uint32_t n_namesrvs, uint32_t position,
		    enum fault fault)
{
	print_message("NameServer %u of %u, fault %d\n", position + 1, n_namesrvs, fault);
	has_endpoints = reader->read == ask_endpoint || reader->read == ask_proxy;
	start_world(n_namesrvs, position);
	if (reader->prepare)
		reader->prepare();
	inject(fault);
}

static void another_nameserver_responds(void **state)
{
	const struct reader *reader = *state;
	for (uint32_t position = 0; position < CLUSTER_NAMESRVS; position++)
		for (enum fault fault = STOPPED; fault < FAULTS; fault++) {
			prepare(reader, CLUSTER_NAMESRVS, position, fault);
			reader->read();
			stop_all(NULL);
		}
}

/* First, the only NameServer restarts. Then one restarts with A while the other one is down. */
static void a_lasting_decision_waits(void **state)
{
	const struct reader *reader = *state;
	prepare(reader, 1, 0, RESTARTED);
	simnet_heal(w->cluster.sim.net);
	reader->read();
	stop_all(NULL);

	prepare(reader, CLUSTER_NAMESRVS, 1, STOPPED);
	w->members[NAMESRV] = namesrvs[0];
	stop(w, NAMESRV);
	stop(w, A);
	pass_ms(w, 1100);
	start(w, NAMESRV);
	start(w, A);
	while (!namesrv_lists(w->members[A]->address))
		pass_ms(w, 10);
	assert_false(namesrv_lists("b3"));
	n_listed = 1;
	reader->read();
	stop_all(NULL);
}

static void a_new_installation_creates_a_topic_at_once(void **state)
{
	(void)state;
	n_listed = 1;
	has_endpoints = false;
	w = world_create_stopped((struct cluster_config){ .configure = configure_broker });
	start(w, NAMESRV);
	start(w, A);
	uint64_t began_ns = w->cluster.sim.now_ns;
	assert_int_equal(describe(A, TOPIC, 1), OK);
	assert_int_equal(publish(A, A, "first"), OK);
	assert_true(w->cluster.sim.now_ns - began_ns < 500 * MS_NS);
	stop_all(NULL);
}

/* The tool deletes the route next, and a later registration would restore it. */
static void a_deletion_waits_for_a_registration_in_transit(void **state)
{
	(void)state;
	start_world(1, 0);
	const struct registrar *r = w->members[OTHER]->broker->service.broker->registrar;
	while (r->servers[0]->names.len == 0)
		cluster_run(&w->cluster, 20000);
	simnet_block(w->cluster.sim.net, w->members[OTHER]->node, w->members[NAMESRV]->node);
	begin_asking(w, OTHER, REQ_DELETE_TOPIC_IN_BROKER, FIELDS("topic", ELSEWHERE), "");
	pass_ms(w, 300);
	assert_int_equal(r->servers[0]->state, NS_CALLING);
	assert_true(w->is_asking);
	simnet_heal(w->cluster.sim.net);
	assert_int_equal(await_answer(w), RES_SUCCESS);
	stop_all(NULL);
}

#define READER(test, read, prepare)                                                                \
	{ #test "_" #read, test, NULL, NULL, &(struct reader){ read, prepare } }

int main(void)
{
	const struct CMUnitTest tests[] = {
		READER(another_nameserver_responds, place_keys, NULL),
		READER(another_nameserver_responds, describe_with_creation, NULL),
		READER(another_nameserver_responds, ask_endpoint, NULL),
		READER(another_nameserver_responds, ask_proxy, NULL),
		READER(another_nameserver_responds, ask_assignment, NULL),
		READER(another_nameserver_responds, list_neighbours, NULL),
		READER(another_nameserver_responds, find_group_start, start_group_elsewhere),
		READER(another_nameserver_responds, forward_delayed, send_delayed),
		READER(a_lasting_decision_waits, place_keys, NULL),
		READER(a_lasting_decision_waits, describe_with_creation, NULL),
		READER(a_lasting_decision_waits, ask_endpoint, NULL),
		READER(a_lasting_decision_waits, find_group_start, start_group_elsewhere),
		cmocka_unit_test(a_new_installation_creates_a_topic_at_once),
		cmocka_unit_test(a_deletion_waits_for_a_registration_in_transit),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
