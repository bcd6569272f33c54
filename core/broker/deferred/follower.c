/*
 *   follower_run   looks at the unit under the cursor: not due yet, or its record is read
 *   take_outcome   of act(): the cursor moves on
 */
#include "deferred/follower.h"
#include "messages/burst.h"
#include "records/read_batch.h"

/* At most so many records in a row: the loop serves others in between. */
#define RUN_MAX 64
#define BATCH_BYTES (256u << 10)
#define RETRY_NS (100 * MS_NS)

static void follower_run(struct follower *f);

static void run_after(struct follower *f, uint64_t delay_ns)
{
	if (f->is_started)
		f->host->timer_start(f->host, &f->timer, delay_ns);
}

/* One line for a run of records that are lost, when it ends. */
static void tell_lost(struct follower *f)
{
	if (f->n_lost == 0)
		return;
	f->lost(f);
	f->n_lost = 0;
}

static void move_on(struct follower *f)
{
	f->cursor++;
	f->moved(f);
}

static void lose_record(struct follower *f, int why)
{
	if (f->n_lost++ == 0) {
		f->lost_at = f->unit.phys_offset;
		f->lost_why = why;
	}
	move_on(f);
}

/* What act() has said. 0: look at the next one. */
static int take_outcome(struct follower *f, int rc)
{
	if (rc == MOSAIC_PENDING)
		return rc;
	record_unpin(&f->record);
	if (f->at != f->cursor)
		return 0;
	if (rc == MOSAIC_E_LIMIT) {
		lose_record(f, rc);
		return 0;
	}
	if (rc == 0) {
		tell_lost(f);
		move_on(f);
	}
	return rc;
}

static int act_on_record(struct follower *f)
{
	return follower_has_left(f) ? MOSAIC_E_CLOSED : f->act(f, &f->record.m);
}

/* Goes on after something that was waited for. */
static void go_on(struct follower *f, int rc)
{
	f->is_busy = rc == MOSAIC_PENDING;
	if (rc == 0)
		follower_run(f);
	else if (rc != MOSAIC_PENDING)
		run_after(f, RETRY_NS);
	burst_end(f->log, f->holds);
}

void follower_acted(struct follower *f, int rc)
{
	go_on(f, take_outcome(f, rc));
}

static void record_fetched(struct record_read *record)
{
	struct follower *f = record->data;
	go_on(f, record->status == 0 ? take_outcome(f, act_on_record(f)) : record->status);
}

static void unit_fetched(struct mosaic_req *req)
{
	struct follower *f = req->data;
	f->is_busy = false;
	if (req->status == 0)
		queue_unpin(f->queue, &f->units);
	run_after(f, req->status == 0 ? 0 : RETRY_NS);
}

/* Moves the cursor past records that retention has deleted. A slave does not report them, because
 * its master may still have them. */
static void skip_deleted(struct follower *f)
{
	int64_t n_deleted = f->queue->min_offset - f->cursor;
	if (n_deleted <= 0)
		return;
	f->cursor = f->queue->min_offset;
	if (log_bytes(f->log)->is_copy)
		return;
	tell_lost(f);
	f->n_lost = (uint64_t)n_deleted;
	f->lost_at = f->unit.phys_offset;
	f->lost_why = MOSAIC_E_NOTFOUND;
	tell_lost(f);
	f->moved(f);
}

/* The unit under the cursor. 0; MOSAIC_PENDING; E_NOTFOUND when the cursor is at the end. */
static int read_unit(struct follower *f)
{
	skip_deleted(f);
	if (f->cursor >= f->queue->visible)
		return MOSAIC_E_NOTFOUND;
	f->units.req.done = unit_fetched;
	f->units.req.data = f;
	int rc = queue_read(f->queue, f->cursor, 1, &f->units);
	if (rc == 0) {
		queue_unit_decode(f->units.ptr, &f->unit);
		queue_unpin(f->queue, &f->units);
	}
	return rc;
}

/* Reports the damaged record under the cursor. Returns true if a repair is expected. */
static bool awaits_repair(const struct follower *f)
{
	return !unit_is_nothing(&f->unit) && damage_report(log_bytes(f->log), f->unit.phys_offset,
							   f->unit.size, DAMAGE_MISMATCH);
}

static void drop_batch(struct follower *f)
{
	if (f->batch)
		read_batch_unref(f->batch);
	f->batch = NULL;
}

static void batch_fetched(struct read_batch *b, int32_t status)
{
	struct follower *f = b->data;
	f->batch = b;
	if (status != 0 || follower_has_left(f))
		drop_batch(f);
	go_on(f, 0);
}

/* Adds the due records of the units. Returns the log offset of the next record, or 0. */
static uint64_t add_due(struct follower *f, struct read_batch *b, const struct mosaic_read *units)
{
	const struct commit_log *log = log_bytes(f->log);
	uint64_t bytes = 0;
	for (uint32_t i = 1; i < units->len / QUEUE_UNIT_BYTES; i++) {
		struct queue_unit unit;
		queue_unit_decode(units->ptr + (size_t)i * QUEUE_UNIT_BYTES, &unit);
		bytes += unit.size;
		if (!unit_fits(log, &unit) ||
		    damage_readable(log, unit.phys_offset, unit.size) < unit.size)
			return 0;
		if (i == READ_BATCH_MAX || bytes > BATCH_BYTES || f->due_in(f, &unit) > 0)
			return unit.phys_offset;
		read_batch_add(b, &unit, f->planned++);
	}
	return 0;
}

