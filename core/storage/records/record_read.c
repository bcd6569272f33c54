#include "records/record_read.h"
#include "base/hash.h"
#include "base/mem.h"
#include "records/damage.h"
#include "records/older.h"
#include "records/queue_search.h"
#include "records/record_start.h"
#include "wire/seal.h"
#include <stdlib.h>

#define WALK_BYTES (512u * 1024) /* of the log in view of who walks through it */
#define PREFETCH_BYTES 128U      /* less than two of the smallest records */
#define WALKS_MAX 16 /* each one takes a slice of every event-loop iteration */

static int record_step(struct record_read *r);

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
		log->host->post(log->host, &r->wait);
		return MOSAIC_PENDING;
	}
	log->n_walks--;
	r->queues = NULL;
	return rc == 0 ? record_step(r) : rc;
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
	r->wait = (struct mosaic_req){ .done = walk_posted, .data = r };
	cursor_init(&r->unit, r->log->ops, walk_fetched, r);
	return walk_on(r);
}

/* It has the shape of a record: is it one, and is it intact? */
static int record_prove(struct record_read *r)
{
	const struct message *m = &r->m;
	int rc = r->queues ? queue_confirm(&r->unit, r->queues, m) : 0;
	if (rc == MOSAIC_PENDING)
		return rc;
	cursor_drop(&r->unit);
	bool is_whole = (hash_crc32(m->body.ptr, m->body.len) & INT32_MAX) == m->body_crc &&
			!seal_is_broken(r->bytes, r->len, m);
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

static bool is_archived(const struct record_read *r)
{
	return (r->log->tier || r->log->rescued) && r->queues && r->offset < r->log->begin;
}

static void archive_fetched(struct mosaic_req *req)
{
	struct record_read *r = req->data;
	r->status = req->status == 0 ? record_step(r) : req->status;
	if (r->status != MOSAIC_PENDING)
		r->done(r);
}

static int read_archived(struct record_read *r)
{
	const struct tier_query query = { .by = TIER_BY_LOG_OFFSET, .log_offset = r->offset };
	struct tier_result result;
	r->wait = (struct mosaic_req){ .done = archive_fetched, .data = r };
	int rc = older_read(r->log, &query, &r->wait, &result);
	if (rc != 0)
		return rc;
	r->copy = memcpy(mem_alloc(result.records.len), result.records.ptr, result.records.len);
	if (record_decode(r->copy, result.records.len, true, &r->m, &r->len) != RECORD_MESSAGE) {
		record_unpin(r);
		return MOSAIC_E_CORRUPT;
	}
	r->bytes = r->copy;
	return 0;
}

static void record_fetched(void *read)
{
	struct record_read *r = read;
	r->status = record_step(r);
	if (r->status != MOSAIC_PENDING)
		r->done(r);
}

/* The offset may be a client's mistake, so only record_prove() can call the bytes damaged. */
static int record_step(struct record_read *r)
{
	const struct queue_unit unit = { .phys_offset = r->offset, .size = READ_SIZE_UNKNOWN };
	int rc = record_reader_get(&r->reader, &unit, NULL);
	if (rc == MOSAIC_PENDING)
		return rc;
	r->bytes = r->reader.bytes.ptr;
	if (rc == 0 &&
	    record_decode(r->bytes, r->reader.bytes.len, false, &r->m, &r->len) == RECORD_MESSAGE &&
	    r->m.phys_offset == (int64_t)r->offset)
		return record_prove(r);
	record_reader_drop(&r->reader);
	if (is_archived(r))
		return read_archived(r);
	if (rc == MOSAIC_E_CORRUPT) /* the disk has lost some of it */
		damage_found(r->log, slice(NULL, 0), -1, -1, r->offset,
			     (uint32_t)r->reader.bytes.len);
	return rc == 0 ? MOSAIC_E_CORRUPT : rc;
}

static int record_begin(struct commit_log *log, const struct queues *queues, uint64_t offset,
			struct record_read *r)
{
	r->log = log;
	r->queues = queues;
	r->offset = offset;
	r->copy = NULL;
	cursor_init(&r->unit, log->ops, unit_fetched, r);
	/* The callback names the owner, so that one kind of request cannot delay the others. */
	r->reader = (struct record_reader){ log, slice(&r->done, sizeof(r->done)), 1,
					    record_fetched, .data = r };
	return record_step(r);
}

int record_read(struct commit_log *log, uint64_t offset, struct record_read *r)
{
	return record_begin(log, NULL, offset, r);
}

int record_read_named(const struct queues *queues, int64_t offset, struct record_read *r)
{
	return offset < 0 ? MOSAIC_E_NOTFOUND
			  : record_begin(queues->log, queues, (uint64_t)offset, r);
}

void record_unpin(struct record_read *r)
{
	record_reader_drop(&r->reader);
	free(r->copy);
	r->copy = NULL;
}

/* A walk skips the bodies, so it misses the processor's cache at each record. If the next record
 * is as long as this one, this fetches its properties and the header after it. */
static inline void prefetch_next(const uint8_t *record, uint32_t have, uint32_t len)
{
	uint64_t next_end = 2 * (uint64_t)len;
	if (next_end + PREFETCH_BYTES <= have)
		prefetch(record + next_end - PREFETCH_BYTES, 2 * PREFETCH_BYTES);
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
		if (kind == RECORD_MESSAGE && m->phys_offset == (int64_t)offset) {
			prefetch_next(bytes, have, *len);
			return 0;
		}
		if (kind != MOSAIC_E_AGAIN || *len <= have || *len > left || have < need)
			return MOSAIC_E_CORRUPT;
		need = *len;
	}
}
