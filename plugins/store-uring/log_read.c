/*
 * Reads: from a block of the tail, from a block of the cache, or, where bytes lie in several, from
 * a copy of them. A read of what is in none waits for a load (log_cache.c); their number is
 * bounded, and a read beyond it waits for one of them to end.
 *
 * Failure modes: a load that failed was of more than its readers had asked for: each asks again for
 * its own, and when that fails too, a thread of the host finds out what it means (lost.h).
 */
#include "uring_log.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define TRIES_WIDE 2 /* loads that a read waits for before it has one of its own */

static int32_t lend(struct block *block, uint64_t offset, uint32_t len, struct mosaic_read *read)
{
	block->refs++;
	read->offset = offset;
	read->ptr = block->bytes + (offset - block->start);
	read->len = len;
	read->pin[0] = (uint64_t)(uintptr_t)block;
	read->pin[1] = MOSAIC_COMMIT_LOG;
	return 0;
}

static bool covers(const struct block *block, uint64_t offset)
{
	return block && !block->is_loading && block->start <= offset && offset < block->upto;
}

/* A block that has the byte; `loaded` is one that need not be in the cache. */
static struct block *source_of(struct uring_log *log, uint64_t offset, struct block *loaded)
{
	if (offset >= ulog_tail_start(log))
		return ulog_tail_find(log, offset);
	if (covers(loaded, offset))
		return loaded;
	struct block *block = cache_find(log, offset);
	return covers(block, offset) ? block : NULL;
}

/* From several blocks; *missing: the first byte that none has. */
static int32_t read_copy(struct uring_log *log, uint64_t offset, uint32_t len, struct block *loaded,
			 struct mosaic_read *read, uint64_t *missing)
{
	uint64_t start = page_down(offset), upto = offset + len;
	for (uint64_t at = offset; at < upto;) {
		const struct block *from = source_of(log, at, loaded);
		*missing = at;
		if (!from)
			return MOSAIC_PENDING;
		at = from->upto;
	}
	struct block *copy = block_create(log, start, (uint32_t)(page_up(upto) - start));
	if (!copy)
		return MOSAIC_E_NOMEM;
	for (uint64_t at = offset; at < upto;) {
		struct block *from = source_of(log, at, loaded);
		uint64_t end = from->upto < upto ? from->upto : upto;
		memcpy(copy->bytes + (at - start), from->bytes + (at - from->start), end - at);
		cache_used(from, len);
		at = end;
	}
	copy->upto = upto;
	lend(copy, offset, len, read);
	block_unref(copy); /* the pin's now */
	return 0;
}

/* 0, E_..., or MOSAIC_PENDING and *missing. */
static int32_t read_now(struct uring_log *log, uint64_t offset, uint32_t len, struct block *loaded,
			bool is_scattered, struct mosaic_read *read, uint64_t *missing)
{
	struct block *block = source_of(log, offset, loaded);
	*missing = offset;
	if (!block)
		return MOSAIC_PENDING;
	int32_t rc = offset + len <= block->upto
			     ? lend(block, offset, len, read)
			     : read_copy(log, offset, len, loaded, read, missing);
	cache_used(block, len);
	if (rc == 0 && block->is_cached && !is_scattered)
		cache_load_on(log, block, offset);
	return rc;
}

static void cold_end(struct uring_cold *cold, int32_t status)
{
	struct mosaic_store *store = cold->log->base.stream.store;
	struct mosaic_read *read = cold->read;
	if (status != 0)
		read->ptr = NULL;
	free(cold);
	store_done(store, &read->req, status);
}

/* Waits for a load of what is missing. */
static void cold_wait(struct uring_cold *cold, uint64_t missing)
{
	struct uring_log *log = cold->log;
	if (log->n_loading >= LOADS_MOST) {
		*log->last_waiting = cold;
		log->last_waiting = &cold->next;
		return;
	}
	/* What is in the cache may go again before the rest has come: then all of it at once. */
	bool is_exact = cold->tries++ >= TRIES_WIDE;
	uint64_t from = is_exact ? cold->offset : missing;
	struct block *block =
		cache_load(log, from, (uint32_t)(cold->offset + cold->len - from), is_exact);
	if (!block) {
		cold->read->ptr = NULL;
		store_done_later(log->base.stream.store, &cold->read->req, MOSAIC_E_NOMEM);
		free(cold);
		return;
	}
	*block->last_waiter = cold;
	block->last_waiter = &cold->next;
}

