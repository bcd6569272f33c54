#include "log/replica_port.h"

#include "base/ask_store.h"
#include "base/err.h"
#include "base/mem.h"
#include "log/copy.h"
#include "log/log_priv.h"
#include <stdio.h>
#include <stdlib.h>

/* ---- the log ---- */

static uint64_t promised(const struct replica *r)
{
	if (r->cuts == REPLICA_CUTS_NOTHING)
		return replica_tip(r).end;
	/* A master that restores from a late slave gives up metadata changes, but no messages. */
	uint64_t shown = r->config.log->config.repl_holds ? r->config.log->reveal.end : 0;
	return shown < r->messages_end ? shown : r->messages_end;
}

static void port_log(void *ctx, struct mosaic_replication_log *out)
{
	const struct replica *r = ctx;
	const struct commit_log *bytes = &r->config.log->bytes;
	const struct epochs *epochs = &r->file.epochs;
	bool is_empty = bytes->begin == bytes->end; /* wherever it begins */
	struct mosaic_replication_log log = {
		.struct_size = out->struct_size,
		.n_epochs = epochs->n,
		.epochs = epochs->list,
		.begin = is_empty ? 0 : bytes->begin,
		.end = is_empty ? 0 : bytes->end,
		.durable = bytes->durable < bytes->end ? bytes->durable : bytes->end,
		.promised = promised(r),
		.segment_bytes = bytes->segment_bytes,
	};
	memcpy(out, &log, log.struct_size < sizeof(log) ? log.struct_size : sizeof(log));
}

static int32_t port_read(void *ctx, uint64_t offset, uint32_t len, struct mosaic_read *read)
{
	struct replica *r = ctx;
	return lend_read(&r->lend, offset, len, read);
}

static void port_unpin(void *ctx, struct mosaic_read *read)
{
	struct replica *r = ctx;
	commit_log_unpin(&r->config.log->bytes, read);
}

static int32_t port_append(void *ctx, uint64_t at, const uint8_t *bytes, uint32_t len)
{
	struct replica *r = ctx;
	r->config.log->bytes.full = NULL; /* room() refers to this append, not to an earlier one */
	/* The role change waits for add_epoch(), but the log's end may be reported as final. */
	if (UNLIKELY(r->has_new_master))
		return 0;
	if (LIKELY(replica_has_tables(r, at)))
		return copy_append(r->config.log, at, bytes, len);
	r->awaits_tables = true;
	r->config.needs_tables(r->config.ctx);
	return 0;
}

static void room_told(struct mosaic_req *told)
{
	struct replica *r = told->data;
	struct mosaic_req *req = r->room;
	r->asked_for_room = false;
	r->room = NULL;
	if (!req)
		return;
	req->status = 0;
	req->done(req);
}

static void port_room(void *ctx, struct mosaic_req *req)
{
	struct replica *r = ctx;
	r->room = req;
	if (r->asked_for_room || r->awaits_tables || r->has_new_master)
		return;
	r->asked_for_room = true;
	commit_log_wait_room(&r->config.log->bytes, &r->room_told);
}

/* Ends a wait that this port caused. A store need not report room unless it refused an append. */
static void resume_appends(struct replica *r)
{
	if (r->asked_for_room || r->awaits_tables || !r->room)
		return;
	r->asked_for_room = true;
	r->host->post(r->host, &r->room_told);
}

struct replica_sync {
	struct mosaic_sync sync; /* the store's */
	struct mosaic_sync *asked;
	struct log *log;
};

static void synced(struct mosaic_req *req)
{
	struct replica_sync *s = req->data;
	struct mosaic_sync *asked = s->asked;
	asked->req.status = req->status;
	if (req->status == 0) {
		asked->upto = s->sync.upto;
		log_watermark(s->log, MOSAIC_DURABLE, s->sync.upto);
	}
	free(s);
	asked->req.done(&asked->req);
}

/* The flush policy may come to these bytes much later, or there is none: what the log says of
 * itself is true at once all the same. */
static int32_t port_sync(void *ctx, struct mosaic_sync *sync)
{
	struct log *log = ((struct replica *)ctx)->config.log;
	if (sync->upto <= log->bytes.durable)
		return 0;
	struct replica_sync *s = mem_alloc(sizeof(*s));
	*s = (struct replica_sync){ .asked = sync, .log = log };
	s->sync = (struct mosaic_sync){ .req = { .done = synced, .data = s }, .upto = sync->upto };
	int32_t rc = ask_sync(log->bytes.ops, log->bytes.stream, &s->sync);
	if (rc < 0)
		free(s);
	return rc < 0 ? rc : MOSAIC_PENDING;
}

