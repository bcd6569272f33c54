/*
 * What brokers ask of the consumers of a group, or tell them: of themselves (40), or for an admin
 * (220, 221, 307, 309). A group that is not here is answered as Java's client does.
 */
#include "consumer/from_brokers.h"
#include "consumer/member.h"
#include "consumer/running_info.h"
#include "engine/memory.h"
#include "wire/codes.h"
#include "wire/json.h"

static struct member *find(struct engine *e, struct mosaic_slice group)
{
	LIST_FOR(it, &e->consumers) {
		struct beat_consumer *g = LIST_ENTRY(it, struct beat_consumer, link);
		struct member *m = g->data;
		if (slice_is(group, g->name) && m->is_running)
			return m;
	}
	return NULL;
}

/* By the field that names the group; NULL: it has been answered. */
static struct member *find_or_refuse(struct engine *e, struct request *req, const char *field)
{
	struct mosaic_slice group = header_str(&req->header, field);
	struct member *m = find(e, group);
	if (!m)
		reply_remark(&req->ticket, RES_SYSTEM_ERROR,
			     "The Consumer Group <%.*s> not exist in this consumer",
			     SLICE_ARG(group));
	return m;
}

static void on_ids_changed(void *service, struct request *req)
{
	struct engine *e = service;
	struct mosaic_slice group = header_str(&req->header, "consumerGroup");
	LIST_FOR(it, &e->consumers) { /* a group may have two members here */
		struct beat_consumer *g = LIST_ENTRY(it, struct beat_consumer, link);
		struct member *m = g->data;
		if (slice_is(group, g->name) && m->is_running)
			rebalance_all(m);
	}
	reply_code(&req->ticket, RES_SUCCESS);
}

/* ---- 220 ---- */

static void reset(struct member *m, const json_t *queue, int64_t offset)
{
	struct mosaic_slice topic = json_get_str(queue, "topic");
	struct mosaic_slice broker = json_get_str(queue, "brokerName");
	struct map_entry *e;
	for (uint32_t pos = 0; offset >= 0 && (e = map_next(&m->shares, &pos));) {
		struct share *s = e->value;
		if (json_get_i64(queue, "queueId", -1) != s->id ||
		    !slice_is(topic, s->sub->topic) || !slice_is(broker, s->broker->name))
			continue;
		LOG_INFO(m->engine->host, "offset_reset", "group=%s queue=%s offset=%lld",
			 m->config.group, s->key, (long long)offset);
		share_restart(s, offset);
		offsets_commit(s);
		return;
	}
}

/* {{queue}:offset, ...}, to some languages [{queue and offset}, ...]. */
static void reset_all(struct member *m, json_t *table)
{
	const char *key;
	json_t *value;
	size_t i;
	json_object_foreach(table, key, value) {
		json_t *queue = memory_json(slice_str(key));
		if (queue && json_is_integer(value))
			reset(m, queue, json_integer_value(value));
		json_decref(queue);
	}
	json_array_foreach(table, i, value)
		reset(m, value, json_get_i64(value, "offset", -1));
}

static void on_reset_offset(void *service, struct request *req)
{
	struct member *m = find_or_refuse(service, req, "group");
	if (!m)
		return;
	json_t *root = memory_json(req->body);
	if (!root) {
		reply_remark(&req->ticket, RES_SYSTEM_ERROR, "the request body is not valid JSON");
		return;
	}
	reset_all(m, json_object_get(root, "offsetTable"));
	json_decref(root);
	reply_code(&req->ticket, RES_SUCCESS);
}

/* ---- 221, 307, 309 ---- */

static void on_status(void *service, struct request *req)
{
	struct member *m = find_or_refuse(service, req, "group");
	struct buf body = BUF_INIT;
	if (!m)
		return;
	running_info_offsets(m, header_str(&req->header, "topic"), &body);
	reply_body(&req->ticket, RES_SUCCESS, buf_slice(&body));
	buf_free(&body);
}

static void on_running_info(void *service, struct request *req)
{
	struct member *m = find_or_refuse(service, req, "consumerGroup");
	struct buf body = BUF_INIT;
	if (!m)
		return;
	running_info_write(m, &body);
	reply_body(&req->ticket, RES_SUCCESS, buf_slice(&body));
	buf_free(&body);
}

static void on_consume_directly(void *service, struct request *req)
{
	struct member *m = find_or_refuse(service, req, "consumerGroup");
	if (!m)
		return;
	if (m->ops->consume_directly)
		m->ops->consume_directly(m, req);
	else
		reply_remark(&req->ticket, RES_SYSTEM_ERROR,
			     "this consumer has no message listener to pass the message to");
}

/* ---- the table ---- */

#define ROW(code, handle) REQUEST_ROW(code, handle, OF_NODES, 0, NULL, NULL, ANYONE)

static const struct request_row rows[] = {
	ROW(NOTIFY_CONSUMER_IDS_CHANGED, on_ids_changed),
	ROW(RESET_CONSUMER_CLIENT_OFFSET, on_reset_offset),
	ROW(GET_CONSUMER_STATUS_FROM_CLIENT, on_status),
	ROW(GET_CONSUMER_RUNNING_INFO, on_running_info),
	ROW(CONSUME_MESSAGE_DIRECTLY, on_consume_directly),
};

void from_brokers_serve(struct engine *e)
{
	engine_serve(e, rows, ARRAY_LEN(rows));
}
