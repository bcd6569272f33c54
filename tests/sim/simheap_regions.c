/*
 * simheap.h without a sanitizer, where malloc() and the table of simheap.c would take a third of a
 * run: each owner has a region of addresses, and a list of free blocks for each size.
 */
#include "base/compiler.h"
#include "sim/simheap.h"
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define OWNERS 17                       /* the world, and SIM_NODES */
#define REGION_BYTES ((size_t)1 << 30) /* of addresses: only what is touched costs memory */
#define COLOUR_BYTES 4160 /* shifts each region, or all would compete for the same cache sets */
#define STEPS 4           /* block sizes between two powers of two */

struct block {
	struct block *next; /* of the free ones; itself: it is in use */
	size_t bytes;       /* with this head */
};

struct region {
	struct block *free[64 * STEPS];
	size_t used;
	uint32_t count;
};

static struct {
	uint8_t *base;
	struct region regions[OWNERS];
	uint32_t owner;
} heap;

static struct block *block_at(uint32_t owner, size_t offset)
{
	return (struct block *)(heap.base + owner * (REGION_BYTES + COLOUR_BYTES) + offset);
}

static void map_regions(void)
{
	heap.base = mmap(NULL, OWNERS * REGION_BYTES, PROT_READ | PROT_WRITE,
			 MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	ASSERT(heap.base != MAP_FAILED);
	/* Each event runs on another node, so small pages would overflow the TLB. */
	(void)madvise(heap.base, OWNERS * REGION_BYTES, MADV_HUGEPAGE);
}

uint32_t heap_enter(uint32_t owner)
{
	uint32_t was = heap.owner;
	ASSERT(owner < OWNERS);
	heap.owner = owner;
	return was;
}

uint32_t heap_count(uint32_t owner)
{
	return heap.regions[owner].count;
}

size_t heap_bytes(uint32_t owner)
{
	size_t bytes = 0;
	for (size_t at = 0; at < heap.regions[owner].used;) {
		const struct block *b = block_at(owner, at);
		bytes += b->next == b ? b->bytes : 0;
		at += b->bytes;
	}
	return bytes;
}

uint32_t heap_kill(uint32_t owner)
{
	uint32_t n = heap_count(owner);
	heap.regions[owner] = (struct region){ 0 };
	return n;
}

static uint32_t owner_of(const void *ptr)
{
	size_t region = ((uintptr_t)ptr - (uintptr_t)heap.base) / REGION_BYTES;
	return heap.base && region < OWNERS ? (uint32_t)region : HEAP_WORLD;
}

/* Returns the index of the free list for a block of at least 17 bytes, and rounds the size up. */
static size_t size_class(size_t *bytes)
{
	size_t order = 63 - (size_t)__builtin_clzll(*bytes - 1);
	size_t shift = order < 6 ? 4 : order - 2;
	size_t steps = (*bytes - 1) >> shift;
	*bytes = (steps + 1) << shift;
	return order * STEPS + steps % STEPS;
}

static void *take(uint32_t owner, size_t size)
{
	struct region *r = &heap.regions[owner];
	size_t bytes = (size != 0 ? size : 1) + sizeof(struct block);
	struct block **list = &r->free[size_class(&bytes)], *b = *list;
	if (b) {
		*list = b->next;
		__builtin_prefetch(b->next, 1); /* a free block has often left the cache */
	} else {
		if (!heap.base)
			map_regions();
		b = block_at(owner, r->used);
		r->used += bytes;
		ASSERT(r->used <= REGION_BYTES / 2);
	}
	*b = (struct block){ b, bytes };
	r->count++;
	return b + 1;
}

void *__wrap_malloc(size_t size)
{
	return heap.owner == HEAP_WORLD ? __real_malloc(size) : take(heap.owner, size);
}

void *__wrap_calloc(size_t n, size_t size)
{
	void *ptr = __wrap_malloc(n * size);
	return ptr ? memset(ptr, 0, n * size) : NULL;
}

void *__wrap_realloc(void *ptr, size_t size)
{
	if (owner_of(ptr) == HEAP_WORLD)
		return ptr ? __real_realloc(ptr, size) : __wrap_malloc(size);
	size_t had = ((struct block *)ptr - 1)->bytes - sizeof(struct block);
	void *moved = memcpy(take(owner_of(ptr), size), ptr, had < size ? had : size);
	__wrap_free(ptr);
	return moved;
}

void __wrap_free(void *ptr)
{
	if (owner_of(ptr) == HEAP_WORLD) {
		__real_free(ptr);
		return;
	}
	struct region *r = &heap.regions[owner_of(ptr)];
	struct block *b = (struct block *)ptr - 1;
	ASSERT(b->next == b);
	memset(ptr, 0xdd, 16); /* as malloc() spoils it: who uses it again does not get far */
	struct block **list = &r->free[size_class(&b->bytes)];
	b->next = *list;
	*list = b;
	r->count--;
}

char *__wrap_strdup(const char *text)
{
	return strcpy(__wrap_malloc(strlen(text) + 1), text);
}
