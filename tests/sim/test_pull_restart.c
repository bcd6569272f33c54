/* When `failover.restartPulls` restarts pulls, mostly at a replica that has had no heartbeat. */
#include "log/replica_port.h"
#include "replica/pull_restart.h"
#include "rpc/call.h"
#include "sim/consumer_scene.h"
#include "sim/failover_scene.h"

#define RESTARTS_MAX 3
#define WAKE_ROUNDS 5
#define LOSS_MS 35000 /* for this long, the loss of a replica restarts pulls */
#define GO_ID "go" /* a consumer with this ID is registered as a Go client */

static struct world *w;

/* Measured at B itself, because the simulated network delays some requests. */
static struct last_list {
	uint64_t ns, first_notified_ns;
	int n_notifications;
} last_list;

bool __real_pull_restart_takes(struct broker_service *n, const struct request *req);
bool __wrap_pull_restart_takes(struct broker_service *n, const struct request *req);

/* Only B takes the scene's client for a Go client. For A, it is a recent client. */
bool __wrap_pull_restart_takes(struct broker_service *n, const struct request *req)
{
	if (w->cluster.sim.running != w->members[B]->node)
		return __real_pull_restart_takes(n, req);
	if (req->header.code == REQ_GET_CONSUMER_LIST_BY_GROUP)
		last_list = (struct last_list){ .ns = w->cluster.sim.now_ns };
	struct kept_request *from_go = request_keep(req);
	assert_non_null(from_go);
	from_go->req.header.language = LANGUAGE_GO;
	bool is_taken = __real_pull_restart_takes(n, &from_go->req);
	kept_request_free(from_go);
	return is_taken;
}

static int n_wakes; /* of groups at B */

void __real_clients_wake_group(struct clients *c, struct consumer_group *g);
void __wrap_clients_wake_group(struct clients *c, struct consumer_group *g);

void __wrap_clients_wake_group(struct clients *c, struct consumer_group *g)
{
	n_wakes += w->cluster.sim.running == w->members[B]->node;
	__real_clients_wake_group(c, g);
}

static struct disguise {
	uint8_t language;
	int32_t version;
} disguise; /* the kind of client that the scene's consumer is registered as */

struct client_member *__real_clients_add_consumer(struct clients *c,
						  const struct client_info *client,
						  struct mosaic_slice group, bool *is_new,
						  const char **why);
struct client_member *__wrap_clients_add_consumer(struct clients *c,
						  const struct client_info *client,
						  struct mosaic_slice group, bool *is_new,
						  const char **why);

struct client_member *__wrap_clients_add_consumer(struct clients *c,
						  const struct client_info *client,
						  struct mosaic_slice group, bool *is_new,
						  const char **why)
{
	struct client_info disguised = *client;
	disguised.language = slice_is(client->client_id, GO_ID) ? LANGUAGE_GO : disguise.language;
	disguised.version = disguise.version;
	return __real_clients_add_consumer(c, &disguised, group, is_new, why);
}

static int n_notifications; /* from A, to clients that are not relayed */

bool __real_call_begin(struct call_writer *cw, struct peer *peer, int32_t code, bool oneway,
		       uint32_t room, uint32_t body_room);
bool __wrap_call_begin(struct call_writer *cw, struct peer *peer, int32_t code, bool oneway,
		       uint32_t room, uint32_t body_room);

bool __wrap_call_begin(struct call_writer *cw, struct peer *peer, int32_t code, bool oneway,
		       uint32_t room, uint32_t body_room)
{
	n_notifications += code == REQ_NOTIFY_CONSUMER_IDS_CHANGED && !peer->is_relayed &&
			   w->cluster.sim.running == w->members[A]->node;
	if (code == REQ_NOTIFY_CONSUMER_IDS_CHANGED &&
	    w->cluster.sim.running == w->members[B]->node && last_list.n_notifications++ == 0)
		last_list.first_notified_ns = w->cluster.sim.now_ns;
	return __real_call_begin(cw, peer, code, oneway, room, body_room);
}

static void configure(struct member *m, struct broker_service_config *config)
{
	(void)m;
	config->failover.group_address = w->members[B]->address;
	config->failover.restarts_pulls = true;
}

