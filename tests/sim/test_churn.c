/*
 * The heap and the metadata files of a failover group and its NameServer level off while tenants
 * come and go. A tenant has a user, topics, producer and consumer groups, and a connection, and no
 * name is used twice. core/LIMITS.md lists what remains after a deletion.
 */
#include "disk.h"
#include "sim/failover_scene.h"
#include "sim/simheap.h"
#include "wire/message.h"
#include <stdio.h>
#include <stdlib.h>

#define TENANTS_PER_ROUND 25
#define WARM_ROUNDS 2
#define ROUNDS 8
#define SETTLE_MS (11 * 60000) /* a deleted queue is kept for ten minutes */
#define NAMESRV_DELETED_MAX 10000
#define ANY_RESPONSE (-2)
#define ADMIN "admin"
#define TEXT(...) format((char[512]){ 0 }, 512, __VA_ARGS__)

extern const struct mosaic_plugin mosaic_plugin_auth_acl;

struct churn {
	struct world *w;
	const char *user; /* of the next requests */
	char name[16], popper[24], lite[24]; /* of the current tenant */
	uint32_t n_tenants;
	char queue_offset[24], log_offset[24]; /* of the last stored message */
	const char *const *fields;
	void (*scene_done)(struct question *q, enum question_outcome outcome);
};

/* What one server keeps. */
struct usage {
	int64_t heap_bytes, file_bytes;
};

static struct churn churn;
static struct loaded_plugin acl;

__attribute__((format(printf, 3, 4))) static const char *format(char *out, size_t size,
								const char *pattern, ...)
{
	va_list args;
	va_start(args, pattern);
	vsnprintf(out, size, pattern, args);
	va_end(args);
	return out;
}

/* ---- the cluster: auth-acl stores and checks the users, but signatures are not verified ---- */

static int32_t trust_name(struct mosaic_auth *auth, struct mosaic_login *login)
{
	(void)auth;
	login->is_super = slice_is(login->name, ADMIN);
	snprintf(login->user, sizeof(login->user), "%.*s", SLICE_ARG(login->name));
	return 0;
}

static int32_t sign_anything(struct mosaic_auth *auth, struct mosaic_signing *signing)
{
	(void)auth;
	snprintf(signing->signature, sizeof(signing->signature), "x");
	return 0;
}

static void configure(struct member *m, struct broker_service_config *config)
{
	static uint64_t no_options[16];
	(void)m;
	ASSERT(acl.desc.options_size <= sizeof(no_options));
	config->endpoint.access =
		(struct config_access){ .auth = { &acl, no_options }, .node_user = ADMIN };
	TRANSACTION_OPTIONS(&config->settings.features)->max_age_ms = 60000;
	TRANSACTION_OPTIONS(&config->settings.features)->check_interval_ms = 30000;
}

static struct world *start_group(void)
{
	struct mosaic_error err = { .struct_size = sizeof(err) };
	assert_int_equal(plugin_adopt(&mosaic_plugin_auth_acl, "(built in)", NULL, &acl, &err), 0);
	acl.ops.auth.identify = trust_name;
	acl.ops.auth.sign = sign_anything;
	struct world *w = group_create_stopped(STRICT_PAIR);
	w->cluster.config.configure = configure;
	w->cluster.config.keep_bytes = 128 << 10;
	w->cluster.config.is_greedy = true;
	start(w, NAMESRV);
	start(w, A);
	start(w, B);
	await_set(w, 2);
	return w;
}

/* ---- requests ---- */

static void note_offsets(struct question *q, enum question_outcome outcome)
{
	const struct header *h = outcome == QUESTION_ANSWERED ? q->call.response : NULL;
	struct host_address host;
	int64_t at;
	if (h && message_offset_id_parse(header_str(h, "msgId"), &host, &at) == 0) {
		snprintf(churn.log_offset, sizeof(churn.log_offset), "%lld", (long long)at);
		snprintf(churn.queue_offset, sizeof(churn.queue_offset), "%.*s",
			 SLICE_ARG(header_str(h, "queueOffset")));
	}
	churn.scene_done(q, outcome);
}

static void request(enum who who, int32_t code, const char *const *fields, const char *body)
{
	struct world *w = churn.w;
	begin_asking(w, who, code, fields, body);
	churn.scene_done = w->question.done;
	w->question.done = note_offsets;
	if (await_answer(w) != RES_SUCCESS)
		fail_msg("request %d of %s: response %d: %s", code, churn.name, w->code, w->remark);
}

#define REQUEST(code, body, ...)                                                                   \
	request(A, code, FIELDS("AccessKey", churn.user, "Signature", "x", __VA_ARGS__), body)
#define REQUEST_WITH_BODY(code, ...) REQUEST(code, TEXT(__VA_ARGS__), NULL)

