#include "sim/replicas.h"
#include "base/value.h"
#include "sim/simheap.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

extern const struct mosaic_plugin mosaic_plugin_transport_memory;

#define PORT "10912"

static const struct mosaic_transport_ops *net_ops(void)
{
	return mosaic_plugin_transport_memory.ops;
}

static const struct mosaic_replication_ops *repl_ops(const struct replica *r)
{
	return r->world->plugin->ops;
}

/* ---- the bytes ---- */

static uint8_t byte_of(uint32_t epoch, uint64_t offset)
{
	if (offset == 0)
		return 0; /* as in all logs: no record is 16 MiB long */
	uint64_t x = (offset + 1) * UINT64_C(0x9E3779B97F4A7C15) ^
		     (uint64_t)epoch * UINT64_C(0xBF58476D1CE4E5B9);
	return (uint8_t)(x >> 29 ^ x >> 47);
}

static uint64_t epoch_end(const struct log_disk *d, uint32_t i)
{
	return i + 1 < d->n_epochs ? d->epochs[i + 1].start : d->end;
}

static void disk_check(struct replica *r)
{
	const struct log_disk *d = &r->disk;
	if (r->flags & MOSAIC_ROLE_CLASSIC)
		return; /* nobody told it of epochs */
	if (d->end > 0 && (d->n_epochs == 0 || d->epochs[0].start > d->begin))
		sim_fail(&r->world->sim, "%s: bytes of no epoch", r->node->name);
	for (uint32_t i = 0; i < d->n_epochs; i++) {
		uint64_t from = d->epochs[i].start < d->begin ? d->begin : d->epochs[i].start;
		for (uint64_t at = from; at < epoch_end(d, i); at++)
			if (d->bytes[at] != byte_of(d->epochs[i].number, at)) {
				sim_fail(&r->world->sim, "%s: wrong byte at %llu of epoch %u",
					 r->node->name, (unsigned long long)at,
					 d->epochs[i].number);
				return;
			}
	}
}

/* ---- the port: the log ---- */

static void port_log(void *ctx, struct mosaic_replication_log *out)
{
	const struct log_disk *d = &((struct replica *)ctx)->disk;
	*out = (struct mosaic_replication_log){ .struct_size = out->struct_size,
						.n_epochs = d->n_epochs, .epochs = d->epochs,
						.begin = d->begin, .end = d->end,
						.durable = d->durable, .promised = d->promised,
						.segment_bytes = SEGMENT_BYTES };
}

/* Something that takes time: req->done() runs later, in the node. */
struct later {
	struct mosaic_timer timer;
	struct mosaic_req *req;
	struct replica *replica;
	void (*run)(struct later *later);
	uint64_t upto;
	struct mosaic_epoch epoch;
};

static void later_fired(struct mosaic_timer *timer)
{
	struct later *later = timer->data;
	struct mosaic_req *req = later->req;
	if (later->run)
		later->run(later);
	later->replica->host->free(later->replica->host, later);
	req->done(req);
}

static struct later *do_later(struct replica *r, struct mosaic_req *req)
{
	struct later *later = r->host->alloc(r->host, sizeof(*later));
	*later = (struct later){ .req = req, .replica = r,
				 .timer = { .fire = later_fired, .data = later } };
	later->timer.data = later;
	req->status = 0;
	r->host->timer_start(r->host, &later->timer,
			     sim_between(&r->world->sim, 1000, 10 * MS_NS));
	return later;
}

static int32_t port_read(void *ctx, uint64_t offset, uint32_t len, struct mosaic_read *read)
{
	struct replica *r = ctx;
	if (offset < r->disk.begin || offset >= r->disk.end)
		return MOSAIC_E_NOTFOUND;
	uint64_t left = SEGMENT_BYTES - offset % SEGMENT_BYTES;
	if (r->disk.end - offset < left)
		left = r->disk.end - offset;
	if (r->damaged_at > 0 && offset == r->damaged_at)
		return MOSAIC_E_CORRUPT;
	if (offset < r->damaged_at && r->damaged_at - offset < left)
		left = r->damaged_at - offset;
	read->offset = offset;
	read->ptr = r->disk.bytes + offset;
	read->len = left < len ? (uint32_t)left : len;
	r->n_pinned++;
	if (!r->world->is_rough || !sim_chance(&r->world->sim, 20))
		return 0;
	do_later(r, &read->req);
	return MOSAIC_PENDING;
}

