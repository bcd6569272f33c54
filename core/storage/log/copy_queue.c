#include "log/copy_queue.h"

#include "log/deletions.h"
#include "log/log_priv.h"
#include <inttypes.h>

/* Most fillers in the middle of a queue: one file of it, as for a recovery. */
#define FILL_MAX 300000

/* The first record of a queue need not be the first that it ever had. Until its units have come to
 * min_offset they stand for nothing. */
static int begin_queue(struct log *log, struct queue *q, int64_t index)
{
	int64_t file = index - index % q->segment_units;
	if (file > 0) {
		uint64_t at = (uint64_t)file * QUEUE_UNIT_BYTES;
		int rc = log->bytes.ops->start_at(q->stream, at);
		if (rc != 0)
			return rc;
	}
	q->visible = q->max_offset = file;
	q->min_offset = index;
	log->queues.n_units += (uint64_t)file;
	log->queues.n_trimmed += (uint64_t)file;
	return 0;
}

static int fill_gap(struct log *log, struct queue *q, int64_t index)
{
	static const struct queue_unit filler = { 0, QUEUE_FILLER_SIZE, 0 };
	struct mosaic_span room;
	int rc = q->visible == 0 ? begin_queue(log, q, index) : 0;
	while (rc == 0 && q->visible < index) {
		rc = queue_reserve(q, &room);
		if (rc != 0)
			break;
		queue_write(q, &room, &filler);
		q->max_offset = ++q->visible;
		log->queues.n_units++;
	}
	return rc;
}

static bool index_fits(const struct queue *q, int64_t index)
{
	int64_t most = q->visible + FILL_MAX;
	if (q->visible == 0)
		most = INT64_MAX / QUEUE_UNIT_BYTES;
	else if (q->visible < q->min_offset)
		most = q->min_offset;
	return index >= q->visible && index <= most;
}

static bool is_deleted(const struct log *log, const struct message *m)
{
	struct log_topic topic = { TOPIC_KNOWN, 0 };
	if (log->owner.find_topic)
		topic = log->owner.find_topic(log->owner.ctx, m->topic);
	return topic.is == TOPIC_ELSEWHERE || (uint64_t)m->phys_offset < topic.begin;
}

/* The first offset once more: the master has deleted the topic in between. Its other queues stay
 * until they have theirs, or the master says where the topic begins: nothing in the log does. */
static void drop_old(struct log *log, struct queue *q)
{
	if (log->owner.dropped)
		log->owner.dropped(log->owner.ctx, q);
	queues_drop_one(&log->queues, q);
	checkpoint_hurry(&log->checkpoint);
}

void log_drop_deleted(struct log *log, const struct deletions *deletions)
{
	struct queue *q;
	for (uint32_t pos = 0; (q = queues_next(&log->queues, &pos));) {
		uint32_t n = map_count(&log->queues.table);
		if (q->visible == 0 || q->max_phys == 0 ||
		    q->max_phys > deletions_topic_begin(deletions, queue_topic(q)))
			continue;
		drop_old(log, q);
		if (map_count(&log->queues.table) >= n)
			pos = 0; /* held pulls have made it again: others may have moved */
	}
}

int copy_queue(struct reveal *reveal, const struct message *m, struct queue **queue)
{
	struct log *log = CONTAINER_OF(reveal, struct log, reveal);
	struct queue *q = queues_find(&log->queues, m->topic, m->queue_id);
	bool has_unit = record_has_unit(m->sys_flag);
	*queue = NULL;
	log->bytes.last_store_ms = m->store_ms;
	if (q && has_unit && m->queue_offset == 0 && q->visible > 0) {
		drop_old(log, q);
		q = queues_find(&log->queues, m->topic,
				m->queue_id); /* held pulls may have made it */
	}
	if ((!q || q->visible == 0) && is_deleted(log, m))
		return 0;
	if (!q)
		q = queues_get(&log->queues, m->topic, m->queue_id);
	if (!q || !has_unit) {
		*queue = q;
		return 0;
	}
	if (!index_fits(q, m->queue_offset)) {
		LOG_WARN(log->host, "record_without_unit",
			 "topic=%s queue=%d offset=%" PRId64 " next=%" PRId64 " at=%" PRId64,
			 q->topic, q->queue_id, m->queue_offset, q->visible, m->phys_offset);
		return 0;
	}
	int rc = m->queue_offset > q->visible ? fill_gap(log, q, m->queue_offset) : 0;
	if (rc != 0)
		return rc;
	q->max_offset = m->queue_offset + 1;
	*queue = q;
	return 0;
}
