/*
 * Buffers for direct I/O. After allow_buffering(), a log with large syncs bypasses the page cache:
 * its pages cost a slave a third of its CPU time, and are seldom read.
 *
 * A few buffers replace the file in the segments' mappings, around the end of the log:
 *
 *            from       synced      end      upto
 *     file    | buffer | buffer | buffer | buffer |    file
 *
 * Every byte keeps its address, so appends, reads and pins work as without buffers. A sync writes
 * the buffers with O_DIRECT. Between two syncs, a job on the same thread moves the oldest buffers
 * to the front, and maps the file in their place. The writer waits at `upto`, so a kill loses only
 * the end of the log and leaves no gap.
 *
 * The buffers are removed if the host forbids them, if syncs become small, if one cannot be mapped,
 * before a truncation, and for an append that is larger than one buffer. The writer then waits
 * until they are synced and the file is back.
 */
#include "mmap_log.h"

#include "io.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* The largest folio, so that no folio has both mapped and direct writes. */
#define BUFFER_BYTES (UINT64_C(2) << 20)
#define BUFFERS_LEAST 4
/* Twice the size at which the buffers are removed, which prevents flapping. */
#define START_SYNC (2 * TINY_SYNC)

static uint32_t slot_count(const struct mmap_buffers *b)
{
	uint64_t n = b->job.store->max_unsynced / BUFFER_BYTES;
	return n < BUFFERS_MOST ? (uint32_t)n : BUFFERS_MOST;
}

static uint32_t slot_of(const struct mmap_buffers *b, uint64_t offset)
{
	return (uint32_t)(offset / BUFFER_BYTES % slot_count(b));
}

static uint8_t *address_of(const struct mmap_segment *segment, uint64_t offset)
{
	return segment->map + (offset - segment->base.start);
}

/* ---- [syncer] ---- */

int mlog_write_buffers(const struct mmap_segment *segment, uint64_t from, uint64_t upto)
{
	uint64_t first = from - from % PAGE_BYTES, last = upto - upto % PAGE_BYTES;
	/* The rest of the last page has stale bytes, and the writer is changing them. */
	alignas(PAGE_BYTES) uint8_t page[PAGE_BYTES] = {};
	memcpy(page, segment->map + last, upto - last);
	struct iovec iov[] = { { segment->map + first, last - first },
			       { page, upto > last ? PAGE_BYTES : 0 } };
	return io_pwritev(segment->direct_fd, iov, 2, first);
}

/* Other file systems may need new blocks for a write, or keep stale pages in their cache. */
static int open_direct(struct mmap_segment *segment)
{
	char path[LOG_PATH_BYTES];
	clog_path(path, segment->base.start);
	int fd = io_open(segment->base.job.store->dir_fd, path, O_RDWR | O_DIRECT);
	if (fd < 0)
		return -fd;
	segment->direct_fd = fd;
	return io_keeps_promises(fd) && !io_refuses_direct_pages(fd) ? 0 : EOPNOTSUPP;
}

static void close_unless_buffered(struct mmap_segment *segment)
{
	if (segment->n_buffers > 0 || segment->direct_fd < 0)
		return;
	close(segment->direct_fd);
	segment->direct_fd = -1;
}

/* The pages that the core thread is about to touch are read before they replace the buffer. */
static void map_file(struct mmap_buffers *b, struct mmap_segment *segment, uint64_t offset,
		     bool is_pinned)
{
	int fd = segment->direct_fd;
	off_t at = (off_t)(offset - segment->base.start);
	uint8_t *map = mmap(NULL, BUFFER_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, at);
	if (map == MAP_FAILED) {
		job_fail(&b->job, errno, "cannot map a segment of the commit log");
		return;
	}
	/* On old kernels, another program's read can race with a direct write, and cache zeros. */
	posix_fadvise(fd, at, BUFFER_BYTES, POSIX_FADV_DONTNEED);
	madvise(map, BUFFER_BYTES, MADV_RANDOM);
	if (is_pinned) {
		io_request_pages(fd, (uint64_t)at, BUFFER_BYTES);
		madvise(map, BUFFER_BYTES, MADV_POPULATE_READ);
	} else if (b->resume_at >= offset && b->resume_at < offset + BUFFER_BYTES) {
		madvise(map + (b->resume_at - offset), PAGE_BYTES, MADV_POPULATE_READ);
	}
	if (mremap(map, BUFFER_BYTES, BUFFER_BYTES, MREMAP_MAYMOVE | MREMAP_FIXED,
		   address_of(segment, offset)) == MAP_FAILED) {
		job_fail(&b->job, errno, "cannot map a segment of the commit log");
		munmap(map, BUFFER_BYTES);
	}
}

