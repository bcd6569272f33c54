/* Passes a store's operations from a wrapper's handles to the inner store. [core] */
#include "base/host.h"
#include "base/mem.h"
#include "plugin/wrap.h"
#include "plugin/wrap_layer.h"
#include <mosaic/draft/doc_part.h>
#include <stdlib.h>
#include <string.h>

/* Requests may end, and reads may be unpinned, after their stream was dropped. So a handle stays
 * for this time after the drop, like the core's queue, and until the inner store has no pins. */
#define DROPPED_NS (600 * SECOND_NS)
#define SWEEP_NS (60 * SECOND_NS)

struct wrap_stream {
	struct mosaic_layer api; /* first: the handle points to it */
	const struct mosaic_store_ops *ops;
	struct mosaic_stream *inner;
	struct wrap_layer *layer;
	uint64_t n_pins; /* includes reads that pend, or have pended and failed */
	uint64_t dropped_ns;
	struct mosaic_stream_name name;
	char topic[];
};

static struct wrap_stream *of_stream(struct mosaic_stream *handle)
{
	return (struct wrap_stream *)(void *)handle;
}

WRAP_LIFETIME(store)
WRAP_FORWARD(store, int32_t, open, (req), struct mosaic_store_open *req)
WRAP_FORWARD(store, int32_t, close, (req), struct mosaic_req *req)
WRAP_FORWARD(store, int32_t, stream_at, (index, name), uint32_t index,
	     struct mosaic_stream_name *name)
WRAP_FORWARD(store, int32_t, sync_queues, (req), struct mosaic_req *req)
WRAP_FORWARD(store, int32_t, sync_queues_gradually, (req), struct mosaic_req *req)
WRAP_FORWARD(store, int32_t, doc_load, (doc), struct mosaic_doc *doc)
WRAP_FORWARD_VOID(store, doc_release, (doc), struct mosaic_doc *doc)
WRAP_FORWARD(store, int32_t, space, (space), struct mosaic_space *space)

static int32_t store_doc_save(struct mosaic_store *handle, struct mosaic_doc *doc)
{
	const struct wrap_layer *l = wrap_layer_of(handle);
	int32_t rc = wrap_probe_leaves(l, doc);
	return rc != 0 ? rc : l->ops.store.doc_save(l->instance, doc);
}

static struct wrap_stream *make_stream(struct wrap_layer *l, struct mosaic_stream *inner,
				       const struct mosaic_stream_name *name)
{
	size_t topic_bytes = name->topic ? strlen(name->topic) + 1 : 0;
	struct wrap_stream *s = mem_alloc(sizeof(*s) + topic_bytes);
	s->api = l->api;
	s->api.data = NULL;
	s->api.stream = &s->name;
	s->ops = l->store_ops;
	s->inner = inner;
	s->layer = l;
	s->name = *name;
	if (name->topic)
		s->name.topic = memcpy(s->topic, name->topic, topic_bytes);
	return s;
}

static int32_t stream_open(struct mosaic_store *handle, const struct mosaic_stream_name *name,
			   struct mosaic_stream **out)
{
	struct wrap_layer *l = wrap_layer_of(handle);
	struct mosaic_stream *inner = NULL;
	int32_t rc = l->ops.store.stream_open(l->instance, name, &inner);
	if (rc != 0)
		return rc;
	const uintptr_t address = (uintptr_t)inner;
	struct mosaic_slice key = slice(&address, sizeof(address));
	struct wrap_stream *s = map_get(&l->streams, key);
	if (!s) {
		s = make_stream(l, inner, name);
		map_put(&l->streams, key, s);
	}
	*out = (void *)s;
	return 0;
}

static void free_old_handles(struct wrap_layer *l, uint64_t now_ns)
{
	const struct map_entry *e;
	l->swept_ns = now_ns;
	for (uint32_t pos = 0; (e = map_next(&l->dropped_streams, &pos));) {
		const struct wrap_stream *s = e->value;
		if (s->n_pins == 0 && now_ns - s->dropped_ns >= DROPPED_NS)
			free(map_remove(&l->dropped_streams, e->key));
	}
}

static int32_t stream_drop(struct mosaic_stream *handle, struct mosaic_req *req)
{
	struct wrap_stream *s = of_stream(handle);
	struct wrap_layer *l = s->layer;
	const uintptr_t inner = (uintptr_t)s->inner, outer = (uintptr_t)s;
	int32_t rc = ask_drop(s->ops, s->inner, req);
	if (rc < 0)
		return rc;
	s->dropped_ns = host_now_ns(l->api.host);
	if (s->dropped_ns - l->swept_ns >= SWEEP_NS)
		free_old_handles(l, s->dropped_ns);
	map_remove(&l->streams, slice(&inner, sizeof(inner)));
	map_put(&l->dropped_streams, slice(&outer, sizeof(outer)), s);
	return rc;
}

static int32_t count_pin(struct wrap_stream *s, int32_t rc)
{
	s->n_pins += rc >= 0;
	return rc;
}

static int32_t stream_read(struct mosaic_stream *handle, uint64_t offset, uint32_t len,
			   struct mosaic_read *read)
{
	struct wrap_stream *s = of_stream(handle);
	return count_pin(s, s->ops->read(s->inner, offset, len, read));
}

static int32_t stream_read_scattered(struct mosaic_stream *handle, uint64_t offset, uint32_t len,
				     struct mosaic_read *read)
{
	struct wrap_stream *s = of_stream(handle);
	return count_pin(s, s->ops->read_scattered(s->inner, offset, len, read));
}