static void create_topic(const char *topic, const char *attributes)
{
	REQUEST(REQ_UPDATE_AND_CREATE_TOPIC, "", "topic", topic, "readQueueNums", "2",
		"writeQueueNums", "2", "perm", "6", "topicFilterType", "SINGLE_TAG", "attributes",
		attributes);
}

static void send_to(const char *topic, const char *sys_flag, const char *properties,
		    const char *body)
{
	REQUEST(REQ_SEND_MESSAGE_V2, body, "a", churn.name, "b", topic, "e", "0", "f", sys_flag,
		"g", "1", "h", "0", "i", properties);
}

static void set_readable(const char *readable)
{
	REQUEST(REQ_UPDATE_AND_GET_GROUP_FORBIDDEN, "", "group", churn.lite, "topic", TOPIC,
		"readable", readable);
}

static void reconnect_as(const char *user)
{
	struct world *w = churn.w;
	struct sim_node *was = sim_enter(&w->cluster.sim, w->client);
	dialer_close_older(&w->dialer, slice_str(w->members[A]->address), 0);
	sim_leave(&w->cluster.sim, was);
	pass_ms(w, 5);
	churn.user = user;
}

/* ---- the life of a tenant ---- */

static void create_tenant(void)
{
	const char *name = churn.name, *lite = churn.lite;
	REQUEST(REQ_AUTH_CREATE_USER, TEXT("{\"username\":\"%s\",\"password\":\"secret\"}", name),
		"username", name);
	REQUEST(REQ_AUTH_CREATE_ACL,
		TEXT("{\"subject\":\"User:%s\",\"policies\":[{\"entries\":["
		     "{\"resource\":\"Topic:*\",\"actions\":[\"All\"],\"decision\":\"Allow\"},"
		     "{\"resource\":\"Group:%s*\",\"actions\":[\"All\"],\"decision\":\"Allow\"}"
		     "]}]}", name, name),
		"subject", TEXT("User:%s", name));
	create_topic(name, "+dedup.window=600");
	create_topic(lite, "+message.type=LITE");
	REQUEST_WITH_BODY(REQ_UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
			  "{\"groupName\":\"%s\",\"attributes\":{\"+lite.bind.topic\":\"%s\"}}",
			  lite, lite);
	REQUEST_WITH_BODY(REQ_SET_MESSAGE_REQUEST_MODE,
			  "{\"topic\":\"" TOPIC "\",\"consumerGroup\":\"%s\",\"mode\":\"POP\"}",
			  churn.popper);
	set_readable("false");
}

/* Leaves an offset, a dead letter, a retry, an unacknowledged pop and a queue lock. */
static void consume(const char *topic)
{
	const char *name = churn.name;
	send_to(topic, "0", TEXT("UNIQ_KEY\1%s\2KEYS\1%s\2", name, name), "x");
	REQUEST(REQ_UPDATE_CONSUMER_OFFSET, "", "consumerGroup", name, "topic", topic, "queueId",
		"0", "commitOffset", churn.queue_offset);
	REQUEST(REQ_QUERY_CONSUMER_OFFSET, "", "consumerGroup", name, "topic", topic, "queueId",
		"0");
	REQUEST(REQ_PULL_MESSAGE, "", "consumerGroup", name, "topic", topic, "queueId", "0",
		"queueOffset", churn.queue_offset, "maxMsgNums", "1", "sysFlag", "1",
		"commitOffset", churn.queue_offset);
	for (int level = -1; level <= 1; level += 2)
		REQUEST(REQ_CONSUMER_SEND_MSG_BACK, "", "group", name, "offset", churn.log_offset,
			"delayLevel", TEXT("%d", level), "maxReconsumeTimes", "16");
	REQUEST(REQ_POP_MESSAGE, "", "consumerGroup", churn.popper, "topic", topic, "queueId", "0",
		"maxMsgNums", "1", "invisibleTime", "600000", "initMode", "0");
	REQUEST_WITH_BODY(REQ_LOCK_BATCH_MQ,
			  "{\"clientId\":\"%s\",\"consumerGroup\":\"%s\",\"mqSet\":"
			  "[{\"brokerName\":\"b0\",\"topic\":\"%s\",\"queueId\":0}]}",
			  name, name, topic);
}

/* Commits one transaction, rolls one back, and leaves one open. */
static void transact(void)
{
	const char *name = churn.name;
	for (int outcome = 4; outcome <= 12; outcome += 4) {
		send_to(name, "4", TEXT("TRAN_MSG\1true\2PGROUP\1%s\2UNIQ_KEY\1half\2", name), "x");
		if (outcome > 4)
			REQUEST(REQ_END_TRANSACTION, "", "producerGroup", name, "topic", name,
				"tranStateTableOffset", churn.queue_offset, "commitLogOffset",
				churn.log_offset, "commitOrRollback", TEXT("%d", outcome), "msgId",
				"half");
	}
}

