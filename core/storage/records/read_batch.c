#include "records/read_batch.h"
#include "base/mem.h"
#include "base/num.h"
#include <stdlib.h>

#define LOAD_MAX 128        /* of one owner; a scattered read counts 1 */
#define IN_ORDER_WEIGHT 16  /* of a batch that waits for read-ahead */
#define ROUND_READS 2048    /* an owner's waiting batches share these, so none times out */
#define SHORTEST_BATCH 4
#define JOINED_MAX 31       /* they all end in one iteration of the event loop */
#define STARTS_PER_TURN 16  /* cached batches end at once, and sends must get their turn */
#define RECENT_BYTES (UINT64_C(4) << 20)
#define SPAN_MAX (UINT64_C(16) << 20) /* of a batch in order: the read-ahead must fit a cache */
#define PAUSE_NS (10000 * MS_NS)

/* Exists while it has batches that wait, here or in the store. */
struct read_owner {
	struct commit_log *log;
	struct list waiting, started; /* struct read_batch.link */
	uint32_t n_waiting, load;
	struct mosaic_req turn;
	bool has_turn; /* posted or running */
	size_t name_len;
	uint8_t name[];
};

/* ---- building ---- */

struct read_batch *read_batch_create(const struct queue *queue)
{
	struct commit_log *log = queue->log;
	if (!log->ops->read_scattered || !log->is_open ||
	    host_now_ns(log->host) < log->cold.no_batch_until_ns)
		return NULL;
	struct read_batch *b = mem_alloc(sizeof(*b));
	b->log = log;
	b->queue = queue;
	b->refs = 1;
	return b;
}

void read_batch_add(struct read_batch *b, const struct queue_unit *unit, int64_t index)
{
	struct batch_run *run = &b->runs[b->n_runs > 0 ? b->n_runs - 1 : 0];
	if (b->n_runs == 0 || run->at + run->len != unit->phys_offset) {
		run = &b->runs[b->n_runs++];
		run->at = unit->phys_offset;
	}
	run->len += unit->size;
	run->end = index + 1;
}

/* Returns true if other readers want most of the bytes between the records. */
static bool is_shared(const struct read_batch *b)
{
	return cold_reads_are_dense(&b->log->cold, host_now_ns(b->log->host), b->runs[0].at,
				    b->span);
}

bool read_batch_plan(struct read_batch *b, uint64_t following)
{
	struct cold_reads *cold = &b->log->cold;
	uint64_t now_ns = host_now_ns(b->log->host), bytes = 0;
	for (uint32_t i = 0; i < b->n_runs; i++) {
		b->is_cold |= cold_reads_want(cold, now_ns, b->runs[i].at, b->runs[i].len);
		bytes += b->runs[i].len;
	}
	const struct batch_run *last = &b->runs[b->n_runs - 1];
	bool has_following = following >= last->at + last->len;
	uint64_t n_gaps = b->n_runs - 1 + has_following;
	b->span = (has_following ? following : last->at + last->len) - b->runs[0].at;
	b->is_scattered = b->span > bytes + n_gaps * COLD_CELL_BYTES && !is_shared(b);
	return b->is_scattered;
}

bool read_batch_is_recent(const struct read_batch *b)
{
	return b->runs[0].at + RECENT_BYTES >= b->log->end;
}

/* ---- reading ---- */

static void run_ended(struct mosaic_req *req);

static bool is_whole(const struct batch_run *run)
{
	return run->read.req.status == 0 && run->read.len == run->len;
}

static bool may_read_next(const struct read_batch *b)
{
	if (b->n_started == b->n_runs)
		return false;
	if (b->is_scattered || b->n_started == 0)
		return true;
	const struct batch_run *next = &b->runs[b->n_started];
	return b->n_pending == 0 && is_whole(next - 1) &&
	       (!b->is_cold || next->at - b->runs[0].at <= SPAN_MAX);
}

/* Returns true if the batch is complete. */
static bool read_runs(struct read_batch *b)
{
	if (b->n_started == 0)
		b->n_repairs = b->log->damage.n_repairs;
	while (may_read_next(b)) {
		struct batch_run *run = &b->runs[b->n_started];
		run->read.req = (struct mosaic_req){ .done = run_ended, .data = b };
		int rc = b->is_scattered
				 ? commit_log_read_scattered(b->log, run->at, run->len, &run->read)
				 : commit_log_read(b->log, run->at, run->len, &run->read);
		if (rc < 0) /* a plain read will report it */
			break;
		if (rc == 0)
			run->read.req.status = 0;
		b->n_pending += rc == MOSAIC_PENDING;
		b->is_cold |= rc == MOSAIC_PENDING;
		b->n_started++;
		b->end = run->end;
	}
	return b->n_pending == 0;
}

/* After a failure, or if the store lends a record in several pieces, plain reads take over. */
static int32_t batch_status(const struct read_batch *b)
{
	for (uint32_t i = 0; i < b->n_started; i++) {
		const struct mosaic_read *r = &b->runs[i].read;
		int32_t status = r->req.status;
		if (read_was_trimmed(status) || is_whole(&b->runs[i]))
			continue;
		b->log->cold.no_batch_until_ns = host_now_ns(b->log->host) + PAUSE_NS;
		if (status == MOSAIC_E_LOST)
			damage_lost(b->log, r);
		return status == MOSAIC_E_LOST ? 0 : status;
	}
	return 0;
}

/* ---- owners ---- */

static void turn_came(struct mosaic_req *req);