static int begin_scene(void **state)
{
	(void)state;
	disguise = (struct disguise){ LANGUAGE_JAVA, VERSION_V5_1_3 };
	w = group_create_stopped(TRIO);
	w->cluster.config.configure = configure;
	start(w, NAMESRV);
	for (enum who who = A; who <= C; who++)
		start(w, who);
	await_set(w, 3);
	make_topic(w, A);
	set_queues(w, A, "1");
	create_group(w, A);
	return 0;
}

static int end_scene(void **state)
{
	(void)state;
	world_destroy(w);
	return 0;
}

static void restart_b(void)
{
	crash(w, B, MOSAIC_CRASH_PROCESS);
	start(w, B);
	pass_ms(w, 5000);
	assert_true(is_member(w, B));
}

static void commit_in(enum who at, const char *topic, const char *queue)
{
	(void)ask(w, at, REQ_UPDATE_CONSUMER_OFFSET,
		  FIELDS("consumerGroup", "G", "topic", topic, "queueId", queue,
			 "commitOffset", "0"), "");
}

static void make_other_topic(void)
{
	assert_int_equal(ask(w, A, REQ_UPDATE_AND_CREATE_TOPIC,
			     FIELDS("topic", "Other", "readQueueNums", "1", "writeQueueNums", "1",
				    "perm", "6", "topicFilterType", "SINGLE_TAG", "order", "false"),
			     ""), RES_SUCCESS);
}

/* Requests member lists at B. Returns the number of those that omit the client. */
static int count_omissions(int n_lists)
{
	int n = 0;
	for (int i = 0; i < n_lists; i++) {
		(void)ask(w, B, REQ_GET_CONSUMER_LIST_BY_GROUP, FIELDS("consumerGroup", "G"), "");
		n += answer_has(w, "mosaic-restarts-pulls");
	}
	return n;
}

/* A commit without a pull is the sign of lost pulls. */
static int count_lists_of_restart(void)
{
	commit_in(B, TOPIC, "0");
	return count_omissions(12);
}

static void offsets_in_all_queues_replace_the_heartbeat(void **state)
{
	(void)state;
	commit_in(A, TOPIC, "0");
	restart_b();
	assert_int_equal(count_lists_of_restart(), 3 * 2); /* rebalances, with the retry topic */
	make_other_topic();
	commit_in(A, "Other", "0");
	pass_ms(w, 2000);
	assert_int_equal(count_lists_of_restart(), 3 * 3);
}

/* Java can lose a notification that arrives as a rebalance ends, and all others for 20 s. */
static void the_last_notifications_keep_their_distance_from_the_last_list(void **state)
{
	(void)state;
	commit_in(A, TOPIC, "0");
	restart_b();
	commit_in(B, TOPIC, "0");
	assert_int_equal(count_omissions(3 * 2 - 1), 3 * 2 - 1);
	pass_ms(w, 70); /* the next periodic notification would follow the list closely */
	assert_int_equal(count_omissions(1), 1);
	pass_ms(w, 5000);
	assert_in_range(last_list.first_notified_ns - last_list.ns, 100 * MS_NS, 150 * MS_NS);
	assert_int_equal(last_list.n_notifications, 2); /* with the reminder */
	assert_int_equal(count_omissions(1), 0);
}

static void a_restarted_replica_that_is_elected_restarts_pulls(void **state)
{
	(void)state;
	commit_in(A, TOPIC, "0");
	stop(w, C);
	restart_b();
	crash(w, A, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 5000);
	start(w, A);
	await_set(w, 2);
	assert_int_equal(serving_master(w), B);
	assert_int_equal(count_lists_of_restart(), 3 * 2);
}

static void a_group_without_offsets_keeps_its_queues(void **state)
{
	(void)state;
	restart_b();
	commit_in(B, "Missing", "0");
	assert_int_equal(count_omissions(12), 0);
}