static void port_unpin(void *ctx, struct mosaic_read *read)
{
	struct replica *r = ctx;
	if (r->n_pinned-- == 0 || !read->ptr)
		sim_fail(&r->world->sim, "%s: bytes are given back that were not lent",
			 r->node->name);
	read->ptr = NULL;
}

static int32_t port_append(void *ctx, uint64_t at, const uint8_t *bytes, uint32_t len)
{
	struct replica *r = ctx;
	struct log_disk *d = &r->disk;
	if (r->room || r->role == MOSAIC_ROLE_MASTER)
		sim_fail(&r->world->sim, "%s: bytes are appended that nobody may", r->node->name);
	if (d->end == 0 && at % SEGMENT_BYTES == 0)
		d->begin = d->end = d->durable = at;
	if (at != d->end || at / SEGMENT_BYTES != (at + len - 1) / SEGMENT_BYTES)
		return MOSAIC_E_INVAL;
	if (r->world->is_rough && sim_chance(&r->world->sim, 20))
		len = (uint32_t)sim_below(&r->world->sim, len);
	memcpy(d->bytes + at, bytes, len);
	d->end += len;
	return (int32_t)len;
}

static void port_room(void *ctx, struct mosaic_req *req)
{
	struct replica *r = ctx;
	if (r->room)
		sim_fail(&r->world->sim, "%s: two wait for room", r->node->name);
	r->room = req;
	sim_at(&r->world->sim, &r->has_room, r->world->sim.now_ns + 5 * MS_NS);
}

static void has_room(struct sim_event *event)
{
	struct replica *r = event->data;
	struct mosaic_req *req = r->room;
	struct sim_node *was = sim_enter(&r->world->sim, r->node);
	r->room = NULL;
	if (req)
		req->done(req);
	sim_leave(&r->world->sim, was);
}

static void sync_run(struct later *later)
{
	struct log_disk *d = &later->replica->disk;
	if (later->upto > d->durable)
		d->durable = later->upto;
}

static int32_t port_sync(void *ctx, struct mosaic_sync *sync)
{
	struct replica *r = ctx;
	if (sync->upto <= r->disk.durable)
		return 0;
	struct later *later = do_later(r, &sync->req);
	later->upto = sync->upto;
	later->run = sync_run;
	return MOSAIC_PENDING;
}

static void write_out_run(struct later *later)
{
	struct log_disk *d = &later->replica->disk;
	if (later->upto > d->written)
		d->written = later->upto;
}

static int32_t port_write_out(void *ctx, struct mosaic_sync *req)
{
	struct replica *r = ctx;
	if (req->upto > r->disk.end)
		return MOSAIC_E_INVAL;
	struct later *later = do_later(r, &req->req);
	later->upto = req->upto;
	later->run = write_out_run;
	if (r->world->write_out_ns > 0)
		r->host->timer_start(r->host, &later->timer, r->world->write_out_ns);
	return MOSAIC_PENDING;
}

static void put_epoch(struct replica *r, const struct mosaic_epoch *epoch)
{
	struct log_disk *d = &r->disk;
	if (d->n_epochs == DISK_EPOCHS ||
	    (d->n_epochs > 0 && d->epochs[d->n_epochs - 1].number >= epoch->number) ||
	    (d->end > 0 && epoch->start != d->end))
		sim_fail(&r->world->sim, "%s: epoch %u does not follow", r->node->name,
			 epoch->number);
	else
		d->epochs[d->n_epochs++] = *epoch;
}

static void epoch_run(struct later *later)
{
	later->replica->is_adding = false;
	put_epoch(later->replica, &later->epoch);
}

