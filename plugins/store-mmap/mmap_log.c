/*
 * The commit log's straight line:
 *   mlog_reserve     a pointer into the mapped tail segment
 *   mlog_commit      the end moves; now and then mlog_look_ahead() wakes the helper
 *   mlog_read        the same mapped bytes, see log_read.c
 *   mlog_start_sync  msync on the syncer, see log_sync.c
 *
 * Failure modes: the next segment is not ready, or has to wait for a descriptor, or too much is
 * unsynced for the memory limit (E_AGAIN), the disk is full (E_NOSPACE): clog_room() tells when
 * that has changed; a segment cannot be made, read or synced: store_fail(), then reserve and sync
 * answer E_FATAL.
 */
#include "mmap_log.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

struct log_segment *mlog_map(struct mosaic_store *store, int fd, uint64_t start)
{
	struct mmap_segment *segment = calloc(1, sizeof(*segment));
	if (!segment)
		return NULL;
	segment->map = mlog_map_file(store, fd);
	if (!segment->map) {
		free(segment);
		return NULL;
	}
	clog_segment_init(&segment->base, store, start);
	segment->direct_fd = -1;
	return &segment->base;
}

void mlog_unmap(struct log_segment *segment)
{
	int direct_fd = ((struct mmap_segment *)segment)->direct_fd;
	munmap(map_of(segment), segment->job.store->options.segment_bytes);
	if (direct_fd >= 0)
		close(direct_fd);
}

void mlog_find_tail(struct mmap_log *log)
{
	struct log_segment *tail = clog_segment_at(&log->base, log->base.end);
	log->tail_end = (log->base.end / log->base.segment_bytes + 1) * log->base.segment_bytes;
	bool is_usable = tail && tail->is_writable && !log->base.is_tight && !log->base.cut;
	log->tail = is_usable ? map_of(tail) : NULL;
	if (is_usable)
		((struct mmap_segment *)tail)->is_touched = true;
	clog_find_allocated_end(&log->base);
}

/* Those who wrote there, and the pages that were prepared, count no more. */
void mlog_end_moved(struct log_stream *base)
{
	struct mmap_log *log = (struct mmap_log *)base;
	log->sync_claim = log->sync_claim < base->end ? log->sync_claim : base->end;
	log->forgotten = log->forgotten < base->end ? log->forgotten : base->end;
	log->present_upto = base->end;
	mlog_find_tail(log);
	mlog_end_buffers(base, base->end);
}

bool mlog_has_room(const struct log_stream *base)
{
	const struct mmap_log *log = (const struct mmap_log *)base;
	return log->tail && log->lend_upto == UINT64_MAX && !log->guard.is_looking &&
	       !log->buffers.is_awaited && !clog_awaits_allocation(base) &&
	       !mlog_has_unsynced(base, base->stream.store->max_unsynced);
}

/* Starts a sync if one is due. Returns true if the writer must wait for it. */
static bool awaits_sync(struct log_stream *base)
{
	const struct mosaic_store *store = base->stream.store;
	if (!mlog_has_unsynced(base, store->writeback_step))
		return false;
	store->engine->start_sync(base);
	return mlog_has_unsynced(base, store->max_unsynced);
}

int32_t mlog_reserve(struct log_stream *base, uint32_t max_len, struct mosaic_span *room)
{
	struct mmap_log *log = (struct mmap_log *)base;
	uint64_t left = log->tail_end - base->end;
	base->reserved = 0;
	if (max_len > left) {
		room->len = (uint32_t)left;
		return MOSAIC_E_LIMIT;
	}
	if (!log->tail || base->stream.store->is_broken || base->stream.store->is_closing)
		return clog_no_room(base);
	if (awaits_sync(base) || !clog_require_blocks(base, max_len))
		return clog_no_room(base);
	if (base->end + max_len > log->lend_upto && !mlog_zero_take(log))
		return clog_no_room(base);
	if (log->guard.is_on && !mlog_guard_lets(log))
		return clog_no_room(base);
	if (log->buffers.is_on &&
	    (log->buffers.is_ending || base->end + max_len > log->buffers.upto)) {
		mlog_await_buffers(log, max_len);
		return clog_no_room(base);
	}
	room->ptr = log->tail + (base->segment_bytes - left);
	room->len = max_len;
	base->reserved = max_len;
	return 0;
}

void mlog_commit(struct log_stream *base, uint32_t len)
{
	struct mmap_log *log = (struct mmap_log *)base;
	if (len > base->reserved) /* never beyond what was lent */
		len = base->reserved;
	base->end += len;
	base->reserved = 0;
	atomic_store_explicit(&log->committed, base->end, memory_order_release);
	if (base->end >= base->wake_at)
		mlog_look_ahead(base);
}
