/*
 * Reads of the commit log: the mapped bytes as they lie, when the page cache has them. What it does
 * not have is brought in first by the reader, one thread that gives way to the others, and never by
 * a fault of the core thread. That holds at the end of the log too: what was written a moment ago
 * may have gone to the disk and out of memory.
 *
 * Failure modes: the disk cannot read, lost.h says what that means; the file is shorter than it was
 * (somebody has cut it): the same, as it is read through the file and not through the mapping.
 */
#include "mmap_log.h"

#include "io.h"
#include "lost.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* Readers within this much of the end come often and read little: their probes look less far. */
#define NEAR_BYTES (UINT64_C(32) << 20)
#define NEAR_PAGES 64
#define PROBE_PAGES 256                /* a page that is not mapped yet costs 50 ns */
#define FIRST_PAGES 16                 /* of a probe; what is cold is often cold from there on */
#define PROBE_GAP (UINT64_C(128) << 10) /* the longest skip of a reader that goes on */
#define WARM_NS UINT64_C(50000000)     /* how long a probe is believed: 50 ms */
#define READ_AHEAD ((size_t)512 << 10) /* most that a read waits for beyond its own bytes */
#define READ_STEP ((size_t)64 << 10)
#define READ_ON_GAP (UINT64_C(256) << 10) /* so near to the end of the last one is reading on */

struct mmap_cold {
	struct job job; /* first */
	struct pace_turn turn;
	struct mosaic_read *read;
	struct log_segment *segment;
	bool only_asks;         /* the kernel, for now; it waits when others have asked too */
	bool is_there;          /* when it is its turn; else: */
	bool has_ahead;         /* all that was waited for has come */
	bool reaches_end;       /* of the log, with it */
	uint64_t from;          /* in the segment, on a page */
	size_t n_need, n_ahead; /* waited for: what was asked for; what lies behind it */
	size_t n_prefetch;      /* after both: requested, but not waited for */
	uint64_t limit;         /* the offset at which read-ahead must end */
	uint64_t n_fetched;
	struct lost lost;
};

/* ---- what is in memory ---- */

/* Returns the offset from which the log lies in buffers, and stays there for now. */
static uint64_t file_end(const struct mmap_log *log)
{
	const struct mmap_buffers *b = &log->buffers;
	if (!b->is_on)
		return UINT64_MAX;
	return b->is_running ? b->next_from : b->from;
}

static void pin(struct mmap_log *log, struct log_segment *segment, struct mosaic_read *read)
{
	segment->refs++;
	if (log->buffers.is_on)
		read->pin[1] |= (uint64_t)mlog_pin_buffers(&log->buffers, read->offset, read->len)
				<< 32;
}

/* How many of n_pages from `from` on are in memory without a gap. */
static size_t resident_pages(const struct mmap_log *log, uint8_t *from, size_t n_pages)
{
	unsigned char present[PROBE_PAGES];
	size_t n = 0;
	if (log->cannot_probe || mincore(from, n_pages * log->page_bytes, present) != 0)
		return 0;
	while (n < n_pages && (present[n] & 1))
		n++;
	return n;
}

static const struct warm *warm_at(const struct mmap_log *log, uint64_t offset)
{
	return &log->warm[offset / WARM_BLOCK % WARM_BLOCKS];
}

/* Joins stretches that touch, because readers come back: a pull for the records that its filter
 * has selected, and queries in any order. The result expires with the older one. */
static void note_warm(struct warm *w, uint64_t now, uint64_t from, uint64_t upto)
{
	if (upto < w->from || from > w->upto || now - w->ns >= WARM_NS / 2)
		*w = (struct warm){ from, upto, now };
	w->from = from < w->from ? from : w->from;
	w->upto = upto > w->upto ? upto : w->upto;
}

