/*
 * mosaic/wrap.h - wrappers: plugins that change some operations of another plugin of their kind.
 *
 *   "store": { "plugin": "store-mine", "inner": { "plugin": "store-mmap", "dir": "data" } }
 *
 * A store, transport, replication, flush, balance, auth or archive plugin can be a wrapper. The
 * host loads, creates, guards and destroys the inner plugin, which may be a wrapper too. The
 * wrapper's table has only the operations that it changes. The host forwards the others, including
 * those that later versions add.
 *
 *   static int32_t trim(struct mosaic_stream *stream, uint64_t below, struct mosaic_req *req)
 *   {
 *           return MOSAIC_INNER(store, stream)->trim(stream, below / 2, req);
 *   }
 *   static const struct mosaic_store_ops ops = { .struct_size = sizeof(ops), .trim = trim };
 *   static const struct mosaic_wrapper wrapper = { .struct_size = sizeof(wrapper), .ops = &ops };
 *   MOSAIC_PLUGIN(MOSAIC_KIND_STORE, .flags = MOSAIC_WRAPS, .name = ..., .ops = &wrapper);
 *
 * Handles. The host owns every instance, stream and connection handle that a wrapper sees. Each
 * points to a struct mosaic_layer. Pass handles to the inner plugin and to the host unchanged.
 *
 * Lifetime. create() is optional, and runs after that of the inner plugin. What it stores in *out
 * becomes the layer's `state`. destroy() is optional, runs before that of the inner plugin, and
 * receives the handle like any other operation.
 *
 * Optional operations. One that the inner plugin lacks is never called, with these exceptions,
 * which can always be forwarded too: all of auth, a transport's reload(), and choose() and share().
 * The host itself calls usable() of each store. A balance wrapper has no pick() or allocate().
 *
 * The host does not forward an operation that would bypass one of the wrapper's own:
 *
 *   The wrapper has   but not                   The host then
 *   read()            read_scattered()          calls read()
 *   sync()            write_out()               calls sync()
 *   sync()            allow_buffering()         calls nothing
 *   sync_queues()     sync_queues_gradually()   calls sync_queues()
 *   listen()          listen_with()             calls listen(), and adds the options below it
 *   connect()         connect_with()            refuses to load the wrapper
 *
 * Requests. To act when the inner plugin has completed a request, use struct mosaic_forward below.
 * Pass the inner plugin's errors on, and release each read and document that it has returned.
 *
 * Capabilities. The composition has those of the inner plugin, plus the descriptor's `caps`, minus
 * `removed_caps`. A store or replication wrapper cannot add a guarantee. An entry of `needs` with
 * the wrapper's own kind applies to the inner plugin.
 *
 * Both plugins have the host's extensions, except mosaic/draft/reopen.h, which a wrapper must not
 * use: it would keep streams whose handles end with the wrapper.
 */
#ifndef MOSAIC_WRAP_H
#define MOSAIC_WRAP_H

#include <mosaic/host.h>
#include <mosaic/plugin.h>

/* For mosaic_plugin.flags: `ops` points to a struct mosaic_wrapper. */
#define MOSAIC_WRAPS (1u << 0)
/* Replaces `.flags = MOSAIC_WRAPS` and MOSAIC_OPTIONS(), which C++ accepts in neither order. */
#define MOSAIC_WRAPS_WITH_OPTIONS(type, table)                                                     \
	.option_bytes = sizeof((table)[0]), .flags = MOSAIC_WRAPS,                                 \
	.n_options = sizeof(table) / sizeof((table)[0]), .options_size = sizeof(type),             \
	.options = (table)
#define MOSAIC_WRAPPERS_MAX 4  /* around one plugin */
#define MOSAIC_FORMAT_BYTES 64 /* including the NUL */

