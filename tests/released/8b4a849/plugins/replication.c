/*
 * repl-released: a replication plugin for a master without slaves. It copies nothing and publishes
 * ACKABLE after each append. A send is therefore acknowledged only if the host runs the plugin.
 */
#include <mosaic/replication.h>

struct mosaic_replication {
	const struct mosaic_host *host;
};

static int32_t repl_create(const struct mosaic_host *host, const void *options,
			   struct mosaic_replication **out, struct mosaic_error *error)
{
	(void)options;
	*out = host->alloc(host, sizeof(**out));
	if (!*out)
		return error->code = MOSAIC_E_NOMEM;
	(*out)->host = host;
	return 0;
}

static void repl_appended(struct mosaic_replication *r, uint64_t end)
{
	r->host->watermark(r->host, MOSAIC_ACKABLE, end);
}

static int32_t repl_role_changed(struct mosaic_replication *r,
				 const struct mosaic_replication_role *role)
{
	(void)r;
	return role->role == MOSAIC_ROLE_MASTER ? 0 : MOSAIC_E_UNSUPPORTED;
}

static int32_t repl_open(struct mosaic_replication *r, const struct mosaic_replication_port *port,
			 const struct mosaic_replication_role *role, struct mosaic_error *error)
{
	struct mosaic_replication_log log = { .struct_size = sizeof(log) };
	(void)error;
	port->log(port->ctx, &log);
	if (role->role == MOSAIC_ROLE_MASTER)
		repl_appended(r, log.end);
	return 0;
}

static int32_t repl_close(struct mosaic_replication *r, struct mosaic_req *req)
{
	req->status = 0;
	r->host->post(r->host, req);
	return MOSAIC_PENDING;
}

static void repl_destroy(struct mosaic_replication *r)
{
	r->host->free(r->host, r);
}

static const struct mosaic_replication_ops ops = {
	.struct_size = sizeof(ops),
	.create = repl_create,
	.open = repl_open,
	.appended = repl_appended,
	.role_changed = repl_role_changed,
	.close = repl_close,
	.destroy = repl_destroy,
};

MOSAIC_PLUGIN(MOSAIC_KIND_REPLICATION, .name = "repl-released", .version = "1.0",
	      .license = "Apache-2.0", .summary = "Copies nothing",
	      .caps = MOSAIC_REPLICATION_CAP_ACKABLE, .ops = &ops);
