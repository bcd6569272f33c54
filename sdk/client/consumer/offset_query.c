/* Offsets of a queue, asked of its broker. */
#include "base/err.h"
#include "engine/client.h"
#include "wire/codes.h"
#include <mosaic/consumer.h>

#define QUERY_NS (5 * SECOND_NS)

struct query {
	const struct mosaic_queue *queue;
	const char *group; /* committed() */
	int64_t at_ms;     /* offset_at() */
	int64_t *offset;
};

static void put_header(struct ask *ask, struct header_writer *w)
{
	const struct query *q = ask->data;
	header_put_str(w, "topic", q->queue->topic);
	header_put_i64(w, "queueId", q->queue->id);
	header_put_str(w, "bname", q->queue->broker);
	if (q->group)
		header_put_str(w, "consumerGroup", q->group);
	if (ask->code == REQ_SEARCH_OFFSET_BY_TIMESTAMP)
		header_put_i64(w, "timestamp", q->at_ms);
}

static int take_offset(struct ask *ask, struct mosaic_error *error)
{
	const struct query *q = ask->data;
	if (ask->response->code == RES_QUERY_NOT_FOUND)
		return err_set(error, MOSAIC_E_NOTFOUND,
			       "the group has no committed offset for this queue yet");
	if (ask->response->code != RES_SUCCESS ||
	    header_i64(ask->response, "offset", q->offset) != 0)
		return err_set(error, MOSAIC_E_IO, "the broker responded with code %d: %.*s",
			       (int)ask->response->code, SLICE_ARG(ask->response->remark));
	return 0;
}

static int run(struct mosaic_client *c, struct query *q, int32_t code, struct mosaic_error *error)
{
	size_t text_len = strlen(q->queue->topic) + strlen(q->queue->broker) +
			  (q->group ? strlen(q->group) : 0);
	struct broker_request request = {
		.ask = { .code = code, .fill = put_header, .data = q,
			 .room = 6 * HEADER_FIELD_ROOM(20, 20) + 6 * text_len },
		.topic = q->queue->topic, .broker_name = q->queue->broker, .retry = RETRY_ALWAYS,
		.may_use_slave = true, .needs_queues = true,
	};
	return client_ask_broker(c, &request, QUERY_NS, take_offset, error);
}

int32_t mosaic_client_min_offset(struct mosaic_client *client, const struct mosaic_queue *queue,
				 int64_t *offset, struct mosaic_error *error)
{
	struct query q = { .queue = queue, .offset = offset };
	return run(client, &q, REQ_GET_MIN_OFFSET, error);
}

int32_t mosaic_client_max_offset(struct mosaic_client *client, const struct mosaic_queue *queue,
				 int64_t *offset, struct mosaic_error *error)
{
	struct query q = { .queue = queue, .offset = offset };
	return run(client, &q, REQ_GET_MAX_OFFSET, error);
}

int32_t mosaic_client_offset_at(struct mosaic_client *client, const struct mosaic_queue *queue,
				int64_t at_ms, int64_t *offset, struct mosaic_error *error)
{
	struct query q = { .queue = queue, .offset = offset, .at_ms = at_ms };
	return run(client, &q, REQ_SEARCH_OFFSET_BY_TIMESTAMP, error);
}

int32_t mosaic_client_committed(struct mosaic_client *client, const char *group,
				const struct mosaic_queue *queue, int64_t *offset,
				struct mosaic_error *error)
{
	struct query q = { .queue = queue, .offset = offset, .group = group };
	return run(client, &q, REQ_QUERY_CONSUMER_OFFSET, error);
}
