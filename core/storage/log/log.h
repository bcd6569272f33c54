/*
 * The log of one broker: the commit log, its consume queues and the gate that holds answers until
 * their promise is kept. Everything is appended, read and recovered through a store plugin.
 *
 * Straight line of an append:
 *   log_append     assigns queue offset, physical offset and store time, encodes the record into
 *                  memory of the store
 *   reveal_tell    the record has its consume queue unit: its keys, and who waits for it
 *   gate_wait      remembers who waits for the record's end offset
 *   log_run_end    once per burst: tells flush and replication how far the log has grown
 *   log_watermark  a plugin has published: the gate releases a prefix
 *
 * Failure modes: no room (E_AGAIN: commit_log_wait_room), disk full (E_NOSPACE: may end; also when
 * retention.h says that it is too full), a plugin failed
 * (E_FATAL: the log is read-only and `why` says why), record too large (E_LIMIT). All [core].
 */
#ifndef LOG_LOG_H
#define LOG_LOG_H

#include "base/host.h"
#include "base/map.h"
#include "index/index.h"
#include "log/gate.h"
#include "log/retention/retention.h"
#include "records/clock.h"
#include "records/commit_log.h"
#include "records/queue_search.h"
#include "recovery/recovery.h"
#include "wire/message.h"
#include <mosaic/flush.h>
#include <mosaic/replication.h>
#include <mosaic/store.h>

/* The "prepared transaction offset" of a record of the broker's own that names no source. Like any
 * marked record, it is stored while a full disk refuses sends, so that what has begun can end. */
#define STATE_MARK ((int64_t)('M' << 8 | 'P') << 48)

struct log_config {
	const struct mosaic_host *host; /* the core's own services */
	const struct mosaic_store_ops *store_ops;
	struct mosaic_store *store; /* created, not open */
	uint64_t store_caps;
	/* NULL: nothing flushes (a store without SYNC) */
	const struct mosaic_flush_ops *flush_ops;
	struct mosaic_flush *flush;
	bool flush_gates; /* MOSAIC_FLUSH_CAP_GATES */
	/* NULL: no replication */
	const struct mosaic_replication_ops *repl_ops;
	struct mosaic_replication *repl;
	bool repl_gates; /* MOSAIC_REPLICATION_CAP_ACKABLE */
	bool repl_holds; /* MOSAIC_REPLICATION_CAP_VISIBLE */
	uint64_t gate_timeout_ns; /* 0: 5 s, RocketMQ's syncFlushTimeout */
	struct retention_config retention;
	struct index_shape index; /* of its files; no slots: messages are not found by key */
};

/* Whom the log belongs to: what it asks him, and what it tells. Without load_topics() all records
 * count. */
struct log_owner {
	void *ctx;
	/* The store is open, nothing of it was changed yet: makes find_topic() ready. done() with a
	 * status, and err filled when it is an error; that ends the opening. May run inside. */
	void (*load_topics)(void *ctx, struct log_open_req *req);
	struct log_topic (*find_topic)(void *ctx, struct mosaic_slice name);
	/* A copied log has the first message of this queue once more: its master has deleted the
	 * topic in between. The queue goes when this returns, and is made anew. */
	void (*dropped)(void *ctx, struct queue *queue);
	/* Records were revealed by themselves, in no burst of appends: this is their end. */
	void (*revealed_late)(void *ctx);
	/* As in struct retention. May be NULL. */
	const char *(*forbids_rescue)(void *ctx);
	/* Appends the records announced by log_set_pending_records(). Returns 0, or the error of
	 * the append that failed. */
	int (*append_pending)(void *ctx);
	/* Called for each copied metadata change record (log_is_change_record) before the next
	 * record is published, perhaps more than once. Returns 0, or an error of log_raise_queue()
	 * to be called again. May be NULL. */
	int (*change_copied)(void *ctx, const struct message *m);
};

struct log_stats {
	uint64_t records, bytes;           /* appended since start */
	uint64_t recovered, scanned_bytes; /* by open */
};

struct deletions;
struct log;
struct rescue;

struct log *log_create(const struct log_config *config);
/* Before log_open. */
void log_set_owner(struct log *log, const struct log_owner *owner);
NODISCARD int log_open(struct log *log, struct log_open_req *req);
/* An open log only. Flushes and closes flush plugin and store. Everything that waits at the gate
 * ends first: GATE_KEPT when the last flush covered it, else GATE_BROKEN. */
NODISCARD int log_close(struct log *log, struct mosaic_req *req);
void log_destroy(struct log *log);

/*
 * Appends one message to a queue. In: topic, body, props, flags, hosts, born_ms, body_crc,
 * queue_id. Out in *m: queue_offset, phys_offset, store_ms. *end: the offset to wait for at the
 * gate. 0; E_AGAIN (no room now: commit_log_wait_room); E_NOSPACE; E_FATAL (read-only); E_LIMIT
 * (record too large or longer than a segment).
 */
NODISCARD int log_append(struct log *log, struct queue *queue, struct message *m, uint64_t *end);
/* While set, every append first calls log_owner.append_pending() and fails if that fails. */
void log_set_pending_records(struct log *log, bool has_pending);

/* Metadata changes are stored in this consume queue. */
#define CHANGES_TOPIC "rmq_sys_mosaic_pop"
#define CHANGES_QUEUE_ID 1

static inline bool log_is_change_record(const struct message *m)
{
	return m->queue_id == CHANGES_QUEUE_ID && slice_is(m->topic, CHANGES_TOPIC);
}

