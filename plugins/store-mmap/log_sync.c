/*
 * Syncs of the commit log, one at a time:
 *   mlog_start_sync  references the segments up to the end
 *   sync_run         [syncer] msync up to the end as it is by then: what is committed while the
 *                    thread wakes is covered too. Buffers (log_buffer.c) are written instead
 *   sync_done        answers whom it covers; whoever still waits is covered by the next
 *
 * Gathering. Senders that wait for their answers send again when they have them. Without a pause
 * the first of them starts a sync and all others miss it: each then waits for two. So a sync whose
 * bytes are fewer than those that waited at once the last time holds on for a moment, at most half
 * of what a sync takes. Somebody who sends alone never waits, nor do many: their groups take longer
 * to send than to sync, so two of them in turn keep both the disk and the processor busy.
 *
 * Failure modes: any error is final (store_fail): the kernel may have dropped what it could not
 * write, and tells of it once. Only a write of buffers to a full disk is repeated until the
 * store closes, because its bytes are still in memory. The disk can lack space for it if a copy
 * shares the file's blocks (log_guard.c).
 */
#include "mmap_log.h"

#include "io.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>

#define GATHER_MOST_NS UINT64_C(50000)
#define GATHER_STEP_NS 8000
#define RETRY_NS UINT64_C(500000000)

/* ---- [syncer] ---- */

static uint64_t committed_now(struct mmap_log *log)
{
	return atomic_load_explicit(&log->committed, memory_order_acquire);
}

static void gather(struct mmap_log *log, const struct mosaic_host *host)
{
	uint64_t most = log->sync.ns / 2 < GATHER_MOST_NS ? log->sync.ns / 2 : GATHER_MOST_NS;
	uint64_t until = host->now_ns(host) + most;
	while (committed_now(log) < log->sync.gather && host->now_ns(host) < until) {
		struct timespec step = { .tv_nsec = GATHER_STEP_NS };
		nanosleep(&step, NULL);
	}
}

/*
 * msync() write-protects the written pages with one TLB flush each, and every flush interrupts the
 * core thread. Unmapping them takes one flush in all. They stay dirty in the page cache, and are
 * mapped again read-only, so that no reader waits for a page that the write-back has locked.
 */
static void protect_at_once(struct mmap_log *log, const struct log_segment *segment, uint64_t from,
			    uint64_t upto)
{
	uint64_t end = committed_now(log), size = log->base.segment_bytes;
	if (end > segment->start + from + KEEP_BEHIND) /* older pages are unmapped already */
		from = end - KEEP_BEHIND - segment->start;
	if (upto < from + TINY_SYNC || log->sync.cannot_populate)
		return;
	uint64_t folio = mlog_folio_bytes(log); /* msync() protects whole folios */
	from = mlog_page_floor(log, from - from % folio);
	upto = (upto + folio - 1) / folio * folio;
	upto = upto < size ? upto : size;
	log->sync.cannot_populate =
		(madvise(map_of(segment) + from, upto - from, MADV_DONTNEED) != 0 ||
		 madvise(map_of(segment) + from, upto - from, MADV_POPULATE_READ) != 0) &&
		errno == EINVAL;
}

static int sync_buffers(struct mmap_sync *sync, const struct mmap_segment *segment, uint64_t from,
			uint64_t upto)
{
	int rc = mlog_write_buffers(segment, from, upto);
	sync->lacks_space = io_is_full(rc);
	return rc == 0 ? io_sync(segment->direct_fd, false) : rc;
}

static void sync_segment(struct mmap_sync *sync, const struct log_segment *segment)
{
	const struct mosaic_store *store = sync->job.store;
	uint64_t start = sync->from > segment->start ? sync->from - segment->start : 0;
	uint64_t end = sync->upto - segment->start;
	uint64_t size = store->options.segment_bytes;
	end = end < size ? end : size;
	const struct mmap_buffers *b = &mlog_of(store)->buffers;
	uint64_t mapped = end; /* the range continues in buffers from there */
	if (b->is_on && b->from < segment->start + end)
		mapped = b->from > segment->start + start ? b->from - segment->start : start;
	uint64_t page = mlog_page_floor(mlog_of(store), start);
	int rc = 0;
	protect_at_once(mlog_of(store), segment, start, mapped);
	if (mapped > start && msync(map_of(segment) + page, mapped - page, MS_SYNC) != 0)
		rc = errno;
	if (rc == 0 && end > mapped)
		rc = sync_buffers(sync, (const struct mmap_segment *)segment, mapped, end);
	if (rc != 0)
		job_fail(&sync->job, io_passes(rc) ? EIO : rc, "cannot sync the commit log");
}

static void sync_run(struct job *job)
{
	struct mmap_sync *sync = (struct mmap_sync *)job;
	struct mmap_log *log = mlog_of(job->store);
	const struct mosaic_host *host = job->store->host;
	if (committed_now(log) < sync->gather)
		gather(log, host);
	uint64_t upto = committed_now(log);
	if (upto < sync->upto)
		sync->upto = upto;
	uint64_t began = host->now_ns(host);
	for (uint32_t i = 0; i < sync->n_segments && job->status == 0; i++)
		if (sync->upto > sync->segments[i]->start)
			sync_segment(sync, sync->segments[i]);
	if (sync->syncs_folder && job->status == 0) {
		int rc = io_sync_folder(job->store->dir_fd, LOG_FOLDER);
		if (rc != 0)
			job_fail(job, rc, "cannot sync the commit log directory");
	}
	uint64_t took = host->now_ns(host) - began;
	sync->ns = sync->ns == 0 ? took : (sync->ns * 7 + took) / 8;
}

