/* What the files of store-memory share: the store, and its queue of operations. */
#ifndef STORE_MEMORY_MEMORY_H
#define STORE_MEMORY_MEMORY_H

#include "disk.h"

struct memory_store_options {
	uint64_t limit;
	uint64_t segment_bytes;
	uint64_t queue_segment_bytes;
	uint64_t delay_ns;
};

enum op_kind {
	OP_OPEN,
	OP_CLOSE,
	OP_SYNC,
	OP_SYNC_QUEUES,
	OP_ROOM,
	OP_LOAD,
	OP_SAVE,
	OP_SPACE,
	OP_RESIZE,
	OP_WRITE,
	OP_NOTHING
};

/* An operation that stands in the queue. Its effect happens when it ends. */
struct store_op {
	struct store_op *next;
	struct mosaic_req *req;
	enum op_kind kind;
	struct mosaic_stream *stream; /* OP_SYNC; NULL when it was dropped meanwhile */
	uint64_t upto;                /* OP_RESIZE: bytes */
	struct blob *content;         /* OP_SAVE */
};

struct mosaic_store {
	const struct mosaic_host *host;
	struct memory_store_options options;
	struct disk *disk;
	bool owns_disk, is_open, is_closing;
	struct store_op *head, **tail;
	struct mosaic_timer timer;
	struct mosaic_req tick;
	bool is_ticking;
};

/* ---- operations.c ---- */

void ops_init(struct mosaic_store *store);
/* NULL: no memory. */
struct store_op *op_queue(struct mosaic_store *store, enum op_kind kind, struct mosaic_req *req);
/* One that needs nothing more: MOSAIC_PENDING, or why not. */
int32_t op_queue_simple(struct mosaic_store *store, enum op_kind kind, struct mosaic_req *req);
/* Whoever waits for room is told to try again. */
void store_tell_room(struct mosaic_store *store);

/* ---- streams.c: as in struct mosaic_store_ops ---- */

int32_t ram_stream_at(struct mosaic_store *store, uint32_t index,
			 struct mosaic_stream_name *name);
int32_t ram_stream_open(struct mosaic_store *store, const struct mosaic_stream_name *name,
			   struct mosaic_stream **out);
void ram_stream_info(struct mosaic_stream *s, struct mosaic_stream_info *info);
int32_t ram_stream_drop(struct mosaic_stream *s, struct mosaic_req *req);
int32_t ram_reserve(struct mosaic_stream *s, uint32_t max_len, struct mosaic_span *room);
void ram_commit(struct mosaic_stream *s, uint32_t len);
int32_t ram_room(struct mosaic_stream *s, struct mosaic_req *req);
int32_t ram_start_at(struct mosaic_stream *s, uint64_t offset);
int32_t ram_read(struct mosaic_stream *s, uint64_t offset, uint32_t len,
		    struct mosaic_read *read);
void ram_unpin(struct mosaic_stream *s, struct mosaic_read *read);
int32_t ram_sync(struct mosaic_stream *s, struct mosaic_sync *req);
int32_t ram_sync_queues(struct mosaic_store *store, struct mosaic_req *req);
int32_t ram_write(struct mosaic_stream *s, struct mosaic_write *write);
int32_t ram_repair(struct mosaic_stream *s, struct mosaic_write *write);
int32_t ram_truncate(struct mosaic_stream *s, uint64_t to, struct mosaic_req *req);
int32_t ram_trim(struct mosaic_stream *s, uint64_t below, struct mosaic_req *req);

#endif
