/*
 * A broker in the state in which Apache's was when a request was captured. The captures do not hold
 * that state, but their answers tell enough of it: how long the queue was, who was connected.
 */
#ifndef TEST_BROKER_VECTOR_SCENE_H
#define TEST_BROKER_VECTOR_SCENE_H

#include "control_rig.h"
#include "support/vectors.h"

#define ROUTE "{\"queueDatas\":[{\"brokerName\":\"vec-a\",\"perm\":6,\"readQueueNums\":4}]}"

struct exchange {
	const json_t *request, *response, *fields; /* fields: of the request's header */
	int32_t code, answer;
	int64_t at_ms; /* when the request was captured */
	bool is_oneway;
};

struct scene {
	struct rig rig;
	struct mosaic_conn *asker, *client; /* client: producer and consumer, answers everything */
	struct mosaic_conn *namesrv;        /* where the request needs one */
};

static inline struct exchange exchange_of(const json_t *captured)
{
	struct exchange e = { .request = json_object_get(captured, "request"),
			      .response = json_object_get(captured, "response") };
	const json_t *header = json_object_get(e.request, "header");
	e.fields = json_object_get(header, "extFields");
	e.code = (int32_t)json_get_i64(header, "code", 0);
	e.answer = (int32_t)json_get_i64(json_object_get(e.response, "header"), "code", 0);
	e.at_ms = json_get_i64(captured, "at_ms", 0);
	e.is_oneway = json_get_i64(header, "flag", 0) & HEADER_ONEWAY;
	return e;
}

static inline const char *exchange_field(const struct exchange *e, const char *name)
{
	const char *value = json_string_value(json_object_get(e->fields, name));
	return value ? value : "";
}

static inline void scene_join(struct scene *s, const char *id, const char *group, const char *type,
			      const char *expression, int64_t version)
{
	char body[1024];
	snprintf(body, sizeof(body),
		 "{\"clientID\":\"%s\",\"consumerDataSet\":[{\"groupName\":\"%s\","
		 "\"consumeFromWhere\":\"CONSUME_FROM_FIRST_OFFSET\",\"consumeType\":"
		 "\"CONSUME_PASSIVELY\",\"messageModel\":\"CLUSTERING\",\"subscriptionDataSet\":["
		 "{\"topic\":\"VecTopic\",\"expressionType\":\"%s\",\"subString\":\"%s\","
		 "\"subVersion\":%lld},{\"topic\":\"VecReq\",\"subString\":\"*\","
		 "\"subVersion\":%lld},{\"topic\":\"%%RETRY%%%s\",\"subString\":\"*\","
		 "\"subVersion\":%lld}]}],\"producerDataSet\":[{\"groupName\":\"PG_VEC\"}]}",
		 id, group, type, expression, (long long)version, (long long)version, group,
		 (long long)version);
	fake_conn_request(s->client, REQ_HEART_BEAT, slice_str(body), NULL);
	fake_host_run(&s->rig.host);
}

static inline void scene_connect(struct scene *s, const struct exchange *e)
{
	static const char *const groups[] = { "CG_VEC", "CG_VEC_LP", "CG_VEC_RR" };
	const char *reply_to = strstr(exchange_field(e, "i"), "REPLY_TO_CLIENT\1");
	const char *group = exchange_field(e, "consumerGroup");
	char id[64] = "192.0.2.2@c4";
	if (reply_to)
		assert_int_equal(sscanf(reply_to, "REPLY_TO_CLIENT\1%63[^\2]", id), 1);
	if (e->code == REQ_QUERY_ASSIGNMENT) {
		scene_join(s, "192.0.2.2@pop", "CG_VEC_POP", "TAG", "*", 1);
		return;
	}
	if (e->answer == RES_CONSUMER_NOT_ONLINE)
		return;
	if (e->code == REQ_PULL_MESSAGE) {
		int64_t version = e->answer == RES_SUBSCRIPTION_NOT_LATEST ? 1 : 2 * e->at_ms;
		bool is_sql = strcmp(exchange_field(e, "expressionType"), "SQL92") == 0;
		scene_join(s, id, group, is_sql ? "SQL92" : "TAG", is_sql ? "a = 1" : "*", version);
		return;
	}
	for (size_t i = 0; i < ARRAY_LEN(groups); i++)
		scene_join(s, id, groups[i], "TAG", "TagA || TagB", 1);
	if (group[0] != '\0' && e->answer == RES_SUCCESS &&
	    (e->code == REQ_GET_CONSUMER_LIST_BY_GROUP ||
	     e->code == REQ_GET_CONSUMER_CONNECTION_LIST))
		scene_join(s, id, group, "TAG", "TagA || TagB", 1);
}