static void a_pull_consumer_keeps_its_queues(void **state)
{
	(void)state;
	assert_int_equal(ask(w, A, REQ_HEART_BEAT, NULL,
			     "{\"clientID\":\"me\",\"consumerDataSet\":[{\"groupName\":\"G\","
			     "\"consumeType\":\"CONSUME_ACTIVELY\",\"subscriptionDataSet\":"
			     "[{\"topic\":\"" TOPIC "\",\"subString\":\"*\"}]}]}"),
			 RES_SUCCESS);
	(void)query_offset(w, A);
	commit_in(A, TOPIC, "0");
	restart_b();
	assert_int_equal(count_lists_of_restart(), 0);
}

static void a_heartbeat_without_subscriptions_proves_nothing(void **state)
{
	(void)state;
	set_queues(w, A, "2");
	restart_b();
	(void)ask(w, B, REQ_HEART_BEAT, NULL,
		  "{\"clientID\":\"me\",\"consumerDataSet\":[{\"groupName\":\"G\"}]}");
	assert_int_equal(count_lists_of_restart(), 0);
}

static void a_slave_with_a_lost_table_restarts_nothing(void **state)
{
	(void)state;
	commit_in(A, TOPIC, "0");
	restart_b();
	w->members[B]->broker->service.broker->tables.changes->lost_tables = 1;
	assert_int_equal(count_lists_of_restart(), 0);
}

static void a_queue_without_an_offset_postpones_the_restarts(void **state)
{
	(void)state;
	set_queues(w, A, "2");
	join_as_push_consumer(w, A);
	commit_in(A, TOPIC, "0");
	restart_b();
	for (int i = 0; i < RESTARTS_MAX; i++)
		assert_int_equal(count_lists_of_restart(), 0);
	commit_in(B, TOPIC, "0");
	assert_int_equal(count_omissions(5), 0);
	commit_in(A, TOPIC, "1");
	pass_ms(w, 2000);
	assert_int_equal(count_omissions(12), 3 * 2);
	for (int i = 1; i < RESTARTS_MAX; i++)
		assert_int_not_equal(count_lists_of_restart(), 0);
	assert_int_equal(count_lists_of_restart(), 0);
}

static void a_topic_without_a_commit_prevents_a_restart(void **state)
{
	(void)state;
	make_other_topic();
	join_as_push_consumer(w, A);
	(void)query_offset(w, A);
	commit_in(A, "Other", "0");
	restart_b();
	commit_in(B, "Other", "0");
	assert_int_equal(count_omissions(12), 0);
	commit_in(A, TOPIC, "0");
	pass_ms(w, 2000);
	assert_int_not_equal(count_lists_of_restart(), 0);
}

static bool is_catching_up(void)
{
	struct mosaic_replica master;
	return log_replica_at(w->members[B]->broker->service.log, 0, &master) &&
	       master.state == MOSAIC_REPLICA_BEHIND;
}

static void a_slave_that_is_catching_up_restarts_nothing(void **state)
{
	(void)state;
	commit_in(A, TOPIC, "0");
	restart_b();
	pass_ms(w, 10000); /* it saves its offsets */
	crash(w, B, MOSAIC_CRASH_PROCESS);
	(void)ms_until_acknowledged(w);
	send_many(w, A, 50);
	break_port(w, B, A, REPLICATION_PORT, PORT_DROPS_LARGE);
	start(w, B);
	for (int ms = 0; !is_catching_up(); ms += 10, pass_ms(w, 10))
		assert_true(ms < 60000);
	assert_int_equal(count_lists_of_restart(), 0);
	heal(w);
	await_set(w, 3);
	assert_int_not_equal(count_lists_of_restart(), 0);
}

static void lose_c(void)
{
	crash(w, C, MOSAIC_CRASH_PROCESS);
	await_set(w, 2);
	pass_ms(w, 1000);
}

/* Returns 900 ms after B has learned of the crash. */
static void crash_beside_consumer(enum who who)
{
	const struct consumer_wake *wake = &w->members[B]->broker->service.config.session->wake;
	join_as_push_consumer(w, B);
	pass_ms(w, 3000); /* B reads the record with three members */
	n_wakes = 0;
	crash(w, who, MOSAIC_CRASH_PROCESS);
	for (int ms = 0; wake->lost_ns == 0; ms += 10, pass_ms(w, 10))
		assert_true(ms < 10000);
	pass_ms(w, 900);
}