/* `upto` may be UINT64_MAX, for the rest of the log and whatever this thread appends. */
static void remember_warm(struct mmap_log *log, uint64_t now, uint64_t from, uint64_t upto)
{
	if (upto == UINT64_MAX) {
		note_warm(&log->warm_end, now, from, upto);
		upto = log->base.end;
	}
	for (uint64_t block = from / WARM_BLOCK; block * WARM_BLOCK < upto; block++)
		note_warm(&log->warm[block % WARM_BLOCKS], now, from, upto);
}

static bool covers(const struct warm *w, uint64_t now, uint64_t offset, uint32_t len)
{
	return offset >= w->from && offset + len <= w->upto && now - w->ns < WARM_NS;
}

static bool continues(const struct warm *w, uint64_t offset)
{
	return offset >= w->from && offset <= w->upto + PROBE_GAP;
}

/* Returns how many pages to probe. Looking ahead is wasted on a reader that skips far. */
static uint64_t pages_to_probe(const struct mmap_log *log, uint64_t offset)
{
	if (log->base.end - offset <= NEAR_BYTES)
		return NEAR_PAGES;
	bool goes_on = continues(warm_at(log, offset), offset) ||
		       continues(warm_at(log, offset - WARM_BLOCK), offset);
	return goes_on ? PROBE_PAGES : 0;
}

/*
 * Whether [offset, offset + len) of a segment can be touched without waiting for the disk. One
 * probe looks at a whole stretch and is believed for a moment: readers go forward in small steps,
 * and a system call for each record would cost more than the record.
 */
static bool is_warm(struct mmap_log *log, const struct log_segment *segment, uint64_t offset,
		    uint32_t len)
{
	const struct mosaic_host *host = log->base.stream.store->host;
	if (offset >= file_end(log))
		return true;
	if (offset + len > file_end(log))
		len = (uint32_t)(file_end(log) - offset);
	if (log->buffers.is_running && offset + len > log->buffers.from)
		return false; /* the file is replacing that buffer */
	uint64_t now = host->now_ns(host);
	if (covers(&log->warm_end, now, offset, len) ||
	    covers(warm_at(log, offset), now, offset, len))
		return true;
	uint64_t in_segment = offset - segment->start;
	uint64_t page = log->page_bytes, from = mlog_page_floor(log, in_segment);
	uint64_t need = (in_segment + len - from + page - 1) / page;
	uint64_t left = (log->base.segment_bytes - from) / page;
	uint64_t wish = pages_to_probe(log, offset);
	uint64_t most = left < wish ? left : wish;
	size_t n_pages = need > most ? need : most, present = 0, part = FIRST_PAGES;
	for (size_t at = 0; at < n_pages && at == present; at += part, part = 3 * at) {
		if (part > PROBE_PAGES)
			part = PROBE_PAGES;
		if (part > n_pages - at)
			part = n_pages - at;
		present += resident_pages(log, map_of(segment) + from + at * page, part);
	}
	if (present < need)
		return false;
	from += segment->start;
	uint64_t upto = from + present * page, end = segment->start + log->base.segment_bytes;
	upto = upto < end ? upto : end; /* a segment may end inside a page */
	if (upto >= log->base.end) /* and what this thread writes meanwhile */
		upto = UINT64_MAX;
	remember_warm(log, now, from, upto);
	return true;
}

/* ---- what is not ---- */

/*
 * [reader] Into the page cache through the file: a fault of the mapping would hold the process's
 * memory map, for which the core thread may have to wait, and a damaged sector is an error here
 * instead of SIGBUS at the first touch. False: not all of it.
 */
static bool bring_in(int fd, uint64_t at, size_t n_bytes)
{
	uint8_t scratch[READ_STEP] __attribute__((uninitialized));
	for (size_t done = 0; done < n_bytes;) {
		size_t step = n_bytes - done < READ_STEP ? n_bytes - done : READ_STEP;
		if (io_pread(fd, scratch, step, at + done) != (int64_t)step)
			return false;
		done += step;
	}
	return true;
}

/* Widens a range to whole memory pages. These may be larger than the blocks that lost_judge()
 * examines, and the kernel cannot map a page that contains an unreadable block. */
