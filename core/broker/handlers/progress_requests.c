/*
 * Answers about the progress of topics and groups that must look at records or search queues first:
 * 202 GET_TOPIC_STATS_INFO, 303 QUERY_CONSUME_TIME_SPAN, 208 GET_CONSUME_STATS and
 * 317 GET_BROKER_CONSUME_STATS.
 */
#include "base/err.h"
#include "base/mem.h"
#include "handlers/control.h"
#include "handlers/message_times.h"
#include "handlers/queue_fields.h"
#include "handlers/requests.h"
#include "wire/codes.h"
#include "wire/json.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define QUEUES_MAX 80000 /* in one answer: about as many as a frame holds */

static void put_double(struct json_writer *w, const char *name, double value)
{
	char text[64];
	snprintf(text, sizeof(text), "%.4f", value);
	jw_key(w, name);
	jw_raw(w, slice_str(text));
}

/* A group that reads a topic; its queues are the items first .. end of the times. */
struct topic_reader {
	char *group;
	uint32_t first, end;
	double tps;
};

/* One answer under way: the times of some messages of each queue. */
struct progress_job {
	struct message_times times;
	struct control *control;
	struct ticket ticket;
	struct topic_reader *readers; /* 208, 317 */
	uint32_t n_readers, cap_readers;
	int64_t n_unread, n_in_flight; /* of the readers that are written */
	double tps;
};

static struct progress_job *progress_create(struct control *c, const struct request *req,
					void (*done)(struct message_times *t))
{
	struct progress_job *p = mem_alloc(sizeof(*p));
	p->control = c;
	p->ticket = ticket_keep(&req->ticket);
	p->times.done = done;
	p->times.data = p;
	return p;
}

static void progress_free(struct progress_job *p)
{
	message_times_free(&p->times);
	ticket_drop(&p->ticket);
	for (uint32_t i = 0; i < p->n_readers; i++)
		free(p->readers[i].group);
	free(p->readers);
	free(p);
}

static void progress_answer(struct progress_job *p, struct buf *body)
{
	reply_body(&p->ticket, RES_SUCCESS, buf_slice(body));
	buf_free(body);
	progress_free(p);
}

/* NULL: the request names none that is there, and that was answered. */
static const struct topic *topic_asked(const struct control *c, const struct request *req)
{
	const struct mosaic_slice *name = header_find(&req->header, "topic");
	const struct topic *topic = name ? topics_find(c->tables.topics, *name) : NULL;
	if (!name)
		reply_missing(&req->ticket, "topic");
	else if (!topic)
		reply_remark(&req->ticket, RES_TOPIC_NOT_EXIST, "topic[%.*s] not exist",
			     SLICE_ARG(*name));
	return topic;
}

static const struct queue *queue_at(const struct progress_job *p, const struct message_time *item)
{
	return log_queue_find(p->control->tables.log, slice_str(item->topic), item->queue_id);
}

/* ---- 202 ---- */

static void topic_stats_read(struct message_times *t)
{
	struct progress_job *p = t->data;
	struct buf body = BUF_INIT;
	struct json_writer w;
	jw_init(&w, &body);
	jw_object(&w);
	jw_key(&w, "offsetTable");
	jw_object(&w);
	for (uint32_t i = 0; i < t->n; i++) {
		const struct queue *q = queue_at(p, &t->items[i]);
		write_queue_key(p->control->tables.self->name, t->items[i].topic,
				t->items[i].queue_id, &w);
		jw_object(&w);
		jw_put_i64(&w, "lastUpdateTimestamp", t->items[i].ms < 0 ? 0 : t->items[i].ms);
		jw_put_i64(&w, "maxOffset", q ? q->visible : 0);
		jw_put_i64(&w, "minOffset", q ? q->min_offset : 0);
		jw_object_end(&w);
	}
	jw_object_end(&w);
	put_double(&w, "topicPutTps", p->tps);
	jw_object_end(&w);
	progress_answer(p, &body);
}

void admin_on_topic_stats(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	const struct topic *topic = topic_asked(c, req);
	if (!topic)
		return;
	struct mosaic_slice name = slice(topic->name, topic->name_len);
	struct progress_job *p = progress_create(c, req, topic_stats_read);
	p->tps = stats_item_tps(c->tables.stats, stats_topic_puts(c->tables.stats, name));
	/* Apache's broker lists the queues that can be written and those that can be read. */
	for (int32_t i = 0; i < topic_queue_count(topic); i++) {
		const struct queue *q = log_queue_find(c->tables.log, name, i);
		message_times_add(&p->times, name, i, q ? q->visible - 1 : -1);
	}
	message_times_read(&p->times, c->tables.log);
}

