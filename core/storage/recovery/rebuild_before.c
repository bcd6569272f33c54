/*
 * The queues before the scan: how many units of each are known to be right. Those are of records
 * below the scan's start; where that was a crash, each record must agree.
 */
#include "recovery/recovery_priv.h"

#include <inttypes.h>

/* ---- queues of deleted topics ---- */

/* Returns true if the queue was kept in memory and belongs to the present topic. Without max_phys,
 * it has had no record since the previous recovery, which has checked it. */
static bool is_carried_and_current(const struct recovery *r, const struct queue *q)
{
	const struct queue_recovery *qr = q->recovery;
	const struct carried_queue *carried = carryover_find(r->parts.carryover, q, qr->end);
	if (!carried || r->start.is_crash)
		return false;
	return carried->max_phys == 0 || carried->max_phys > qr->topic.begin;
}

/* Whether the files are those of the queue that went with its topic. What another broker has made
 * of them since, and closed, is what counts. */
static int is_of_deleted(struct recovery *r, struct queue *q, bool *is)
{
	struct queue_recovery *qr = q->recovery;
	struct queue_unit unit = { 0 };
	int rc = queue_bound(&qr->units, q, qr->topic.begin, &qr->low, &qr->high);
	if (rc == 0 && qr->low > qr->begin)
		rc = rebuild_unit_at(q, qr->low - 1, &unit);
	*is = rc == 0 && unit.size > 0 && unit.size < QUEUE_FILLER_SIZE &&
	      (r->start.is_crash || qr->low == qr->end);
	return rc;
}

static void drop_step(struct recovery *r)
{
	while (r->queue || recovery_walk(r)) {
		struct queue *q = r->queue;
		bool is_old = false;
		if (r->is_new_queue) {
			r->is_new_queue = false;
			rebuild_look(r, q);
			q->recovery->low = q->recovery->begin;
			q->recovery->high = q->recovery->end;
		}
		if (!q->stream) {
			if (!rebuild_reopen(r, q))
				return;
		} else if (q->recovery->topic.begin > 0 && !is_carried_and_current(r, q) &&
			   !recovery_has(r, is_of_deleted(r, q, &is_old),
					 "cannot read a consume queue")) {
			return;
		}
		if (is_old) {
			uint64_t begin = q->recovery->topic.begin;
			r->found.dropped_from =
				begin < r->found.dropped_from ? begin : r->found.dropped_from;
			LOG_INFO(r->log->host, "deleted_queue_found",
				 "topic=%s queue=%d units=%" PRId64 " text=\"this consume queue "
				 "belongs to an earlier, deleted topic with the same name, so the "
				 "broker discards the queue's entries. No action is needed\"",
				 q->topic, q->queue_id, q->recovery->end);
			rebuild_start_over(r, q);
			return;
		}
		if (q->recovery->topic.is == TOPIC_UNKNOWN && q->recovery->end > 0)
			map_put(&r->found.with_queues, queue_topic(q), q);
		r->queue = NULL;
	}
	recovery_next(r, r->units.then);
}

void rebuild_drop_deleted(struct recovery *r, void (*then)(struct recovery *r))
{
	r->units.then = then;
	recovery_next(r, drop_step);
}

/* ---- units that are right ---- */

/* Whether the unit at `index` is of a record below the scan, and that record says so too. */
static int check_unit(struct recovery *r, struct queue *q, int64_t index, bool *is_right)
{
	const struct carried_queue *carried = carryover_find(r->parts.carryover, q, index + 1);
	if (carried && !r->start.is_crash && carried->max_phys <= r->start.units_from) {
		q->max_phys = carried->max_phys;
		q->recovery->seems_expired = q->max_phys <= r->info.begin;
		*is_right = true;
		return 0;
	}
	struct queue_unit unit;
	int rc = rebuild_unit_at(q, index, &unit);
	if (rc != 0)
		return rc;
	uint64_t end = unit.phys_offset + unit.size;
	*is_right = unit.size == QUEUE_FILLER_SIZE;
	q->recovery->seems_expired = !*is_right && end <= r->info.begin;
	if (*is_right || unit.size == 0 || unit.phys_offset >= r->start.units_from ||
	    end < unit.size)
		return 0;
	*is_right = end <= r->info.begin; /* its record was trimmed: nothing speaks against it */
	if (unit.phys_offset < r->info.begin)
		return 0;
	const uint8_t *p = NULL;
	uint32_t len = 0;
	if (r->start.is_crash)
		rc = cursor_get(&r->records, r->log->stream, unit.phys_offset,
				RECORD_PEEK_BYTES, RECORD_PEEK_BYTES, &p, &len);
	if (rc != 0)
		return rc;
	*is_right = !r->start.is_crash ||
		    (len >= RECORD_PEEK_BYTES && rebuild_is_of(p, q, index, &unit));
	if (!*is_right)
		rc = rebuild_check_lost(r, unit.phys_offset, is_right);
	if (*is_right)
		q->max_phys = end;
	return rc;
}

/* Whether the last unit is of a record below the scan, so that all are: one in between that says
 * otherwise is damaged, and must not lead a search to cut off what follows it. */
static int look_at_last(struct recovery *r, struct queue *q)
{
	struct queue_recovery *qr = q->recovery;
	bool is_right = false;
	int rc = qr->end > qr->begin && qr->topic.is == TOPIC_KNOWN
			 ? check_unit(r, q, qr->end - 1, &is_right) : 0;
	if (rc != 0)
		return rc;
	qr->low = is_right && !r->start.is_crash ? qr->end : qr->begin;
	qr->high = qr->end;
	qr->is_full = is_right;
	qr->has_looked = true;
	return 0;
}

static void begin_step(struct recovery *r)
{
	while (r->queue || recovery_walk(r)) {
		struct queue *q = r->queue;
		if (r->is_new_queue) {
			r->is_new_queue = false;
			rebuild_look(r, q);
			q->recovery->has_looked = q->recovery->is_seen = false;
			q->recovery->is_back = q->recovery->is_old = q->recovery->is_kept = false;
			q->recovery->fill_to = 0;
			q->max_phys = 0;
		}
		struct queue_recovery *qr = q->recovery;
		int rc = qr->has_looked ? 0 : look_at_last(r, q);
		if (rc == 0)
			rc = queue_bound(&qr->units, q, r->start.units_from, &qr->low, &qr->high);
		if (!recovery_has(r, rc, "cannot read a consume queue"))
			return;
		/* A unit torn by a crash can lead the search astray: go back to one that is
		 * right. */
		while (qr->low > qr->begin && qr->topic.is == TOPIC_KNOWN) {
			bool is_right = false;
			rc = check_unit(r, q, qr->low - 1, &is_right);
			if (!recovery_has(r, rc, "cannot read a consume queue"))
				return;
			if (is_right)
				break;
			qr->high = --qr->low; /* a resumed step must not search past it again */
		}
		r->units.has_hole |= qr->is_full && qr->low < qr->end;
		q->max_offset = qr->checked = qr->low;
		qr->high = qr->end; /* where keep_unknown() goes on */
		r->units.n += (uint64_t)qr->low;
		r->units.n_trimmed += (uint64_t)qr->begin;
		r->queue = NULL;
	}
	r->units.then(r);
}

void rebuild_begin(struct recovery *r, void (*then)(struct recovery *r))
{
	r->units.then = then;
	r->units.n = r->units.n_trimmed = r->units.n_ignored = 0;
	r->units.n_missing = r->units.n_skipped = 0;
	r->units.has_hole = false;
	r->scan.light.n_done = 0;
	recovery_next(r, begin_step);
}