static void widen_to_pages(const struct mmap_log *log, struct lost *lost)
{
	uint64_t size = log->base.segment_bytes, at = lost->offset % size;
	uint64_t from = mlog_page_floor(log, at);
	uint64_t upto = mlog_page_floor(log, at + lost->len + log->page_bytes - 1);
	lost->offset -= at - from;
	lost->len = (uint32_t)((upto < size ? upto : size) - from);
}

/* [reader] It is tried once more, whatever the first failure was: what it was is told by then. */
static void cold_failed(struct mmap_cold *cold, int fd)
{
	struct job *job = &cold->job;
	cold->lost.offset = cold->segment->start + cold->from;
	cold->lost.len = (uint32_t)cold->n_need;
	widen_to_pages(mlog_of(job->store), &cold->lost);
	job->status = lost_judge(job->store, &cold->lost);
	if (job->status == MOSAIC_E_LOST && cold->lost.os_errno != 0) /* not the end of the file */
		widen_to_pages(mlog_of(job->store), &cold->lost);
	if (job->status == 0 && !bring_in(fd, cold->from, cold->n_need))
		job->status = MOSAIC_E_IO;
}

static size_t cold_bytes(const struct mmap_cold *cold)
{
	return cold->n_need + cold->n_ahead + cold->n_prefetch;
}

/* [reader] */
static void cold_await(struct mmap_cold *cold, int fd)
{
	if (bring_in(fd, cold->from, cold->n_need))
		cold->has_ahead = bring_in(fd, cold->from + cold->n_need, cold->n_ahead);
	else
		cold_failed(cold, fd);
}

static void cold_run(struct job *job)
{
	struct mmap_cold *cold = (struct mmap_cold *)job;
	char path[LOG_PATH_BYTES];
	if (cold->is_there)
		return;
	clog_path(path, cold->segment->start);
	int fd = io_open(job->store->dir_fd, path, O_RDONLY);
	if (fd < 0) {
		job_fail(job, -fd, "cannot open the commit log"); /* or it was deleted meanwhile */
		return;
	}
	/* No more than that: the kernel's own read-ahead, of 8 MiB on some disks, has no pace. */
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
	io_request_pages(fd, cold->from, cold_bytes(cold));
	if (!cold->only_asks)
		cold_await(cold, fd);
	close(fd);
}

/* It is in memory whether the kernel says so or not, as for some file systems it cannot: who asked
 * comes again for it now. */
static void cold_is_warm(const struct mmap_cold *cold)
{
	struct mmap_log *log = mlog_of(cold->job.store);
	const struct mosaic_host *host = cold->job.store->host;
	uint64_t from = cold->segment->start + cold->from;
	uint64_t upto = from + cold->n_need + (cold->has_ahead ? cold->n_ahead : 0);
	/* And what was written since, unless that may have bypassed the page cache. */
	if (cold->has_ahead && cold->reaches_end && !log->buffers.is_on)
		upto = UINT64_MAX;
	remember_warm(log, host->now_ns(host), from, upto);
}

static int32_t cold_status(const struct mmap_cold *cold)
{
	if (cold->job.status == 0 || cold->job.status == MOSAIC_E_LOST)
		return cold->job.status;
	return cold->segment->is_retired ? MOSAIC_E_NOTFOUND : MOSAIC_E_IO;
}

static void cold_done(struct job *job)
{
	struct mmap_cold *cold = (struct mmap_cold *)job;
	struct mosaic_store *store = job->store;
	struct mosaic_read *read = cold->read;
	int32_t status = cold_status(cold);
	if (cold->only_asks && !cold->is_there && status == 0) {
		cold->only_asks = false;
		worker_submit(&mlog_of(store)->reader, job);
		return;
	}
	if (status == MOSAIC_E_LOST || (status == MOSAIC_E_IO && cold->lost.len > 0))
		lost_tell(store, status, &cold->lost);
	if (status == MOSAIC_E_LOST) {
		read->offset = cold->lost.offset;
		read->len = cold->lost.len;
	} else if (status == MOSAIC_E_IO && job->os_errno == ENOENT && cold->segment->is_removed) {
		status = clog_lose_segment(cold->segment, read);
	}
	if (status == 0) {
		if (!cold->is_there)
			cold_is_warm(cold);
	} else {
		mlog_unpin(read);
		read->ptr = NULL;
	}
	pace_done(&mlog_of(store)->base.pace, &cold->turn, status == 0 ? cold->n_fetched : 0);
	free(cold);
	store_done(store, &read->req, status);
}

