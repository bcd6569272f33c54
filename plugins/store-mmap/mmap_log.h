/*
 * The commit log of store-mmap: segments are mapped, and the writer writes into the last one. What
 * it shares with that of store-uring, cuts and waiting among it, is in common/store/log_stream.h.
 */
#ifndef STORE_MMAP_MMAP_LOG_H
#define STORE_MMAP_MMAP_LOG_H

#include "log_stream.h"

#include <stdatomic.h>
#include <sys/mman.h>

#ifndef MADV_POPULATE_WRITE
#define MADV_POPULATE_READ 22
#define MADV_POPULATE_WRITE 23
#endif

/* Bytes of the log that a probe has found in memory, and when. */
struct warm {
	uint64_t from, upto, ns;
};
/* Each block of the log has one place for such a stretch, which it shares with distant blocks. */
#define WARM_BLOCK (UINT64_C(256) << 10)
#define WARM_BLOCKS 256

/* What consumers read at the end stays mapped; dropping smaller parts would cost more calls. */
#define KEEP_BEHIND (UINT64_C(4) << 20)
/* Below this size, writing the pages twice costs less than a journal commit for each sync. */
#define TINY_SYNC (UINT64_C(32) << 10)

struct mmap_segment {
	struct log_segment base; /* first */
	uint8_t *map;
	bool is_touched;    /* `map` may have page tables */
	int direct_fd;      /* [syncer] for O_DIRECT; -1 unless it has buffers */
	uint32_t n_buffers; /* [syncer] in `map` */
};

#define BUFFERS_MOST 8

struct buffer_slot {
	struct mmap_segment *segment;      /* referenced while the buffer lies in it */
	struct mmap_segment *next_segment; /* in: referenced; the job moves the buffer there */
	uint32_t placed_at;                /* by `clock`; older pins are for an earlier place */
	uint32_t n_pins;
	bool was_pinned;                   /* in */
};

/* See log_buffer.c. The job and the syncs take turns, so both may read `from` and `upto`. */
struct mmap_buffers {
	struct job job; /* first */
	bool is_running;
	bool is_allowed;
	bool is_refused; /* by the kernel or the file system, for good */
	bool is_on;      /* bytes from `from` on may only be appended to buffers */
	bool is_ending;  /* nothing is appended until the buffers are removed */
	bool is_awaited; /* by the writer */
	uint64_t from, upto;
	uint64_t off_until; /* they stay off until the log ends here */
	uint64_t next_from, next_upto; /* in: the range that the buffers should cover */
	uint64_t resume_at;   /* in: the writer's page if the job turns them off; else UINT64_MAX */
	uint64_t mapped_upto; /* out: less than next_upto after an error */
	int os_errno;         /* out: that error, which does not fail the store */
	uint8_t *memory;      /* all slots; the first job creates it */
	uint32_t clock;       /* counts the jobs in 24 bits; the low 8 are for a pin's slots */
	struct buffer_slot slots[BUFFERS_MOST];
};

/* Replaces the mapping of one segment at a time. */
struct mmap_remap {
	struct job job; /* first */
	struct mosaic_timer timer;
	struct mmap_segment *segment; /* referenced; NULL between passes */
	uint8_t *spare;               /* the mapping that the segment does not use */
	uint64_t n_released;          /* bytes at its start */
};

/* Prepares the next segment and the pages ahead of the writer. One at a time. */
struct mmap_ahead {
	struct job job; /* first */
	bool is_running;
	bool creates; /* in: a segment at create_start */
	uint64_t create_start;
	struct log_segment *created; /* out */
	uint8_t *pages[2];           /* in: ranges to make present, page-aligned */
	size_t n_bytes[2];
	uint8_t *behind; /* in: a range to take out of this process's memory */
	size_t n_behind;
	bool is_at_leisure; /* in: the writer is slow */
	uint64_t upto;      /* present below, when it is back; out: less, where it stopped */
	bool is_stale;      /* not prepared as it would be now: does not count */
	bool writes_zeros;  /* in: [zero_from, upto) is written before it is used */
	uint64_t zero_from;
	uint8_t *zero_map;      /* where that is mapped */
	bool zeros_are_synced;  /* in: and sent to the disk */
	uint64_t folio_bytes;   /* in: the size of each write of zeros */
	_Atomic int zero_state; /* enum zero_state: of the range, between the two threads */
	int write_errno;        /* out: writing zeros failed */
	bool cannot_populate;   /* the kernel lacks MADV_POPULATE_WRITE */
};

