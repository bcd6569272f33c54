/* Taking back a timer message: RECALL_MESSAGE, to the broker that its handle names. */
#include "producer/producer_priv.h"
#include "wire/codes.h"
#include "wire/recall_handle.h"

#define HANDLE_MAX 704

struct recall {
	struct mosaic_producer *producer;
	const char *topic, *handle;
	char broker[128], address[ENGINE_ADDRESS_MAX], message_id[64];
};

static bool read_handle(struct recall *x)
{
	struct buf room = BUF_INIT;
	struct recall_handle h;
	bool is_handle = recall_handle_read(slice_str(x->handle), &room, &h);
	if (is_handle) {
		text_copy(x->broker, sizeof(x->broker), h.broker);
		text_copy(x->message_id, sizeof(x->message_id), h.key);
	}
	buf_free(&room);
	return is_handle;
}

static int take_address(struct route *route, void *data)
{
	struct recall *x = data;
	struct known_broker *b = broker_find(route->engine, x->broker);
	const char *address = b ? broker_address(b, 0) : NULL;
	snprintf(x->address, sizeof(x->address), "%s", address ? address : "");
	return address ? 0 : MOSAIC_E_NOTFOUND;
}

static void put_header(struct ask *a, struct header_writer *w)
{
	const struct recall *x = a->data;
	header_put_str(w, "producerGroup", x->producer->group_name);
	header_put_str(w, "topic", x->topic);
	header_put_str(w, "recallHandle", x->handle);
	header_put_str(w, "bname", x->broker);
}

static int take_answer(struct ask *a, struct mosaic_error *error)
{
	const struct recall *x = a->data;
	const struct header *h = a->response;
	struct mosaic_slice region = header_str(h, "MSG_REGION");
	bool is_recalled = h->code == RES_SUCCESS;
	if (x->producer->sender.tracer && region.len > 0)
		trace_recalled(x->producer->sender.tracer, x->producer->group_name, x->topic,
			       x->message_id, region, is_recalled);
	return is_recalled ? 0 : err_set(error, MOSAIC_E_IO,
					 "%s responded with code %d: %.*s", a->address,
					 (int)h->code, SLICE_ARG(h->remark));
}

int32_t mosaic_producer_recall(struct mosaic_producer *p, const char *topic,
			       const char *recall_handle, struct mosaic_error *error)
{
	struct recall x = { .producer = p, .topic = topic, .handle = recall_handle };
	if (!name_is_valid(topic, TOPIC_MAX) || !recall_handle ||
	    strlen(recall_handle) >= HANDLE_MAX ||
	    !read_handle(&x))
		return err_set(error, MOSAIC_E_INVAL,
			       "the topic is missing, or the recall handle is not that of a timer "
			       "message");
	int rc = client_route(p->client, topic, true, take_address, &x, error);
	if (rc != 0)
		return rc;
	struct ask ask = { .code = REQ_RECALL_MESSAGE, .fill = put_header, .data = &x,
			   .room = 4 * HEADER_FIELD_ROOM(16, 128) +
				   HEADER_FIELD_ROOM(0, strlen(recall_handle)) };
	return client_ask(p->client, &ask, x.address, p->sender.timeout_ns, take_answer, error);
}
