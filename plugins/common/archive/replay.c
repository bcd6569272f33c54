#include "replay.h"

#define PIECE_BYTES (64u << 10) /* on average; the core thread decompresses one for each read */
#define PIECES_MAX 16
#define RUNS_MAX 4096
#define IDLE_NS (60 * SECOND_NS)
#define NOT_NEEDED UINT32_MAX

struct replay_piece {
	struct bytes frame; /* empty if the piece was dropped */
	uint32_t raw_size;
};

struct replay_run {
	struct replay *replay;
	struct part block;
	struct index_run run;
	uint32_t piece_records, n_pins;
	uint32_t readers; /* a bit for each piece in which a reader is */
	/* The last read ended with its piece at the latest, so `readers` can follow each move. */
	bool is_read_by_piece;
	uint64_t read_ns;
	struct replay_piece pieces[PIECES_MAX];

	int32_t status; /* MOSAIC_PENDING during a split; its result while the waiters run */
	struct task task;
	struct mosaic_work work;
	struct mosaic_slice raw;
	struct replay_piece new_pieces[PIECES_MAX]; /* the worker's */
	struct task_list waiters;

	LIST_ENTRY(replay_run) in_set;
	TAILQ_ENTRY(replay_run) in_runs;
	STAILQ_ENTRY(replay_run) in_queued;
};

static const struct mosaic_host *host_of(const struct replay *p)
{
	return p->cache->calls->host;
}

static uint32_t piece_of(const struct replay_run *r, int64_t offset)
{
	return (uint32_t)(offset - run_start(&r->run)) / r->piece_records;
}

/* Returns the run, cut off after the piece with `offset`. */
static struct index_run run_through_piece(const struct replay_run *r, int64_t offset)
{
	struct index_run run = r->run;
	uint64_t n_records = (uint64_t)(piece_of(r, offset) + 1) * r->piece_records;
	run.n_records = (uint32_t)MIN_OF(n_records, run.n_records);
	run.key.end = run_start(&r->run) + run.n_records;
	return run;
}

static void set_readers(struct replay_run *r, uint32_t readers)
{
	r->replay->demand_bytes -= r->readers ? r->block.extent.raw_size : 0;
	r->replay->demand_bytes += readers ? r->block.extent.raw_size : 0;
	r->readers = readers;
}

/* ---- dropping pieces ---- */

/* Returns how far a piece lies ahead of the nearest reader. The piece just behind a reader counts
 * as near, because a second reader may have shared its bit. */
static uint32_t distance_of(const struct replay_run *r, uint32_t piece)
{
	for (uint32_t distance = 0; distance <= piece; distance++)
		if (r->readers >> (piece - distance) & 1)
			return distance;
	return r->readers >> (piece + 1) & 1 ? 1 : NOT_NEEDED;
}

static void drop_pieces(struct replay_run *r, uint32_t min_distance)
{
	for (uint32_t i = 0; i < PIECES_MAX; i++) {
		struct bytes *frame = &r->pieces[i].frame;
		if (frame->len == 0 || distance_of(r, i) < min_distance)
			continue;
		r->replay->piece_bytes -= frame->len;
		r->replay->cache->used -= frame->len;
		bytes_free(frame);
	}
}

static void forget(struct replay *p, struct replay_run *r)
{
	drop_pieces(r, 0);
	set_readers(r, 0);
	LIST_REMOVE(r, in_set);
	TAILQ_REMOVE(&p->runs, r, in_runs);
	p->n_runs--;
	host_of(p)->free(host_of(p), r);
}

/* Halves the run that reaches furthest ahead. Dropping any needed piece costs one more download, so
 * a large cut of one run is cheaper than small cuts of many. Returns false if nothing is left. */
static bool halve_longest(struct replay *p)
{
	struct replay_run *r, *longest = NULL;
	uint32_t distance = 0;
	TAILQ_FOREACH(r, &p->runs, in_runs)
		for (uint32_t i = 0; i < PIECES_MAX && r->n_pins == 0; i++)
			if (r->pieces[i].frame.len > 0 && distance_of(r, i) >= distance) {
				distance = distance_of(r, i);
				longest = r;
			}
	if (longest)
		drop_pieces(longest, MIN_OF(distance / 2 + 1, distance));
	return longest;
}

/* The rest of the cache is for indexes. */
static bool is_full(const struct replay *p)
{
	return p->piece_bytes + p->splitting_bytes > p->cache->limit / 16 * 15;
}

static void trim(struct replay *p)
{
	size_t limit = p->cache->limit;
	struct replay_run *r;
	TAILQ_FOREACH(r, &p->runs, in_runs)
		if (r->n_pins == 0 && (p->piece_bytes > limit / 4 * 3 || is_full(p)))
			drop_pieces(r, NOT_NEEDED);
	while (is_full(p))
		if (!halve_longest(p))
			break;
	cache_evict(p->cache, 0);
}

