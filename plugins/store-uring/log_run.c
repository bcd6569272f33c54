/*
 * From memory to the disk, in runs:
 *   run_plan     up to eight writes of whole pages, the last one filled with zeros when it must go
 *   ulog_run     the writes; one that is all that is not durable carries its sync with it
 *                (RWF_DSYNC). If its file has more to sync, an fdatasync is linked to the write
 *   writes_done  `written` moves; then the syncs of every file that has bytes no sync has covered
 *   run_end      `synced` moves, syncs are answered; what came meanwhile is the next run
 *
 * A page that is not full is written again by the next run, with more in it. Nothing else writes
 * it meanwhile, as one run is under way at a time; what it holds of older bytes does not change.
 *
 * Failure modes: a short write is continued, one on a full disk tried again; any other error is
 * final (store_fail): the kernel may have dropped what it could not write, so nothing above
 * `synced` ever counts as durable.
 */
#include "uring_log.h"

#include <errno.h>
#include <string.h>

#define SMALL_SYNC (UINT64_C(128) << 10)
#define WRITE_TRIES 8
#define AGAIN_NS UINT64_C(500000000) /* a full disk is asked again */

static void run_end(struct uring_log *log);
static void writes_done(struct uring_log *log);

void ulog_write_fail(struct uring_log *log, int32_t res, const char *what)
{
	store_fail(log->base.stream.store,
		   is_disk_full(res) ? MOSAIC_E_NOSPACE : MOSAIC_E_IO, -res, what, LOG_FOLDER);
}

/* ---- syncs ---- */

static void run_synced(struct ring_op *op, int32_t res)
{
	struct run_sync *sync = (struct run_sync *)op;
	struct uring_log *log = sync->log;
	struct run *run = &log->run;
	/* One that was linked to a write that fell short proves nothing. */
	if (res == 0 && (run->is_linked || run->is_syncing))
		sync->segment->is_dirty = false;
	else if (res != 0 && res != -ECANCELED)
		ulog_write_fail(log, res, "cannot sync the commit log");
	clog_segment_unref(&sync->segment->base);
	if (--run->n_syncs > 0 || run->n_writes > 0)
		return;
	if (run->is_syncing)
		run_end(log);
	else
		writes_done(log);
}

static void run_sync(struct run *run, struct run_sync *sync, struct uring_log *log,
		     struct uring_segment *segment)
{
	*sync = (struct run_sync){ .op.done = run_synced, .log = log, .segment = segment };
	segment->base.refs++;
	run->n_syncs++;
	ring_fdatasync(&log->ring, &sync->op, segment->fd, segment->slot);
}

/* All files with bytes that are not durable, at most as many as fit. */
static void run_sync_all(struct uring_log *log)
{
	struct run *run = &log->run;
	uint64_t index = log->base.synced / log->base.segment_bytes;
	index = index > log->base.first ? index - log->base.first : 0;
	run->is_syncing = true;
	run->claim = run->upto;
	for (; index < log->base.n; index++) {
		struct uring_segment *segment = (struct uring_segment *)log->base.segments[index];
		if (!segment->is_dirty)
			continue;
		if (run->n_syncs == RUN_SYNCS) {
			run->claim = segment->base.start;
			break;
		}
		run_sync(run, &run->syncs[run->n_syncs], log, segment);
	}
	ring_submit(&log->ring);
	run->is_empty = run->n_syncs == 0;
	if (run->is_empty)
		run_end(log);
}

/* Small syncs are worth zeros written ahead of them, see zero_start(). */
static void measure_syncs(struct uring_log *log)
{
	if (++log->n_synced < 8)
		return;
	log->syncs_are_small = (log->base.end - log->looked_end) / log->n_synced < SMALL_SYNC;
	log->looked_end = log->base.end;
	log->n_synced = 0;
}

static void run_end(struct uring_log *log)
{
	struct run *run = &log->run;
	bool is_broken = log->base.stream.store->is_broken;
	if (run->is_syncing && !is_broken) {
		log->base.synced = run->claim > log->base.synced ? run->claim : log->base.synced;
		measure_syncs(log);
	}
	run->is_running = run->is_syncing = false;
	if (!is_broken)
		clog_answer_syncs(&log->base, run->is_empty); /* then nothing was waited for */
	clog_tell_room(&log->base, 0);
	clog_cut_step(&log->base);
	ulog_write(log);
}

/* ---- writes ---- */