static int32_t port_add_epoch(void *ctx, const struct mosaic_epoch *epoch, struct mosaic_req *req)
{
	struct later *later = do_later(ctx, req);
	((struct replica *)ctx)->is_adding = true;
	later->epoch = *epoch;
	later->run = epoch_run;
	return MOSAIC_PENDING;
}

/* ---- the port: the network ---- */

static int32_t port_listen(void *ctx, struct mosaic_listen *listener, struct mosaic_error *error)
{
	listener->address = "0.0.0.0:" PORT;
	return net_ops()->listen(((struct replica *)ctx)->transport, listener, error);
}

static void port_unlisten(void *ctx, struct mosaic_listen *listener)
{
	net_ops()->unlisten(((struct replica *)ctx)->transport, listener);
}

static int32_t port_connect(void *ctx, struct mosaic_connect *req)
{
	return net_ops()->connect(((struct replica *)ctx)->transport, req);
}

/* What the others are to this one, for the lines that a failure shows. */
static void look(struct sim_event *event)
{
	static const char *const states[] = { "away", "greeting", "behind", "level", "stuck" };
	struct replica *r = event->data;
	for (uint32_t i = 0; r->repl && replica_row(r, i).struct_size > 0; i++) {
		struct mosaic_replica row = replica_row(r, i);
		sim_say(&r->world->sim, "%s at %llu: %llu (%s) is %s at %llu %s", r->node->name,
			(unsigned long long)r->disk.end, (unsigned long long)row.replica,
			row.address, states[row.state], (unsigned long long)row.received, row.why);
	}
}

static void port_changed(void *ctx)
{
	struct replica *r = ctx;
	sim_at(&r->world->sim, &r->look, r->world->sim.now_ns);
}

/* ---- instances ---- */

static void open_instance(struct replica *r);

/* What lies above is set aside; here it is forgotten. */
static void disk_cut(struct log_disk *d, uint64_t to)
{
	if (to <= d->begin)
		d->begin = to = 0;
	d->end = to;
	if (d->durable > to)
		d->durable = to;
	if (d->written > to)
		d->written = to;
	if (d->promised > to)
		d->promised = to;
	while (d->n_epochs > 0 && (to == 0 || d->epochs[d->n_epochs - 1].start >= to))
		d->n_epochs--;
}

static void instance_closed(struct mosaic_req *req)
{
	struct replica *r = req->data;
	if (r->n_pinned > 0)
		sim_fail(&r->world->sim, "%s: bytes are still lent", r->node->name);
	repl_ops(r)->destroy(r->repl);
	r->repl = NULL;
	r->node->hosts.mute(r->node, r->host);
	if (!r->is_reopening)
		return;
	disk_cut(&r->disk, r->cut_to);
	r->is_cutting = r->is_reopening = false;
	open_instance(r);
}

static void close_instance(struct replica *r)
{
	r->room = NULL;
	r->close = (struct mosaic_req){ .done = instance_closed, .data = r };
	if (repl_ops(r)->close(r->repl, &r->close) < 0)
		sim_fail(&r->world->sim, "%s does not close", r->node->name);
}

static void cut_posted(struct mosaic_req *req)
{
	struct replica *r = req->data;
	r->is_reopening = true;
	close_instance(r);
}

static void port_cut_to(void *ctx, uint64_t upto, uint64_t own, const char *why)
{
	(void)own;
	struct replica *r = ctx;
	sim_say(&r->world->sim, "%s: cut from %llu to %llu: %s", r->node->name,
		(unsigned long long)r->disk.end, (unsigned long long)upto, why);
	if (r->is_cutting || r->role == MOSAIC_ROLE_MASTER)
		sim_fail(&r->world->sim, "%s: a cut that nobody may ask for", r->node->name);
	if (upto > r->disk.begin && upto < r->disk.promised)
		sim_fail(&r->world->sim, "%s: what may be acknowledged is cut", r->node->name);
	r->cut_to = upto;
	r->is_cutting = true;
	r->n_cuts++;
	r->close = (struct mosaic_req){ .done = cut_posted, .data = r };
	r->host->post(r->host, &r->close);
}

