#include "records/record_read.h"
#include "base/hash.h"
#include "base/mem.h"
#include "records/damage.h"
#include "records/queue_search.h"
#include "records/read_batch.h"
#include "records/record_start.h"
#include <stdlib.h>

/* Most records fit into the first read; a longer one is read again as long as it says. */
#define FIRST_BYTES (64u * 1024)
/* No record is longer, whatever limits it was sent under: frames are not, and what says so is
 * damaged. */
#define MOST_BYTES (64u << 20)
#define WALK_BYTES (512u * 1024) /* of the log in view of who walks through it */
#define WALKS_MAX 16 /* each one takes a slice of every event-loop iteration */

static int record_step(struct record_read *r, uint32_t need, uint32_t want);

/* Continues the walk to the record, and reads the record again once its position is proved. */
static int walk_on(struct record_read *r)
{
	struct commit_log *log = r->log;
	int rc = log->is_open ? record_start_prove(log, &r->unit, r->offset, &r->walked_to)
			      : MOSAIC_E_CLOSED;
	if (rc == MOSAIC_PENDING)
		return rc;
	cursor_drop(&r->unit);
	if (rc == MOSAIC_E_AGAIN) {
		log->host->post(log->host, &r->next_slice);
		return MOSAIC_PENDING;
	}
	log->n_walks--;
	r->queues = NULL;
	return rc == 0 ? record_step(r, r->len, r->len) : rc;
}

static void walk_resumed(struct record_read *r)
{
	r->status = walk_on(r);
	if (r->status != MOSAIC_PENDING)
		r->done(r);
}

static void walk_fetched(struct cursor *c)
{
	walk_resumed(c->data);
}

static void walk_posted(struct mosaic_req *req)
{
	walk_resumed(req->data);
}

static int walk_begin(struct record_read *r)
{
	if (r->log->n_walks == WALKS_MAX)
		return MOSAIC_E_AGAIN;
	r->log->n_walks++;
	r->walked_to = r->queues->last_unit_phys;
	r->next_slice = (struct mosaic_req){ .done = walk_posted, .data = r };
	cursor_init(&r->unit, r->log->ops, walk_fetched, r);
	return walk_on(r);
}

/* It has the shape of a record: is it one, and is its body what it was? */
static int record_prove(struct record_read *r)
{
	const struct message *m = &r->m;
	int rc = r->queues ? queue_confirm(&r->unit, r->queues, m) : 0;
	if (rc == MOSAIC_PENDING)
		return rc;
	cursor_drop(&r->unit);
	bool is_whole = (hash_crc32(m->body.ptr, m->body.len) & INT32_MAX) == m->body_crc;
	if (rc == 0 && !is_whole) {
		damage_found(r->log, m->topic, m->queue_id, m->queue_offset, r->offset, r->len);
		rc = MOSAIC_E_CORRUPT;
	}
	bool may_walk =
		rc == MOSAIC_E_NOTFOUND && is_whole && r->needs_no_unit && r->needs_no_unit(r);
	if (rc != 0)
		record_unpin(r);
	return may_walk ? walk_begin(r) : rc;
}

static void unit_fetched(struct cursor *unit)
{
	struct record_read *r = unit->data;
	r->status = record_prove(r);
	if (r->status != MOSAIC_PENDING)
		r->done(r);
}

/* The bytes are there: a whole record, or the beginning of a longer one. */
static int record_try(struct record_read *r)
{
	uint32_t len = 0;
	int kind = record_decode(r->read.ptr, r->read.len, false, &r->m, &len);
	if (kind == RECORD_MESSAGE && r->m.phys_offset == (int64_t)r->offset) {
		r->len = len;
		return record_prove(r);
	}
	commit_log_unpin(r->log, &r->read);
	if (kind == MOSAIC_E_AGAIN && len > r->want && len <= MOST_BYTES)
		return record_step(r, len, len);
	return MOSAIC_E_CORRUPT;
}

static bool is_archived(const struct record_read *r)
{
	return r->log->tier && r->queues && r->offset < r->log->begin;
}

static void archive_fetched(struct mosaic_req *req)
{
	struct record_read *r = req->data;
	r->status = req->status == 0 ? record_step(r, r->need, r->want) : req->status;
	if (r->status != MOSAIC_PENDING)
		r->done(r);
}

