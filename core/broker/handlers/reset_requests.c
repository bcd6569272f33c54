/* 222 INVOKE_BROKER_TO_RESET_OFFSET: a group begins anew at a time, or at an offset. */
#include "base/err.h"
#include "base/mem.h"
#include "handlers/answer_when_saved.h"
#include "handlers/queue_fields.h"
#include "handlers/requests.h"
#include "wire/codes.h"
#include <inttypes.h>
#include <stdlib.h>

/* Queue after queue: the offset for the time, then all of them are set at once, and the answer
 * leaves when a kill does not undo that. */
struct reset {
	struct buf answer;
	struct queue_search search;
	struct control *control;
	struct ticket ticket;
	char *topic, *group;
	int64_t timestamp;
	int32_t first, n, at; /* queue ids first .. first + n */
	int64_t *offsets;
};

static void reset_free(struct reset *r)
{
	ticket_drop(&r->ticket);
	free(r->topic);
	free(r->group);
	free(r->offsets);
	buf_free(&r->answer);
	free(r);
}

static void reset_apply(struct reset *r)
{
	struct json_writer w;
	jw_init(&w, &r->answer);
	jw_object(&w);
	jw_key(&w, "offsetTable");
	jw_object(&w);
	for (int32_t i = 0; i < r->n; i++) {
		offsets_reset(r->control->tables.offsets, slice_str(r->topic), slice_str(r->group),
			      r->first + i, r->offsets[i]);
		write_queue_key(r->control->tables.self->name, r->topic, r->first + i, &w);
		jw_i64(&w, r->offsets[i]);
	}
	jw_object_end(&w);
	jw_object_end(&w);
	LOG_INFO(r->control->tables.host, "offsets_reset",
		 "topic=%s group=%s queues=%d timestamp=%" PRId64, r->topic, r->group, r->n,
		 r->timestamp);
	const struct tables *t = &r->control->tables;
	changes_note(t->changes, (struct table_change){ CHANGE_RESET, slice_str(r->topic),
						  slice_str(r->group), r->n == 1 ? r->first : -1 });
	answer_body_when_saved(r->control, &r->ticket, t->offsets->document, buf_slice(&r->answer));
	reset_free(r);
}

/* One queue cannot be searched: no offset changes. */
static void reset_fail(struct reset *r, int status)
{
	reply_remark(&r->ticket, RES_SYSTEM_ERROR,
		     "no offset was reset: cannot search queue %d of topic %s: %s",
		     r->first + r->at, r->topic, status_text(status));
	reset_free(r);
}

static void reset_run(struct reset *r);

static void reset_searched(struct mosaic_req *req)
{
	struct reset *r = req->data;
	if (req->status != 0) {
		reset_fail(r, req->status);
		return;
	}
	r->offsets[r->at++] = r->search.offset;
	reset_run(r);
}

static void reset_run(struct reset *r)
{
	while (r->at < r->n) {
		struct queue *q = log_queue_find(r->control->tables.log, slice_str(r->topic),
						 r->first + r->at);
		int rc = 0;
		r->search = (struct queue_search){ .req = { .done = reset_searched, .data = r },
						   .timestamp_ms = r->timestamp };
		if (q && r->timestamp < 0)
			r->search.offset = q->visible;
		else if (q)
			rc = queue_search(q, &r->search);
		if (rc == MOSAIC_PENDING)
			return;
		if (rc != 0) {
			reset_fail(r, rc);
			return;
		}
		r->offsets[r->at++] = r->search.offset;
	}
	reset_apply(r);
}

/* One queue and a given offset. */
static void reset_to_offset(struct reset *r, int64_t offset)
{
	const struct queue *q =
		log_queue_find(r->control->tables.log, slice_str(r->topic), r->first);
	int64_t min = q ? q->min_offset : 0, max = q ? q->visible : 0;
	if (offset >= min && offset <= max + 1) {
		r->offsets[0] = offset;
		reset_apply(r);
		return;
	}
	reply_remark(&r->ticket, RES_SYSTEM_ERROR,
		     "Target offset %" PRId64 " not in consume queue range [%" PRId64 "-%" PRId64
		     "]", offset, min, max);
	reset_free(r);
}

void admin_on_reset_offset(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	const struct mosaic_slice *name = header_find(&req->header, "topic");
	const struct mosaic_slice *group = header_find(&req->header, "group");
	const struct topic *topic = name ? topics_find(c->tables.topics, *name) : NULL;
	int64_t timestamp, offset = -1;
	int32_t queue_id = -1;
	struct reset *r;
	if (!name || !group || header_i64(&req->header, "timestamp", &timestamp) != 0) {
		reply_missing(&req->ticket, !name ? "topic" : !group ? "group" : "timestamp");
		return;
	}
	if (!topic) {
		reply_remark(&req->ticket, RES_TOPIC_NOT_EXIST, "Topic %.*s does not exist",
			     SLICE_ARG(*name));
		return;
	}
	if (!groups_find(c->tables.groups, *group)) {
		reply_remark(&req->ticket, RES_SUBSCRIPTION_GROUP_NOT_EXIST,
			     "Group %.*s does not exist", SLICE_ARG(*group));
		return;
	}
	if (answer_if_changes_full(c, req))
		return;
	if (header_i32(&req->header, "queueId", &queue_id) != 0)
		queue_id = -1;
	if (header_i64(&req->header, "offset", &offset) != 0)
		offset = -1;
	if (queue_id >= topic->write_queues || (queue_id < 0 && topic->write_queues == 0)) {
		reply_remark(&req->ticket, RES_SYSTEM_ERROR, "No queues to reset.");
		return;
	}
	r = mem_alloc(sizeof(*r));
	r->control = c;
	r->ticket = ticket_keep(&req->ticket);
	r->topic = slice_dup(*name);
	r->group = slice_dup(*group);
	r->timestamp = timestamp;
	r->first = queue_id < 0 ? 0 : queue_id;
	r->n = queue_id < 0 ? topic->write_queues : 1;
	r->offsets = mem_alloc((size_t)r->n * sizeof(r->offsets[0]));
	if (queue_id >= 0 && offset != -1)
		reset_to_offset(r, offset);
	else
		reset_run(r);
}
