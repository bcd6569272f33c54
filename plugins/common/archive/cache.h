/*
 * Decompressed extents and decoded roots, in a bounded amount of memory.
 *
 * A task is a function that gets what it needs from the cache, and returns if something is not
 * there yet. It runs again when that has arrived. The task pins the last TASK_PINS items that it
 * asked for, so it makes progress however small the cache is. All [core].
 */
#ifndef ARCHIVE_CACHE_H
#define ARCHIVE_CACHE_H

#include "batch_index.h"
#include "catalog.h"
#include "chain.h"

#define TASK_PINS 4

struct task;

/* An extent of an object. With a size of 0, the root of an index. */
struct part {
	struct object_id id;
	struct extent extent;
};

LIST_HEAD(task_list, task);

struct cache_item {
	struct part part;
	struct bytes raw;
	/* Where the last read of a block began, so that the next need not walk the whole run. */
	struct {
		uint32_t run_at, at;
		int64_t offset;
	} resume;
	int32_t status; /* private from here */
	uint32_t n_pins;
	size_t charge;
	bool is_prefetched; /* and not used yet */
	struct task_list waiters;
	LIST_ENTRY(cache_item) in_bucket;
	TAILQ_ENTRY(cache_item) in_unpinned;
};

struct task {
	void (*run)(struct task *task);
	struct part failed; /* after MOSAIC_E_LOST or MOSAIC_E_CORRUPT: what could not be read */
	struct cache_item *pins[TASK_PINS];
	LIST_ENTRY(task) entry;
};

/* Removes and runs the first task until the list is empty. */
static inline void task_list_run(struct task_list *list)
{
	for (struct task *task; (task = LIST_FIRST(list));) {
		LIST_REMOVE(task, entry);
		task->run(task);
	}
}

struct cache {
	struct calls *calls;
	size_t limit, used, prefetched;
	uint32_t n_loading;
	size_t loading_bytes; /* compressed; they take space beside the decompressed ones */
	uint64_t n_hits, n_misses;
	LIST_HEAD(cache_bucket, cache_item) * buckets;
	size_t n_buckets;
	TAILQ_HEAD(, cache_item) unpinned; /* the least recently used first */
	/* The last damage that was reported, until it is repaired or old. */
	struct part damaged;
	char damage[PROBLEM_BYTES];
	uint64_t damage_ns, next_damage_log_ns;
};

/* Returns false if there is no memory. */
bool cache_init(struct cache *c, struct calls *calls, size_t limit);
void cache_free(struct cache *c);

/*
 * Each of these returns
 *   0                 the result is valid until the task has asked for TASK_PINS other items
 *   MOSAIC_PENDING    the task runs again
 *   MOSAIC_E_LOST     the object does not exist
 *   MOSAIC_E_CORRUPT  it is damaged
 * or another error if the backend failed or the cache is full of pinned items.
 */
int32_t cache_get(struct cache *c, struct task *task, const struct part *part,
		  struct cache_item **out);
int32_t cache_get_root(struct cache *c, struct task *task, const struct chain *chain, uint64_t seq,
		       const struct root **root);
/* Decodes a batch's catalog into `catalog`, and copies its header unless `header` is NULL. */
int32_t cache_get_catalog(struct cache *c, struct task *task, const struct chain *chain,
			  uint64_t seq, struct catalog *catalog, struct root_header *header);
void task_unpin(struct cache *c, struct task *task);
/* Returns true if cache_get() would return 0. */
bool cache_has(const struct cache *c, const struct part *part);
/* Drops an item now, unless it is pinned. */
void cache_discard(struct cache *c, const struct part *part);
/* Drops the least recently used items until `wanted` more bytes fit. */
void cache_evict(struct cache *c, size_t wanted);

/* Returns the item if it is there; the pointer is valid until the next call. Otherwise it starts
 * to load the item if the cache has space to spare, and adds its size to *started_bytes. */
const struct cache_item *cache_prefetch(struct cache *c, const struct part *part,
					size_t *started_bytes);

static inline bool is_damage(int32_t status)
{
	return status == MOSAIC_E_LOST || status == MOSAIC_E_CORRUPT;
}

bool parts_equal(const struct part *a, const struct part *b);
/* Words the damage of an object, as cache_get() reports it. */
void describe_damage(const struct calls *calls, const struct object_id *id, int32_t status,
		     char text[PROBLEM_BYTES]);
/* Logs the damage that a task has met, and keeps it for the status. */
void cache_report_damage(struct cache *c, const struct task *task, int32_t status);
/* Clears the reported damage if it concerns this batch, which has been replaced. */
void cache_forget_damage(struct cache *c, const struct object_id *index);
/* Returns the present damage, or NULL. */
const char *cache_damage(const struct cache *c);

#endif
