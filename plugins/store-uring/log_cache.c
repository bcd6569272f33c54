/*
 * The cache of blocks that were read, and the loads that fill it, around the page cache: in larger
 * pieces when somebody reads on from where the last piece ended, and then the next piece before it
 * is asked for.
 *
 * The cache is bounded; blocks that somebody has pinned are not evicted and count all the same.
 * Those that a recovery, a replay or the index has walked through get an eighth of it: each start
 * after a kill would else fill it with what nobody reads again.
 *
 * Failure modes: a load that fails concerns those who wait for it, and nobody else: log_read.c.
 * Around there nothing is loaded that nobody has asked for: a disk may take seconds to find that it
 * cannot read.
 */
#include "uring_log.h"

#include <errno.h>

#define LOAD_BYTES (UINT32_C(64) << 10)
#define LOAD_ON_BYTES (UINT32_C(512) << 10) /* when it is read on */
#define READ_ON_GAP (UINT64_C(64) << 10)    /* so near to the end of a block is reading on */
#define WALK_BYTES (UINT32_C(512) << 10)    /* who reads so much at once is no consumer */
#define AHEAD_SHARE 32 /* of the cache, at most, is loaded ahead of one reader */
#define AHEAD_LOADS 4
#define PASSED_SHARE 8
#define PASSED_LEAST (UINT64_C(4) << 20) /* a walker comes back for the end of its last piece */

/* ---- the cache ---- */

static void set_passed(struct block *block, bool is_passed)
{
	block->log->passed_bytes -= block->is_passed ? block->capacity : 0;
	block->log->passed_bytes += is_passed ? block->capacity : 0;
	block->is_passed = is_passed;
}

void cache_used(struct block *block, uint32_t len)
{
	if (block->is_cached)
		set_passed(block, len >= WALK_BYTES);
}

static void cache_take(struct block *block)
{
	if (!block->is_cached)
		return;
	set_passed(block, false);
	block_list_take(&block->log->cache, block);
	block->is_cached = false;
	block_unref(block);
}

static void cache_add(struct uring_log *log, struct block *block)
{
	uint64_t most = log->base.stream.store->options.cache_bytes;
	uint64_t most_passed = most / PASSED_SHARE > PASSED_LEAST ? most / PASSED_SHARE
								  : PASSED_LEAST;
	for (struct block *old = log->cache.oldest, *newer; old; old = newer) {
		bool is_full = log->cache.bytes + block->capacity > most;
		if (!is_full && log->passed_bytes <= most_passed)
			break;
		newer = old->newer;
		if (old->refs == 1 && (is_full || old->is_passed)) /* nobody else's */
			cache_take(old);
	}
	block_list_add(&log->cache, block);
	block->is_cached = true;
	block->refs++;
}

struct block *cache_find(struct uring_log *log, uint64_t offset)
{
	struct block *block = log->cache.newest;
	while (block && !(block->start <= offset && offset < block->upto))
		block = block->older;
	if (block && block != log->cache.newest) {
		block_list_take(&log->cache, block);
		block_list_add(&log->cache, block);
	}
	return block;
}

void ulog_cache_cut(struct uring_log *log, uint64_t below, uint64_t from)
{
	for (struct block *block = log->cache.oldest; block;) {
		struct block *newer = block->newer;
		if (block->start < below || block->upto > from)
			cache_take(block);
		block = newer;
	}
}

/* ---- loads ---- */

static bool is_narrow(const struct uring_log *log, uint64_t offset)
{
	for (uint32_t i = 0; i < NARROW_MOST; i++)
		if (offset >= log->narrow[i].from && offset < log->narrow[i].upto)
			return true;
	return false;
}

static void load_end(struct block *block, int32_t os_errno)
{
	struct uring_log *log = block->log;
	struct uring_cold *waiter = block->first_waiter;
	block->first_waiter = NULL;
	block->last_waiter = &block->first_waiter;
	block->is_loading = false;
	log->n_loading--;
	pace_done(&log->base.pace, &block->turn, block->loaded);
	/* What the log was cut meanwhile may be what it was before or after. */
	bool is_stale = block->n_cuts != log->n_cuts;
	if (os_errno != 0 || is_stale)
		cache_take(block);
	if (os_errno != 0 && !is_stale && !is_narrow(log, block->start))
		log->narrow[log->next_narrow++ % NARROW_MOST] =
			(struct narrow){ block->start, block->upto };
	while (waiter) {
		struct uring_cold *next = waiter->next;
		ulog_read_on(waiter, is_stale ? NULL : block, is_stale ? 0 : os_errno);
		waiter = next;
	}
	clog_segment_unref(&block->segment->base);
	block_unref(block);
	ulog_reads_go_on(log);
}

static void load_put(struct block *block)
{
	const struct uring_segment *segment = block->segment;
	ring_read(&block->log->ring, &block->op, segment->fd, segment->slot,
		  block->bytes + block->loaded, block->capacity - block->loaded,
		  block->start + block->loaded - segment->base.start);
}