static void acknowledged(struct replica *r, uint64_t upto);

static void on_watermark(void *user, uint32_t which, uint64_t upto)
{
	struct replica *r = user;
	if (!r->repl || r->is_cutting)
		return;
	if (upto > r->disk.end)
		sim_fail(&r->world->sim, "%s: a watermark beyond the end", r->node->name);
	r->upto[which] = upto;
	if (which == MOSAIC_VISIBLE && upto > r->disk.promised)
		r->disk.promised = upto;
	if (which == MOSAIC_ACKABLE && r->role == MOSAIC_ROLE_MASTER)
		acknowledged(r, upto);
	else if (which == MOSAIC_ACKABLE)
		sim_fail(&r->world->sim, "%s: a slave acknowledges", r->node->name);
}

static void on_promise(void *user, uint32_t which, uint32_t state)
{
	if (which == MOSAIC_ACKABLE)
		((struct replica *)user)->promise = state;
}

static const struct host_events events = { .watermark = on_watermark, .promise = on_promise };

static struct mosaic_replication_role role_of(const struct replica *r)
{
	return (struct mosaic_replication_role){ .struct_size =
							 sizeof(struct mosaic_replication_role),
						 .role = r->role, .flags = r->flags,
						 .epoch = r->epoch,
						 .master_begin = r->world->master->disk.begin,
						 .master = r->master[0] ? r->master : NULL };
}

/* A master's epoch is in the list before anything of it happens. */
static void prepare_epoch(struct replica *r)
{
	struct log_disk *d = &r->disk;
	if (r->role != MOSAIC_ROLE_MASTER ||
	    (d->n_epochs > 0 && d->epochs[d->n_epochs - 1].number >= r->epoch))
		return;
	put_epoch(r, &(struct mosaic_epoch){ .number = r->epoch, .start = d->end });
}

static void open_instance(struct replica *r)
{
	struct mosaic_error error = { .struct_size = sizeof(error) };
	struct mosaic_replication_role role = role_of(r);
	prepare_epoch(r);
	r->host = r->node->hosts.make(r->node, "repl", &events, r);
	memset(r->upto, 0, sizeof(r->upto));
	r->promise = MOSAIC_PROMISE_KEPT;
	if (repl_ops(r)->create(r->host, r->world->options, &r->repl, &error) != 0 ||
	    repl_ops(r)->open(r->repl, &r->port, &role, &error) != 0)
		sim_fail(&r->world->sim, "%s does not open: %s", r->node->name, error.text);
}

static void port_allow_buffering(void *ctx)
{
	struct replica *r = ctx;
	ASSERT(r->role == MOSAIC_ROLE_SLAVE);
	r->is_buffering = true;
	r->port.store_caps &= ~MOSAIC_STORE_CAP_CRASH;
}

static void make_port(struct replica *r)
{
	const struct mosaic_transport_ops *net = net_ops();
	r->port = (struct mosaic_replication_port){
		.struct_size = sizeof(r->port), .ctx = r, .group = "group", .replica = r->id,
		.store_caps = MOSAIC_STORE_CAP_SYNC |
			      (r->world->may_lose ? 0 : MOSAIC_STORE_CAP_CRASH),
		.log = port_log,
		.read = port_read, .unpin = port_unpin, .append = port_append, .room = port_room,
		.sync = port_sync, .add_epoch = port_add_epoch, .cut_to = port_cut_to,
		.listen = port_listen, .unlisten = port_unlisten, .connect = port_connect,
		.reserve = net->reserve, .commit = net->commit, .send_span = net->send_span,
		.pending = net->pending, .conn_close = net->conn_close, .pause = net->pause,
		.changed = port_changed,
		.write_out = r->world->has_write_out ? port_write_out : NULL,
		.allow_buffering = port_allow_buffering,
	};
}

