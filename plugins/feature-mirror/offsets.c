/*
 * MOSAIC_COPY_OFFSETS (wire/mirror_fields.h). Unlike an ordinary commit, it depends on the topic's
 * phase, so a mirror that is late cannot move a group that already consumes here.
 */
#include "handlers/answer_when_saved.h"
#include "metadata/attributes.h"
#include "mirror/mirror.h"
#include "wire/codes.h"
#include "wire/mirror_fields.h"

struct copied_offset {
	struct mosaic_slice group;
	int32_t queue_id;
	int64_t offset;
};

/* Takes the first line off the body. Returns false if that line is malformed. */
static bool take_line(struct mosaic_slice *body, const struct topic *topic, struct copied_offset *o)
{
	const uint8_t *end = memchr(body->ptr, '\n', body->len);
	if (!end)
		return false;
	struct mosaic_slice line = slice(body->ptr, (size_t)(end - body->ptr));
	*body = slice(end + 1, body->len - line.len - 1);
	o->group = slice_take_item(&line);
	return num_parse_i32(slice_take_item(&line), &o->queue_id) == 0 &&
	       num_parse_i64(line, &o->offset) == 0 && o->queue_id >= 0 &&
	       o->queue_id < topic_queue_count(topic) && o->offset >= 0;
}

static int64_t end_of(const struct tables *t, const struct topic *topic, int32_t queue_id)
{
	const struct queue *q = log_queue_find(t->log, slice_str(topic->name), queue_id);
	return q ? q->max_offset : 0;
}

static void commit(const struct tables *t, const struct request *req, const struct topic *topic,
		   const struct copied_offset *o)
{
	const struct group *group = groups_find(t->groups, o->group);
	struct mosaic_slice name = slice_str(topic->name);
	int64_t offset = num_min(o->offset, end_of(t, topic, o->queue_id));
	if (!group || !slice_eq(attributes_find(group->extra, ATTRIBUTE_MIRROR_NAME),
				header_str(&req->header, MIRROR_FIELD_NAME)))
		return;
	if (offset != offsets_get(t->offsets, name, o->group, o->queue_id))
		offsets_commit(t->offsets, name, o->group, o->queue_id, offset);
}

static void answer_with_ends(struct mirror *m, const struct request *req, const struct topic *topic)
{
	const struct tables *t = &m->tables;
	struct buf ends = BUF_INIT;
	for (int32_t id = 0; id < topic_queue_count(topic); id++) {
		buf_append_i64(&ends, end_of(t, topic, id));
		buf_append_byte(&ends, ' ');
	}
	(void)offsets_checkpoint(t->offsets);
	document_save_now(t->offsets->document);
	answer_body_when_saved(m->control, &req->ticket, t->offsets->document, buf_slice(&ends));
	buf_free(&ends);
}

void mirror_on_offsets(void *mirror, struct request *req)
{
	struct mirror *m = OBJECT_OF(mirror, mirror, MIRROR_MAGIC);
	bool is_final = slice_is(header_str(&req->header, MIRROR_FIELD_PHASE), MIRROR_PHASE_SEALED);
	const struct topic *topic =
		mirror_open_topic(m, req, is_final ? MIRROR_PHASE_SEALED : MIRROR_PHASE_COPY);
	struct copied_offset o;
	if (!topic)
		return;
	for (struct mosaic_slice body = req->body; body.len > 0;)
		if (req->body.len > MIRROR_BATCH_BYTES_MAX || !take_line(&body, topic, &o)) {
			reply_remark(&req->ticket, RES_INVALID_PARAMETER,
				     "the body must be at most 1 MiB of lines GROUP,QUEUE,OFFSET");
			return;
		}
	for (struct mosaic_slice body = req->body; body.len > 0 && take_line(&body, topic, &o);)
		commit(&m->tables, req, topic, &o);
	if (is_final)
		answer_with_ends(m, req, topic);
	else
		reply_code(&req->ticket, RES_SUCCESS);
}