/* Watches the room of a disk on which allocated blocks are not enough. */
struct log_guard {
	struct job job; /* first */
	struct worker worker; /* of its own, because appends wait for it; started on first use */
	struct mosaic_timer timer;
	uint64_t good_until; /* the last look says nothing about later */
	uint64_t good_upto;  /* nor about the log beyond this offset */
	bool is_on, is_looking;
	uint64_t from;       /* in: the end of the log */
	uint64_t free_bytes; /* out */
	bool is_tight;       /* in and out */
};

/* msync of what is committed, on the syncer. One at a time. */
struct mmap_sync {
	struct job job; /* first */
	bool is_running;
	struct log_segment *segments[8]; /* referenced: those that it covers */
	uint32_t n_segments;
	uint64_t from;
	uint64_t upto;   /* in: end of the segments; out: the end when the job began */
	uint64_t gather; /* the job waits a moment for the end to come here */
	uint64_t ns;     /* how long one takes, smoothed */
	bool syncs_folder;
	bool lacks_space;          /* out: buffers could not be written */
	bool awaits_space;         /* [core] the same, until a sync succeeds */
	struct mosaic_timer retry; /* of such a sync */
	bool cannot_populate; /* the kernel lacks MADV_POPULATE_READ, or the pages are locked */
};

struct mmap_log {
	struct log_stream base;     /* first */
	struct worker reader;       /* brings in what is cold */
	uint64_t requested_from, requested_upto; /* the range of the last read-ahead */
	bool is_sequential;                      /* it continued the one before */
	struct mosaic_read prefetch;         /* of what follows; pending while req.data is set */
	_Atomic uint64_t committed; /* `end` for the syncer; release, with its acquire */
	uint64_t page_bytes;        /* of memory: 4 KiB, on other machines 16 or 64 */

	/* The writer's segment, NULL when the next one is not ready. */
	uint8_t *tail;
	uint64_t tail_end;  /* of the segment that `end` lies in, ready or not */
	uint64_t lend_upto; /* zeros are being written from here on; UINT64_MAX: nowhere */

	struct mmap_ahead ahead;
	uint64_t present_upto; /* pages below are prepared */
	uint64_t forgotten;    /* pages below were taken out of memory again */
	uint64_t window;       /* how far ahead, adapts to the rate: when, where it last did */
	uint64_t woken_ns, woken_at;
	struct log_guard guard;
	struct mmap_remap remap;
	struct mmap_buffers buffers;

	struct warm warm[WARM_BLOCKS];
	struct warm warm_end; /* reaches the end of the log, with whatever is appended to it */
	bool cannot_probe; /* the kernel may not be asked: what was not just brought in is cold */

	struct mmap_sync sync;
	uint64_t sync_claim;  /* a sync proves no more than this: where a cut was meanwhile */
	uint64_t flight;      /* bytes of those who wait at once, by the last sync */
	bool is_folder_dirty; /* has a new segment */
	uint64_t sync_bytes;  /* that a sync covers, smoothed */
	bool are_syncs_small; /* so pages ahead get small folios */
};

static inline struct mmap_log *mlog_of(const struct mosaic_store *store)
{
	return (struct mmap_log *)store->log;
}

static inline uint8_t *map_of(const struct log_segment *segment)
{
	return ((const struct mmap_segment *)segment)->map;
}

/* The page of memory that holds a place of a segment: there msync, mincore and madvise begin. */
static inline uint64_t mlog_page_floor(const struct mmap_log *log, uint64_t in_segment)
{
	return in_segment & ~(uint64_t)(log->page_bytes - 1);
}

static inline bool mlog_has_unsynced(const struct log_stream *log, uint64_t n_bytes)
{
	return log->end >= log->synced + n_bytes;
}

/* Functions of a struct log_stream are the engine's, see struct log_engine. */