static void the_loss_of_the_master_wakes_consumers_at_once(void **state)
{
	(void)state;
	crash_beside_consumer(A);
	assert_int_not_equal(n_wakes, 0);
}

static void the_loss_of_a_slave_wakes_consumers_after_the_balancers_cut(void **state)
{
	(void)state;
	crash_beside_consumer(C);
	assert_int_equal(n_wakes, 0);
	pass_ms(w, 500);
	assert_int_not_equal(n_wakes, 0);
}

/* The election waits until B has found A down. If C's election reached B before the reset of its
 * connection to A, B could not tell the exit from silence, and would rightly send all rounds. */
static void kill_a(void)
{
	sim_node_pause(w->members[NAMESRV]->node, 300 * MS_NS);
	crash(w, A, MOSAIC_CRASH_PROCESS);
}

static void silence_a(void)
{
	isolate(w, A);
}

/* Counts the rounds of notifications at B, where the consumer is connected. */
static int count_rounds(void (*fault)(void))
{
	join_as_push_consumer(w, B);
	pass_ms(w, 3000);
	n_wakes = 0;
	fault();
	pass_ms(w, 25000);
	return n_wakes;
}

static void recent_java_consumers_are_woken_once_after_the_masters_exit(void **state)
{
	(void)state;
	assert_int_equal(count_rounds(kill_a), 1);
}

static void other_consumers_get_all_rounds_after_the_masters_exit(void **state)
{
	(void)state;
	disguise = (struct disguise){ LANGUAGE_GO, VERSION_V5_3_3 };
	assert_int_equal(count_rounds(kill_a), WAKE_ROUNDS);
}

static void older_java_consumers_get_all_rounds_after_the_masters_exit(void **state)
{
	(void)state;
	disguise = (struct disguise){ LANGUAGE_JAVA, VERSION_V5_1_3 - 1 };
	assert_int_equal(count_rounds(kill_a), WAKE_ROUNDS);
}

static void unknown_clients_get_all_rounds_after_the_masters_exit(void **state)
{
	(void)state;
	disguise = (struct disguise){ LANGUAGE_CPP, VERSION_V5_3_3 };
	assert_int_equal(count_rounds(kill_a), WAKE_ROUNDS);
}

static void recent_java_consumers_get_all_rounds_after_a_silent_master(void **state)
{
	(void)state;
	assert_int_equal(count_rounds(silence_a), WAKE_ROUNDS);
}

static void a_masters_exit_does_not_reduce_the_rounds_of_the_next_loss(void **state)
{
	(void)state;
	(void)count_rounds(kill_a);
	start(w, A);
	await_set(w, 3);
	assert_int_equal(count_rounds(silence_a), WAKE_ROUNDS);
}

static void a_brief_refusal_does_not_reduce_the_rounds_of_the_next_loss(void **state)
{
	(void)state;
	int64_t term = current_record(w).term;
	crash(w, B, MOSAIC_CRASH_PROCESS); /* ends its connections to A */
	break_port(w, B, A, BROKER_PORT, PORT_REFUSES);
	start(w, B);
	pass_ms(w, 15000);
	heal(w);
	await_set(w, 3);
	pass_ms(w, 10000);
	assert_int_equal(current_record(w).term, term);
	assert_int_equal(count_rounds(silence_a), WAKE_ROUNDS);
}

static void put_no_fields(struct question *q, struct call_writer *cw)
{
	(void)q;
	(void)cw;
}

static void expect_response(struct question *q, enum question_outcome outcome)
{
	(void)q;
	assert_int_equal(outcome, QUESTION_ANSWERED);
}

/* Adds a member to the group at B, on its own connection. */
static void join_go_consumer(void)
{
	static struct dialer dialer;
	static struct question heartbeat;
	client_dialer_init(&dialer, w->client, &w->plugins.transport);
	heartbeat = (struct question){
		.dialer = &dialer,
		.address = w->members[B]->address,
		.code = REQ_HEART_BEAT,
		.room = 4096,
		.body = slice_str("{\"clientID\":\"" GO_ID "\",\"consumerDataSet\":[{"
				  "\"groupName\":\"G\",\"consumeType\":\"CONSUME_PASSIVELY\"}]}"),
		.put_fields = put_no_fields,
		.done = expect_response,
	};
	struct sim_node *was = sim_enter(&w->cluster.sim, w->client);
	question_ask(&heartbeat, SECOND_NS);
	sim_leave(&w->cluster.sim, was);
	pass_ms(w, 1000);
}