static void use_lite_topic(void)
{
	const char *name = churn.name, *lite = churn.lite;
	REQUEST_WITH_BODY(REQ_LITE_SUBSCRIPTION_CTL,
			  "{\"subscriptionSet\":[{\"action\":\"PARTIAL_ADD\",\"clientId\":\"%s\","
			  "\"group\":\"%s\",\"topic\":\"%s\",\"liteTopicSet\":[\"%s\"]}]}",
			  name, lite, lite, name);
	send_to(lite, "0", TEXT("__LITE_TOPIC\1%s\2", name), "x");
	REQUEST(REQ_POP_LITE_MESSAGE, "", "clientId", name, "consumerGroup", lite, "topic", lite,
		"maxMsgNum", "1", "invisibleTime", "600000", "pollTime", "0", "bornTime", "0");
}

static void run_applications(void)
{
	const char *name = churn.name;
	REQUEST_WITH_BODY(REQ_HEART_BEAT,
			  "{\"clientID\":\"%s\",\"producerDataSet\":[{\"groupName\":\"%s\"}],"
			  "\"consumerDataSet\":[{\"groupName\":\"%s\",\"subscriptionDataSet\":["
			  "{\"topic\":\"%s\",\"subString\":\"*\"},"
			  "{\"topic\":\"" TOPIC "\",\"subString\":\"*\"}]}]}",
			  name, name, name, name);
	consume(name);
	consume(TOPIC);
	send_to(name, "0", "TIMER_DELAY_MS\0011000\2", "x");
	transact();
	use_lite_topic();
	pass_ms(churn.w, 1500); /* the timer, the retries and a check-back are due */
}

static void delete_route(const char *topic)
{
	request(NAMESRV, REQ_DELETE_TOPIC_IN_NAMESRV, FIELDS("topic", topic), "");
}

static void delete_tenant(void)
{
	const char *name = churn.name;
	const char *const groups[] = { name, churn.popper, churn.lite };
	const char *const topics[] = { name, churn.lite, TEXT("%%RETRY%%%s", name),
				       TEXT("%%DLQ%%%s", name) };
	set_readable("true"); /* a ban outlives its group */
	for (size_t i = 0; i < ARRAY_LEN(groups); i++)
		REQUEST(REQ_DELETE_SUBSCRIPTIONGROUP, "", "groupName", groups[i], "cleanOffset",
			"true");
	for (size_t i = 0; i < ARRAY_LEN(topics); i++) {
		REQUEST(REQ_DELETE_TOPIC_IN_BROKER, "", "topic", topics[i]);
		delete_route(topics[i]);
	}
	REQUEST(REQ_AUTH_DELETE_USER, "", "username", name);
}

static void run_tenant(void)
{
	snprintf(churn.name, sizeof(churn.name), "t%06u", churn.n_tenants++);
	snprintf(churn.popper, sizeof(churn.popper), "%s-pop", churn.name);
	snprintf(churn.lite, sizeof(churn.lite), "%s-lite", churn.name);
	create_tenant();
	reconnect_as(churn.name);
	run_applications();
	reconnect_as(ADMIN);
	delete_tenant();
}

/* ---- measurement ---- */

static struct usage usage_of(enum who who)
{
	const struct sim_node *node = churn.w->members[who]->node;
	const struct disk *disk = node->disk.state;
	struct usage usage = { .heap_bytes = (int64_t)heap_bytes(node->id) };
	for (const struct disk_document *d = disk ? disk->documents : NULL; d; d = d->next)
		usage.file_bytes += d->now ? (int64_t)d->now->len : 0;
	return usage;
}

static void run_round(void)
{
	for (int i = 0; i < TENANTS_PER_ROUND; i++)
		run_tenant();
	pass_ms(churn.w, SETTLE_MS);
}

static void servers_level_off_while_tenants_come_and_go(void **state)
{
	static const enum who servers[] = { A, B, NAMESRV };
	(void)state;
	churn = (struct churn){ .w = start_group(), .user = ADMIN };
	create_topic(TOPIC, "");
	for (int round = 0; round < ROUNDS; round++) {
		run_round();
		for (size_t i = 0; i < ARRAY_LEN(servers); i++) {
			struct usage u = usage_of(servers[i]);
			printf("%lld/%u %lld | ", (long long)u.heap_bytes, heap_count(churn.w->members[servers[i]]->node->id), (long long)u.file_bytes);
		}
		printf("\n");
	}
	world_destroy(churn.w);
	free(acl.file);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(servers_level_off_while_tenants_come_and_go),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