/* ---- splitting a run ---- */

static void split(struct mosaic_work *work)
{
	struct replay_run *r = work->req.data;
	struct bytes frame = { .host = host_of(r->replay) };
	ZSTD_CCtx *compressor = extent_compressor(1);
	int32_t rc = compressor ? 0 : MOSAIC_E_NOMEM;
	uint32_t at = r->run.at;
	for (int64_t offset = run_start(&r->run); rc == 0 && offset < r->run.key.end;) {
		struct replay_piece *piece = &r->new_pieces[piece_of(r, offset)];
		struct index_run run = run_through_piece(r, offset);
		struct mosaic_slice records = run_records(&run, r->raw, at, offset, SIZE_MAX);
		if (records.len == 0) {
			rc = MOSAIC_E_CORRUPT;
			break;
		}
		frame.len = 0;
		piece->raw_size = extent_write(compressor, records, &frame).raw_size;
		piece->frame.host = frame.host;
		bytes_add(&piece->frame, frame.ptr, frame.len); /* without the spare capacity */
		rc = piece->frame.len > 0 ? 0 : MOSAIC_E_NOMEM;
		at = (uint32_t)(records.ptr + records.len - r->raw.ptr);
		offset = run.key.end;
	}
	bytes_free(&frame);
	ZSTD_freeCCtx(compressor);
	work->req.status = rc;
}

static void get_block(struct task *task)
{
	struct replay_run *r = OWNER_OF(task, struct replay_run, task);
	struct cache *c = r->replay->cache;
	struct cache_item *item;
	int32_t rc = cache_get(c, task, &r->block, &item);
	if (rc == 0) {
		r->raw = bytes_slice(&item->raw);
		calls_work(c->calls, &r->work);
	} else if (rc != MOSAIC_PENDING) {
		calls_enter(c->calls);
		c->calls->host->complete(c->calls->host, &r->work.req, rc, NULL);
	}
}

static size_t splitting_cost(const struct replay_run *r)
{
	return (size_t)r->block.extent.size + r->block.extent.raw_size;
}

/* Splits wait for each other, because many downloads at once would displace all pieces. */
static void start_splits(struct replay *p)
{
	size_t limit = p->cache->limit;
	for (struct replay_run *r; (r = STAILQ_FIRST(&p->queued));) {
		if (p->splitting_bytes >= limit / 8 &&
		    p->piece_bytes + p->splitting_bytes >= limit / 4 * 3)
			return;
		STAILQ_REMOVE_HEAD(&p->queued, in_queued);
		p->splitting_bytes += splitting_cost(r);
		trim(p);
		get_block(&r->task);
	}
}

static void keep_new_pieces(struct replay_run *r)
{
	drop_pieces(r, 0);
	for (uint32_t i = 0; i < PIECES_MAX; i++) {
		r->pieces[i] = r->new_pieces[i];
		r->new_pieces[i] = (struct replay_piece){ 0 };
		r->replay->piece_bytes += r->pieces[i].frame.len;
		r->replay->cache->used += r->pieces[i].frame.len;
	}
}

static void split_done(struct mosaic_req *req)
{
	struct replay_run *r = req->data;
	struct replay *p = r->replay;
	if (req->status == 0)
		keep_new_pieces(r);
	for (uint32_t i = 0; i < PIECES_MAX; i++)
		bytes_free(&r->new_pieces[i].frame);
	task_unpin(p->cache, &r->task);
	cache_discard(p->cache, &r->block);
	p->splitting_bytes -= splitting_cost(r);
	r->status = req->status;
	task_list_run(&r->waiters);
	r->status = 0;
	replay_unpin(r);
	trim(p);
	start_splits(p);
	calls_leave(p->cache->calls);
}

static void queue_split(struct replay_run *r)
{
	r->status = MOSAIC_PENDING;
	r->n_pins++;
	r->task.run = get_block;
	r->work = (struct mosaic_work){ { .done = split_done, .data = r }, split };
	STAILQ_INSERT_TAIL(&r->replay->queued, r, in_queued);
	start_splits(r->replay);
}

/* ---- readers ---- */

static struct replay_set *set_of(struct replay *p, const struct run_key *key)
{
	return &p->sets[(key->topic_id * 97u + (uint32_t)key->queue_id) % REPLAY_SETS];
}

