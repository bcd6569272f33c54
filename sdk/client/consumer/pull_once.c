/* A single pull at an offset, for callers that track their own position. */
#include "consumer/member.h"
#include "consumer/pull_request.h"
#include "consumer/received_set.h"
#include "engine/memory.h"
#include "engine/options.h"
#include "engine/sharing.h"
#include "wire/codes.h"
#include <stdlib.h>

#define PULL_NS (10 * SECOND_NS)
#define REQUEST_LEAST 40 /* the size of mosaic_pull_request in its first release */

struct owned_pull_result {
	struct mosaic_pull_result api;
	struct received_set set;
};

struct single_pull {
	struct mosaic_pull_request request;
	struct engine_user *user;
	struct member_sub *sub;
	struct mosaic_pull_result result;
	struct process_queue records;
	struct numbers numbers; /* private, because the caller's thread frees the records */
};

static struct pull_fields fields_of(const struct single_pull *p)
{
	const struct mosaic_pull_request *r = &p->request;
	return (struct pull_fields){ .group = r->group, .broker = r->queue->broker, .sub = p->sub,
				     .queue_id = r->queue->id, .offset = r->offset,
				     .batch = r->batch != 0 ? r->batch : 32 };
}

static void put_header(struct ask *ask, struct header_writer *w)
{
	const struct pull_fields fields = fields_of(ask->data);
	pull_request_put(&fields, w);
}

static int fail_for_memory(struct mosaic_error *error)
{
	return err_set(error, MOSAIC_E_NOMEM, "not enough memory for the pulled messages");
}

static int read_response(struct ask *ask, struct mosaic_error *error)
{
	struct single_pull *p = ask->data;
	struct mosaic_pull_result *r = &p->result;
	const struct header *h = ask->response;
	r->next_offset = p->request.offset;
	(void)header_i64(h, "nextBeginOffset", &r->next_offset);
	(void)header_i64(h, "minOffset", &r->min_offset);
	(void)header_i64(h, "maxOffset", &r->max_offset);
	switch (h->code) {
	case RES_SUCCESS:
		if (process_queue_add(&p->records, ask->answer, p->sub, p->request.offset,
				      &r->next_offset, &p->numbers) < 0)
			return fail_for_memory(error);
		number_add(&ask->engine->numbers.pulled, p->records.n_items);
		r->status = p->records.n_items > 0 ? MOSAIC_PULL_FOUND : MOSAIC_PULL_NO_MATCH;
		return 0;
	case RES_PULL_NOT_FOUND:
		r->status = MOSAIC_PULL_NO_NEW;
		return 0;
	case RES_PULL_RETRY_IMMEDIATELY:
		r->status = MOSAIC_PULL_NO_MATCH;
		return 0;
	case RES_PULL_OFFSET_MOVED:
		r->status = MOSAIC_PULL_OUT_OF_RANGE;
		return 0;
	default:
		return err_set(error, MOSAIC_E_IO, "%s refused the pull with code %d: %.*s",
			       p->request.queue->broker, (int)h->code, SLICE_ARG(h->remark));
	}
}

static int send_request(struct mosaic_client *client, struct single_pull *p,
			struct mosaic_error *error)
{
	const struct mosaic_queue *queue = p->request.queue;
	const struct pull_fields fields = fields_of(p);
	struct broker_request request = {
		.ask = { .code = REQ_PULL_MESSAGE, .fill = put_header, .data = p,
			 .room = pull_request_room(&fields) },
		.topic = queue->topic, .broker_name = queue->broker, .retry = RETRY_ALWAYS,
		.may_use_slave = true, .needs_queues = true, .user = p->user,
	};
	return client_ask_broker(client, &request, PULL_NS, read_response, error);
}

/* Runs on the caller's thread, so that decompression does not delay the client thread. */
static int create_result(struct single_pull *p, struct mosaic_pull_result **out,
			 struct mosaic_error *error)
{
	struct owned_pull_result *r = calloc(1, sizeof(*r));
	if (!r)
		return fail_for_memory(error);
	int rc = p->records.n_items > 0 ? received_set_init(&r->set, p->records.n_items) : 0;
	LIST_FOR(it, &p->records.items) {
		struct message m;
		item_decode(LIST_ENTRY(it, struct item, link), &m);
		if (rc == 0)
			rc = received_set_add(&r->set, &m, p->request.queue->broker);
	}
	if (rc != 0) {
		mosaic_client_pull_free(&r->api);
		return fail_for_memory(error);
	}
	r->api = p->result;
	r->api.messages = r->set.messages;
	r->api.count = r->set.count;
	*out = &r->api;
	return 0;
}

int client_user_pull(struct mosaic_client *client, struct engine_user *user,
		     const struct mosaic_pull_request *request, struct mosaic_pull_result **out,
		     struct mosaic_error *error)
{
	struct single_pull p = { .user = user };
	const struct mosaic_pull_request *r = &p.request;
	int rc = OPTIONS_TAKE(&p.request, request, REQUEST_LEAST, error);
	if (rc != 0)
		return rc;
	if (!r->group || !r->queue || r->offset < 0)
		return err_set(error, MOSAIC_E_INVAL,
			       "a pull requires a group, a queue and an offset of at least 0");
	process_queue_init(&p.records);
	rc = client_check_topic(r->queue->topic, error);
	if (rc == 0)
		rc = memory_check(error);
	if (rc == 0)
		rc = subscription_make(r->queue->topic, MOSAIC_TAGS, r->tags, &p.sub, error);
	if (rc == 0)
		rc = send_request(client, &p, error);
	if (rc == 0)
		rc = create_result(&p, out, error);
	process_queue_restart(&p.records, -1);
	subscription_free(p.sub);
	return rc;
}

int32_t mosaic_client_pull(struct mosaic_client *client, const struct mosaic_pull_request *request,
			   struct mosaic_pull_result **out, struct mosaic_error *error)
{
	return client_user_pull(client, NULL, request, out, error);
}

void mosaic_client_pull_free(struct mosaic_pull_result *result)
{
	if (!result)
		return;
	struct owned_pull_result *r = CONTAINER_OF(result, struct owned_pull_result, api);
	received_set_free(&r->set);
	free(r);
}