static inline void scene_fill(struct scene *s, const struct exchange *e)
{
	static const char *const groups[] = { "CG_VEC", "CG_RAW", "CG_RAW2", "CG_VEC_RR" };
	const char *topic = exchange_field(e, "topic"), *group = exchange_field(e, "consumerGroup");
	bool is_retry = e->answer != RES_TOPIC_NOT_EXIST && strstr(topic, "%RETRY%");
	const char *const topics[] = { "VecTopic", "VecReq", "VecPop",
				       is_retry ? topic : "AdmFifo" };
	const char *props = e->answer == RES_PULL_RETRY_IMMEDIATELY ? "KEYS\1K1\2"
								    : "KEYS\1K1\2a\0011\2";
	const json_t *header = json_object_get(e->response, "header");
	const json_t *told = json_object_get(header, "extFields");
	bool was_empty = e->answer == RES_POLLING_TIMEOUT || e->answer == RES_QUERY_NOT_FOUND;
	int64_t length = was_empty ? 0 : json_get_i64(told, "maxOffset", 12);
	struct tables *tables = &s->rig.broker->tables;
	for (size_t i = 0; i < ARRAY_LEN(groups); i++)
		groups_find_or_add(tables->groups, slice_str(groups[i]));
	for (size_t t = 0; t < ARRAY_LEN(topics); t++) {
		int n_queues = topics[t] == topic ? 1 : 4;
		rig_set_topic(&s->rig, s->asker, topics[t], n_queues == 1 ? "1" : "4", "");
		for (int i = 0; i < n_queues * length; i++)
			rig_send(&s->rig, s->asker, topics[t], i % n_queues, props, "x");
	}
	for (int q = 0; q < 4; q++)
		offsets_commit(tables->offsets, slice_str("VecTopic"), slice_str("CG_VEC"), q, 3);
	offsets_commit(tables->offsets, slice_str("VecPop"), slice_str("CG_VEC_POP"), 0,
		       exchange_field(e, "extraInfo")[0] != '\0' ? 0 : 1);
	if (is_retry && e->code == REQ_PULL_MESSAGE) /* the consumer has read it before */
		offsets_pulled(tables->offsets, slice_str(topic), slice_str(group), 0, length,
			       &(uint32_t){ 0 });
	if (e->code == REQ_UPDATE_CONSUMER_OFFSET)
		groups_find_or_add(tables->groups, slice_str(group));
	if (slice_is(json_get_str(header, "remark"), "OFFSET_RESET"))
		offsets_reset(tables->offsets, slice_str(topic), slice_str(group),
			      (int32_t)json_get_i64(e->fields, "queueId", 0), length);
}

/* Returns the time of the pop in the request's receipt, or 0. */
static inline int64_t exchange_pop_ms(const struct exchange *e)
{
	long long pop_ms;
	return sscanf(exchange_field(e, "extraInfo"), "%*d %lld", &pop_ms) == 1 ? pop_ms : 0;
}

/* A group has statistics only after a pull. */
static inline void scene_pull(struct scene *s, const struct exchange *e)
{
	if (e->code != REQ_VIEW_BROKER_STATS_DATA || e->answer != RES_SUCCESS)
		return;
	fake_conn_request(s->asker, REQ_PULL_MESSAGE, NO_BODY, "consumerGroup", "CG_VEC", "topic",
			  "VecTopic", "queueId", "0", "queueOffset", "0", "maxMsgNums", "1",
			  "sysFlag", "4", "subscription", "*", "commitOffset", "0",
			  "suspendTimeoutMillis", "0", "subVersion", "0", NULL);
	assert_int_equal(rig_wait(&s->rig, s->asker).header.code, RES_SUCCESS);
}

/* The pop that a receipt is of, at the time that stands in it. */
static inline void scene_pop(struct scene *s, const struct exchange *e)
{
	int64_t pop_ms = exchange_pop_ms(e);
	if (pop_ms == 0)
		return;
	assert_true((uint64_t)pop_ms >= host_wall_ms(&s->rig.host.host));
	fake_host_advance_ms(&s->rig.host, (uint64_t)pop_ms - host_wall_ms(&s->rig.host.host));
	fake_conn_request(s->asker, REQ_POP_MESSAGE, NO_BODY, "topic", "VecPop", "consumerGroup",
			  exchange_field(e, "consumerGroup"), "maxMsgNums", "32",
			  "queueId", exchange_field(e, "queueId"), "invisibleTime", "12000",
			  "pollTime", "0", "bornTime", "0", "initMode", "0", NULL);
	assert_int_equal(rig_wait(&s->rig, s->asker).header.code, RES_SUCCESS);
}

static inline void answer_all(struct mosaic_conn *conn, struct mosaic_slice body)
{
	for (struct fake_frame f; conn && fake_conn_next(conn, &f);)
		if (!header_is_response(&f.header) && !header_is_oneway(&f.header))
			fake_conn_respond(conn, f.header.opaque, RES_SUCCESS, body, NULL);
}

