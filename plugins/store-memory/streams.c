/* The streams of store-memory: bytes are there at once, what makes them durable ends later. */
#include "memory.h"

#include <string.h>

int32_t ram_stream_at(struct mosaic_store *store, uint32_t index,
			 struct mosaic_stream_name *name)
{
	if (!store->is_open || index >= store->disk->streams.n)
		return MOSAIC_E_NOTFOUND;
	const struct name *entry = store->disk->streams.by_index[index];
	name->kind = entry->kind;
	name->queue_id = entry->queue_id;
	name->topic = entry->kind == MOSAIC_COMMIT_LOG ? NULL : entry->topic;
	return 0;
}

int32_t ram_stream_open(struct mosaic_store *store, const struct mosaic_stream_name *name,
			   struct mosaic_stream **out)
{
	if (!store->is_open)
		return MOSAIC_E_INVAL;
	if (name->kind < MOSAIC_COMMIT_LOG || name->kind > MOSAIC_INDEX)
		return MOSAIC_E_UNSUPPORTED;
	struct mosaic_stream *s = (struct mosaic_stream *)names_find(&store->disk->streams, name);
	if (!s)
		s = stream_create(store->disk, name,
				  name->kind == MOSAIC_COMMIT_LOG
					  ? store->options.segment_bytes
					  : store->options.queue_segment_bytes);
	if (!s)
		return MOSAIC_E_NOMEM;
	s->store = store;
	*out = s;
	return 0;
}

void ram_stream_info(struct mosaic_stream *s, struct mosaic_stream_info *info)
{
	info->begin = s->begin;
	info->end = s->end;
	info->segment_bytes = s->segment_bytes;
}

int32_t ram_stream_drop(struct mosaic_stream *s, struct mosaic_req *req)
{
	struct mosaic_store *store = s->store;
	int32_t rc = op_queue_simple(store, OP_NOTHING, req);
	if (rc < 0)
		return rc;
	for (struct store_op *op = store->head; op; op = op->next)
		if (op->stream == s)
			op->stream = NULL;
	store_tell_room(store); /* this stream's waiter too */
	stream_destroy(s);
	return rc;
}

int32_t ram_reserve(struct mosaic_stream *s, uint32_t max_len, struct mosaic_span *room)
{
	struct mosaic_store *store = s->store;
	uint64_t offset = s->end % s->segment_bytes;
	uint64_t left = s->segment_bytes - offset;
	s->reserved = 0;
	if (max_len > left) {
		room->len = (uint32_t)left;
		return MOSAIC_E_LIMIT;
	}
	if (s->disk->used + max_len > store->options.limit)
		return MOSAIC_E_NOSPACE;
	struct memory_segment *segment = stream_segment(s, s->end);
	if (!segment)
		return MOSAIC_E_NOSPACE;
	room->ptr = segment->bytes + offset;
	room->len = max_len;
	s->reserved = max_len;
	return 0;
}

void ram_commit(struct mosaic_stream *s, uint32_t len)
{
	if (len > s->reserved) /* a broken caller must not corrupt what is counted */
		len = s->reserved;
	if (len > 0 && s->name.kind == MOSAIC_COMMIT_LOG)
		stream_segment(s, s->end)->written_ms = s->store->host->wall_ms(s->store->host);
	s->end += len;
	s->disk->used += len;
	s->reserved = 0;
}

int32_t ram_room(struct mosaic_stream *s, struct mosaic_req *req)
{
	if (!s->store->is_open || s->store->is_closing)
		return MOSAIC_E_CLOSED;
	if (s->room)
		return MOSAIC_E_AGAIN;
	s->room = req;
	return MOSAIC_PENDING;
}

int32_t ram_start_at(struct mosaic_stream *s, uint64_t offset)
{
	bool is_queue = s->name.kind == MOSAIC_CONSUME_QUEUE;
	if (s->begin != s->end || (is_queue && offset % QUEUE_UNIT != 0) || !stream_cut(s, 0))
		return MOSAIC_E_INVAL;
	s->begin = s->end = s->synced = offset;
	return 0;
}

/* A copy: its bytes may be written again while they are read (STORE-08). */
static int32_t read_fixed(struct mosaic_stream *s, uint64_t offset, uint32_t len,
			  struct mosaic_read *read)
{
	len = len < s->end - offset ? len : (uint32_t)(s->end - offset);
	struct memory_segment *copy = fixed_copy(s, offset, len);
	if (!copy)
		return MOSAIC_E_NOMEM;
	read->offset = offset;
	read->ptr = copy->bytes;
	read->len = len;
	read->pin[0] = (uint64_t)(uintptr_t)copy;
	read->pin[1] = (uint64_t)(uintptr_t)s->disk;
	return 0;
}