static int32_t port_write_out(void *ctx, struct mosaic_sync *req)
{
	const struct commit_log *bytes = &((struct replica *)ctx)->config.log->bytes;
	int32_t rc = ask_write_out(bytes->ops, bytes->stream, req);
	return rc < 0 ? rc : MOSAIC_PENDING;
}

/* A master's consumers and slaves see bytes before they are synced, so a kill must keep them. */
static void port_allow_buffering(void *ctx)
{
	struct replica *r = ctx;
	const struct commit_log *bytes = &r->config.log->bytes;
	if (!bytes->is_copy || !bytes->ops->allow_buffering)
		return;
	r->port.store_caps &= ~MOSAIC_STORE_CAP_CRASH;
	copy_allow_buffering(r->config.log);
}

/* ---- epochs ---- */

static void change_role(struct replica *r);

static void added(struct mosaic_req *step)
{
	struct replica *r = step->data;
	struct mosaic_req *req = r->adding;
	r->adding = NULL;
	if (step->status != 0)
		LOG_ERROR(r->host, "epoch_not_saved", "reason=\"%s\"", r->file.err.text);
	req->status = step->status;
	req->done(req);
	if (r->has_new_master && r->is_open && !r->adding)
		change_role(r);
}

static int32_t port_add_epoch(void *ctx, const struct mosaic_epoch *epoch, struct mosaic_req *req)
{
	struct replica *r = ctx;
	const struct commit_log *bytes = &r->config.log->bytes;
	bool is_empty = bytes->begin == bytes->end;
	if (r->role != MOSAIC_ROLE_SLAVE || r->adding ||
	    (!is_empty && (epoch->start != bytes->end || r->file.epochs.n == 0)))
		return MOSAIC_E_INVAL;
	r->adding = req;
	r->step = (struct mosaic_req){ .done = added, .data = r };
	epoch_file_add(&r->file, epoch->number, epoch->start, &r->step);
	return MOSAIC_PENDING;
}

static void cut_log(struct mosaic_req *req)
{
	struct replica *r = req->data;
	r->config.cut(r->config.ctx, r->cut_to, r->cut_own, r->cut_why);
}

static void port_cut_to(void *ctx, uint64_t upto, uint64_t own, const char *why)
{
	struct replica *r = ctx;
	r->cut_to = upto;
	r->cut_own = own;
	snprintf(r->cut_why, sizeof(r->cut_why), "%s", why);
	r->cutting = (struct mosaic_req){ .done = cut_log, .data = r };
	r->host->post(r->host, &r->cutting);
}

/* ---- the network ---- */

static int32_t port_listen(void *ctx, struct mosaic_listen *listener, struct mosaic_error *error)
{
	struct replica *r = ctx;
	listener->address = r->config.listen;
	int32_t rc = r->config.transport_ops->listen(r->config.transport, listener, error);
	if (rc >= 0)
		r->listen_port = listener->port;
	return rc;
}

static void port_unlisten(void *ctx, struct mosaic_listen *listener)
{
	struct replica *r = ctx;
	r->config.transport_ops->unlisten(r->config.transport, listener);
}

static int32_t port_connect(void *ctx, struct mosaic_connect *req)
{
	struct replica *r = ctx;
	return r->config.transport_ops->connect(r->config.transport, req);
}

static void port_changed(void *ctx)
{
	const struct replica *r = ctx;
	if (r->config.changed)
		r->config.changed(r->config.ctx);
}

/* ---- life ---- */