/* Sets the table for delayed records that do not state their delay (records/delay.h). Call this
 * before the log opens. The table is borrowed until the log has closed. */
void log_use_delay_table(struct log *log, const struct delay_table *table);
/* Before the log opens: records have units in the light queues that they name (wire/light.h). */
void log_use_light_queues(struct log *log);
/* log_append of such a record. Its light queues are there, and it names their next offsets. */
NODISCARD int log_append_light(struct log *log, struct queue *queue, struct message *m,
			       uint64_t *end);
/*
 * Several messages for one queue, all of them or none:
 *   log_batch_begin  `bytes`: of their records (record_len) together. Errors as log_append: then
 *                    nothing was stored. E_LIMIT: longer than a segment
 *   log_batch_add    each message, in and out as log_append. Their records must be as long as said
 *   log_batch_end    they are there
 * Nothing else may be asked of the log meanwhile.
 */
struct log_batch {
	struct log *log;
	struct queue *queue;
	struct mosaic_span room;
	uint32_t used; /* bytes */
	int64_t store_ms;
	bool is_level; /* reveal.h: it is revealed at once */
};
NODISCARD int log_batch_begin(struct log *log, struct queue *queue, uint64_t bytes,
			      struct log_batch *batch);
void log_batch_add(struct log_batch *batch, struct message *m);
void log_batch_end(struct log_batch *batch, uint64_t *end);
/* Once per burst of appends. */
void log_run_end(struct log *log);
/* From the host of the flush and replication instances: a watermark or a promise moved. */
void log_watermark(struct log *log, uint32_t which, uint64_t upto);
void log_promise(struct log *log, uint32_t which, uint32_t state);
/* A plugin failed for good: read-only, every waiter that cannot be kept any more is told. */
void log_fail(struct log *log, const struct mosaic_error *err);

/* The queue, made when it is not there. NULL: the topic cannot name a folder (empty, above 255
 * bytes, '/', NUL, "." or ".."), the queue id is negative, or the store has no memory. */
struct queue *log_queue(struct log *log, struct mosaic_slice topic, int32_t queue_id);
struct queue *log_queue_find(const struct log *log, struct mosaic_slice topic, int32_t queue_id);
/* Topic deleted: all its queues are dropped with their files. Nothing new may be asked of them;
 * reads that are under way end as usual, queue_unpin included. */
void log_drop_topic(struct log *log, struct mosaic_slice topic);
/* The same for those of its queues that have no record at or above this offset. */
void log_drop_topic_below(struct log *log, struct mosaic_slice topic, uint64_t below);
/* Of a copied log: drops the queues that have nothing but messages which were deleted. */
void log_drop_deleted(struct log *log, const struct deletions *deletions);

/* Drops one queue of a copied log, after calling log_owner.dropped(). */
void log_drop_queue(struct log *log, struct queue *q);
/* Returns true if no record of the queue is left in the commit log. */
bool log_queue_is_expired(const struct log *log, const struct queue *q);
/* Raises the next offset of a queue to `end` with filler entries, unless the queue has records in
 * the log. Returns 0, or MOSAIC_E_AGAIN or MOSAIC_E_NOSPACE if it must be called again after
 * commit_log_wait_room(), or an error of the store. */
NODISCARD int log_raise_queue(struct log *log, struct mosaic_slice topic, int32_t queue_id,
			      int64_t end);
/* Returns true if the entries that recovery rebuilt are on disk. */
bool log_are_queues_synced(const struct log *log);

/* Documents of the store (config/topics.json ...). */
NODISCARD int log_doc_load(struct log *log, struct mosaic_doc *doc);
void log_doc_release(struct log *log, struct mosaic_doc *doc);
NODISCARD int log_doc_save(struct log *log, struct mosaic_doc *doc);

/* ---- how it is ---- */

/* Bytes of the commit log that exist, and how far they are known to be durable. */
uint64_t log_begin(const struct log *log);
uint64_t log_end(const struct log *log);
uint64_t log_durable(const struct log *log);
uint64_t log_segment_bytes(const struct log *log);
uint64_t log_revealed(const struct log *log); /* up to where consumers see it */
int64_t log_last_store_ms(const struct log *log); /* of the newest record */
bool log_is_from_apache(const struct log *log); /* that broker wrote last before this opening */
bool log_has_crashed(const struct log *log);    /* it was not closed before this opening */
bool log_was_ever_ours(const struct log *log);  /* before this opening */
/* Read-only for good; and why, or else what the status says. */
bool log_is_broken(const struct log *log);
const char *log_why(const struct log *log, int status);
/* The last append found no room on the disk. */
bool log_is_out_of_space(const struct log *log);
/* Keeps a slave's commit log in the page cache, if a promotion would read much of the log. */
void log_keep_cached(struct log *log, bool is_needed);
const struct log_stats *log_stats(const struct log *log);
const struct log_config *log_config(const struct log *log);
/* All queues: *pos is 0 at first, NULL is the end. The table must not change meanwhile. */
struct queue *log_queue_next(const struct log *log, uint32_t *pos);

/* Its parts that others may use by themselves. */
struct commit_log *log_bytes(struct log *log); /* to read them, to wait for room in them */
const struct queues *log_queues(const struct log *log);
struct gate *log_gate(struct log *log);
struct retention *log_retention(struct log *log);
struct rescue *log_rescue(struct log *log);
struct index *log_index(struct log *log); /* NULL: messages are not found by key */
struct clock *log_clock(struct log *log);

#endif