static void stream_unpin(struct mosaic_stream *handle, struct mosaic_read *read)
{
	struct wrap_stream *s = of_stream(handle);
	s->n_pins--;
	s->ops->unpin(s->inner, read);
}

#define DIRECT(operation, arguments, ...)                                                          \
	static int32_t stream_##operation(struct mosaic_stream *handle, __VA_ARGS__)               \
	{                                                                                          \
		const struct wrap_stream *s = of_stream(handle);                                   \
		return s->ops->operation(s->inner, WRAP_LIST arguments);                           \
	}
#define DIRECT_VOID(operation, arguments, ...)                                                     \
	static void stream_##operation(struct mosaic_stream *handle, __VA_ARGS__)                  \
	{                                                                                          \
		const struct wrap_stream *s = of_stream(handle);                                   \
		s->ops->operation(s->inner, WRAP_LIST arguments);                                  \
	}
#define GUARDED(operation, arguments, ...)                                                         \
	static int32_t stream_##operation(struct mosaic_stream *handle, __VA_ARGS__)               \
	{                                                                                          \
		const struct wrap_stream *s = of_stream(handle);                                   \
		return ask_##operation(s->ops, s->inner, WRAP_LIST arguments);                     \
	}

DIRECT_VOID(stream_info, (info), struct mosaic_stream_info *info)
DIRECT(reserve, (max_len, room), uint32_t max_len, struct mosaic_span *room)
DIRECT_VOID(commit, (len), uint32_t len)
GUARDED(room, (req), struct mosaic_req *req)
DIRECT(start_at, (offset), uint64_t offset)
GUARDED(sync, (req), struct mosaic_sync *req)
GUARDED(truncate, (to, req), uint64_t to, struct mosaic_req *req)
GUARDED(trim, (below, req), uint64_t below, struct mosaic_req *req)
GUARDED(write, (write), struct mosaic_write *write)
DIRECT_VOID(distrust, (from), uint64_t from)
GUARDED(repair, (write), struct mosaic_write *write)
GUARDED(write_out, (req), struct mosaic_sync *req)
DIRECT_VOID(limit_unwritten, (is_on), int32_t is_on)
DIRECT_VOID(allow_buffering, (is_on), int32_t is_on)

void wrap_store_forwarders(struct mosaic_store_ops *out)
{
	*out = (struct mosaic_store_ops){
		sizeof(*out), 0, store_create, store_open, store_close, store_destroy,
		store_stream_at, stream_open, stream_stream_info, stream_drop, stream_reserve,
		stream_commit, stream_room, stream_start_at, stream_read, stream_unpin, stream_sync,
		store_sync_queues, stream_truncate, stream_trim, store_doc_load, store_doc_release,
		store_doc_save, store_space, stream_write, NULL, stream_distrust,
		stream_read_scattered, stream_repair, stream_write_out, stream_limit_unwritten,
		store_sync_queues_gradually, stream_allow_buffering,
	};
}

/* ---- what the host does before the wrapper ---- */

static int32_t usable(const void *options, struct mosaic_error *error)
{
	struct plugin_instance rest = plugin_instance_of(options);
	int32_t rc = 0;
	for (; rest.plugin && rc >= 0; rest = plugin_instance_inner(&rest)) {
		const struct plugin_instance one = plugin_instance_outer(&rest);
		if (one.plugin->ops.store.usable)
			rc = one.plugin->ops.store.usable(one.options, error);
	}
	return rc;
}

/* The format record must be readable without the wrappers that it names. */
static const struct mosaic_store_ops *ops_for(struct mosaic_store *handle,
					      const struct mosaic_doc *doc)
{
	const struct wrapping *w = wrap_layer_of(handle)->wrapping;
	return strcmp(doc->name, WRAP_FORMAT_DOCUMENT) == 0 ? &w->forwarders.store
							    : &w->wrapper->ops.store;
}

static int32_t doc_load(struct mosaic_store *handle, struct mosaic_doc *doc)
{
	const struct mosaic_store_ops *ops = ops_for(handle, doc);
	if (ops->doc_load && (doc->flags & MOSAIC_DOC_WANTS_PART)) /* it expects whole ones */
		*doc = (struct mosaic_doc){ .req = doc->req, .name = doc->name };
	return (ops->doc_load ? ops->doc_load : store_doc_load)(handle, doc);
}

static void doc_release(struct mosaic_store *handle, struct mosaic_doc *doc)
{
	const struct mosaic_store_ops *ops = ops_for(handle, doc);
	(ops->doc_release ? ops->doc_release : store_doc_release)(handle, doc);
}

static int32_t doc_save(struct mosaic_store *handle, struct mosaic_doc *doc)
{
	const struct mosaic_store_ops *ops = ops_for(handle, doc);
	struct wrap_layer *l = wrap_layer_of(handle);
	if (l->wrapping->wrapper->wrapper.format && wrap_is_saved_log(doc->name))
		return wrap_save_log(l, doc);
	wrap_probe_enters(l, doc);
	return (ops->doc_save ? ops->doc_save : store_doc_save)(handle, doc);
}

void wrap_store_intercept(struct mosaic_store_ops *ops)
{
	ops->usable = usable;
	ops->doc_load = doc_load;
	ops->doc_release = doc_release;
	ops->doc_save = doc_save;
}