static int create_memory(struct mmap_buffers *b)
{
	void *memory = mmap(NULL, slot_count(b) * BUFFER_BYTES, PROT_READ | PROT_WRITE,
			    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (memory == MAP_FAILED)
		return errno;
	b->memory = memory;
	return 0;
}

static int map_buffer(struct mmap_buffers *b, struct mmap_segment *segment, uint64_t offset)
{
	int rc = b->memory ? 0 : create_memory(b);
	if (rc == 0 && segment->direct_fd < 0)
		rc = open_direct(segment);
	if (rc != 0)
		return rc;
	uint8_t *at = address_of(segment, offset);
	/* With an old size of 0, mremap() maps the same shared pages a second time. */
	if (mremap(b->memory + slot_of(b, offset) * BUFFER_BYTES, 0, BUFFER_BYTES,
		   MREMAP_MAYMOVE | MREMAP_FIXED, at) == MAP_FAILED) {
		rc = errno;
		map_file(b, segment, offset, false); /* the failed call may have unmapped it */
		return rc;
	}
	madvise(at, BUFFER_BYTES, MADV_POPULATE_READ); /* such pages are writable at once */
	segment->n_buffers++;
	return 0;
}

static void move_run(struct job *job)
{
	struct mmap_buffers *b = (struct mmap_buffers *)job;
	for (uint64_t at = b->from; at < b->next_from; at += BUFFER_BYTES) {
		const struct buffer_slot *slot = &b->slots[slot_of(b, at)];
		map_file(b, slot->segment, at, slot->was_pinned);
		slot->segment->n_buffers--;
		close_unless_buffered(slot->segment);
	}
	b->mapped_upto = b->upto;
	while (b->mapped_upto < b->next_upto && b->os_errno == 0 && job->status == 0) {
		struct mmap_segment *segment = b->slots[slot_of(b, b->mapped_upto)].next_segment;
		b->os_errno = map_buffer(b, segment, b->mapped_upto);
		b->mapped_upto += b->os_errno == 0 ? BUFFER_BYTES : 0;
		close_unless_buffered(segment);
	}
}

/* ---- [core] Moving the buffers ---- */

static void resume_syncer(struct log_stream *log)
{
	log->stream.store->engine->start_sync(log);
}

static void release_segments(struct mmap_buffers *b, uint64_t from, uint64_t upto)
{
	for (uint64_t at = from; at < upto; at += BUFFER_BYTES)
		clog_segment_unref(&b->slots[slot_of(b, at)].segment->base);
}

static void move_done(struct job *job)
{
	struct mmap_log *log = mlog_of(job->store);
	struct mmap_buffers *b = &log->buffers;
	release_segments(b, b->from, b->next_from);
	b->clock += UINT32_C(1) << BUFFERS_MOST;
	for (uint64_t at = b->upto; at < b->next_upto; at += BUFFER_BYTES) {
		struct buffer_slot *slot = &b->slots[slot_of(b, at)];
		*slot = (struct buffer_slot){ .segment = slot->next_segment,
					      .placed_at = b->clock };
	}
	release_segments(b, b->mapped_upto, b->next_upto);
	b->from = b->next_from;
	b->upto = b->mapped_upto;
	b->is_running = b->is_awaited = false;
	memset(log->warm, 0, sizeof(log->warm)); /* they may describe buffers that have moved */
	log->warm_end = (struct warm){};
	if (b->os_errno != 0) {
		b->is_ending = true;
		b->is_refused = !io_passes(b->os_errno);
	} else if (b->resume_at != UINT64_MAX) {
		b->is_on = b->is_ending = false;
		log->sync.awaits_space = false; /* a truncation may have removed those bytes */
		b->off_until = log->base.end + BUFFER_BYTES; /* so that the writer gets its turn */
	}
	if (job->status != 0)
		store_fail(job->store, MOSAIC_E_IO, job->os_errno, job->what, LOG_FOLDER);
	clog_cut_step(&log->base);
	job->store->engine->look_ahead(&log->base);
	clog_tell_room(&log->base, 0);
	resume_syncer(&log->base);
}

static void start_move(struct mmap_log *log)
{
	struct mmap_buffers *b = &log->buffers;
	for (uint32_t i = 0; i < slot_count(b); i++)
		b->slots[i].was_pinned = b->slots[i].n_pins > 0;
	for (uint64_t at = b->upto; at < b->next_upto; at += BUFFER_BYTES) {
		struct log_segment *segment = clog_segment_at(&log->base, at);
		segment->refs++;
		b->slots[slot_of(b, at)].next_segment = (struct mmap_segment *)segment;
	}
	b->os_errno = 0;
	b->is_running = true;
	b->job.run = move_run;
	b->job.done = move_done;
	worker_submit(&b->job.store->syncer, &b->job);
}

/* Half of the buffers lie ahead of the writer. The others serve reads near the end. */
static void plan_ahead(struct mmap_log *log)
{
	struct mmap_buffers *b = &log->buffers;
	uint64_t all_bytes = slot_count(b) * BUFFER_BYTES;
	while (b->next_upto < log->base.end + all_bytes / 2 &&
	       clog_segment_at(&log->base, b->next_upto)) {
		if (b->next_upto - b->next_from == all_bytes) {
			if (b->next_from + BUFFER_BYTES > log->base.synced)
				return;
			b->next_from += BUFFER_BYTES;
		}
		b->next_upto += BUFFER_BYTES;
	}
}

/* The buffers begin after the pages that are already prepared or reserved. */
static void turn_on(struct mmap_log *log)
{
	uint64_t used = log->base.end + log->base.reserved;
	used = used > log->present_upto ? used : log->present_upto;
	log->buffers.from = (used + BUFFER_BYTES - 1) / BUFFER_BYTES * BUFFER_BYTES;
	log->buffers.upto = log->buffers.from;
	log->buffers.is_on = true;
}

bool mlog_move_buffers(struct mmap_log *log)
{
	struct mmap_buffers *b = &log->buffers;
	const struct log_stream *base = &log->base;
	const struct mosaic_store *store = base->stream.store;
	bool is_active = !store->is_broken && !store->is_closing && !base->cut;
	if (!b->is_on && b->is_allowed && !b->is_refused && is_active &&
	    log->sync_bytes >= START_SYNC && base->end >= b->off_until && !log->ahead.is_running)
		turn_on(log);
	if (!b->is_on)
		return false;
	b->is_ending |= !b->is_allowed || log->sync_bytes < TINY_SYNC;
	b->next_from = b->from;
	b->next_upto = b->upto;
	b->resume_at = UINT64_MAX;
	while (b->next_from < b->upto && b->next_from < base->begin) /* a trim waits for them */
		b->next_from += BUFFER_BYTES;
	bool is_written = base->synced >= base->end || base->end <= b->from;
	if (b->is_ending && is_written && base->reserved == 0) {
		b->next_from = b->upto;
		b->resume_at = base->end - base->end % PAGE_BYTES;
	} else if (!b->is_ending && is_active) {
		plan_ahead(log);
	}
	if (b->next_from == b->from && b->next_upto == b->upto && b->resume_at == UINT64_MAX)
		return false;
	start_move(log);
	return true;
}

bool mlog_buffers_need_sync(const struct mmap_log *log)
{
	const struct mmap_buffers *b = &log->buffers;
	return b->is_on && !log->base.stream.store->is_broken &&
	       mlog_has_unsynced(&log->base, b->is_ending ? 1 : BUFFER_BYTES);
}

void mlog_await_buffers(struct mmap_log *log, uint32_t len)
{
	log->buffers.is_ending |= len > BUFFER_BYTES;
	log->buffers.is_awaited = true;
	resume_syncer(&log->base);
}

/* ---- [core] Reading and repairing ---- */

uint32_t mlog_pin_buffers(struct mmap_buffers *b, uint64_t offset, uint32_t len)
{
	uint32_t slots = 0;
	uint64_t at = offset > b->from ? offset - offset % BUFFER_BYTES : b->from;
	for (; at < offset + len && at < b->upto; at += BUFFER_BYTES) {
		b->slots[slot_of(b, at)].n_pins++;
		slots |= UINT32_C(1) << slot_of(b, at);
	}
	return slots == 0 ? 0 : b->clock | slots;
}

void mlog_unpin_buffers(struct mmap_buffers *b, uint32_t pin)
{
	for (uint32_t i = 0; i < BUFFERS_MOST; i++)
		if ((pin >> i & 1) && (int32_t)(pin - b->slots[i].placed_at) >= 0)
			b->slots[i].n_pins--;
}

/* The repair has written the file. The buffers are written through their own mapping, because the
 * syncer may be replacing them in the segment's. */
void mlog_repaired(struct log_stream *base, const struct mosaic_write *write)
{
	const struct mmap_buffers *b = &((struct mmap_log *)base)->buffers;
	for (uint64_t at = b->from; write && at < b->upto; at += BUFFER_BYTES) {
		uint64_t end = write->offset + write->len;
		uint64_t from = at > write->offset ? at : write->offset;
		uint64_t upto = at + BUFFER_BYTES < end ? at + BUFFER_BYTES : end;
		if (from < upto)
			memcpy(b->memory + slot_of(b, at) * BUFFER_BYTES + (from - at),
			       write->ptr + (from - write->offset), upto - from);
	}
	resume_syncer(base);
}

/* ---- [core] Beginning and end ---- */

void mlog_allow_buffering(struct mosaic_stream *stream, int32_t is_on)
{
	const struct mosaic_store *store = stream->store;
	struct mmap_log *log = mlog_of(store);
	/* With larger pages, folios can be larger than a buffer. */
	log->buffers.is_allowed = is_on && store->options.uses_direct &&
				  slot_count(&log->buffers) >= BUFFERS_LEAST &&
				  log->page_bytes == PAGE_BYTES &&
				  log->base.segment_bytes % BUFFER_BYTES == 0;
}

bool mlog_end_buffers(struct log_stream *base, uint64_t to)
{
	struct mmap_log *log = (struct mmap_log *)base;
	if (!log->buffers.is_on)
		return true;
	log->buffers.is_ending = true;
	base->reserved = 0;
	resume_syncer(base);
	log->sync_claim = log->sync_claim < to ? log->sync_claim : to;
	return true;
}

void mlog_free_buffers(struct mmap_buffers *b)
{
	release_segments(b, b->from, b->upto);
	if (b->memory)
		munmap(b->memory, slot_count(b) * BUFFER_BYTES);
}