/* [worker] */
static void judge_run(struct mosaic_work *work)
{
	struct uring_cold *cold = (struct uring_cold *)work;
	work->req.status = lost_judge(cold->log->base.stream.store, &cold->lost);
}

static void judge_done(struct mosaic_req *req)
{
	struct uring_cold *cold = (struct uring_cold *)req;
	int32_t verdict = req->status;
	if (verdict == 0) {
		ulog_read_on(cold, NULL, 0);
		return;
	}
	lost_tell(cold->log->base.stream.store, verdict, &cold->lost);
	if (verdict == MOSAIC_E_LOST) {
		cold->read->offset = cold->lost.offset;
		cold->read->len = cold->lost.len;
	}
	cold_end(cold, verdict);
}

/* A load has failed. MOSAIC_PENDING: once more, of this read's bytes alone; MOSAIC_E_AGAIN: that
 * has failed too and is being judged; or an error. */
static int32_t cold_failed(struct uring_cold *cold, int32_t os_errno)
{
	const struct uring_log *log = cold->log;
	const struct mosaic_host *host = log->base.stream.store->host;
	const struct log_segment *segment = clog_segment_at(&log->base, cold->offset);
	if (os_errno == ENOENT && segment && segment->is_removed)
		return clog_lose_segment(segment, cold->read);
	bool was_own = cold->tries > TRIES_WIDE;
	cold->tries = TRIES_WIDE;
	if (!was_own)
		return MOSAIC_PENDING;
	if (cold->was_judged)
		return MOSAIC_E_IO;
	cold->was_judged = true;
	cold->lost = (struct lost){ .offset = cold->offset,
				    .len = cold->len,
				    .begin = log->base.begin,
				    .written = log->written };
	cold->work = (struct mosaic_work){ .req = { .done = judge_done }, .run = judge_run };
	return host->work(host, &cold->work) < 0 ? MOSAIC_E_IO : MOSAIC_E_AGAIN;
}

void ulog_read_on(struct uring_cold *cold, struct block *loaded, int32_t os_errno)
{
	struct uring_log *log = cold->log;
	uint64_t missing = cold->offset;
	int32_t rc = MOSAIC_E_CANCELED; /* cut or trimmed while it waited */
	cold->next = NULL;
	if (cold->offset >= log->base.begin && cold->offset + cold->len <= log->base.end)
		rc = os_errno != 0
			     ? cold_failed(cold, os_errno)
			     : read_now(log, cold->offset, cold->len, loaded, cold->is_scattered,
					cold->read, &missing);
	if (rc == MOSAIC_E_AGAIN)
		return; /* it is being judged */
	if (rc == MOSAIC_PENDING)
		cold_wait(cold, missing);
	else
		cold_end(cold, rc);
}

void ulog_reads_go_on(struct uring_log *log)
{
	while (log->first_waiting && log->n_loading < LOADS_MOST) {
		struct uring_cold *cold = log->first_waiting;
		log->first_waiting = cold->next;
		if (!log->first_waiting)
			log->last_waiting = &log->first_waiting;
		ulog_read_on(cold, NULL, 0);
	}
}

int32_t ulog_read(struct log_stream *base, uint64_t offset, uint32_t len, bool is_scattered,
		  struct mosaic_read *read)
{
	struct uring_log *log = (struct uring_log *)base;
	struct mosaic_store *store = log->base.stream.store;
	if (offset < log->base.begin || offset >= log->base.end)
		return MOSAIC_E_NOTFOUND;
	if (len == 0)
		return MOSAIC_E_INVAL;
	uint64_t limit = (offset / log->base.segment_bytes + 1) * log->base.segment_bytes;
	limit = limit < log->base.end ? limit : log->base.end;
	len = limit - offset < len ? (uint32_t)(limit - offset) : len;
	uint64_t missing;
	int32_t rc = read_now(log, offset, len, NULL, is_scattered, read, &missing);
	if (rc != MOSAIC_PENDING)
		return rc;
	struct uring_cold *cold = calloc(1, sizeof(*cold));
	rc = cold ? store_accept(store) : MOSAIC_E_NOMEM;
	if (rc < 0) {
		free(cold);
		return rc;
	}
	*cold = (struct uring_cold){ .log = log, .read = read, .offset = offset, .len = len };
	cold->is_scattered = is_scattered;
	cold->tries = is_scattered ? TRIES_WIDE : 0;
	cold_wait(cold, missing);
	return MOSAIC_PENDING;
}

void ulog_unpin(struct mosaic_read *read)
{
	block_unref((struct block *)(uintptr_t)read->pin[0]);
}