/* mmap_log.c */
/* [worker] maps an open file of a whole segment; NULL: errno. */
struct log_segment *mlog_map(struct mosaic_store *store, int fd, uint64_t start);
/* [worker] Returns only the mapping, or NULL and sets errno. */
uint8_t *mlog_map_file(const struct mosaic_store *store, int fd);
void mlog_unmap(struct log_segment *segment);
/* Points the writer at the segment of `end`, and sets allocated_upto. */
void mlog_find_tail(struct mmap_log *log);
void mlog_end_moved(struct log_stream *log);
bool mlog_has_room(const struct log_stream *log);
int32_t mlog_reserve(struct log_stream *log, uint32_t max_len, struct mosaic_span *room);
void mlog_commit(struct log_stream *log, uint32_t len);

/* log_read.c */
int32_t mlog_read(struct log_stream *log, uint64_t offset, uint32_t len, bool is_scattered,
		  struct mosaic_read *read);
void mlog_unpin(struct mosaic_read *read);

/* log_remap.c */
/* Starts the periodic passes, unless they are running. */
void mlog_schedule_remap(struct mmap_log *log);

/* log_sync.c */
/* Gives an idle syncer its next job: moving the buffers, or else a sync, if either is due. */
void mlog_start_sync(struct log_stream *log);
void mlog_retry_sync(struct mosaic_timer *timer);

/* log_buffer.c */
/* Implements the store's allow_buffering(). */
void mlog_allow_buffering(struct mosaic_stream *stream, int32_t is_on);
/* Returns true if it has given the idle syncer a job. */
bool mlog_move_buffers(struct mmap_log *log);
/* Returns true if the buffers cannot be reused or removed without a sync. */
bool mlog_buffers_need_sync(const struct mmap_log *log);
/* Call it if the buffers lack `len` bytes. room() completes when they have changed. */
void mlog_await_buffers(struct mmap_log *log, uint32_t len);
/* [syncer] Writes a buffered range of a segment's file. Returns 0 or an errno. */
int mlog_write_buffers(const struct mmap_segment *segment, uint64_t from, uint64_t upto);
/* Returns the argument for mlog_unpin_buffers(), or 0 if no buffer holds a part of the range. */
uint32_t mlog_pin_buffers(struct mmap_buffers *buffers, uint64_t offset, uint32_t len);
void mlog_unpin_buffers(struct mmap_buffers *buffers, uint32_t pin);
void mlog_repaired(struct log_stream *log, const struct mosaic_write *write);
/* Begins to remove the buffers, because the end of the log moves to `to`. Returns true. */
bool mlog_end_buffers(struct log_stream *log, uint64_t to);
/* [main] After close. */
void mlog_free_buffers(struct mmap_buffers *buffers);

/* log_ahead.c */
void mlog_look_ahead(struct log_stream *log);
/* [helper] Between two pieces. */
void ahead_rest(const struct mmap_ahead *ahead);
/* [helper] Makes pages present without changing them. */
void mlog_populate(struct mmap_ahead *ahead, uint8_t *from, size_t n_bytes);

/* log_zero.c */
/* Bounds what is written ahead and keeps the writer out of it; false: nothing to write. */
bool mlog_zero_plan(struct mmap_log *log, uint64_t *from, uint64_t *upto);
/* The writer has come to lend_upto and takes the range over; false: not yet, a piece is written. */
bool mlog_zero_take(struct mmap_log *log);
/* A sync has covered so many bytes. */
void mlog_zero_learn(struct mmap_log *log, uint64_t n_bytes);
/* [core, or a sync] Returns the size of the folios that suits the recent syncs. */
uint64_t mlog_folio_bytes(const struct mmap_log *log);
/* [helper] */
void mlog_zero_run(struct mmap_ahead *ahead);

/* log_guard.c */
/* [slow] At open. */
void mlog_guard_found(struct mmap_log *log);
/* Whether the writer may go on; false: room() tells when that is known. */
bool mlog_guard_lets(struct mmap_log *log);
void mlog_guard_again(struct mosaic_timer *timer);
/* [any] Whether the file system writes every block elsewhere. */
bool mlog_copies_on_write(int fd);

#endif