static void block_loaded(struct ring_op *op, int32_t res)
{
	struct block *block = (struct block *)(void *)((char *)op - offsetof(struct block, op));
	uint32_t got = res > 0 ? (uint32_t)page_down((uint64_t)res) : 0;
	block->loaded += got;
	if (res == -EINTR || res == -EAGAIN || (got > 0 && block->loaded < block->capacity))
		load_put(block);
	else
		load_end(block, res < 0 ? -res : got == 0 ? EIO : 0);
}

void block_load(struct block *block, int32_t os_errno)
{
	if (os_errno != 0) {
		load_end(block, os_errno);
		return;
	}
	load_put(block);
	ring_submit(&block->log->ring);
}

static struct block *block_of(struct pace_turn *turn)
{
	return (struct block *)(void *)((char *)turn - offsetof(struct block, turn));
}

static uint64_t load_cost(struct pace_turn *turn)
{
	return block_of(turn)->capacity;
}

static void load_go(struct pace_turn *turn)
{
	struct block *block = block_of(turn);
	segment_load(block->segment, block);
}

/* Loads [start, upto), both on pages and of one segment. NULL: no memory. */
static struct block *load_start(struct uring_log *log, uint64_t start, uint64_t upto,
				bool is_cached)
{
	struct block *block = block_create(log, start, (uint32_t)(upto - start));
	if (!block)
		return NULL;
	block->upto = upto;
	block->op.done = block_loaded;
	block->last_waiter = &block->first_waiter;
	block->is_loading = true;
	block->n_cuts = log->n_cuts;
	block->segment = ulog_segment_at(log, start);
	block->segment->base.refs++;
	log->n_loading++;
	if (is_cached)
		cache_add(log, block);
	block->turn.cost = load_cost;
	block->turn.go = load_go;
	pace_ask(&log->base.pace, &block->turn);
	return block;
}

/* Where a load from `start` on must end. */
static uint64_t load_limit(const struct uring_log *log, uint64_t start)
{
	uint64_t limit = (start / log->base.segment_bytes + 1) * log->base.segment_bytes;
	uint64_t tail = ulog_tail_start(log);
	return limit < tail ? limit : tail;
}

/* Returns where a load from `start` must end at the latest, so that it repeats no other load. */
static uint64_t next_cached(const struct uring_log *log, uint64_t start, uint64_t upto)
{
	for (const struct block *block = log->cache.newest; block; block = block->older)
		if (block->start > start && block->start < upto)
			upto = block->start;
	return upto;
}

static uint32_t load_on_bytes(const struct uring_log *log)
{
	uint64_t half = page_down(pace_read_ahead(&log->base.pace) / 2); /* two loads overlap */
	half = half > PACE_WINDOW_MIN ? half : PACE_WINDOW_MIN;
	return half < LOAD_ON_BYTES ? (uint32_t)half : LOAD_ON_BYTES;
}

/* Returns the block that is cached or loading at `start`, or NULL if none should be loaded. */
static struct block *load_ahead(struct uring_log *log, uint64_t start)
{
	if (start >= ulog_tail_start(log) || log->n_loading >= LOADS_MOST / 2 ||
	    is_narrow(log, start))
		return NULL;
	struct block *block = cache_find(log, start);
	if (block)
		return block;
	uint64_t limit = load_limit(log, start);
	uint64_t upto = next_cached(log, start, start + load_on_bytes(log));
	block = load_start(log, start, upto < limit ? upto : limit, true);
	if (block)
		block->is_sequential = true;
	return block;
}

void cache_load_on(struct uring_log *log, struct block *block, uint64_t offset)
{
	if (!block->is_sequential || offset < block->start + block->capacity / 2)
		return;
	block->is_sequential = false; /* once */
	/* While there are few readers, the disk works on further blocks as they use this one. */
	uint64_t most = log->base.stream.store->options.cache_bytes / AHEAD_SHARE;
	uint64_t ahead = pace_read_ahead(&log->base.pace);
	uint64_t upto = block->upto + (ahead < most ? ahead : most);
	do
		block = load_ahead(log, block->upto);
	while (block && block->upto < upto && log->n_loading < AHEAD_LOADS);
}

struct block *cache_load(struct uring_log *log, uint64_t offset, uint32_t len, bool is_exact)
{
	uint64_t start = page_down(offset), limit = load_limit(log, start);
	uint64_t upto = page_up(offset + len);
	bool narrow = is_narrow(log, start);
	if (is_exact)
		return load_start(log, start, upto < limit ? upto : limit, narrow);
	struct block *block = cache_find(log, offset);
	if (block && block->is_loading)
		return block;
	if (narrow)
		return load_start(log, start, upto < limit ? upto : limit, true);
	block = start > 0 ? cache_find(log, start > READ_ON_GAP ? start - READ_ON_GAP : 0) : NULL;
	bool is_sequential = block || start == log->base.begin;
	uint64_t least = start + (is_sequential ? load_on_bytes(log) : LOAD_BYTES);
	least = next_cached(log, start, least);
	upto = upto > least ? upto : least;
	block = load_start(log, start, upto < limit ? upto : limit, true);
	if (block)
		block->is_sequential = is_sequential;
	return block;
}
