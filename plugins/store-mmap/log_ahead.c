/*
 * Work ahead of the writer, so that an append never waits for the disk and seldom for a page:
 * the next segment is made when half of the present one is full, and the pages in front of the end
 * are made present, in a window that follows the rate: written as zeros (log_zero.c), and right in
 * front of the writer, where that could meet it, touched.
 *
 * Pages far behind the end leave the process's memory again (they stay in the page cache), so the
 * resident size of a busy broker is the window and not the segment.
 */
#include "mmap_log.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define WINDOW_MIN (UINT64_C(1) << 20)
/* The window grows fourfold when half of it lasts shorter than FAST, halves when longer than SLOW.
 */
#define FAST_NS UINT64_C(100000000)
#define SLOW_NS UINT64_C(1000000000)
#define POPULATE_STEP ((size_t)256 << 10)
#define REST_NS 20000 /* between pieces of 64 to 256 KiB */
#define FORGET_STEP (UINT64_C(1) << 20)

/* ---- [worker] ---- */

static void create_run(struct mmap_ahead *ahead)
{
	struct mosaic_store *store = ahead->job.store;
	uint64_t n_allocated;
	int fd = clog_make_file(&ahead->job, 0, &n_allocated);
	if (fd < 0)
		return;
	struct log_segment *segment = mlog_map(store, fd, ahead->create_start);
	if (!segment)
		job_fail(&ahead->job, errno, "cannot map a segment of the commit log");
	if (segment && clog_place_file(&ahead->job, ahead->create_start)) {
		segment->is_writable = true;
		segment->unallocated = store->options.segment_bytes - n_allocated;
		ahead->created = segment;
		close(fd);
		return;
	}
	if (segment)
		mlog_unmap(segment);
	free(segment);
	clog_drop_file(store, fd);
}

/* Not with a fast writer: it would come to pages that are not there. */
void ahead_rest(const struct mmap_ahead *ahead)
{
	if (ahead->is_at_leisure)
		worker_rest(REST_NS);
}

void mlog_populate(struct mmap_ahead *ahead, uint8_t *from, size_t n_bytes)
{
	/* In small steps: each holds the process's memory map, for which a malloc of the core
	 * thread may have to wait. */
	while (n_bytes > 0 && !ahead->cannot_populate) {
		size_t step = n_bytes < POPULATE_STEP ? n_bytes : POPULATE_STEP;
		if (madvise(from, step, MADV_POPULATE_WRITE) == 0) {
			from += step;
			n_bytes -= step;
			ahead_rest(ahead);
		} else if (errno == EINVAL) {
			ahead->cannot_populate = true;
		} else {
			return; /* no memory now: the writer touches the pages itself */
		}
	}
	/* The writer may be in this page already: touch it without changing it. */
	for (size_t i = 0; i < n_bytes; i += PAGE_BYTES)
		(void)__atomic_fetch_or(from + i, 0, __ATOMIC_RELAXED);
}

static void ahead_run(struct job *job)
{
	struct mmap_ahead *ahead = (struct mmap_ahead *)job;
	if (ahead->creates)
		create_run(ahead);
	if (ahead->writes_zeros)
		mlog_zero_run(ahead);
	else
		for (int i = 0; i < 2; i++)
			mlog_populate(ahead, ahead->pages[i], ahead->n_bytes[i]);
	if (ahead->n_behind > 0)
		madvise(ahead->behind, ahead->n_behind, MADV_DONTNEED);
}

/* ---- [core] ---- */

static void create_done(struct mmap_log *log)
{
	struct log_segment *created = log->ahead.created;
	if (!created) {
		clog_make_failed(&log->base, &log->ahead.job, log->ahead.create_start);
		return;
	}
	log->is_folder_dirty |= clog_add_made(&log->base, created);
	log->ahead.created = NULL;
}

static void ahead_done(struct job *job)
{
	struct mmap_log *log = mlog_of(job->store);
	struct mmap_ahead *ahead = &log->ahead;
	ahead->is_running = false;
	log->lend_upto = UINT64_MAX;
	if (ahead->upto > log->present_upto && !ahead->is_stale)
		log->present_upto = ahead->upto;
	if (ahead->creates)
		create_done(log);
	clog_making_ended(&log->base);
	if (ahead->write_errno != 0)
		store_fail(job->store, MOSAIC_E_IO, ahead->write_errno,
			   "cannot write the next pages of the commit log", LOG_FOLDER);
	if (log->base.cut || job->store->is_closing)
		return;
	mlog_find_tail(log);
	/* The waiting writer first; its commit looks ahead. */
	if (log->tail && log->base.room && !clog_awaits_allocation(&log->base)) {
		clog_tell_room(&log->base, 0);
		log->base.wake_at = log->base.end;
		return;
	}
	mlog_look_ahead(&log->base);
}

/* The bytes of one segment in [from, upto), page-aligned inwards at the start. */
static size_t range_in(const struct mmap_log *log, uint32_t index, uint64_t from, uint64_t upto,
		       uint8_t **pages)
{
	const struct log_segment *segment = log->base.segments[index];
	uint64_t end = segment->start + log->base.segment_bytes;
	from = from > segment->start ? from : segment->start;
	upto = upto < end ? upto : end;
	if (from >= upto)
		return 0;
	uint64_t offset = mlog_page_floor(log, from - segment->start);
	*pages = map_of(segment) + offset;
	return (size_t)(upto - segment->start - offset);
}