static void a_mixed_group_gets_all_rounds_after_the_masters_exit(void **state)
{
	(void)state;
	join_go_consumer();
	assert_int_equal(count_rounds(kill_a), WAKE_ROUNDS);
}

/* Its periodic heartbeat can be a client's first request on the new connection. */
static void a_connection_as_new_as_the_loss_is_restarted_once(void **state)
{
	(void)state;
	commit_in(A, TOPIC, "0");
	restart_b();
	pass_ms(w, LOSS_MS); /* B may have seen its own removal from the in-sync set */
	join_as_push_consumer(w, B);
	assert_int_equal(count_omissions(12), 0);
	lose_c();
	assert_int_equal(count_omissions(12), 3);
}

static void an_older_connection_has_lost_no_pull(void **state)
{
	(void)state;
	commit_in(A, TOPIC, "0");
	restart_b();
	join_as_push_consumer(w, B);
	pass_ms(w, 10000);
	lose_c();
	assert_int_equal(count_omissions(12), 0);
}

static void a_group_that_starts_after_the_loss_is_not_restarted(void **state)
{
	(void)state;
	restart_b();
	lose_c();
	join_as_push_consumer(w, B);
	assert_int_equal(count_omissions(1), 0);
	commit_in(A, TOPIC, "0");
	pass_ms(w, 2000);
	assert_int_equal(count_omissions(12), 0);
}

/* ---- connections that outlast an election ---- */

/* Leaves C running outside the in-sync set, so that only B can succeed A. */
static void exclude_c(void)
{
	stop(w, C);
	break_port(w, C, A, REPLICATION_PORT, PORT_REFUSES);
	start(w, C);
	pass_ms(w, 10000);
	assert_false(is_member(w, C));
}

static void await_b_as_master(void)
{
	await_set(w, 2);
	assert_int_equal(serving_master(w), B);
	pass_ms(w, 1000);
}

static void connect_during_election(uint64_t election_ms)
{
	commit_in(A, TOPIC, "0");
	exclude_c();
	sim_node_pause(w->members[NAMESRV]->node, election_ms * MS_NS);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 100);
	join_as_push_consumer(w, B);
	assert_false(is_master(w, B));
	pass_ms(w, election_ms);
	await_b_as_master();
}

static void a_heartbeat_during_the_election_prevents_no_restart(void **state)
{
	(void)state;
	connect_during_election(300);
	assert_int_equal(count_lists_of_restart(), 3);
}

static void a_heartbeat_during_a_slow_election_prevents_no_restart(void **state)
{
	(void)state;
	connect_during_election(10000);
	assert_int_equal(count_omissions(12), 3);
}

static void pulls_that_have_timed_out_during_the_election_need_no_restart(void **state)
{
	(void)state;
	connect_during_election(LOSS_MS + 1000);
	assert_int_equal(count_lists_of_restart(), 0);
}

static void a_connection_from_before_the_loss_is_not_restarted(void **state)
{
	(void)state;
	commit_in(A, TOPIC, "0");
	exclude_c();
	join_as_push_consumer(w, B);
	pass_ms(w, 1500);
	kill_a();
	await_b_as_master();
	assert_int_equal(count_lists_of_restart(), 0);
}

static void hand_over(enum who from, enum who to)
{
	assert_int_equal(ask(w, from, REQ_MOSAIC_HAND_OVER,
			     FIELDS("successor", w->members[to]->address), ""), RES_SUCCESS);
	pass_ms(w, 3000);
	assert_int_equal(serving_master(w), to);
}

/* In a rolling restart, a stopping slave moves its clients just before the master hands over. */
static void a_handover_restarts_no_pull_at_the_successor(void **state)
{
	(void)state;
	commit_in(A, TOPIC, "0");
	join_as_push_consumer(w, B);
	pass_ms(w, 1500);
	hand_over(A, B);
	assert_int_equal(count_lists_of_restart(), 0);
}

