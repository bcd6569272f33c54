/*
 * Fetches a set of records for a lagging reader, which then waits only once. Records that lie far
 * apart are requested all at once, without read-ahead. Otherwise, they are read in order, and the
 * store's read-ahead serves every reader in that part of the log.
 *
 * A store need not cache what it has read, so the bytes stay pinned until the last reference is
 * dropped. They are unchecked, like any other bytes from disk (damage.h).
 *
 * Each owner, such as a consumer group, has a limited number of reads in the store. Its further
 * batches wait here, so an owner with many queues cannot keep others from the disk. Its
 * consumers often want the same records, as concurrent pops do, and then share a batch. All [core].
 */
#ifndef RECORDS_READ_BATCH_H
#define RECORDS_READ_BATCH_H

#include "base/list.h"
#include "records/queue.h"

#define READ_BATCH_MAX 32

/* Records that follow each other in the log. */
struct batch_run {
	struct mosaic_read read;
	uint64_t at;
	uint32_t len;
	int64_t end; /* the queue offset after its last record */
};

struct read_batch {
	/* Runs after MOSAIC_PENDING. Plain reads deal with whatever the batch lacks. */
	void (*done)(struct read_batch *b, int32_t status);
	void *data;
	const struct queue *queue;
	int64_t end; /* the queue offset after the last record that was requested */
	struct commit_log *log; /* private from here */
	struct read_owner *owner;
	struct list link;          /* in a list of its owner, or in `joined` of another batch */
	struct list joined;        /* batches that begin with the same record, and wait for this */
	struct read_batch *source; /* the batch that this one has joined, once that has ended */
	uint64_t span;      /* how far the reader advances in the log */
	uint64_t n_repairs; /* of the log, at the first read */
	uint32_t refs, n_runs, n_started, n_pending, n_joined, weight;
	bool is_scattered;
	bool is_cold; /* a read in its part of the log had to wait */
	struct batch_run runs[READ_BATCH_MAX];
};

/* Returns an empty batch with one reference, or NULL if only plain reads can be used now. */
struct read_batch *read_batch_create(const struct queue *queue);
/* Adds one of at most READ_BATCH_MAX records, in queue order. */
void read_batch_add(struct read_batch *b, const struct queue_unit *unit, int64_t index);
/* Decides how to read, and returns true if read-ahead would mostly fetch bytes that no reader
 * wants. `following` is the log offset of the queue's next record, or 0 if that is unknown. */
bool read_batch_plan(struct read_batch *b, uint64_t following);
/* Returns true if the batch begins so close to the end of the log that it is probably cached. */
bool read_batch_is_recent(const struct read_batch *b);
/* Returns 0 if the batch is complete, or MOSAIC_PENDING. It may leave out its last records. */
NODISCARD int read_batch_start(struct read_batch *b, struct mosaic_slice owner);
/* Returns false if a repair may have replaced the bytes that were read. */
bool read_batch_is_current(const struct read_batch *b);
/* Points `piece` at the start of [at, end). Returns false if the batch lacks that byte. */
bool read_batch_borrow(const struct read_batch *b, uint64_t at, uint64_t end,
		       struct mosaic_read *piece);
void read_batch_unref(struct read_batch *b);

/* Returns true if a pending read has ended because its bytes were deleted. The stores differ. */
static inline bool read_was_trimmed(int32_t status)
{
	return status == MOSAIC_E_NOTFOUND || status == MOSAIC_E_CANCELED;
}

static inline struct read_batch *read_batch_ref(struct read_batch *b)
{
	b->refs++;
	return b;
}

#endif
