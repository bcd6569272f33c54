/* Timers of a slave that stands in for its master, and how the master hears of what they did. */
#include "timer/timers_priv.h"

#define MEMBER "timersForwarded"

/* ---- the cursor ---- */

void forwarded_write(const struct forwarded *f, struct json_writer *w)
{
	if (f->end == 0)
		return;
	jw_key(w, MEMBER);
	jw_object(w);
	jw_put_i64(w, "begin", (int64_t)f->begin);
	jw_put_i64(w, "end", (int64_t)f->end);
	jw_put_i64(w, "epoch", f->epoch);
	jw_put_i64(w, "offset", (int64_t)f->offset);
	jw_put_i64(w, "slotMs", f->slot_ms);
	jw_object_end(w);
}

struct forwarded forwarded_read(const json_t *object)
{
	const json_t *f = json_object_get(object, MEMBER);
	return (struct forwarded){ .slot_ms = json_get_i64(f, "slotMs", 0),
				   .offset = (uint64_t)json_get_i64(f, "offset", 0),
				   .begin = (uint64_t)json_get_i64(f, "begin", 0),
				   .end = (uint64_t)json_get_i64(f, "end", 0),
				   .epoch = (uint32_t)json_get_i64(f, "epoch", 0) };
}

static bool is_behind(int64_t slot_ms, uint64_t offset, const struct forwarded *f)
{
	return slot_ms != f->slot_ms ? slot_ms > f->slot_ms : offset > f->offset;
}

bool forwarded_is_newer(const struct forwarded *a, const struct forwarded *b)
{
	return a->end != b->end ? a->end > b->end : is_behind(a->slot_ms, a->offset, b);
}

void timers_were_forwarded(struct timers *t, const struct forwarded *f)
{
	t->forwarded = *f;
}

bool timers_was_forwarded(const struct timers *t, const struct message *m, int64_t slot_ms)
{
	const struct forwarded *f = &t->forwarded;
	uint64_t offset = (uint64_t)m->phys_offset;
	return offset < f->end && offset >= f->begin && !is_behind(slot_ms, offset, f);
}

/* ---- at the slave ---- */

void timers_forward(struct timers *t, timers_forward_fn *forward, void *ctx)
{
	t->forward = forward;
	t->forward_ctx = ctx;
	t->is_sending = false;
	t->sent.phys_offset = -1;
	window_stand_in(t->window, forward != NULL);
}

int timers_send_away(struct timers *t, const struct message *m, int64_t slot_ms)
{
	struct message *sent = &t->sent;
	if (t->is_sending)
		return MOSAIC_PENDING;
	if (sent->phys_offset == m->phys_offset)
		return 0;
	buf_clear(&t->sent_bytes);
	buf_append_slice(&t->sent_bytes, m->props);
	buf_append_slice(&t->sent_bytes, m->body);
	*sent = *m;
	sent->props.ptr = t->sent_bytes.data;
	sent->body.ptr = t->sent_bytes.data + m->props.len;
	sent->topic = props_find(sent->props, PROP_REAL_TOPIC);
	(void)num_parse_i32(props_find(sent->props, PROP_REAL_QUEUE_ID), &sent->queue_id);
	t->is_sending = true;
	t->forward(t->forward_ctx, sent, slot_ms);
	return MOSAIC_PENDING;
}

void timers_forward_next(struct timers *t)
{
	t->is_sending = false;
	window_run(t->window);
}