static void a_handover_restarts_no_pull_at_the_former_master(void **state)
{
	(void)state;
	commit_in(A, TOPIC, "0");
	hand_over(A, B);
	join_as_push_consumer(w, B);
	(void)query_offset(w, B);
	hand_over(B, A);
	assert_int_equal(count_lists_of_restart(), 0);
}

static void begin_asking_for_list(enum who at)
{
	static const char *const fields[] = { "consumerGroup", "G", NULL };
	begin_asking(w, at, REQ_GET_CONSUMER_LIST_BY_GROUP, fields, "");
}

static bool gets_list_with(const char *quoted_id)
{
	return await_answer(w) == RES_SUCCESS && answer_has(w, quoted_id);
}

/* With a shorter list, a member would take the others' queues, and repeat messages. The connection
 * of the request is the older one, and has had no heartbeat. */
static void a_list_requested_during_the_reopening_has_all_members(void **state)
{
	(void)state;
	exclude_c();
	(void)query_offset(w, B);
	join_go_consumer();
	kill_a();
	pass_ms(w, 50);
	begin_asking_for_list(B);
	assert_true(gets_list_with("\"" GO_ID "\""));
}

/* Other members return through relays, a moment after those whose heartbeats are replayed. */
static void a_list_waits_for_members_after_a_replayed_heartbeat(void **state)
{
	(void)state;
	exclude_c();
	join_as_push_consumer(w, B);
	kill_a();
	pass_ms(w, 50);
	begin_asking_for_list(B);
	for (int ms = 0; serving_master(w) != B; ms++, pass_ms(w, 1))
		assert_true(ms < 2000);
	join_go_consumer();
	assert_true(gets_list_with("\"" GO_ID "\""));
}

/* Only the other slave knows the Go consumer. If the asked one wins, it has no better list. */
static void a_slave_that_lacks_a_member_waits_for_the_next_masters_list(void **state)
{
	(void)state;
	join_go_consumer();
	join_as_push_consumer(w, C);
	kill_a();
	pass_ms(w, 50);
	begin_asking_for_list(C);
	pass_ms(w, 200);
	assert_true(w->is_asking);
	assert_true(gets_list_with("\"me\""));
	bool has_go = answer_has(w, "\"" GO_ID "\"");
	await_set(w, 2);
	assert_int_equal(has_go, serving_master(w) == B);
}

/* A rebalance requests one list for each topic, so the waits would add up. */
static void lists_stop_waiting_if_no_master_comes(void **state)
{
	(void)state;
	join_as_push_consumer(w, B);
	crash(w, NAMESRV, MOSAIC_CRASH_PROCESS);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 50);
	begin_asking_for_list(B);
	assert_true(gets_list_with("\"me\""));
	pass_ms(w, 3000);
	begin_asking_for_list(B);
	pass_ms(w, 1000);
	assert_false(w->is_asking);
	assert_true(gets_list_with("\"me\""));
}

/* ---- recent clients ---- */

/* Pulls at A, where the connection has had no heartbeat. */
static int count_notifications_of_pull(void)
{
	n_notifications = 0;
	assert_int_equal(pull_at(w, A, "0"), RES_PULL_NOT_FOUND);
	return n_notifications;
}

/* A member joins at the slave, and the master postpones the notifications by a second. */
static void join_with_postponed_round(enum who slave)
{
	struct clients *clients = w->members[A]->broker->service.broker->tables.clients;
	clients->returning_until_ns = host_now_ns(clients->host) + SECOND_NS;
	char body[200];
	snprintf(body, sizeof(body),
		 "{\"clientID\":\"member-%d\",\"consumerDataSet\":[{\"groupName\":\"G\"}]}", slave);
	assert_int_equal(ask(w, slave, REQ_HEART_BEAT, NULL, body), RES_SUCCESS);
	pass_ms(w, 100);
	assert_false(list_empty(&clients_consumers(clients, slice_str("G"))->notify_link));
}