static struct read_owner *owner_create(struct commit_log *log, struct mosaic_slice name)
{
	struct read_owner *o = mem_alloc(sizeof(*o) + name.len);
	o->log = log;
	o->turn = (struct mosaic_req){ .done = turn_came, .data = o };
	o->name_len = name.len;
	memcpy(o->name, name.ptr, name.len);
	list_init(&o->waiting);
	list_init(&o->started);
	map_put(&log->cold.owners, name, o);
	return o;
}

static void owner_free(struct read_owner *o)
{
	struct map *owners = &o->log->cold.owners;
	map_remove(owners, slice(o->name, o->name_len));
	if (map_count(owners) == 0)
		map_free(owners);
	free(o);
}

static void charge(struct read_owner *o, struct read_batch *b)
{
	b->owner = o;
	b->weight = b->is_scattered ? b->n_pending : IN_ORDER_WEIGHT;
	o->load += b->weight;
	list_init(&b->joined);
	list_add_tail(&o->started, &b->link);
}

/* Returns true if the batch now waits for another one, which is reading its first record. */
static bool join(struct read_owner *o, struct read_batch *b)
{
	LIST_FOR(it, &o->started) {
		struct read_batch *other = LIST_ENTRY(it, struct read_batch, link);
		if (other->runs[0].at != b->runs[0].at || other->queue != b->queue ||
		    other->n_joined == JOINED_MAX)
			continue;
		list_add_tail(&other->joined, &b->link);
		other->n_joined++;
		return true;
	}
	return false;
}

static void end_with_joined(struct read_batch *b, int32_t status)
{
	b->done(read_batch_ref(b), status);
	while (!list_empty(&b->joined)) {
		struct read_batch *other = LIST_ENTRY(b->joined.next, struct read_batch, link);
		list_remove(&other->link);
		other->source = read_batch_ref(b);
		other->end = b->end;
		other->n_repairs = b->n_repairs;
		other->done(other, status);
	}
	read_batch_unref(b);
}

static struct read_batch *take_waiting(struct read_owner *o)
{
	struct read_batch *b = LIST_ENTRY(o->waiting.next, struct read_batch, link);
	list_remove(&b->link);
	b->is_scattered = b->is_scattered && !is_shared(b);
	if (b->is_scattered) {
		int64_t share = num_max(ROUND_READS / o->n_waiting, SHORTEST_BATCH);
		b->n_runs = (uint32_t)num_min(b->n_runs, share);
	}
	o->n_waiting--;
	return b;
}

/* A closing log waits only for the store, so then no batch may be left to a later turn. */
static void owner_go_on(struct read_owner *o)
{
	if (o->has_turn)
		return;
	o->has_turn = true;
	while (o->n_waiting > 0 && !o->log->is_open) {
		struct read_batch *b = take_waiting(o);
		b->done(b, MOSAIC_E_CLOSED);
	}
	o->has_turn = o->n_waiting > 0 && o->load < LOAD_MAX;
	if (o->has_turn)
		o->log->host->post(o->log->host, &o->turn);
	else if (o->load == 0)
		owner_free(o);
}

static void turn_came(struct mosaic_req *req)
{
	struct read_owner *o = req->data;
	for (int i = 0; i < STARTS_PER_TURN; i++) {
		if (o->n_waiting == 0 || o->load >= LOAD_MAX || !o->log->is_open)
			break;
		struct read_batch *b = take_waiting(o);
		if (join(o, b))
			continue;
		if (read_runs(b))
			b->done(b, batch_status(b));
		else
			charge(o, b);
	}
	o->has_turn = false;
	owner_go_on(o);
}

static void run_ended(struct mosaic_req *req)
{
	struct read_batch *b = req->data;
	if (--b->n_pending > 0 || (!b->is_scattered && !read_runs(b)))
		return;
	b->owner->load -= b->weight;
	list_remove(&b->link);
	owner_go_on(b->owner);
	end_with_joined(b, batch_status(b));
}

int read_batch_start(struct read_batch *b, struct mosaic_slice owner)
{
	struct read_owner *o = map_get(&b->log->cold.owners, owner);
	if (o && join(o, b))
		return MOSAIC_PENDING;
	if (o && (o->n_waiting > 0 || o->load >= LOAD_MAX) && !read_batch_is_recent(b)) {
		list_add_tail(&o->waiting, &b->link);
		o->n_waiting++;
		return MOSAIC_PENDING;
	}
	if (read_runs(b))
		return 0;
	charge(o ? o : owner_create(b->log, owner), b);
	return MOSAIC_PENDING;
}

/* ---- results ---- */

bool read_batch_is_current(const struct read_batch *b)
{
	return b->n_repairs == b->log->damage.n_repairs;
}

bool read_batch_borrow(const struct read_batch *b, uint64_t at, uint64_t end,
		       struct mosaic_read *piece)
{
	b = b->source ? b->source : b;
	for (uint32_t i = 0; i < b->n_started; i++) {
		const struct mosaic_read *r = &b->runs[i].read;
		if (r->req.status != 0 || at < r->offset || at - r->offset >= r->len)
			continue;
		uint64_t upto = end < r->offset + r->len ? end : r->offset + r->len;
		*piece = (struct mosaic_read){ .offset = at,
					       .ptr = r->ptr + (at - r->offset),
					       .len = (uint32_t)(upto - at) };
		return true;
	}
	return false;
}

static void drop_ref(struct read_batch *b)
{
	if (--b->refs > 0)
		return;
	for (uint32_t i = 0; i < b->n_started; i++)
		if (b->runs[i].read.req.status == 0)
			commit_log_unpin(b->log, &b->runs[i].read);
	free(b);
}

void read_batch_unref(struct read_batch *b)
{
	if (b->refs == 1 && b->source)
		drop_ref(b->source);
	drop_ref(b);
}