void replica_start(struct replica *r)
{
	struct mosaic_error error = { .struct_size = sizeof(error) };
	sim_node_boot(r->node);
	struct sim_node *was = sim_enter(&r->world->sim, r->node);
	r->transport_host = r->node->hosts.make(r->node, "net", NULL, NULL);
	if (net_ops()->create(r->transport_host, r->world->transport_options, &r->transport,
			      &error) != 0)
		sim_fail(&r->world->sim, "no transport: %s", error.text);
	r->host = NULL;
	r->room = NULL;
	r->is_cutting = r->is_reopening = r->is_adding = r->is_buffering = false;
	r->n_pinned = 0;
	r->is_up = true;
	make_port(r);
	open_instance(r);
	sim_leave(&r->world->sim, was);
}

static void set_true(struct mosaic_req *req)
{
	*(bool *)req->data = true;
}

void replica_stop(struct replica *r)
{
	struct sim *s = &r->world->sim;
	bool is_closed = false;
	struct mosaic_req req = { .done = set_true, .data = &is_closed };
	while (r->is_cutting && !s->has_failed)
		sim_run_until(s, s->now_ns + MS_NS);
	struct sim_node *was = sim_enter(s, r->node);
	close_instance(r);
	sim_leave(s, was);
	sim_run_until(s, s->now_ns + 30 * SECOND_NS);
	if (r->repl) {
		sim_fail(s, "%s does not end", r->node->name);
		return;
	}
	was = sim_enter(s, r->node);
	(void)!net_ops()->close(r->transport, &req);
	sim_leave(s, was);
	sim_run_until(s, s->now_ns + 2 * SECOND_NS);
	net_ops()->destroy(r->transport);
	r->is_up = false;
	uint32_t left = sim_node_end(r->node);
	if (!is_closed || left > 0)
		sim_fail(s, "%s has left %u blocks of memory", r->node->name, left);
}

void replica_kill(struct replica *r, uint32_t how)
{
	struct log_disk *d = &r->disk;
	struct sim *s = &r->world->sim;
	sim_say(s, "%s dies (%u) at %llu, durable %llu", r->node->name, how,
		(unsigned long long)d->end, (unsigned long long)d->durable);
	sim_cancel(s, &r->has_room);
	sim_node_kill(r->node, how);
	r->is_up = false;
	r->repl = NULL;
	bool loses_buffers = r->is_buffering && r->role == MOSAIC_ROLE_SLAVE;
	if (how != MOSAIC_CRASH_POWER && !r->world->has_write_out && !loses_buffers)
		return;
	uint64_t promised = d->promised;
	bool keeps_written = how != MOSAIC_CRASH_POWER && d->written > d->durable;
	disk_cut(d, sim_between(s, keeps_written ? d->written : d->durable, d->end));
	d->promised = promised < d->durable ? promised : d->durable;
}

/* ---- roles ---- */

static void tell_role(struct replica *r)
{
	struct mosaic_replication_role role = role_of(r);
	if (!r->is_up || r->is_cutting || !r->repl)
		return; /* the next instance is told */
	ASSERT(!r->is_adding);
	struct sim_node *was = sim_enter(&r->world->sim, r->node);
	prepare_epoch(r);
	if (repl_ops(r)->role_changed(r->repl, &role) != 0)
		sim_fail(&r->world->sim, "%s refuses its role", r->node->name);
	sim_leave(&r->world->sim, was);
}

void replica_follow(struct replica *r, const struct replica *master, uint32_t flags)
{
	r->role = MOSAIC_ROLE_SLAVE;
	r->flags = flags;
	r->epoch = r->world->epoch;
	r->master[0] = 0;
	if (master)
		snprintf(r->master, sizeof(r->master), "%s:" PORT, master->node->ip);
	tell_role(r);
}

void replica_lead(struct replica *r, uint32_t epoch)
{
	sim_say(&r->world->sim, "%s leads in epoch %u from %llu", r->node->name, epoch,
		(unsigned long long)r->disk.end);
	r->role = MOSAIC_ROLE_MASTER;
	r->flags = 0;
	r->epoch = r->world->epoch = epoch;
	r->master[0] = 0;
	r->world->master = r;
	tell_role(r);
}

