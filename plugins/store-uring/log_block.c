/*
 * Blocks of memory: of the log's tail, out of a pool that the kernel knows (registered buffers) or,
 * while all of that is in use, of the heap; of the cache; and copies that somebody reads.
 */
#include "uring_log.h"

#include <stdlib.h>
#include <sys/mman.h>

bool ulog_pool_create(struct uring_log *log)
{
	uint64_t tail_bytes = log->base.stream.store->options.tail_bytes;
	log->n_pool = (uint32_t)(tail_bytes / BLOCK_BYTES);
	log->ring.buffer_bytes = ((size_t)log->n_pool + 1) * BLOCK_BYTES + PAGE_BYTES;
	void *pool = mmap(NULL, log->ring.buffer_bytes, PROT_READ | PROT_WRITE,
			  MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (pool == MAP_FAILED)
		return false;
	log->ring.buffer = log->pool = pool;
	log->free_slots = calloc(log->n_pool, sizeof(*log->free_slots));
	if (!log->free_slots)
		return false;
	while (log->n_free < log->n_pool) {
		log->free_slots[log->n_free] = log->n_pool - 1 - log->n_free;
		log->n_free++;
	}
	return true;
}

struct block *block_create(struct uring_log *log, uint64_t start, uint32_t capacity)
{
	struct block *block = calloc(1, sizeof(*block));
	if (!block)
		return NULL;
	block->log = log;
	block->start = block->upto = start;
	block->capacity = capacity;
	block->refs = 1;
	block->pool_slot = -1;
	/* Not aligned_alloc: that of glibc 2.36 does not use a freed block for the next of its
	 * size, and the heap grows to a multiple of the cache. */
	block->heap = malloc((size_t)capacity + PAGE_BYTES);
	block->bytes = (uint8_t *)(uintptr_t)page_up((uintptr_t)block->heap);
	if (block->heap)
		return block;
	free(block);
	return NULL;
}

struct block *block_create_append(struct uring_log *log, uint64_t start, uint32_t capacity)
{
	if (capacity > BLOCK_BYTES || log->n_free == 0)
		return block_create(log, start, capacity);
	struct block *block = calloc(1, sizeof(*block));
	if (!block)
		return NULL;
	block->log = log;
	block->start = block->upto = start;
	block->capacity = BLOCK_BYTES;
	block->refs = 1;
	block->pool_slot = (int)log->free_slots[--log->n_free];
	block->bytes = log->pool + (size_t)block->pool_slot * BLOCK_BYTES;
	return block;
}

void block_unref(struct block *block)
{
	if (--block->refs > 0)
		return;
	if (block->pool_slot >= 0)
		block->log->free_slots[block->log->n_free++] = (uint32_t)block->pool_slot;
	else
		free(block->heap);
	free(block);
}

void block_list_add(struct block_list *list, struct block *block)
{
	block->newer = NULL;
	block->older = list->newest;
	*(list->newest ? &list->newest->newer : &list->oldest) = block;
	list->newest = block;
	list->bytes += block->capacity;
}

void block_list_take(struct block_list *list, struct block *block)
{
	*(block->newer ? &block->newer->older : &list->newest) = block->older;
	*(block->older ? &block->older->newer : &list->oldest) = block->newer;
	list->bytes -= block->capacity;
	block->older = block->newer = NULL;
}