static void writes_done(struct uring_log *log)
{
	struct run *run = &log->run;
	if (log->base.stream.store->is_broken) {
		run_end(log);
		return;
	}
	log->written = run->upto > log->written ? run->upto : log->written;
	log->unwritten_ns = run->planned_ns != 0 ? run->planned_ns : log->unwritten_ns;
	log->is_backlogged = false;
	ulog_complete_write_out(log);
	if (!run->wants_sync) {
		run_end(log);
	} else if (run->is_synced || (run->is_linked && !run->linked->is_dirty)) {
		run->is_syncing = true; /* its own, or the one linked to it, was enough */
		run->claim = run->upto;
		run_end(log);
	} else {
		run_sync_all(log);
	}
}

/* An iovec has no const; it is only read from. */
static void *unconst(const uint8_t *from)
{
	return (void *)(uintptr_t)from;
}

static struct io_uring_sqe *write_put(struct run_write *w)
{
	const struct uring_segment *segment = w->segment;
	struct ring *ring = &w->log->ring;
	uint64_t at = w->offset + w->done - segment->base.start;
	uint32_t left = w->len - w->done;
	const uint8_t *from = w->last_page && left == PAGE_BYTES ? w->last_page : w->from + w->done;
	if (!w->last_page || left == PAGE_BYTES)
		return ring_write(ring, &w->op, segment->fd, segment->slot, from, left, at);
	w->iov[0] = (struct iovec){ unconst(from), left - PAGE_BYTES };
	w->iov[1] = (struct iovec){ unconst(w->last_page), PAGE_BYTES };
	return ring_writev(ring, &w->op, segment->fd, segment->slot, w->iov, 2, at);
}

/* Where blocks are copied when they are written (btrfs, or what a copy shares on XFS), a file that
 * has all its blocks needs more of them. What cannot be written is in memory still: it waits. */
bool is_disk_full(int32_t res)
{
	return io_is_full(-res);
}

static void write_waits(struct run_write *w, int32_t res)
{
	struct uring_log *log = w->log;
	const struct mosaic_host *host = log->base.stream.store->host;
	log->run.is_linked = log->run.is_synced = false;
	w->segment->is_dirty = true;
	w->waits = true;
	if (!log->base.is_tight)
		store_log(log->base.stream.store, MOSAIC_LOG_WARN, "disk_full",
			  "cannot write the commit log: %s: retrying", strerror(-res));
	log->base.is_tight = true;
	clog_tell_room(&log->base, 0); /* who waits comes again and hears E_NOSPACE */
	if (log->write_again.due_ns == 0)
		host->timer_start(host, &log->write_again, AGAIN_NS);
}

void ulog_write_again(struct mosaic_timer *timer)
{
	struct uring_log *log = timer->data;
	for (uint32_t i = 0; i < RUN_WRITES; i++) {
		struct run_write *w = &log->run.writes[i];
		if (w->waits)
			write_put(w);
		w->waits = false;
	}
	ring_submit(&log->ring);
}

static void run_written(struct ring_op *op, int32_t res)
{
	struct run_write *w = (struct run_write *)op;
	struct uring_log *log = w->log;
	struct run *run = &log->run;
	/* Short: again from a whole page on, so that an error has another chance to be told. */
	uint32_t got = res > 0 ? (uint32_t)page_down((uint64_t)res) : 0;
	w->done += got;
	bool is_short = res == -EINTR || res == -EAGAIN || (res > 0 && w->done < w->len);
	if (is_short && ++w->tries < WRITE_TRIES) {
		run->is_linked = run->is_synced = false;
		w->segment->is_dirty = true;
		write_put(w);
		return;
	}
	if (is_disk_full(res) && !log->base.stream.store->is_closing) {
		write_waits(w, res);
		return;
	}
	if (log->base.is_tight) {
		log->base.is_tight = false;
		clog_tell_room(&log->base, 0);
	}
	if (res <= 0 || is_short)
		ulog_write_fail(log, res < 0 ? res : -EIO, "cannot write the commit log");
	block_unref(w->block);
	clog_segment_unref(&w->segment->base);
	if (--run->n_writes == 0 && run->n_syncs == 0)
		writes_done(log);
}