void replica_init(struct replica *r, const struct replica_config *config)
{
	const struct mosaic_transport_ops *net = config->transport_ops;
	*r = (struct replica){ .config = *config, .messages_end = UINT64_MAX, .err = ERR_INIT };
	r->host = log_config(config->log)->host;
	r->room_told = (struct mosaic_req){ .done = room_told, .data = r };
	r->port = (struct mosaic_replication_port){
		.struct_size = sizeof(r->port),
		.ctx = r,
		.group = config->group,
		.group_id = config->group_id,
		.replica = config->replica,
		.incarnation = config->incarnation != 0 ? config->incarnation : config->replica,
		.store_caps = config->store_caps,
		.log = port_log,
		.read = port_read,
		.unpin = port_unpin,
		.append = port_append,
		.room = port_room,
		.sync = port_sync,
		.add_epoch = port_add_epoch,
		.cut_to = port_cut_to,
		.listen = port_listen,
		.unlisten = port_unlisten,
		.connect = port_connect,
		.reserve = net->reserve,
		.commit = net->commit,
		.send_span = net->send_span,
		.pending = net->pending,
		.conn_close = net->conn_close,
		.pause = net->pause,
		.changed = port_changed,
		.write_out = log_config(config->log)->store_ops->write_out ? port_write_out : NULL,
		.allow_buffering = port_allow_buffering,
	};
	epoch_file_init(&r->file, config->log);
	lend_init(&r->lend, &config->log->bytes);
}

void replica_fini(struct replica *r)
{
	ASSERT(!r->is_open);
	epoch_file_fini(&r->file);
	lend_fini(&r->lend);
}

static void opened(struct replica *r, int status)
{
	struct mosaic_req *req = r->opening;
	r->opening = NULL;
	req->status = status;
	req->done(req);
}

static struct mosaic_replication_role role_of(const struct replica *r)
{
	const struct epochs *epochs = &r->file.epochs;
	bool is_slave = r->role == MOSAIC_ROLE_SLAVE;
	return (struct mosaic_replication_role){
		.struct_size = sizeof(struct mosaic_replication_role),
		.role = r->role,
		/* A slave's own epochs do not count: a replaced master also takes higher ones. */
		.epoch = !is_slave && epochs->n > 0 ? epochs->list[epochs->n - 1].number
						    : r->elected_epoch,
		.master = is_slave && r->master[0] ? r->master : NULL,
		.flags = (is_slave && r->is_classic ? MOSAIC_ROLE_CLASSIC : 0u) |
			 (r->is_restoring ? MOSAIC_ROLE_FROM_SLAVE : 0u) |
			 (r->cuts == REPLICA_CUTS_ANYTHING ? MOSAIC_ROLE_MAY_FORGET : 0u),
		.master_begin = r->master_begin,
		.set = is_slave ? NULL : r->set,
		.max_epoch = is_slave ? r->elected_epoch : 0,
	};
}

static void open_plugin(struct replica *r)
{
	struct log *log = r->config.log;
	const struct log_config *c = log_config(log);
	struct mosaic_replication_role role = role_of(r);
	r->has_new_master = false;
	if (r->role == MOSAIC_ROLE_SLAVE)
		copy_start(log);
	int rc = c->repl_ops->open(c->repl, &r->port, &role, &r->err);
	r->is_open = log->is_replicated = rc >= 0;
	if (r->is_open)
		gate_set_repl_timeout(log_gate(log), log_replication(log).ack_timeout_ns);
	if (r->is_open && log_gate(log)->flush_gates && c->repl_ops->flushed)
		c->repl_ops->flushed(c->repl, log->bytes.durable);
	opened(r, rc < 0 ? rc : 0);
}

static void epoch_written(struct mosaic_req *step)
{
	struct replica *r = step->data;
	if (step->status != 0) {
		r->err = r->file.err;
		opened(r, step->status);
		return;
	}
	open_plugin(r);
}

static void epochs_loaded(struct mosaic_req *step);

static void hidden(struct mosaic_req *step)
{
	struct replica *r = step->data;
	if (step->status != 0) {
		opened(r, err_set(&r->err, step->status,
				  "cannot read the end of the commit log: %s",
				  status_text(step->status)));
		return;
	}
	r->step.done = epochs_loaded;
	epoch_file_load(&r->file, &r->step);
}

static void epochs_loaded(struct mosaic_req *step)
{
	struct replica *r = step->data;
	if (step->status == MOSAIC_E_NOSPACE) { /* the file is intact */
		epoch_written(step);
		return;
	}
	if (step->status != 0) {
		opened(r, err_set(&r->err, step->status,
				  "%s: %s. The broker cannot replicate without this file, which "
				  "records which master wrote which messages. If this broker is a "
				  "slave, start it with an empty store to replicate everything "
				  "again", EPOCH_DOC, r->file.err.text));
		return;
	}
	r->loaded = replica_tip(r);
	r->has_crashed = r->config.log->recovered.is_crash;
	r->was_closed = !r->has_crashed || r->config.log->recovered.is_rebuild;
	opened(r, 0);
}