/* ---- 303 ---- */

/* The messages of one queue whose times are read. */
enum { SPAN_OLDEST, SPAN_NEWEST, SPAN_CONSUMED, SPAN_NEXT, SPAN_TIMES };

static void time_spans_read(struct message_times *t)
{
	struct progress_job *p = t->data;
	const struct tables *tables = &p->control->tables;
	int64_t now_ms = (int64_t)host_wall_ms(tables->host);
	struct buf body = BUF_INIT;
	struct json_writer w;
	jw_init(&w, &body);
	jw_object(&w);
	jw_key(&w, "consumeTimeSpanSet");
	jw_array(&w);
	for (uint32_t i = 0; i < t->n; i += SPAN_TIMES) {
		const struct message_time *span = &t->items[i];
		int64_t next_ms = span[SPAN_NEXT].ms;
		jw_object(&w);
		jw_put_i64(&w, "consumeTimeStamp", span[SPAN_CONSUMED].ms);
		jw_put_i64(&w, "delayTime", next_ms < 0 || next_ms > now_ms ? 0 : now_ms - next_ms);
		jw_put_i64(&w, "maxTimeStamp", span[SPAN_NEWEST].ms);
		jw_key(&w, "messageQueue");
		write_queue(tables->self->name, span->topic, span->queue_id, &w);
		jw_put_i64(&w, "minTimeStamp", span[SPAN_OLDEST].ms);
		jw_object_end(&w);
	}
	jw_array_end(&w);
	jw_object_end(&w);
	progress_answer(p, &body);
}

void admin_on_time_spans(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	const struct mosaic_slice *group = header_find(&req->header, "group");
	if (!group) {
		reply_missing(&req->ticket, "group");
		return;
	}
	const struct topic *topic = topic_asked(c, req);
	if (!topic)
		return;
	struct mosaic_slice name = slice(topic->name, topic->name_len);
	struct progress_job *p = progress_create(c, req, time_spans_read);
	for (int32_t i = 0; i < topic_queue_count(topic); i++) {
		const struct queue *q = log_queue_find(c->tables.log, name, i);
		int64_t oldest = q ? q->min_offset : 0;
		int64_t next = offsets_get(c->tables.offsets, name, *group, i);
		const int64_t offsets[SPAN_TIMES] = {
			[SPAN_OLDEST] = oldest,
			[SPAN_NEWEST] = q ? q->visible - 1 : -1,
			[SPAN_CONSUMED] = next > oldest ? next - 1 : oldest,
			[SPAN_NEXT] = next > oldest ? next : oldest,
		};
		for (size_t k = 0; k < SPAN_TIMES; k++)
			message_times_add(&p->times, name, i, offsets[k]);
	}
	message_times_read(&p->times, c->tables.log);
}

/* ---- 208, 317 ---- */

static void add_reader(struct progress_job *p, struct mosaic_slice name, struct mosaic_slice group)
{
	struct control *c = p->control;
	const struct topic *topic = topics_find(c->tables.topics, name);
	const struct consumer_group *online = clients_consumers(c->tables.clients, group);
	if (!topic || p->times.n > QUEUES_MAX)
		return;
	/* A group that is here now and does not subscribe any more has no progress there. */
	if (online && map_count(&online->subscriptions) > 0 &&
	    !consumer_group_subscription(online, name))
		return;
	if (p->n_readers == p->cap_readers) {
		p->cap_readers = p->cap_readers ? 2 * p->cap_readers : 4;
		p->readers = mem_resize(p->readers, p->cap_readers * sizeof(p->readers[0]));
	}
	struct topic_reader *r = &p->readers[p->n_readers++];
	r->group = slice_dup(group);
	r->first = p->times.n;
	for (int32_t i = 0; i < topic->read_queues; i++) {
		const struct queue *q = log_queue_find(c->tables.log, name, i);
		int64_t offset = offsets_get(c->tables.offsets, name, group, i);
		if (offset < 0) /* nothing committed: all that the queue has is unread */
			offset = q && q->min_offset > 0 ? q->min_offset : 0;
		message_times_add(&p->times, name, i, offset - 1);
	}
	r->end = p->times.n;
	r->tps = stats_item_tps(c->tables.stats, stats_group_gets(c->tables.stats, name, group));
}

static void read_readers(struct progress_job *p)
{
	if (p->times.n <= QUEUES_MAX) {
		message_times_read(&p->times, p->control->tables.log);
		return;
	}
	reply_remark(&p->ticket, RES_SYSTEM_ERROR,
		     "the response would exceed %d queues: query one group and topic at a time",
		     QUEUES_MAX);
	progress_free(p);
}