static void plan_write(struct uring_log *log, struct block *block, uint64_t from, uint64_t upto)
{
	struct run_write *w = &log->run.writes[log->run.n_writes++];
	*w = (struct run_write){ .op.done = run_written,
				 .log = log,
				 .block = block,
				 .segment = ulog_segment_at(log, from),
				 .from = block->bytes + (from - block->start),
				 .offset = from,
				 .len = (uint32_t)(upto - from) };
}

/*
 * The last page is not full: it is written from a copy, with zeros behind the end. The core goes on
 * writing into the block meanwhile, and a page that changes on its way to the disk is damaged where
 * blocks have checksums or copies (btrfs, RAID).
 */
static void plan_last_page(struct uring_log *log)
{
	const struct block *block = log->tail.newest;
	uint64_t page = page_down(log->base.end);
	uint8_t *copy = log->pool + ((size_t)log->n_pool + 1) * BLOCK_BYTES;
	memcpy(copy, block->bytes + (page - block->start), log->base.end - page);
	memset(copy + (log->base.end - page), 0, page_up(log->base.end) - log->base.end);
	log->run.writes[log->run.n_writes - 1].last_page = copy;
}

static void run_plan(struct uring_log *log, bool all)
{
	struct run *run = &log->run;
	uint64_t at = page_down(log->written);
	uint64_t stop = all ? page_up(log->base.end) : page_down(log->base.end);
	run->n_writes = 0;
	struct block *block = ulog_tail_find(log, at);
	while (block && at < stop && run->n_writes < RUN_WRITES && log->written < log->base.end) {
		uint64_t upto =
			block->newer && block->newer->start < stop ? block->newer->start : stop;
		uint64_t segment_end = (at / log->base.segment_bytes + 1) * log->base.segment_bytes;
		upto = upto < segment_end ? upto : segment_end;
		if (upto <= at) {
			block = block->newer;
			continue;
		}
		upto = upto - at < BLOCK_BYTES ? upto : at + BLOCK_BYTES;
		plan_write(log, block, at, upto);
		at = upto;
	}
	if (run->n_writes > 0 && at > log->base.end)
		plan_last_page(log);
	const struct mosaic_host *host = log->base.stream.store->host;
	run->planned_ns = at >= stop && log->limits_unwritten ? host->now_ns(host) : 0;
	run->upto = at < log->base.end ? at : log->base.end;
	run->upto = run->n_writes > 0 ? run->upto : log->written;
}

/* The one file that has bytes which are not durable, NULL: there are more. */
static struct uring_segment *only_dirty(const struct uring_log *log)
{
	const struct run *run = &log->run;
	struct uring_segment *segment = ulog_segment_at(log, log->base.synced);
	return run->n_writes == 1 && segment == run->writes[0].segment ? segment : NULL;
}

/* Hands the run's writes to the kernel. */
static void run_submit(struct uring_log *log)
{
	struct run *run = &log->run;
	struct uring_segment *only = run->wants_sync ? only_dirty(log) : NULL;
	run->is_synced = only && !only->is_dirty && log->has_dsync;
	run->is_linked = only && !run->is_synced;
	run->linked = only;
	for (uint32_t i = 0; i < run->n_writes; i++) {
		struct run_write *w = &run->writes[i];
		w->block->refs++;
		w->segment->base.refs++;
		w->segment->is_dirty |= !run->is_synced;
		struct io_uring_sqe *sqe = write_put(w);
		sqe->rw_flags = run->is_synced ? RWF_DSYNC : 0;
		/* If the disk finishes the write before the submission returns, the kernel syncs in
		 * the submitting thread. That must not be the core thread. */
		sqe->flags |= run->is_synced ? IOSQE_ASYNC : 0;
		sqe->flags |= run->is_linked ? IOSQE_IO_LINK : 0;
	}
	if (run->is_linked)
		run_sync(run, &run->syncs[0], log, only);
	ring_submit(&log->ring);
}

void ulog_run(struct uring_log *log, bool wants_sync, bool all)
{
	struct run *run = &log->run;
	run_plan(log, all);
	uint32_t n = run->n_writes;
	if (n > 0 && log->zero.is_running &&
	    run->writes[n - 1].offset + run->writes[n - 1].len > log->zero.from)
		return; /* zeros are on their way there; zero_done() comes again */
	if (n == 0 && !wants_sync)
		return;
	run->is_running = true;
	run->wants_sync = wants_sync;
	run->is_linked = run->is_synced = false;
	run->n_syncs = 0;
	run->is_empty = false;
	if (n > 0)
		run_submit(log);
	else
		run_sync_all(log);
}
