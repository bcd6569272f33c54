/* Offsets of one group beside those of others: 308 compares them, 314 copies them. */
#include "base/mem.h"
#include "handlers/answer_when_saved.h"
#include "handlers/requests.h"
#include "metadata/names.h"
#include "wire/codes.h"
#include <stdlib.h>

/* ---- 308 QUERY_CORRECTION_OFFSET ---- */

/* Of each queue, the lowest offset of a group that still has its message. */
struct lowest {
	const struct tables *tables;
	struct mosaic_slice topic;
	struct map left_out; /* groups: a set */
	int32_t n_queues;
	int64_t *offsets; /* -1: none */
};

static void take_group(void *lowest, struct mosaic_slice group)
{
	struct lowest *l = lowest;
	if (map_get(&l->left_out, group))
		return;
	for (int32_t id = 0; id < l->n_queues; id++) {
		const struct queue *q = log_queue_find(l->tables->log, l->topic, id);
		int64_t offset = offsets_get(l->tables->offsets, l->topic, group, id);
		bool is_lower = l->offsets[id] < 0 || offset < l->offsets[id];
		if (is_lower && offset >= (q ? q->min_offset : 0))
			l->offsets[id] = offset;
	}
}

/* Where the group that is compared is behind even that, the answer is the largest number. */
static void write_corrections(const struct lowest *l, struct mosaic_slice group, struct buf *out)
{
	struct json_writer w;
	jw_init(&w, out);
	jw_object(&w);
	jw_key(&w, "correctionOffsets");
	jw_object(&w);
	for (int32_t id = 0; id < l->n_queues; id++) {
		int64_t own = offsets_get(l->tables->offsets, l->topic, group, id);
		if (l->offsets[id] < 0)
			continue;
		jw_key_int(&w, id);
		jw_i64(&w, own >= 0 && own < l->offsets[id] ? INT64_MAX : l->offsets[id]);
	}
	jw_object_end(&w);
	jw_object_end(&w);
}

/* Apache's broker deletes the offsets of filterGroups on the way. Here they only do not count. */
void offset_on_compare(void *control, struct request *req)
{
	const struct tables *t = &OBJECT_OF(control, control, CONTROL_MAGIC)->tables;
	struct mosaic_slice group = header_str(&req->header, "compareGroup");
	struct mosaic_slice list = header_str(&req->header, "filterGroups");
	struct lowest l = { t, header_str(&req->header, "topic"), .left_out = MAP_INIT };
	struct buf body = BUF_INIT;
	if (!group.ptr || !l.topic.ptr) {
		reply_missing(&req->ticket, group.ptr ? "topic" : "compareGroup");
		return;
	}
	while (list.len > 0) {
		struct mosaic_slice name = slice_take_item(&list);
		if (groups_find(t->groups, name))
			map_put(&l.left_out, name, &l);
	}
	const struct topic *topic = topics_find(t->topics, l.topic);
	l.n_queues = topic ? topic_queue_count(topic) : 0;
	l.offsets = mem_alloc(((size_t)l.n_queues + 1) * sizeof(*l.offsets));
	for (int32_t id = 0; id < l.n_queues; id++)
		l.offsets[id] = -1;
	offsets_each_group(t->offsets, l.topic, take_group, &l);
	write_corrections(&l, group, &body);
	reply_body(&req->ticket, RES_SUCCESS, buf_slice(&body));
	buf_free(&body);
	map_free(&l.left_out);
	free(l.offsets);
}

/* ---- 314 CLONE_GROUP_OFFSET ---- */

static void copy_topic(const struct tables *t, const struct topic *topic, struct mosaic_slice from,
		       struct mosaic_slice to)
{
	struct mosaic_slice name = slice(topic->name, topic->name_len);
	bool any = false;
	for (int32_t id = 0; id < topic_queue_count(topic); id++) {
		int64_t offset = offsets_get(t->offsets, name, from, id);
		if (offset >= 0)
			offsets_commit(t->offsets, name, to, id, offset);
		any |= offset >= 0;
	}
	if (any)
		changes_note(t->changes, (struct table_change){ CHANGE_CLONE, name, to, -1 });
}

/* Without a topic: of all. Unless "offline", only of those that the group's members read now. */
void offset_on_copy(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	const struct header *h = &req->header;
	struct mosaic_slice from = header_str(h, "srcGroup"), to = header_str(h, "destGroup");
	struct mosaic_slice only = header_str(h, "topic");
	struct map_entry *e;
	if (from.len == 0 || to.len == 0 || to.len > GROUP_NAME_MAX || !name_is_legal(to)) {
		reply_missing(&req->ticket, from.len == 0 ? "srcGroup" : "destGroup");
		return;
	}
	if (answer_if_changes_full(c, req))
		return;
	bool is_offline = header_bool(h, "offline", false);
	const struct consumer_group *members = clients_consumers(c->tables.clients, from);
	for (uint32_t pos = 0; (e = map_next(&c->tables.topics->table, &pos));)
		if ((only.len == 0 || slice_eq(only, e->key)) &&
		    (is_offline || !members || consumer_group_subscription(members, e->key)))
			copy_topic(&c->tables, e->value, from, to);
	answer_when_saved(c, req, c->tables.offsets->document);
}