/* Where one copy is enough, all that a slave has copied may have been acknowledged. */
static uint64_t hidden_from(const struct replica *r)
{
	const struct log *log = r->config.log;
	bool is_enough = r->config.is_all_copied && log_replication(log).wanted == 1;
	return is_enough ? log->bytes.end : log->checkpoint.file.revealed;
}

void replica_load(struct replica *r, struct mosaic_req *req)
{
	ASSERT(!r->is_open && !r->opening);
	r->opening = req;
	r->step = (struct mosaic_req){ .done = hidden, .data = r };
	if (r->config.log->config.repl_holds)
		hide_start(&r->hide, r->config.log, hidden_from(r), &r->step);
	else
		hidden(&r->step);
}

void replica_restore_from(struct replica *r, const char *slave)
{
	r->is_restoring = true;
	snprintf(r->master, sizeof(r->master), "%s", slave);
}

void replica_open(struct replica *r, enum mosaic_role role, struct mosaic_req *req)
{
	const struct commit_log *bytes = &r->config.log->bytes;
	struct epochs *epochs = &r->file.epochs;
	ASSERT(!r->is_open && !r->opening);
	r->role = role;
	r->opening = req;
	if (role == MOSAIC_ROLE_SLAVE) {
		open_plugin(r);
		return;
	}
	if (r->known_epoch > epochs->highest && r->known_epoch < EPOCH_NUMBER_MAX)
		epochs->highest = r->known_epoch;
	uint32_t number = r->elected_epoch != 0 ? r->elected_epoch
						: epochs_next(epochs, r->host->random(r->host));
	r->step.done = epoch_written;
	/* A log without epochs may have slaves that still keep its deleted segments. */
	bool is_inherited = epochs->n == 0 && bytes->begin < bytes->end;
	epoch_file_add(&r->file, number, is_inherited ? 0 : bytes->end, &r->step);
}

static void change_role(struct replica *r)
{
	const struct log_config *c = log_config(r->config.log);
	struct mosaic_replication_role role = role_of(r);
	r->has_new_master = false;
	resume_appends(r);
	int rc = c->repl_ops->role_changed(c->repl, &role);
	if (rc < 0)
		LOG_ERROR(r->host, "master_not_followed", "address=%s reason=\"%s\"", r->master,
			  status_text(rc));
}

static void change_role_soon(struct replica *r)
{
	r->has_new_master = true;
	if (r->is_open && !r->adding)
		change_role(r);
}

void replica_follow(struct replica *r, const char *master)
{
	if (r->role != MOSAIC_ROLE_SLAVE || strcmp(r->master, master ? master : "") == 0)
		return;
	snprintf(r->master, sizeof(r->master), "%s", master ? master : "");
	LOG_INFO(r->host, "master", "address=%s", master ? r->master : "none");
	change_role_soon(r);
}

void replica_set_cuts(struct replica *r, enum replica_cuts cuts)
{
	if (r->cuts == cuts)
		return;
	r->cuts = cuts;
	r->messages_end = cuts == REPLICA_CUTS_UNPROMISED ? replica_messages_end(r) : UINT64_MAX;
	if (r->is_open)
		change_role_soon(r);
}

void replica_set_classic(struct replica *r, bool is_classic, uint64_t begin)
{
	if (r->is_classic != is_classic)
		r->master[0] = 0; /* the next replica_follow() is news, whatever the address */
	r->is_classic = is_classic;
	r->master_begin = begin;
}

void replica_set_tables(struct replica *r, uint32_t epoch, uint64_t begin)
{
	r->tables_epoch = epoch;
	r->tables_begin = begin;
	if (epoch != 0)
		r->awaits_tables = false;
	resume_appends(r);
}

int replica_require(struct replica *r, const struct mosaic_replica_set *set)
{
	const struct log_config *c = log_config(r->config.log);
	return c->repl_ops->require(c->repl, set);
}

void replica_close(struct replica *r, struct mosaic_req *req)
{
	const struct log_config *c = log_config(r->config.log);
	bool was_open = r->is_open;
	r->is_open = r->config.log->is_replicated = false;
	r->room = NULL;
	int rc = was_open ? c->repl_ops->close(c->repl, req) : 0;
	if (was_open && rc >= 0)
		return;
	req->status = rc;
	r->host->post(r->host, req);
}