static uint32_t last_epoch(const struct log_disk *d)
{
	return d->n_epochs > 0 ? d->epochs[d->n_epochs - 1].number : 0;
}

bool world_promote(struct world *w, const struct replica *without)
{
	struct replica *best = NULL;
	for (uint32_t i = 0; i < w->n_replicas; i++) {
		struct replica *r = &w->replicas[i];
		if (r != without && (!r->is_up || r->is_cutting || r->is_adding))
			return false;
	}
	w->epoch++;
	for (uint32_t i = 0; i < w->n_replicas; i++) {
		struct replica *r = &w->replicas[i];
		if (r == without)
			continue;
		replica_follow(r, NULL, 0); /* from here on the old master counts on nobody */
		if (!best || last_epoch(&r->disk) > last_epoch(&best->disk) ||
		    (last_epoch(&r->disk) == last_epoch(&best->disk) &&
		     r->disk.end > best->disk.end))
			best = r;
	}
	replica_lead(best, w->epoch);
	for (uint32_t i = 0; i < w->n_replicas; i++)
		if (&w->replicas[i] != best && &w->replicas[i] != without)
			replica_follow(&w->replicas[i], best, 0);
	return true;
}

/* ---- use ---- */

bool replica_append(struct replica *r, uint32_t len)
{
	struct log_disk *d = &r->disk;
	struct world *w = r->world;
	uint64_t left = SEGMENT_BYTES - d->end % SEGMENT_BYTES;
	if (!r->is_up || r->role != MOSAIC_ROLE_MASTER || r->promise == MOSAIC_PROMISE_NOT_NOW ||
	    d->end + len > DISK_BYTES)
		return false;
	if (len > left)
		len = (uint32_t)left;
	for (uint32_t i = 0; i < len; i++)
		d->bytes[d->end + i] = byte_of(r->epoch, d->end + i);
	d->end += len;
	if (w->flushes)
		d->durable = d->end;
	struct sim_node *was = sim_enter(&w->sim, r->node);
	repl_ops(r)->appended(r->repl, d->end);
	sim_leave(&w->sim, was);
	return true;
}

struct mosaic_replica replica_row(const struct replica *r, uint32_t index)
{
	struct mosaic_replica row = { .struct_size = sizeof(row) };
	if (repl_ops(r)->replica_at(r->repl, index, &row) != 0)
		row.struct_size = 0;
	return row;
}

/* ---- what must hold ---- */

/* The first epoch of `a` of which `d` lacks a byte below upto; a->n_epochs: it has all of them. */
static uint32_t find_missing(const struct log_disk *a, const struct log_disk *d, uint64_t upto)
{
	uint32_t j = 0;
	for (uint32_t i = 0; i < a->n_epochs; i++) {
		uint64_t end = epoch_end(a, i) < upto ? epoch_end(a, i) : upto;
		if (end <= a->epochs[i].start)
			continue; /* nothing was written in it */
		while (j < d->n_epochs && d->epochs[j].number < a->epochs[i].number)
			j++;
		if (j == d->n_epochs || d->epochs[j].number != a->epochs[i].number ||
		    epoch_end(d, j) < end)
			return i;
	}
	return a->n_epochs;
}

/* What was acknowledged before is in this log, as far as `upto`. */
static void check_acked(struct world *w, const struct replica *r, uint64_t upto)
{
	uint32_t i = find_missing(&w->acked, &r->disk, upto);
	if (i < w->acked.n_epochs)
		sim_fail(&w->sim, "%s lacks what was acknowledged: epoch %u from %llu on",
			 r->node->name, w->acked.epochs[i].number,
			 (unsigned long long)w->acked.epochs[i].start);
}