/* ---- [core] ---- */

void mlog_retry_sync(struct mosaic_timer *timer)
{
	mlog_start_sync(timer->data);
}

/* Appends are refused until the guard finds space again. */
static void await_space(struct mmap_log *log)
{
	struct mosaic_store *store = log->base.stream.store;
	if (!log->base.is_tight)
		store_log(store, MOSAIC_LOG_WARN, "disk_full",
			  "cannot write the commit log in %s: %s. Free some space; until then, "
			  "appends are rejected",
			  store->options.dir, strerror(log->sync.job.os_errno));
	log->base.is_tight = true;
	log->is_folder_dirty |= log->sync.syncs_folder;
	store->engine->look_ahead(&log->base);
	clog_tell_room(&log->base, 0);
	store->host->timer_start(store->host, &log->sync.retry, RETRY_NS);
}

static void sync_done(struct job *job)
{
	struct mosaic_store *store = job->store;
	struct mmap_log *log = mlog_of(store);
	struct mmap_sync *sync = &log->sync;
	for (uint32_t i = 0; i < sync->n_segments; i++)
		clog_segment_unref(sync->segments[i]);
	sync->is_running = false;
	sync->awaits_space = sync->lacks_space && !store->is_closing;
	if (sync->awaits_space) {
		await_space(log);
		return;
	}
	if (job->status != 0) { /* final: the kernel may have dropped what it could not write */
		store_fail(store, MOSAIC_E_IO, job->os_errno, job->what, LOG_FOLDER);
		mlog_start_sync(&log->base); /* a trim or a truncation may be waiting for buffers */
		return;
	}
	log->flight = log->base.end > sync->from ? log->base.end - sync->from : 0;
	mlog_zero_learn(log, sync->upto - sync->from);
	if (sync->upto < log->sync_claim)
		log->sync_claim = sync->upto;
	if (log->sync_claim > log->base.synced)
		log->base.synced = log->sync_claim;
	clog_answer_syncs(&log->base, false);
	if (log->base.room && mlog_has_room(&log->base))
		clog_tell_room(&log->base, 0);
	mlog_start_sync(&log->base);
}

/* References what is committed, at most as many segments as fit into the job. */
static void take_segments(struct mmap_log *log, struct mmap_sync *sync)
{
	const struct log_stream *base = &log->base;
	uint64_t index = sync->from / base->segment_bytes - base->first;
	sync->n_segments = 0;
	for (; index < base->n && base->segments[index]->start < base->end; index++) {
		if (sync->n_segments == sizeof(sync->segments) / sizeof(sync->segments[0]))
			break;
		base->segments[index]->refs++;
		sync->segments[sync->n_segments++] = base->segments[index];
	}
	sync->upto = (base->first + index) * base->segment_bytes;
	/* Short syncs let a waiting writer continue sooner. After a crash, however, the whole log
	 * counts as unsynced, and would take too many of them. */
	const struct mosaic_store *store = base->stream.store;
	if (sync->upto > sync->from + store->writeback_step &&
	    !mlog_has_unsynced(base, 2 * store->max_unsynced))
		sync->upto = sync->from + store->writeback_step;
}

/* Under a memory limit, the store syncs even if the flush policy does not request it. */
static bool is_sync_due(const struct log_stream *base)
{
	const struct mosaic_store *store = base->stream.store;
	return base->syncs || (mlog_has_unsynced(base, store->writeback_step) && !base->cut &&
			       !store->is_closing && !store->is_broken);
}

void mlog_start_sync(struct log_stream *base)
{
	struct mmap_log *log = (struct mmap_log *)base;
	struct mmap_sync *sync = &log->sync;
	clog_cut_step(base); /* if the store has broken, no sync will remove the buffers for it */
	if (sync->is_running || log->buffers.is_running || base->is_writing_again ||
	    sync->retry.due_ns != 0 || (log->buffers.is_on && base->is_repairing_tail))
		return;
	if (mlog_move_buffers(log) || !(is_sync_due(base) || mlog_buffers_need_sync(log)))
		return;
	sync->from = base->synced;
	take_segments(log, sync);
	log->sync_claim = UINT64_MAX;
	uint64_t expected = log->flight - log->flight / 8;
	sync->gather = log->are_syncs_small ? sync->from + expected : 0;
	atomic_store_explicit(&log->committed, base->end, memory_order_release);
	sync->syncs_folder = log->is_folder_dirty;
	log->is_folder_dirty = false;
	sync->lacks_space = false;
	sync->is_running = true;
	sync->job = (struct job){
		.store = base->stream.store, .run = sync_run, .done = sync_done, .waits_out = true
	};
	worker_submit(&base->stream.store->syncer, &sync->job);
}