static void plan_pages(struct mmap_log *log)
{
	struct mmap_ahead *ahead = &log->ahead;
	uint64_t from = log->present_upto > log->base.end ? log->present_upto : log->base.end;
	uint64_t upto = log->base.end + log->window;
	uint64_t most = (from / log->base.segment_bytes + 2) * log->base.segment_bytes;
	most = most < log->base.allocated_upto ? most : log->base.allocated_upto;
	most = log->buffers.is_on && log->buffers.from < most ? log->buffers.from : most;
	upto = upto < most ? upto : most;
	ahead->upto = 0;
	ahead->writes_zeros = ahead->is_stale = false;
	ahead->n_bytes[0] = ahead->n_bytes[1] = 0;
	if (log->base.n == 0 || from >= upto || from - log->base.end > log->window / 2)
		return;
	ahead->writes_zeros = mlog_zero_plan(log, &from, &upto);
	ahead->upto = upto;
	uint64_t index = from / log->base.segment_bytes - log->base.first;
	for (int i = 0; i < 2 && index + i < log->base.n; i++)
		ahead->n_bytes[i] =
			range_in(log, (uint32_t)(index + i), from, upto, &ahead->pages[i]);
}

static void plan_behind(struct mmap_log *log)
{
	struct mmap_ahead *ahead = &log->ahead;
	ahead->n_behind = 0;
	if (log->buffers.is_on && log->buffers.from <= log->forgotten)
		log->forgotten = log->base.end; /* buffers leave no pages behind */
	if (log->base.end < log->forgotten + KEEP_BEHIND + FORGET_STEP)
		return;
	uint64_t from = log->forgotten;
	uint64_t first = log->base.first * log->base.segment_bytes;
	from = from > first ? from : first;
	uint64_t upto = mlog_page_floor(log, log->base.end - KEEP_BEHIND);
	uint64_t index = from / log->base.segment_bytes - log->base.first;
	if (index < log->base.n)
		ahead->n_behind = range_in(log, (uint32_t)index, from, upto, &ahead->behind);
	uint64_t segment_end = (from / log->base.segment_bytes + 1) * log->base.segment_bytes;
	log->forgotten = upto < segment_end ? upto : segment_end;
}

static bool wants_segment(const struct mmap_log *log)
{
	if (log->base.is_full || log->base.is_short)
		return false;
	if (log->base.n == 0)
		return true;
	/* Small segments, as tests use them, would be used up before the next is made. */
	uint64_t spare = log->base.segment_bytes >= 2 * WINDOW_MIN ? log->base.segment_bytes / 2
								   : 2 * WINDOW_MIN;
	return clog_planned_end(&log->base) + spare > clog_next_start(&log->base);
}

/* By the time in which the writer uses up half of it. */
static void adapt_window(struct mmap_log *log)
{
	const struct mosaic_host *host = log->base.stream.store->host;
	uint64_t most = log->base.stream.store->options.prefault_bytes;
	uint64_t now = host->now_ns(host);
	uint64_t took = now - log->woken_ns;
	bool is_used = log->base.end >= log->woken_at + log->window / 2;
	if (!is_used && took <= SLOW_NS && log->base.end >= log->woken_at)
		return;
	log->woken_ns = now;
	log->woken_at = log->base.end;
	if (took < FAST_NS)
		log->window *= 4;
	else if (took > SLOW_NS)
		log->window /= 2;
	if (log->window > most)
		log->window = most;
	if (log->window < WINDOW_MIN)
		log->window = WINDOW_MIN;
}

void mlog_look_ahead(struct log_stream *base)
{
	struct mmap_log *log = (struct mmap_log *)base;
	struct mosaic_store *store = base->stream.store;
	mlog_find_tail(log);
	/* If the disk was already full at the start, the guard is not yet watching it. */
	if (base->is_tight && store->is_open && !store->is_closing && log->guard.timer.due_ns == 0)
		store->host->timer_start(store->host, &log->guard.timer, 0);
	/* The next look: when half of the window is used, and always at the segment's end. */
	log->base.wake_at = log->tail_end;
	if (log->ahead.is_running || log->base.is_tight || log->base.cut || store->is_broken ||
	    store->is_closing || !store->is_open)
		return;
	mlog_schedule_remap(log);
	adapt_window(log);
	log->ahead.is_at_leisure = log->window < store->options.prefault_bytes;
	log->ahead.creates = wants_segment(log);
	log->ahead.create_start = clog_next_start(&log->base);
	clog_allocate_ahead(base, log->window);
	plan_pages(log);
	plan_behind(log);
	if (log->ahead.creates || log->ahead.n_bytes[0] > 0 || log->ahead.n_behind > 0) {
		log->ahead.is_running = true;
		log->base.is_making = log->ahead.creates;
		log->ahead.job.run = ahead_run;
		log->ahead.job.done = ahead_done;
		worker_submit(&store->helper, &log->ahead.job);
		return;
	}
	uint64_t wake_at = log->present_upto - log->window / 2;
	if (wake_at > log->base.end && wake_at < log->base.wake_at)
		log->base.wake_at = wake_at;
}