int32_t ram_read(struct mosaic_stream *s, uint64_t offset, uint32_t len,
		    struct mosaic_read *read)
{
	if (offset < s->begin || offset >= s->end)
		return MOSAIC_E_NOTFOUND;
	if (len == 0)
		return MOSAIC_E_INVAL;
	if (s->name.kind == MOSAIC_INDEX)
		return read_fixed(s, offset, len, read);
	uint64_t index = offset / s->segment_bytes - s->first;
	uint64_t in_segment = offset % s->segment_bytes;
	uint64_t most = s->segment_bytes - in_segment;
	if (most > s->end - offset)
		most = s->end - offset;
	struct memory_segment *segment = s->segments[index];
	segment->pins++;
	read->offset = offset;
	read->ptr = segment->bytes + in_segment;
	read->len = len < most ? len : (uint32_t)most;
	/* The disk too: a dropped stream is gone while its bytes are still pinned. */
	read->pin[0] = (uint64_t)(uintptr_t)segment;
	read->pin[1] = (uint64_t)(uintptr_t)s->disk;
	return 0;
}

void ram_unpin(struct mosaic_stream *s, struct mosaic_read *read)
{
	(void)s;
	disk_unpin((struct disk *)(uintptr_t)read->pin[1],
		      (struct memory_segment *)(uintptr_t)read->pin[0]);
	read->ptr = NULL;
}

int32_t ram_sync(struct mosaic_stream *s, struct mosaic_sync *req)
{
	struct mosaic_store *store = s->store;
	if (!store->is_open || store->is_closing)
		return MOSAIC_E_CLOSED;
	if (req->upto > s->end)
		return MOSAIC_E_INVAL;
	struct store_op *op = op_queue(store, OP_SYNC, &req->req);
	if (!op)
		return MOSAIC_E_NOMEM;
	op->stream = s;
	op->upto = s->end;
	return MOSAIC_PENDING;
}

int32_t ram_sync_queues(struct mosaic_store *store, struct mosaic_req *req)
{
	return op_queue_simple(store, OP_SYNC_QUEUES, req);
}

/* Takes effect when it ends. */
static int32_t queue_for(struct mosaic_stream *s, enum op_kind kind, struct mosaic_req *req,
			 uint64_t bytes)
{
	if (!s->store->is_open || s->store->is_closing)
		return MOSAIC_E_CLOSED;
	struct store_op *op = op_queue(s->store, kind, req);
	if (!op)
		return MOSAIC_E_NOMEM;
	op->stream = s;
	op->upto = bytes;
	return MOSAIC_PENDING;
}

int32_t ram_write(struct mosaic_stream *s, struct mosaic_write *write)
{
	if (s->name.kind != MOSAIC_INDEX)
		return MOSAIC_E_UNSUPPORTED;
	return queue_for(s, OP_WRITE, &write->req, 0);
}

int32_t ram_repair(struct mosaic_stream *s, struct mosaic_write *write)
{
	uint64_t in_segment = write->offset % s->segment_bytes;
	if (s->name.kind != MOSAIC_COMMIT_LOG)
		return MOSAIC_E_UNSUPPORTED;
	if (write->offset < s->begin || write->offset >= s->end)
		return MOSAIC_E_NOTFOUND;
	if (write->len == 0 || write->len > s->end - write->offset ||
	    write->len > s->segment_bytes - in_segment)
		return MOSAIC_E_INVAL;
	int32_t rc = op_queue_simple(s->store, OP_NOTHING, &write->req);
	if (rc >= 0)
		memcpy(stream_segment(s, write->offset)->bytes + in_segment, write->ptr,
		       write->len);
	return rc;
}

int32_t ram_truncate(struct mosaic_stream *s, uint64_t to, struct mosaic_req *req)
{
	if (s->name.kind == MOSAIC_INDEX)
		return queue_for(s, OP_RESIZE, req, to);
	if (to > s->end)
		return MOSAIC_E_INVAL;
	int32_t rc = op_queue_simple(s->store, OP_NOTHING, req);
	if (rc < 0)
		return rc;
	/* A sync that is under way still answers for what was there: only less is left of it. */
	for (struct store_op *op = s->store->head; op; op = op->next)
		if (op->stream == s && op->upto > to)
			op->upto = to;
	if (!stream_cut(s, to))
		s->store->host->log(s->store->host, MOSAIC_LOG_ERROR, "truncate_failed",
				    "cannot truncate: out of memory while copying a segment that a "
				    "reader is still using");
	store_tell_room(s->store);
	return rc;
}

int32_t ram_trim(struct mosaic_stream *s, uint64_t below, struct mosaic_req *req)
{
	int32_t rc = op_queue_simple(s->store, OP_NOTHING, req);
	if (rc < 0)
		return rc;
	stream_trim(s, below);
	store_tell_room(s->store);
	return rc;
}