#ifdef __cplusplus
extern "C" {
#endif

struct mosaic_stream_name;

struct mosaic_wrapper {
	uint32_t struct_size;
	uint32_t reserved0;
	const void *ops;       /* struct mosaic_KIND_ops; any operation may be NULL */
	uint64_t removed_caps; /* capabilities of the inner plugin that the wrapper does not keep */
	/*
	 * [main] Only for a store or transport that changes the bytes; otherwise NULL. Writes a
	 * printable text that differs whenever the bytes would, such as a version and the
	 * fingerprint of a key. The text is not secret.
	 *
	 * The host forwards no operation that carries bytes past such a wrapper, now or in a later
	 * version. A store must implement commit() and read(). Without write() it has no key index,
	 * and without repair() no repair from a replica. Its documents may stay unchanged. A
	 * transport must implement commit() and send_span().
	 *
	 * A store loses MOSAIC_STORE_CAP_ROCKETMQ. The host records the wrapper's name and this
	 * text in a new store, and refuses to open that store with any others. Offsets must stay
	 * the same, and bytes that were never written must still read as zeros (STORE-05).
	 */
	void (*format)(const void *options, char text[MOSAIC_FORMAT_BYTES]);
};

/* What a handle points to. Later versions may add members. A wrapper writes only `data`. */
struct mosaic_layer {
	uint32_t struct_size;
	uint32_t reserved0;
	const void *inner; /* struct mosaic_KIND_ops of the inner plugin, without create, destroy */
	const struct mosaic_host *host;
	const void *options; /* the wrapper's own */
	void *state;         /* from create(); the same in all handles of an instance */
	void *data;          /* the wrapper's, for this handle alone; NULL at first */
	const struct mosaic_stream_name *stream; /* NULL unless the handle is a stream */
};

#define MOSAIC_LAYER(handle) ((struct mosaic_layer *)(uintptr_t)(handle))
/* The inner plugin's operations. `kind` is store, transport and so on. */
#define MOSAIC_INNER(kind, handle) ((const struct mosaic_##kind##_ops *)MOSAIC_LAYER(handle)->inner)

/*
 * [core] A request that a wrapper forwards to the inner plugin. The wrapper's finish() runs exactly
 * once, whether the inner plugin completes the request at once, completes it later, or rejects it:
 *
 *   struct mosaic_forward *f = mosaic_forward_begin(stream, req, trimmed, 0);
 *   if (!f)
 *           return MOSAIC_E_NOMEM;
 *   return mosaic_forward_end(f, MOSAIC_INNER(store, stream)->trim(stream, below, req));
 *
 * finish() receives the inner plugin's status, and returns the status for the caller. To delay the
 * result, it returns MOSAIC_PENDING, and the wrapper later calls mosaic_forward_complete().
 */
struct mosaic_forward;
typedef int32_t mosaic_finish_fn(struct mosaic_forward *forward, int32_t status);

struct mosaic_forward {
	void *handle;           /* the instance or stream */
	struct mosaic_req *req; /* the caller's */
	void *copy;             /* from mosaic_forward_copy(); otherwise NULL */
	void *extra;            /* uninitialized memory for the wrapper, freed with this struct */
	/* The other members are private. */
	const struct mosaic_host *host;
	mosaic_finish_fn *finish;
	void (*done)(struct mosaic_req *req);
	void *data;
};

/* Private: restores the caller's request, and frees `forward`. */
static inline void mosaic_forward_free(struct mosaic_forward *forward)
{
	forward->req->done = forward->done;
	forward->req->data = forward->data;
	forward->host->free(forward->host, forward);
}

/* Completes a request that finish() has delayed, and frees `forward`. This runs the caller's
 * done(), so call it from a timer or a completion, and never from inside an operation. */
static inline void mosaic_forward_complete(struct mosaic_forward *forward, int32_t status)
{
	struct mosaic_req *req = forward->req;
	mosaic_forward_free(forward);
	req->status = status;
	req->done(req);
}

/* Private. It does not use host->complete(), which would let later requests overtake this one. */
static inline void mosaic_forward_done(struct mosaic_req *req)
{
	struct mosaic_forward *forward = (struct mosaic_forward *)req->data;
	int32_t status = forward->finish ? forward->finish(forward, req->status) : req->status;
	if (status != MOSAIC_PENDING)
		mosaic_forward_complete(forward, status);
}

/* Prepares to forward `req` itself. `finish` may be NULL. Returns NULL if memory runs out. */
static inline struct mosaic_forward *mosaic_forward_begin(void *handle, struct mosaic_req *req,
							  mosaic_finish_fn *finish,
							  size_t extra_bytes)
{
	const struct mosaic_host *host = MOSAIC_LAYER(handle)->host;
	struct mosaic_forward *forward =
		(struct mosaic_forward *)host->alloc(host, sizeof(*forward) + extra_bytes);
	if (!forward)
		return NULL;
	const struct mosaic_forward filled = { handle, req,    NULL,      forward + 1,
					       host,   finish, req->done, req->data };
	*forward = filled;
	req->done = mosaic_forward_done;
	req->data = forward;
	return forward;
}

/* Like mosaic_forward_begin(), for a store wrapper that changes a request's input or result.
 * `request` is a struct of mosaic/store.h with `size` bytes. Pass forward->copy to the inner
 * plugin; finish() then fills in the results of the caller's request. */
static inline struct mosaic_forward *mosaic_forward_copy(void *handle, void *request, size_t size,
							 mosaic_finish_fn *finish,
							 size_t extra_bytes)
{
	size_t padded = (size + 15) / 16 * 16;
	struct mosaic_forward *forward = mosaic_forward_begin(handle, (struct mosaic_req *)request,
							      finish, padded + extra_bytes);
	if (forward) {
		forward->copy = __builtin_memcpy(forward->extra, request, size);
		forward->extra = (char *)forward->copy + padded;
	}
	return forward;
}

/* Takes what the inner plugin's operation returned, and returns what the wrapper's must return. */
static inline int32_t mosaic_forward_end(struct mosaic_forward *forward, int32_t rc)
{
	if (rc != MOSAIC_PENDING && forward->finish)
		rc = forward->finish(forward, rc);
	if (rc != MOSAIC_PENDING)
		mosaic_forward_free(forward);
	return rc;
}

#ifdef __cplusplus
}
#endif
#endif