static inline void scene_open(struct scene *s, const struct exchange *e)
{
	static const char *const namesrv[] = { "ns:9876" };
	struct fake_host clock;
	fake_host_init(&clock);
	int64_t begin_ms = exchange_pop_ms(e) > 0 ? exchange_pop_ms(e) - 5000 : e->at_ms;
	int64_t ahead_ms = json_get_i64(e->fields, "bornTime", begin_ms) -
			   (int64_t)host_wall_ms(&clock.host);
	fake_host_fini(&clock);
	const struct rig_options options = {
		.wall_offset_ms = ahead_ms,
		.namesrv = namesrv,
		.n_namesrv = e->code == REQ_QUERY_ASSIGNMENT,
		.timers = { .is_enabled = true, .may_recall = true, .precision_ms = 1000,
			    .max_delay_ms = 3600000, .max_pending = 100 },
		.transactions = { .is_enabled = true, .first_check_ms = 6000, .max_checks = 15,
				  .check_interval_ms = 30000, .max_age_ms = 90000, .max_open = 9 },
	};
	rig_open(&s->rig, &options);
	*broker_reply_options(s->rig.broker) = (struct reply_options){ true, 1 << 20 };
	s->rig.broker->config.self.cluster = "VecCluster";
	s->rig.broker->config.self.name = "vec-a";
	s->asker = rig_dial(&s->rig);
	s->client = rig_dial(&s->rig);
	scene_fill(s, e);
	scene_pull(s, e);
	scene_pop(s, e);
	scene_connect(s, e);
	s->namesrv = NULL;
	while (options.n_namesrv > 0 && !(s->namesrv = fake_net_accept(s->rig.net, namesrv[0])))
		fake_host_advance_ms(&s->rig.host, 100);
	answer_all(s->namesrv, NO_BODY); /* it registers */
}

/* A message that was found in Apache's log is the first one in ours: its place becomes zeros. */
static inline void scene_relocate(const struct exchange *e, uint8_t *frame, size_t len)
{
	bool is_by_id = e->code == REQ_CONSUME_MESSAGE_DIRECTLY;
	bool is_by_offset =
		e->code == REQ_VIEW_MESSAGE_BY_ID || e->code == REQ_CONSUMER_SEND_MSG_BACK;
	if (e->answer != RES_SUCCESS || !(is_by_id || is_by_offset))
		return;
	const char *place = exchange_field(e, is_by_id ? "msgId" : "offset");
	memset(memmem(frame, len, place, strlen(place)), '0', strlen(place));
}

/* Sends the request. False: no answer within the longest time that one may be held. */
static inline bool scene_play(struct scene *s, const struct exchange *e, struct fake_frame *answer)
{
	size_t len;
	uint8_t *frame = hex_bytes(json_get_str(e->request, "hex"), &len);
	scene_relocate(e, frame, len);
	fake_conn_raw(s->asker, frame + 4, (uint32_t)len - 4);
	free(frame);
	for (int ms = 0; ms < 30000; ms += 100) {
		fake_host_advance_ms(&s->rig.host, 100);
		answer_all(s->namesrv, slice_str(ROUTE));
		answer_all(s->client, json_get_str(e->response, "body_utf8"));
		while (fake_conn_next(s->asker, answer))
			if (header_is_response(&answer->header))
				return true;
	}
	return false;
}

/* Does what makes the broker send a request of this code to the client, and returns that. */
static inline struct fake_frame scene_provoke(struct scene *s, int32_t code)
{
	static const char reply[] = "REPLY_TO_CLIENT\001192.0.2.2@c4\2CORRELATION_ID\1c\2"
				    "UNIQ_KEY\1u\2MSG_TYPE\1reply\2TTL\0019";
	struct fake_frame f;
	switch (code) {
	case REQ_CHECK_TRANSACTION_STATE:
		rig_post(s->asker, "VecTopic", 0, "TRAN_MSG\1true\2PGROUP\1PG_VEC", "half");
		break;
	case REQ_NOTIFY_CONSUMER_IDS_CHANGED:
		rig_heartbeat(&s->rig, s->asker, "another", "CG_VEC", "VecTopic", "*", 1);
		break;
	case REQ_GET_CONSUMER_STATUS_FROM_CLIENT:
		fake_conn_request(s->asker, REQ_INVOKE_BROKER_TO_GET_CONSUMER_STATUS, NO_BODY,
				  "topic", "VecTopic", "group", "CG_VEC", NULL);
		break;
	case REQ_GET_CONSUMER_RUNNING_INFO:
		fake_conn_request(s->asker, code, NO_BODY, "clientId", "192.0.2.2@c4",
				  "consumerGroup", "CG_VEC", "jstackEnable", "false", NULL);
		break;
	case REQ_CONSUME_MESSAGE_DIRECTLY:
		fake_conn_request(s->asker, code, NO_BODY, "clientId", "192.0.2.2@c4",
				  "consumerGroup", "CG_VEC", "topic", "VecTopic", "msgId",
				  "00000000000000000000000000000000", NULL);
		break;
	default:
		fake_conn_request(s->asker, REQ_SEND_REPLY_MESSAGE_V2, slice_str("pong"), "a", "PG",
				  "b", "VecReq", "e", "0", "f", "0", "g", "1", "h", "0", "i", reply,
				  NULL);
	}
	for (int seconds = 0;; seconds++) {
		assert_true(seconds < 60);
		fake_host_advance_ms(&s->rig.host, 1000);
		while (fake_conn_next(s->client, &f))
			if (!header_is_response(&f.header) && f.header.code == code)
				return f;
	}
}

#endif
