#include "ha/state_return.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/num.h"
#include "wire/codes.h"
#include <stdlib.h>

#define ANSWER_NS (3 * SECOND_NS)

struct returned {
	char *group; /* its configuration, when key is NULL */
	char *key;   /* "topic@group" of an offset */
	int32_t queue_id;
	int64_t offset;
};

static void add_returned(struct state_return *r, struct returned item)
{
	if ((r->n & (r->n - 1)) == 0) /* its memory doubles */
		r->items = mem_resize(r->items, (r->n ? 2 * r->n : 1) * sizeof(*r->items));
	r->items[r->n++] = item;
}

static void add_groups(struct state_return *r, const json_t *then, const json_t *now)
{
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&r->tables->groups->table, &pos));) {
		const struct group *group = e->value;
		struct buf text = BUF_INIT;
		struct json_writer w;
		if (json_object_get(then, group->name) || json_object_get(now, group->name))
			continue;
		jw_init(&w, &text);
		group_write(group, &w);
		add_returned(r, (struct returned){ .group = mem_strdup(buf_cstr(&text)) });
		buf_free(&text);
	}
}

/* A queue that was made again since has not come so far: its group would skip what comes there. */
static bool is_of_queue(const struct tables *tables, struct mosaic_slice key, uint32_t queue_id,
			int64_t offset)
{
	const uint8_t *at = memchr(key.ptr, '@', key.len);
	const struct queue *q = log_queue_find(
		tables->log, slice(key.ptr, (size_t)(at - key.ptr)), (int32_t)queue_id);
	return q && offset <= q->max_offset;
}

static void add_offsets(struct state_return *r, const json_t *then, const json_t *now)
{
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&r->tables->offsets->table, &pos));) {
		const struct offset_table *own = e->value;
		const json_t *before = json_object_get(then, own->key);
		const json_t *their = json_object_get(now, own->key);
		for (uint32_t i = 0; i < own->n; i++) {
			char id[12];
			int64_t offset = own->offsets[i];
			id[num_format_i64((uint8_t *)id, i)] = 0;
			if (offset != json_get_i64(before, id, -1) &&
			    offset > json_get_i64(their, id, -1) &&
			    is_of_queue(r->tables, e->key, i, offset))
				add_returned(r, (struct returned){ .key = mem_strdup(own->key),
								   .queue_id = (int32_t)i,
								   .offset = offset });
		}
	}
}

bool state_return_begin(struct state_return *r, const struct tables *tables,
			const struct state_texts *then, const struct state_texts *now)
{
	struct mosaic_error err = ERR_INIT;
	json_t *groups[] = { json_read(then->groups, &err), json_read(now->groups, &err) };
	json_t *offsets[] = { json_read(then->offsets, &err), json_read(now->offsets, &err) };
	r->tables = tables;
	r->n = r->at = r->n_refused = 0;
	if (groups[0] && groups[1])
		add_groups(r, json_object_get(groups[0], "subscriptionGroupTable"),
			   json_object_get(groups[1], "subscriptionGroupTable"));
	if (offsets[0] && offsets[1])
		add_offsets(r, json_object_get(offsets[0], "offsetTable"),
			    json_object_get(offsets[1], "offsetTable"));
	for (int i = 0; i < 2; i++) {
		json_decref(groups[i]);
		json_decref(offsets[i]);
	}
	return r->n > 0;
}

void state_return_end(struct state_return *r)
{
	r->done = NULL;
	call_cancel(&r->call);
	for (uint32_t i = 0; i < r->n; i++) {
		free(r->items[i].group);
		free(r->items[i].key);
	}
	free(r->items);
	r->items = NULL;
	r->n = 0;
}

/* ---- telling ---- */

static void tell_next(struct state_return *r);

static void return_ended(struct state_return *r, int status)
{
	void (*done)(void *ctx, int status) = r->done;
	if (status == 0)
		LOG_INFO(r->tables->host, "state_returned",
			 "entries=%u refused=%u text=\"sent the master the consumer progress that "
			 "was recorded here while it was down\"", r->n, r->n_refused);
	state_return_end(r);
	if (done)
		done(r->ctx, status);
}

static void master_answered(struct call *call)
{
	struct state_return *r = call->data;
	if (call->status != 0) {
		return_ended(r, call->status);
		return;
	}
	r->n_refused += call->response->code != RES_SUCCESS;
	r->at++;
	tell_next(r);
}

static bool put_returned(struct state_return *r, const struct returned *item,
			 struct call_writer *cw)
{
	const char *at = item->key ? strchr(item->key, '@') : NULL;
	uint32_t room = CALL_ROOM + 6 * (uint32_t)(item->key ? strlen(item->key) : 0);
	if (!item->key)
		return call_begin(cw, r->master, REQ_UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, false,
				  CALL_ROOM, (uint32_t)strlen(item->group));
	if (!call_begin(cw, r->master, REQ_UPDATE_CONSUMER_OFFSET, false, room, 0))
		return false;
	char *topic = slice_dup(slice(item->key, (size_t)(at - item->key)));
	header_put_str(&cw->w, "consumerGroup", at + 1);
	header_put_str(&cw->w, "topic", topic);
	header_put_i64(&cw->w, "queueId", item->queue_id);
	header_put_i64(&cw->w, "commitOffset", item->offset);
	free(topic);
	return true;
}

static void tell_next(struct state_return *r)
{
	struct call_writer cw;
	if (r->at == r->n) {
		return_ended(r, 0);
		return;
	}
	const struct returned *item = &r->items[r->at];
	if (!put_returned(r, item, &cw)) {
		return_ended(r, MOSAIC_E_CLOSED);
		return;
	}
	r->call.done = master_answered;
	r->call.data = r;
	call_end(&cw, slice_str(item->group), &r->call, ANSWER_NS);
}

void state_return_run(struct state_return *r, struct peer *master)
{
	r->master = master;
	tell_next(r);
}