static int read_archived(struct record_read *r)
{
	const struct tier_query query = { .by = TIER_BY_LOG_OFFSET, .log_offset = r->offset };
	struct tier_result result;
	r->read.req = (struct mosaic_req){ .done = archive_fetched, .data = r };
	int rc = r->log->tier->read(r->log->tier, &query, &r->read.req, &result);
	if (rc != 0)
		return rc;
	r->copy = memcpy(mem_alloc(result.records.len), result.records.ptr, result.records.len);
	if (record_decode(r->copy, result.records.len, true, &r->m, &r->len) != RECORD_MESSAGE) {
		record_unpin(r);
		return MOSAIC_E_CORRUPT;
	}
	r->read.ptr = r->copy;
	return 0;
}

static void record_fetched(struct mosaic_req *req)
{
	struct record_read *r = req->data;
	r->status = req->status;
	if (r->status == 0) {
		r->status = record_try(r);
	} else if (is_archived(r)) { /* retention has deleted it meanwhile */
		r->status = read_archived(r);
	} else if (r->status == MOSAIC_E_LOST) { /* perhaps only what lies behind it */
		damage_lost(r->log, &r->read);
		r->status = record_step(r, r->need, r->want);
	}
	if (r->status != MOSAIC_PENDING)
		r->done(r);
}

/* Reads `want` bytes, or as many as are not lost, if `need` are not. */
static int record_step(struct record_read *r, uint32_t need, uint32_t want)
{
	if (is_archived(r))
		return read_archived(r);
	r->need = need;
	r->want = damage_readable(r->log, r->offset, want);
	if (r->want < need) {
		damage_found(r->log, slice(NULL, 0), -1, -1, r->offset, need);
		return MOSAIC_E_CORRUPT;
	}
	r->read.req.done = record_fetched;
	r->read.req.data = r;
	int rc = commit_log_read(r->log, r->offset, r->want, &r->read);
	return rc == 0 ? record_try(r) : rc;
}

static int record_begin(struct commit_log *log, const struct queues *queues, uint64_t offset,
			struct record_read *r)
{
	r->log = log;
	r->queues = queues;
	r->offset = offset;
	r->copy = NULL;
	cursor_init(&r->unit, log->ops, unit_fetched, r);
	return record_step(r, 1, FIRST_BYTES);
}

int record_read(struct commit_log *log, uint64_t offset, struct record_read *r)
{
	return record_begin(log, NULL, offset, r);
}

int record_read_batched(const struct read_batch *b, const struct queue_unit *unit,
			struct record_read *r)
{
	struct mosaic_read piece;
	uint64_t at = unit->phys_offset;
	if (read_batch_is_current(b) && at >= b->log->begin &&
	    read_batch_borrow(b, at, at + unit->size, &piece)) {
		r->log = b->log;
		r->read.ptr = r->copy = memcpy(mem_alloc(piece.len), piece.ptr, piece.len);
		if (record_decode(r->copy, piece.len, true, &r->m, &r->len) == RECORD_MESSAGE &&
		    r->m.phys_offset == (int64_t)at)
			return 0;
		record_unpin(r);
	}
	return record_read(b->log, at, r); /* also finds out what is damaged */
}

int record_read_named(const struct queues *queues, int64_t offset, struct record_read *r)
{
	return offset < 0 ? MOSAIC_E_NOTFOUND
			  : record_begin(queues->log, queues, (uint64_t)offset, r);
}

void record_unpin(struct record_read *r)
{
	if (!r->copy)
		commit_log_unpin(r->log, &r->read);
	free(r->copy);
	r->copy = NULL;
}

int record_walk(const struct commit_log *log, struct cursor *c, uint64_t offset, struct message *m,
		uint32_t *len)
{
	uint64_t left = commit_log_segment_left(log, offset);
	uint32_t need = RECORD_BLANK_BYTES, have;
	const uint8_t *bytes;
	m->phys_offset = -1;
	*len = (uint32_t)left;
	if (left < RECORD_BLANK_BYTES)
		return 0;
	for (;;) {
		uint32_t want = left < WALK_BYTES ? (uint32_t)left : WALK_BYTES;
		int rc = cursor_get(c, log->stream, offset, need, want, &bytes, &have);
		if (rc != 0)
			return rc;
		int kind = record_decode(bytes, have, false, m, len);
		if (kind == RECORD_BLANK && *len == left) {
			m->phys_offset = -1;
			return 0;
		}
		if (kind == RECORD_MESSAGE && m->phys_offset == (int64_t)offset)
			return 0;
		if (kind != MOSAIC_E_AGAIN || *len <= have || *len > left || have < need)
			return MOSAIC_E_CORRUPT;
		need = *len;
	}
}