static void write_offsets(struct progress_job *p, const struct topic_reader *r,
			  struct json_writer *w)
{
	const struct tables *tables = &p->control->tables;
	for (uint32_t i = r->first; i < r->end; i++) {
		const struct message_time *item = &p->times.items[i];
		const struct queue *q = queue_at(p, item);
		int64_t end = q ? q->visible : 0, consumed = item->index + 1;
		int64_t pulled = offsets_get_pulled(tables->offsets, slice_str(item->topic),
						    slice_str(r->group), item->queue_id);
		/* Their difference is shown as "in flight": never negative. */
		pulled = pulled < consumed ? consumed : pulled;
		write_queue_key(tables->self->name, item->topic, item->queue_id, w);
		jw_object(w);
		jw_put_i64(w, "brokerOffset", end);
		jw_put_i64(w, "consumerOffset", consumed);
		jw_put_i64(w, "lastTimestamp", item->ms < 0 ? 0 : item->ms);
		jw_put_i64(w, "pullOffset", pulled);
		jw_object_end(w);
		if (consumed < end) {
			p->n_unread += end - consumed;
			p->n_in_flight += (pulled < end ? pulled : end) - consumed;
		}
	}
}

/* One ConsumeStats of the readers first .. end. */
static void write_consume_stats(struct progress_job *p, uint32_t first, uint32_t end,
				struct json_writer *w)
{
	double tps = 0;
	for (uint32_t i = first; i < end; i++)
		tps += p->readers[i].tps;
	jw_object(w);
	put_double(w, "consumeTps", tps);
	jw_key(w, "offsetTable");
	jw_object(w);
	for (uint32_t i = first; i < end; i++)
		write_offsets(p, &p->readers[i], w);
	jw_object_end(w);
	jw_object_end(w);
}

static void consume_stats_read(struct message_times *t)
{
	struct progress_job *p = t->data;
	struct buf body = BUF_INIT;
	struct json_writer w;
	jw_init(&w, &body);
	write_consume_stats(p, 0, p->n_readers, &w);
	progress_answer(p, &body);
}

void admin_on_consume_stats(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	const struct mosaic_slice *group = header_find(&req->header, "consumerGroup");
	struct mosaic_slice topic = header_str(&req->header, "topic"), of;
	struct mosaic_slice list = header_str(&req->header, "topicList");
	if (!group) {
		reply_missing(&req->ticket, "consumerGroup");
		return;
	}
	struct progress_job *p = progress_create(c, req, consume_stats_read);
	if (topic.len > 0) {
		add_reader(p, topic, *group);
	} else if (list.len > 0) {
		while (list.len > 0) {
			const uint8_t *end = memchr(list.ptr, ';', list.len);
			size_t len = end ? (size_t)(end - list.ptr) : list.len;
			if (len > 0)
				add_reader(p, slice(list.ptr, len), *group);
			len += end != NULL;
			list = slice(list.ptr + len, list.len - len);
		}
	} else {
		for (uint32_t pos = 0; offsets_next(c->tables.offsets, &pos, &topic, &of);)
			if (slice_eq(of, *group))
				add_reader(p, topic, of);
	}
	read_readers(p);
}

/* A group with several topics is in the list once for each: tools walk through all of it. */
static void all_consume_stats_read(struct message_times *t)
{
	struct progress_job *p = t->data;
	struct buf body = BUF_INIT;
	struct json_writer w;
	jw_init(&w, &body);
	jw_object(&w);
	jw_put_cstr(&w, "brokerAddr", p->control->tables.self->address);
	jw_key(&w, "consumeStatsList");
	jw_array(&w);
	for (uint32_t i = 0; i < p->n_readers; i++) {
		jw_object(&w);
		jw_key(&w, p->readers[i].group);
		jw_array(&w);
		write_consume_stats(p, i, i + 1, &w);
		jw_array_end(&w);
		jw_object_end(&w);
	}
	jw_array_end(&w);
	jw_put_i64(&w, "totalDiff", p->n_unread);
	jw_put_i64(&w, "totalInflightDiff", p->n_in_flight);
	jw_object_end(&w);
	progress_answer(p, &body);
}

void admin_on_all_consume_stats(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	bool only_ordered = header_bool(&req->header, "isOrder", false);
	struct progress_job *p = progress_create(c, req, all_consume_stats_read);
	struct mosaic_slice name, group;
	for (uint32_t pos = 0; offsets_next(c->tables.offsets, &pos, &name, &group);) {
		const struct topic *topic = topics_find(c->tables.topics, name);
		if (topic && (topic->order || !only_ordered) &&
		    groups_find(c->tables.groups, group))
			add_reader(p, name, group);
	}
	read_readers(p);
}