/* In a large group whose members return one by one, a round is pending nearly all the time. */
static void an_unlisted_consumer_gets_each_round_even_if_the_next_is_pending(void **state)
{
	(void)state;
	join_with_postponed_round(B);
	assert_int_equal(count_notifications_of_pull(), 0);
	pass_ms(w, 1000);
	join_with_postponed_round(C);
	assert_int_equal(count_notifications_of_pull(), 1);
	assert_int_equal(count_notifications_of_pull(), 0);
	pass_ms(w, 1000);
	assert_int_equal(count_notifications_of_pull(), 1);
}

static void one_notification_covers_the_earlier_rounds_of_all_groups(void **state)
{
	(void)state;
	join_as_push_consumer(w, B);
	pass_ms(w, 1000);
	(void)ask(w, B, REQ_HEART_BEAT, NULL,
		  "{\"clientID\":\"me\",\"consumerDataSet\":[{\"groupName\":\"Later\"}]}");
	pass_ms(w, 1000);
	n_notifications = 0;
	(void)ask(w, A, REQ_PULL_MESSAGE,
		  FIELDS("consumerGroup", "Later", "topic", TOPIC, "queueId", "0", "queueOffset",
			 "0", "maxMsgNums", "1", "sysFlag", "4", "subscription", "*"), "");
	assert_int_equal(n_notifications, 1);
	assert_int_equal(count_notifications_of_pull(), 0);
}

#define SCENE(name) cmocka_unit_test_setup_teardown(name, begin_scene, end_scene)

int main(void)
{
	const struct CMUnitTest tests[] = {
		SCENE(offsets_in_all_queues_replace_the_heartbeat),
		SCENE(the_last_notifications_keep_their_distance_from_the_last_list),
		SCENE(a_restarted_replica_that_is_elected_restarts_pulls),
		SCENE(a_group_without_offsets_keeps_its_queues),
		SCENE(a_pull_consumer_keeps_its_queues),
		SCENE(a_heartbeat_without_subscriptions_proves_nothing),
		SCENE(a_slave_with_a_lost_table_restarts_nothing),
		SCENE(a_queue_without_an_offset_postpones_the_restarts),
		SCENE(a_topic_without_a_commit_prevents_a_restart),
		SCENE(a_slave_that_is_catching_up_restarts_nothing),
		SCENE(the_loss_of_the_master_wakes_consumers_at_once),
		SCENE(the_loss_of_a_slave_wakes_consumers_after_the_balancers_cut),
		SCENE(recent_java_consumers_are_woken_once_after_the_masters_exit),
		SCENE(other_consumers_get_all_rounds_after_the_masters_exit),
		SCENE(older_java_consumers_get_all_rounds_after_the_masters_exit),
		SCENE(unknown_clients_get_all_rounds_after_the_masters_exit),
		SCENE(recent_java_consumers_get_all_rounds_after_a_silent_master),
		SCENE(a_masters_exit_does_not_reduce_the_rounds_of_the_next_loss),
		SCENE(a_brief_refusal_does_not_reduce_the_rounds_of_the_next_loss),
		SCENE(a_mixed_group_gets_all_rounds_after_the_masters_exit),
		SCENE(a_connection_as_new_as_the_loss_is_restarted_once),
		SCENE(an_older_connection_has_lost_no_pull),
		SCENE(a_group_that_starts_after_the_loss_is_not_restarted),
		SCENE(a_heartbeat_during_the_election_prevents_no_restart),
		SCENE(a_heartbeat_during_a_slow_election_prevents_no_restart),
		SCENE(pulls_that_have_timed_out_during_the_election_need_no_restart),
		SCENE(a_connection_from_before_the_loss_is_not_restarted),
		SCENE(a_handover_restarts_no_pull_at_the_successor),
		SCENE(a_handover_restarts_no_pull_at_the_former_master),
		SCENE(a_list_requested_during_the_reopening_has_all_members),
		SCENE(a_list_waits_for_members_after_a_replayed_heartbeat),
		SCENE(a_slave_that_lacks_a_member_waits_for_the_next_masters_list),
		SCENE(lists_stop_waiting_if_no_master_comes),
		SCENE(an_unlisted_consumer_gets_each_round_even_if_the_next_is_pending),
		SCENE(one_notification_covers_the_earlier_rounds_of_all_groups),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
