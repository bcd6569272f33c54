/*
 * The tables that stand between core and plugin. Functions get the guard where the plugin's would
 * get the instance.
 */
#include "plugin/guard.h"
#include "base/err.h"
#include "plugin/errand.h"
#include <string.h>

/* ---- a store ---- */

static struct guard *of_store(struct mosaic_store *store)
{
	return (struct guard *)(void *)store;
}

#define REAL(g) (&(g)->plugin->ops.store)

static int32_t store_open(struct mosaic_store *store, struct mosaic_store_open *req)
{
	struct guard *g = of_store(store);
	struct mosaic_store_open *copy = errand_begin(g, "open", &req->req, sizeof(*req));
	return errand_asked(copy, REAL(g)->open(g->instance, copy));
}

static int32_t store_close(struct mosaic_store *store, struct mosaic_req *req)
{
	struct guard *g = of_store(store);
	struct mosaic_req *copy = errand_begin(g, "close", req, sizeof(*req));
	return errand_asked(copy, REAL(g)->close(g->instance, copy));
}

static void store_destroy(struct mosaic_store *store)
{
	struct guard *g = of_store(store);
	g->is_running = false;
	REAL(g)->destroy(g->instance);
	errands_free(g);
}

static int32_t store_stream_at(struct mosaic_store *store, uint32_t index,
			       struct mosaic_stream_name *name)
{
	const struct guard *g = of_store(store);
	return REAL(g)->stream_at(g->instance, index, name);
}

static int32_t store_stream_open(struct mosaic_store *store, const struct mosaic_stream_name *name,
				 struct mosaic_stream **out)
{
	struct guard *g = of_store(store);
	int32_t rc = REAL(g)->stream_open(g->instance, name, out);
	if (rc == 0 && name->kind == MOSAIC_COMMIT_LOG)
		g->log = *out;
	return rc;
}

static int32_t store_sync_queues(struct mosaic_store *store, struct mosaic_req *req)
{
	struct guard *g = of_store(store);
	struct mosaic_req *copy = errand_begin(g, "sync_queues", req, sizeof(*req));
	return errand_asked(copy, REAL(g)->sync_queues(g->instance, copy));
}

/* Is slow by design. If it is overdue, the checkpoint calls sync_queues(), which is timed. */
static int32_t store_sync_queues_gradually(struct mosaic_store *store, struct mosaic_req *req)
{
	struct guard *g = of_store(store);
	struct mosaic_req *copy =
		errand_begin_stream(g, "sync_queues_gradually", true, req, sizeof(*req));
	return errand_asked(copy, REAL(g)->sync_queues_gradually(g->instance, copy));
}

static int32_t store_doc_load(struct mosaic_store *store, struct mosaic_doc *doc)
{
	struct guard *g = of_store(store);
	struct mosaic_doc *copy = errand_begin(g, "doc_load", &doc->req, sizeof(*doc));
	return errand_asked(copy, REAL(g)->doc_load(g->instance, copy));
}

static void store_doc_release(struct mosaic_store *store, struct mosaic_doc *doc)
{
	const struct guard *g = of_store(store);
	REAL(g)->doc_release(g->instance, doc);
}

static int32_t store_doc_save(struct mosaic_store *store, struct mosaic_doc *doc)
{
	struct guard *g = of_store(store);
	struct mosaic_doc *copy = errand_begin_save(g, doc);
	return errand_asked(copy, REAL(g)->doc_save(g->instance, copy));
}

static int32_t store_space(struct mosaic_store *store, struct mosaic_space *space)
{
	struct guard *g = of_store(store);
	struct mosaic_space *copy = errand_begin(g, "space", &space->req, sizeof(*space));
	return errand_asked(copy, REAL(g)->space(g->instance, copy));
}

/* For base/ask_store.h. A full disk may keep who waits for room for days. */
static void *stream_begin(const struct mosaic_store_ops *ops, const char *what,
			  struct mosaic_req *req, size_t size)
{
	struct guard *g = CONTAINER_OF((struct mosaic_store_ops *)(uintptr_t)ops, struct guard,
				       ops.store.ops);
	return errand_begin_stream(g, what, strcmp(what, "room") == 0, req, size);
}