static struct mmap_cold *cold_of(struct pace_turn *turn)
{
	return (struct mmap_cold *)(void *)((char *)turn - offsetof(struct mmap_cold, turn));
}

/* What comes behind the read is wanted soon, and more of it if the read continues the last one. */
static void cold_plan_ahead(const struct mmap_log *log, struct mmap_cold *cold)
{
	uint64_t offset = cold->read->offset;
	size_t most = cold->limit - cold->segment->start - cold->from - cold->n_need;
	bool is_sequential = offset + READ_ON_GAP >= log->requested_from &&
			     offset <= log->requested_upto + READ_ON_GAP;
	const struct pace *pace = &log->base.pace;
	size_t ahead = pace_is_on(pace) ? PACE_WINDOW_MIN : READ_AHEAD, prefetch = 0;
	if (is_sequential && !(pace_is_on(pace) && pace->least > 0)) {
		/* The disk works on `prefetch` while the consumers use `ahead`. */
		prefetch = mlog_page_floor(log, pace_read_ahead(pace));
		ahead = prefetch < READ_AHEAD ? prefetch : READ_AHEAD;
	}
	ahead = cold->n_need < ahead ? ahead - cold->n_need : 0;
	cold->n_ahead = ahead < most ? ahead : most;
	most -= cold->n_ahead;
	cold->reaches_end = most == 0 && cold->limit == log->base.end;
	cold->n_prefetch = prefetch < most ? prefetch : most;
}

/* Other queues have their messages in the same stretch, and may have had it fetched. */
static uint64_t cold_cost(struct pace_turn *turn)
{
	struct mmap_cold *cold = cold_of(turn);
	struct mmap_log *log = mlog_of(cold->job.store);
	cold->is_there = is_warm(log, cold->segment, cold->read->offset, cold->read->len);
	if (cold->is_there)
		return 0;
	if (!cold->only_asks)
		cold_plan_ahead(log, cold);
	return cold_bytes(cold);
}

/* Counts the pages of the read, except those that the read-ahead before it has requested. */
static void cold_count(struct mmap_log *log, struct mmap_cold *cold)
{
	uint64_t from = cold->segment->start + cold->from;
	uint64_t upto = from + mlog_page_floor(log, cold_bytes(cold) + log->page_bytes - 1);
	if (cold->only_asks) {
		cold->n_fetched = upto - from;
		return;
	}
	log->is_sequential = cold->n_prefetch > 0;
	if (cold->read == &log->prefetch) {
		cold->n_fetched = upto - from;
		log->requested_upto = upto;
	} else if (from + READ_ON_GAP >= log->requested_from && from < log->requested_upto) {
		cold->n_fetched = (from < log->requested_from ? log->requested_from - from : 0) +
				  (upto > log->requested_upto ? upto - log->requested_upto : 0);
		log->requested_from = from;
		log->requested_upto = upto > log->requested_upto ? upto : log->requested_upto;
	} else {
		cold->n_fetched = upto - from;
		log->requested_from = from;
		log->requested_upto = upto;
	}
}

static void cold_go(struct pace_turn *turn)
{
	struct mmap_cold *cold = cold_of(turn);
	struct mmap_log *log = mlog_of(cold->job.store);
	if (!cold->is_there)
		cold_count(log, cold);
	worker_submit(&log->reader, &cold->job);
}