static void acknowledged(struct replica *r, uint64_t upto)
{
	struct world *w = r->world;
	uint32_t n = 0;
	for (uint32_t i = 0; i < w->n_replicas; i++)
		n += &w->replicas[i] != r &&
		     find_missing(&r->disk, &w->replicas[i].disk, upto) == r->disk.n_epochs;
	if (n < w->acks)
		sim_fail(&w->sim, "%s acknowledges %llu, and %u have it", r->node->name,
			 (unsigned long long)upto, n);
	check_acked(w, r, upto); /* a deposed master may say less than the new one has by now */
	if (upto <= w->acked.end)
		return;
	memcpy(w->acked.epochs, r->disk.epochs, sizeof(w->acked.epochs));
	w->acked.n_epochs = r->disk.n_epochs;
	while (w->acked.n_epochs > 0 && w->acked.epochs[w->acked.n_epochs - 1].start >= upto)
		w->acked.n_epochs--;
	w->acked.end = upto;
}

void world_check(struct world *w)
{
	for (uint32_t i = 0; i < w->n_replicas; i++)
		disk_check(&w->replicas[i]);
}

void world_check_equal(struct world *w)
{
	const struct log_disk *m = &w->master->disk;
	world_check(w);
	check_acked(w, w->master, UINT64_MAX);
	for (uint32_t i = 0; i < w->n_replicas; i++) {
		const struct replica *r = &w->replicas[i];
		if (r->disk.end != m->end ||
		    memcmp(r->disk.bytes + r->disk.begin, m->bytes + r->disk.begin,
			   m->end - r->disk.begin) != 0)
			sim_fail(&w->sim, "%s (%llu to %llu) is not level with %s (%llu)",
				 r->node->name, (unsigned long long)r->disk.begin,
				 (unsigned long long)r->disk.end, w->master->node->name,
				 (unsigned long long)m->end);
	}
}

/* ---- the world ---- */

static void set_options(const struct mosaic_plugin *plugin, void *options,
			const char *const *texts)
{
	int rc = value_defaults(plugin->options, plugin->n_options, options, NULL);
	for (; rc == 0 && texts && *texts; texts++) {
		const char *value = strchr(*texts, '=');
		char name[32];
		snprintf(name, sizeof(name), "%.*s", (int)(value - *texts), *texts);
		rc = value_set(option_find(plugin->options, plugin->n_options, name),
			       slice_str(value + 1), options, NULL);
	}
	ASSERT(rc == 0);
}

void world_init(struct world *w, const struct mosaic_plugin *plugin, uint32_t n, uint64_t seed,
		const char *const *options)
{
	memset(w, 0, sizeof(*w));
	sim_init(&w->sim, seed);
	w->plugin = plugin;
	w->n_replicas = n;
	ASSERT(plugin->options_size <= sizeof(w->options));
	set_options(plugin, w->options, options);
	set_options(&mosaic_plugin_transport_memory, w->transport_options, NULL);
	for (uint32_t i = 0; i < n; i++) {
		struct replica *r = &w->replicas[i];
		char name[16];
		snprintf(name, sizeof(name), "r%u", i + 1);
		*r = (struct replica){ .world = w, .id = i + 1, .role = MOSAIC_ROLE_SLAVE };
		r->node = sim_node_add(&w->sim, name);
		r->disk.bytes = calloc(1, DISK_BYTES);
		r->has_room = (struct sim_event){ .fire = has_room, .data = r, .kind = 'r',
						  .node = r->node };
		r->look = (struct sim_event){ .fire = look, .data = r, .kind = 'l',
					      .node = r->node };
	}
}

void world_fini(struct world *w)
{
	for (uint32_t i = 0; i < w->n_replicas; i++) {
		sim_cancel(&w->sim, &w->replicas[i].has_room);
		sim_cancel(&w->sim, &w->replicas[i].look);
	}
	sim_fini(&w->sim);
	for (uint32_t i = 0; i < w->n_replicas; i++)
		free(w->replicas[i].disk.bytes);
}

void world_run(struct world *w, uint64_t ms)
{
	sim_run_until(&w->sim, w->sim.now_ns + ms * MS_NS);
}