/* Requests the next due records at once, if they lie far apart. Returns 0 or MOSAIC_PENDING. */
static int fetch_batch(struct follower *f)
{
	drop_batch(f);
	f->planned = f->cursor + 1;
	int rc = queue_read(f->queue, f->cursor, READ_BATCH_MAX + 1, &f->units);
	if (rc != 0)
		return rc == MOSAIC_PENDING ? rc : 0;
	struct read_batch *b = read_batch_create(f->queue);
	if (b)
		read_batch_add(b, &f->unit, f->cursor);
	bool is_scattered = b && read_batch_plan(b, add_due(f, b, &f->units));
	queue_unpin(f->queue, &f->units);
	f->batch = b;
	if (!is_scattered) {
		drop_batch(f);
		return 0;
	}
	b->done = batch_fetched;
	b->data = f;
	rc = read_batch_start(b, queue_topic(f->queue));
	if (rc == MOSAIC_PENDING)
		f->batch = NULL;
	return rc;
}

static int read_record(struct follower *f)
{
	struct commit_log *log = log_bytes(f->log);
	const struct queue_unit *unit = &f->unit;
	bool may_batch = f->cursor >= f->planned && !commit_log_is_proven(log, unit->phys_offset) &&
			 unit_fits(log, unit) &&
			 damage_readable(log, unit->phys_offset, unit->size) == unit->size;
	if (may_batch && fetch_batch(f) == MOSAIC_PENDING)
		return MOSAIC_PENDING;
	return f->batch ? record_read_batched(f->batch, unit, &f->record)
			: record_read(log, unit->phys_offset, &f->record);
}

/* One record. 0: done, look at the next; MOSAIC_PENDING; else the follower waits. */
static int follow_one(struct follower *f)
{
	int rc = read_unit(f);
	if (rc == MOSAIC_E_NOTFOUND)
		return rc; /* an arrival arms it */
	if (rc != 0) {
		if (rc != MOSAIC_PENDING)
			run_after(f, RETRY_NS);
		return rc;
	}
	int64_t left_ms = f->due_in(f, &f->unit);
	if (left_ms > 0) {
		run_after(f, (uint64_t)left_ms * MS_NS);
		return MOSAIC_E_AGAIN;
	}
	f->at = f->cursor;
	f->record.done = record_fetched;
	f->record.data = f;
	rc = read_record(f);
	/* The master may have it whole, and would take a slave's cursor. */
	bool is_lost = rc == MOSAIC_E_NOTFOUND || (rc == MOSAIC_E_CORRUPT && !awaits_repair(f));
	if (is_lost && !log_bytes(f->log)->is_copy) {
		lose_record(f, rc);
		return 0;
	}
	if (rc == 0)
		rc = take_outcome(f, act_on_record(f));
	if (rc < 0)
		run_after(f, RETRY_NS);
	return rc;
}

static void follower_run(struct follower *f)
{
	int rc = 0;
	if (f->is_busy || !f->is_started)
		return;
	for (uint32_t i = 0; i < RUN_MAX && rc == 0; i++)
		rc = follow_one(f);
	f->is_busy = rc == MOSAIC_PENDING;
	if (rc == 0) {
		run_after(f, 0);
	} else if (rc != MOSAIC_PENDING) {
		tell_lost(f);
		drop_batch(f);
	}
}

static void timer_fired(struct mosaic_timer *timer)
{
	struct follower *f = timer->data;
	follower_run(f);
	burst_end(f->log, f->holds);
}

static void follower_revealed(struct queue_watch *w, int64_t next_offset, int64_t tags_code)
{
	struct follower *f = CONTAINER_OF(w, struct follower, watch);
	(void)next_offset, (void)tags_code;
	if (!f->is_busy && f->timer.due_ns == 0)
		run_after(f, 0);
}

/* Nobody can delete a topic of the broker's own. */
static void follower_gone(struct queue_watch *w)
{
	follower_stop(CONTAINER_OF(w, struct follower, watch));
}

void follower_wake(struct follower *f)
{
	if (!f->is_busy)
		run_after(f, 0);
}

void follower_check_deleted(struct follower *f)
{
	if (f->is_started && !f->is_busy && f->cursor < f->queue->min_offset)
		run_after(f, 0);
}

void follower_start(struct follower *f)
{
	if (f->cursor == 0) /* no saved progress: the deleted records may have been handled */
		f->cursor = f->queue->min_offset;
	f->watch.revealed = follower_revealed;
	f->watch.gone = follower_gone;
	queue_watch(f->queue, &f->watch);
	f->timer.fire = timer_fired;
	f->timer.data = f;
	f->is_started = true;
	run_after(f, 0);
}

void follower_stop(struct follower *f)
{
	if (!f->is_started)
		return;
	tell_lost(f);
	drop_batch(f);
	f->planned = 0;
	queue_unwatch(&f->watch);
	f->is_started = false;
	f->host->timer_stop(f->host, &f->timer);
}