/* Fetches [read->ptr, + len). */
static int32_t mlog_read_cold(struct mmap_log *log, struct log_segment *segment, uint64_t limit,
			      bool is_scattered, struct mosaic_read *read)
{
	struct mosaic_store *store = log->base.stream.store;
	struct mmap_cold *cold = calloc(1, sizeof(*cold));
	int32_t rc = cold ? store_accept(store) : MOSAIC_E_NOMEM;
	if (rc < 0) {
		free(cold);
		return rc;
	}
	uint64_t in_segment = read->offset - segment->start;
	cold->from = mlog_page_floor(log, in_segment);
	cold->limit = limit < file_end(log) ? limit : file_end(log);
	uint64_t end = read->offset + read->len;
	cold->n_need = (end < cold->limit ? end : cold->limit) - segment->start - cold->from;
	cold->lost.begin = log->base.begin;
	cold->lost.written = log->base.synced;
	cold->read = read;
	cold->segment = segment;
	cold->only_asks = cold->job.is_patient = is_scattered;
	pin(log, segment, read);
	cold->job.store = store;
	cold->job.run = cold_run;
	cold->job.done = cold_done;
	cold->turn.cost = cold_cost;
	cold->turn.go = cold_go;
	pace_ask(&log->base.pace, &cold->turn);
	return MOSAIC_PENDING;
}

/* ---- both ---- */

static void prefetch_done(struct mosaic_req *req)
{
	struct mmap_log *log = req->data;
	if (req->status == 0)
		mlog_unpin(&log->prefetch);
	log->is_sequential &= req->status == 0;
	req->data = NULL;
}

/* Continues the read-ahead before the sequential reader at `offset` has used it up, so that the
 * disk does not idle. The store uses a read of its own, which gets read-ahead like any other. */
static void prefetch_next(struct mmap_log *log, uint64_t offset)
{
	uint64_t at = log->requested_upto;
	if (log->prefetch.req.data || offset < log->requested_from || offset >= at ||
	    at - offset > pace_read_ahead(&log->base.pace))
		return;
	log->requested_from = offset;
	log->is_sequential = false;
	log->prefetch.req = (struct mosaic_req){ .done = prefetch_done, .data = log };
	int32_t rc = mlog_read(&log->base, at, 1, false, &log->prefetch);
	if (rc == 0)
		mlog_unpin(&log->prefetch);
	if (rc != MOSAIC_PENDING)
		log->prefetch.req.data = NULL;
}

int32_t mlog_read(struct log_stream *base, uint64_t offset, uint32_t len, bool is_scattered,
		  struct mosaic_read *read)
{
	struct mmap_log *log = (struct mmap_log *)base;
	if (offset < log->base.begin || offset >= log->base.end)
		return MOSAIC_E_NOTFOUND;
	if (len == 0)
		return MOSAIC_E_INVAL;
	struct log_segment *segment =
		log->base.segments[offset / log->base.segment_bytes - log->base.first];
	uint64_t limit = segment->start + log->base.segment_bytes;
	if (limit > log->base.end)
		limit = log->base.end;
	read->offset = offset;
	read->ptr = map_of(segment) + (offset - segment->start);
	read->len = limit - offset < len ? (uint32_t)(limit - offset) : len;
	read->pin[0] = (uint64_t)(uintptr_t)segment;
	read->pin[1] = MOSAIC_COMMIT_LOG;
	if (!((struct mmap_segment *)segment)->is_touched) {
		((struct mmap_segment *)segment)->is_touched = true;
		mlog_schedule_remap(log);
	}
	if (!is_warm(log, segment, offset, read->len))
		return mlog_read_cold(log, segment, limit, is_scattered, read);
	pin(log, segment, read);
	if (log->is_sequential && !is_scattered)
		prefetch_next(log, offset);
	return 0;
}

void mlog_unpin(struct mosaic_read *read)
{
	struct log_segment *segment = (struct log_segment *)(uintptr_t)read->pin[0];
	uint32_t of_buffers = (uint32_t)(read->pin[1] >> 32);
	if (of_buffers != 0)
		mlog_unpin_buffers(&mlog_of(segment->job.store)->buffers, of_buffers);
	clog_segment_unref(segment);
}