int guard_store(struct guard *g, const struct plugin_instance *place,
		const struct mosaic_host *host, const struct mosaic_store_ops **ops,
		struct mosaic_store **out, struct mosaic_error *err)
{
	struct mosaic_store *store = NULL;
	struct mosaic_error why = ERR_INIT; /* a plugin's is never NULL */
	guard_init(g, place, host);
	g->ops.store = (struct watched_store_ops){ .ops = *REAL(g),
						   .begin = stream_begin,
						   .asked = errand_asked };
	g->ops.store.ops.struct_size = sizeof(g->ops.store);
	g->ops.store.ops.open = store_open;
	g->ops.store.ops.close = store_close;
	g->ops.store.ops.destroy = store_destroy;
	g->ops.store.ops.stream_at = store_stream_at;
	g->ops.store.ops.stream_open = store_stream_open;
	g->ops.store.ops.sync_queues = store_sync_queues;
	g->ops.store.ops.doc_load = store_doc_load;
	g->ops.store.ops.doc_release = store_doc_release;
	g->ops.store.ops.doc_save = store_doc_save;
	if (g->ops.store.ops.space)
		g->ops.store.ops.space = store_space;
	if (g->ops.store.ops.sync_queues_gradually)
		g->ops.store.ops.sync_queues_gradually = store_sync_queues_gradually;
	*ops = &g->ops.store.ops;
	int rc = REAL(g)->create(&g->api, place->options, &store, &why);
	if (rc != 0)
		return err_set(err, rc, "%s", why.text[0] ? why.text : status_text(rc));
	g->instance = store;
	g->is_running = true;
	*out = (struct mosaic_store *)(void *)g;
	return 0;
}

#undef REAL

/* ---- a flush plugin ---- */

#define REAL(g) (&(g)->plugin->ops.flush)

static struct guard *of_flush(struct mosaic_flush *flush)
{
	return (struct guard *)(void *)flush;
}

/* The store answers a copy too: what it does wrong must not look like the flush plugin's doing. */
static int32_t port_sync(void *ctx, struct mosaic_sync *req)
{
	struct guard *g = ctx;
	struct mosaic_sync *copy = errand_begin_sync(g, req);
	return errand_asked(copy, g->core_port->sync(g->core_port->ctx, copy));
}

static int32_t flush_open(struct mosaic_flush *flush, const struct mosaic_flush_port *port,
			  struct mosaic_error *error)
{
	struct guard *g = of_flush(flush);
	g->core_port = port;
	g->port = *port;
	g->port.ctx = g;
	g->port.sync = port_sync;
	atomic_store_explicit(&g->synced, port->durable, memory_order_relaxed);
	return REAL(g)->open(g->instance, &g->port, error);
}

static void flush_appended(struct mosaic_flush *flush, uint64_t end)
{
	const struct guard *g = of_flush(flush);
	REAL(g)->appended(g->instance, end);
}

static int32_t flush_close(struct mosaic_flush *flush, struct mosaic_req *req)
{
	struct guard *g = of_flush(flush);
	struct mosaic_req *copy = errand_begin(g, "close", req, sizeof(*req));
	return errand_asked(copy, REAL(g)->close(g->instance, copy));
}

static void flush_destroy(struct mosaic_flush *flush)
{
	struct guard *g = of_flush(flush);
	g->is_running = false;
	REAL(g)->destroy(g->instance);
	errands_free(g);
}

int guard_flush(struct guard *g, const struct plugin_instance *place,
		const struct guard *store, const struct mosaic_host *host,
		const struct mosaic_flush_ops **ops, struct mosaic_flush **out,
		struct mosaic_error *err)
{
	struct mosaic_flush *flush = NULL;
	struct mosaic_error why = ERR_INIT;
	guard_init(g, place, host);
	g->store = store;
	g->ops.flush = (struct mosaic_flush_ops){ .struct_size = sizeof(g->ops.flush),
						  .open = flush_open,
						  .appended = flush_appended,
						  .close = flush_close,
						  .destroy = flush_destroy };
	*ops = &g->ops.flush;
	int rc = REAL(g)->create(&g->api, place->options, &flush, &why);
	if (rc != 0)
		return err_set(err, rc, "%s", why.text[0] ? why.text : status_text(rc));
	g->instance = flush;
	g->is_running = true;
	*out = (struct mosaic_flush *)(void *)g;
	return 0;
}