/* Finds a run, and removes the reader at `offset` from the run that ends there. */
static struct replay_run *enter_run(struct replay *p, const struct part *block,
				    const struct run_key *key, int64_t offset)
{
	const struct run_key left = { key->topic_id, key->queue_id, offset };
	struct replay_run *found = NULL;
	for (struct replay_run *r, *next = LIST_FIRST(set_of(p, key)); (r = next);) {
		next = LIST_NEXT(r, in_set);
		if (run_key_compare(&r->run.key, key) == 0 && parts_equal(&r->block, block))
			found = r;
		else if (run_key_compare(&r->run.key, &left) != 0)
			continue;
		else if (r->is_read_by_piece || r->n_pins > 0)
			set_readers(r, r->readers & ~(1u << piece_of(r, offset - 1)));
		else
			forget(p, r);
	}
	return found;
}

/* Returns NULL if the run is too small to split, or if there is no memory for it. */
static struct replay_run *add_run(struct replay *p, const struct part *block,
				  const struct index_run *run)
{
	uint32_t n_pieces = MIN_OF((block->extent.raw_size - 1) / PIECE_BYTES + 1, PIECES_MAX);
	if (n_pieces < 2 || run->n_records < 2)
		return NULL;
	if (p->n_runs >= RUNS_MAX && TAILQ_FIRST(&p->runs)->n_pins == 0)
		forget(p, TAILQ_FIRST(&p->runs));
	const struct mosaic_host *host = host_of(p);
	struct replay_run *r = p->n_runs < RUNS_MAX ? host->alloc(host, sizeof(*r)) : NULL;
	if (!r)
		return NULL;
	*r = (struct replay_run){ .replay = p,
				  .block = *block,
				  .run = *run,
				  .piece_records = (run->n_records - 1) / n_pieces + 1 };
	LIST_INSERT_HEAD(set_of(p, &run->key), r, in_set);
	p->n_runs++;
	return r;
}

bool replay_is_crowded(const struct replay *p, const struct extent *block)
{
	return block->raw_size > PIECE_BYTES &&
	       p->demand_bytes > MAX_OF(p->cache->limit / 3, block->raw_size);
}

struct replay_run *replay_visit(struct replay *p, const struct part *block,
				const struct index_run *run, int64_t offset)
{
	struct replay_run *r = enter_run(p, block, &run->key, offset);
	if (r)
		TAILQ_REMOVE(&p->runs, r, in_runs);
	else if (!(r = add_run(p, block, run)))
		return NULL;
	TAILQ_INSERT_TAIL(&p->runs, r, in_runs);
	r->read_ns = host_of(p)->now_ns(host_of(p));
	uint32_t piece = piece_of(r, offset), others = r->is_read_by_piece ? r->readers : 0;
	if (piece > 0)
		others &= ~(1u << piece_of(r, offset - 1));
	set_readers(r, others | 1u << piece);
	bool has_piece = r->pieces[piece].frame.len > 0;
	if (!has_piece && r->status == 0 && replay_is_crowded(p, &block->extent))
		queue_split(r);
	r->is_read_by_piece = has_piece || (r->status != 0 && !cache_has(p->cache, block));
	r->n_pins += r->is_read_by_piece;
	return r->is_read_by_piece ? r : NULL;
}

int32_t replay_read(struct replay_run *r, struct task *task, int64_t offset, struct bytes *buffer,
		    struct mosaic_slice *records)
{
	const struct replay_piece *piece = &r->pieces[piece_of(r, offset)];
	struct index_run run = run_through_piece(r, offset);
	int32_t rc = piece->frame.len > 0
			     ? extent_unpack(bytes_slice(&piece->frame), piece->raw_size, buffer)
			     : r->status;
	if (rc == 0)
		*records = run_records(&run, bytes_slice(buffer), 0, offset, SIZE_MAX);
	else if (rc == MOSAIC_PENDING)
		LIST_INSERT_HEAD(&r->waiters, task, entry);
	else
		task->failed = r->block;
	return rc;
}

void replay_unpin(struct replay_run *r)
{
	if (r)
		r->n_pins--;
}

/* ---- the lifecycle ---- */

void replay_init(struct replay *p, struct cache *cache)
{
	*p = (struct replay){ .cache = cache };
	TAILQ_INIT(&p->runs);
	STAILQ_INIT(&p->queued);
}

static void forget_idle(struct replay *p, uint64_t idle_ns)
{
	for (struct replay_run *r, *next = TAILQ_FIRST(&p->runs); (r = next);) {
		next = TAILQ_NEXT(r, in_runs);
		if (host_of(p)->now_ns(host_of(p)) - r->read_ns < idle_ns)
			return;
		if (r->n_pins == 0)
			forget(p, r);
	}
}

void replay_poll(struct replay *p)
{
	forget_idle(p, IDLE_NS);
}

void replay_free(struct replay *p)
{
	forget_idle(p, 0);
}
