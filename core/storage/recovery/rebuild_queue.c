#include "recovery/recovery_priv.h"
#include "base/ask_store.h"

#include "base/mem.h"
#include <inttypes.h>

/* Units per window: one page's worth. */
#define WINDOW_UNITS 200

static struct log_topic find_topic(const struct recovery *r, struct mosaic_slice name)
{
	return r->parts.find_topic ? r->parts.find_topic(r->parts.topics, name)
				   : (struct log_topic){ .is = TOPIC_KNOWN };
}

static struct queue_recovery *rebuild_of(struct recovery *r, struct queue *q)
{
	if (!q->recovery) {
		q->recovery = mem_alloc(sizeof(*q->recovery));
		q->recovery->topic = find_topic(r, queue_topic(q));
		cursor_init(&q->recovery->units, r->ops, recovery_resume, r);
	}
	return q->recovery;
}

void rebuild_look(struct recovery *r, struct queue *q)
{
	struct queue_recovery *qr = rebuild_of(r, q);
	struct mosaic_stream_info info;
	r->ops->stream_info(q->stream, &info);
	cursor_drop(&qr->units);
	qr->begin = (int64_t)(info.begin / QUEUE_UNIT_BYTES);
	qr->end = (int64_t)(info.end / QUEUE_UNIT_BYTES);
	qr->segment_units = (int64_t)(info.segment_bytes / QUEUE_UNIT_BYTES);
}

int rebuild_unit_at(struct queue *q, int64_t index, struct queue_unit *unit)
{
	const uint8_t *bytes;
	uint32_t len;
	int rc = cursor_get(&q->recovery->units, q->stream, (uint64_t)index * QUEUE_UNIT_BYTES,
			    QUEUE_UNIT_BYTES, WINDOW_UNITS * QUEUE_UNIT_BYTES, &bytes, &len);
	if (rc != 0)
		return rc;
	if (len < QUEUE_UNIT_BYTES)
		return MOSAIC_E_CORRUPT;
	queue_unit_decode(bytes, unit);
	return 0;
}

int rebuild_first_unit(struct queue *q, struct queue_unit *unit)
{
	const struct queue_recovery *qr = q->recovery;
	*unit = (struct queue_unit){ 0, QUEUE_FILLER_SIZE, 0 };
	/* In the middle of a file: filler comes before it, nothing was there. */
	bool is_cut = qr->begin > 0 && qr->begin < qr->end && qr->begin % qr->segment_units == 0;
	return is_cut ? rebuild_unit_at(q, qr->begin, unit) : 0;
}

bool rebuild_counts(struct recovery *r, const struct queue *q, const struct message *m)
{
	struct log_topic topic = q && q->recovery ? q->recovery->topic : find_topic(r, m->topic);
	uint64_t at = (uint64_t)m->phys_offset, resume = r->checkpoint->resume;
	if (at < topic.begin)
		return false;
	bool may_be_new = !r->found.was_clean && at >= topic.new_from &&
			  (resume == UINT64_MAX || at > resume);
	bool counts = topic.is == TOPIC_KNOWN ||
		      (topic.is == TOPIC_UNKNOWN &&
		       (may_be_new || map_get(&r->found.with_queues, m->topic)));
	r->units.n_ignored += !counts;
	return counts;
}

int rebuild_find_unit(struct recovery *r, const struct message *m, uint32_t len, bool *is_there)
{
	struct queue *q = queues_find(r->queues, m->topic, m->queue_id);
	struct queue_unit unit;
	*is_there = !rebuild_counts(r, q, m); /* its unit went with its topic, as it should */
	if (*is_there || !q)
		return 0;
	if (!q->recovery)
		rebuild_look(r, q);
	if (m->queue_offset < q->recovery->begin || m->queue_offset >= q->recovery->end)
		return 0;
	int rc = rebuild_unit_at(q, m->queue_offset, &unit);
	*is_there = rc == 0 && unit.phys_offset == (uint64_t)m->phys_offset && unit.size == len;
	return rc;
}

bool rebuild_is_of(const uint8_t *p, const struct queue *q, int64_t index,
			 const struct queue_unit *unit)
{
	bool is_own = get_be32(p + RECORD_AT_QUEUE_ID) == (uint32_t)q->queue_id &&
		      get_be64(p + RECORD_AT_QUEUE_OFFSET) == (uint64_t)index;
	return (is_own || is_light_queue(queue_topic(q))) && get_be32(p) == unit->size &&
	       get_be64(p + RECORD_AT_PHYS_OFFSET) == unit->phys_offset;
}

int rebuild_check_lost(struct recovery *r, uint64_t phys_offset, bool *is_lost)
{
	uint64_t segment = r->info.segment_bytes;
	const uint8_t *p;
	uint32_t len;
	int rc = cursor_get(&r->peek, r->log->stream, phys_offset / segment * segment,
			    RECORD_BLANK_BYTES, RECORD_BLANK_BYTES, &p, &len);
	*is_lost = rc == 0 && len >= RECORD_BLANK_BYTES && get_be32(p) == segment &&
		   get_be32(p + RECORD_AT_MAGIC) == RECORD_MAGIC_BLANK;
	return rc;
}

void rebuild_cut(struct recovery *r, struct queue *q, int64_t index)
{
	struct queue_recovery *qr = q->recovery;
	LOG_WARN(r->log->host, "queue_cut",
		 "topic=%s queue=%d units=%" PRId64 " to=%" PRId64 " text=\"the last entries of "
		 "this consume queue do not match the commit log, so the broker removes the "
		 "entries from queue offset 'to' onward. This is normal after a crash\"",
		 q->topic, q->queue_id, qr->end, index);
	cursor_drop(&qr->units);
	qr->end = index;
	int rc = ask_truncate(r->ops, q->stream, (uint64_t)index * QUEUE_UNIT_BYTES,
			      recovery_wait(r));
	recovery_waits(r, rc, "cannot truncate a consume queue");
}

void rebuild_start_over(struct recovery *r, struct queue *q)
{
	q->recovery->is_back = q->recovery->is_old = false;
	q->recovery->fill_to = 0;
	q->max_phys = 0;
	cursor_drop(&q->recovery->units);
	struct mosaic_stream *old = q->stream;
	q->stream = NULL;
	int rc = ask_drop(r->ops, old, recovery_wait(r));
	recovery_waits(r, rc, "cannot remove a consume queue");
}

bool rebuild_reopen(struct recovery *r, struct queue *q)
{
	struct mosaic_stream_name name = { MOSAIC_CONSUME_QUEUE, q->queue_id, q->topic };
	int rc = r->ops->stream_open(r->log->store, &name, &q->stream);
	if (!recovery_has(r, rc, "cannot open a consume queue"))
		return false;
	q->max_offset = 0;
	rebuild_look(r, q);
	return true;
}
