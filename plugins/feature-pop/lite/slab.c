#include "lite/slab.h"
#include "base/compiler.h"
#include "base/mem.h"
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define SLAB_BYTES ((size_t)128 << 10) /* also its alignment, so an object leads to its slab */
#define FINE_BYTES_MAX 256 /* sizes step by 8 up to here, and double from here on */

/* AddressSanitizer can check only objects that come from malloc(). */
#if defined(__SANITIZE_ADDRESS__)
#define OBJECT_BYTES_MAX 0
#else
#define OBJECT_BYTES_MAX 8192
#endif

struct slab {
	struct slab *next, *prev; /* in slabs.with_space or .empty, unless the slab is full */
	void *free;               /* freed objects, linked through their first bytes */
	uint32_t n_used;
	uint32_t untouched; /* offset of the first byte that was never allocated */
};

/* Rounds *size up to the size of its class, and returns the class. */
static size_t class_of(size_t *size)
{
	if (*size <= FINE_BYTES_MAX) {
		*size = (*size + 7) / 8 * 8;
		return *size / 8 - 1;
	}
	size_t index = FINE_BYTES_MAX / 8 - 1, rounded = FINE_BYTES_MAX;
	for (; rounded < *size; rounded *= 2)
		index++;
	*size = rounded;
	return index;
}

static struct slab *map_slab(struct slabs *s)
{
	uint8_t *area;
	while ((area = mmap(NULL, 2 * SLAB_BYTES, PROT_READ | PROT_WRITE,
			    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)) == MAP_FAILED)
		mem_short(SLAB_BYTES);
	/* The highest aligned part is kept: it usually adjoins the slab that was mapped before. */
	size_t before = SLAB_BYTES - (uintptr_t)area % SLAB_BYTES;
	munmap(area, before);
	if (before < SLAB_BYTES)
		munmap(area + before + SLAB_BYTES, SLAB_BYTES - before);
	struct slab *slab = (void *)(area + before);
	slab->untouched = sizeof(*slab);
	s->mapped_bytes += SLAB_BYTES;
	return slab;
}

static bool is_full(const struct slab *slab, size_t size)
{
	return !slab->free && slab->untouched + size > SLAB_BYTES;
}

static void link_slab(struct slab **first, struct slab *slab)
{
	slab->prev = NULL;
	slab->next = *first;
	if (*first)
		(*first)->prev = slab;
	*first = slab;
}

static void unlink_slab(struct slab **first, const struct slab *slab)
{
	*(slab->prev ? &slab->prev->next : first) = slab->next;
	if (slab->next)
		slab->next->prev = slab->prev;
}

static void unmap_slab(struct slabs *s, struct slab **first, struct slab *slab)
{
	unlink_slab(first, slab);
	munmap(slab, SLAB_BYTES);
	s->mapped_bytes -= SLAB_BYTES;
}

void *slab_alloc(struct slabs *s, size_t size)
{
	ASSERT(size > 0);
	if (size > OBJECT_BYTES_MAX) {
		s->used_bytes += size;
		return mem_alloc(size);
	}
	struct slab **first = &s->with_space[class_of(&size)];
	if (!*first)
		link_slab(first, map_slab(s));
	struct slab *slab = *first;
	void *object = slab->free;
	if (object) {
		memcpy((void *)&slab->free, object, sizeof(slab->free));
		memset(object, 0, size);
	} else {
		object = (uint8_t *)slab + slab->untouched;
		slab->untouched += (uint32_t)size;
	}
	slab->n_used++;
	s->used_bytes += size;
	if (is_full(slab, size))
		unlink_slab(first, slab);
	return object;
}

void slab_free(struct slabs *s, void *object, size_t size)
{
	if (!object)
		return;
	if (size > OBJECT_BYTES_MAX) {
		s->used_bytes -= size;
		free(object);
		return;
	}
	struct slab **first = &s->with_space[class_of(&size)];
	struct slab *slab = (void *)((uint8_t *)object - (uintptr_t)object % SLAB_BYTES);
	if (is_full(slab, size))
		link_slab(first, slab);
	memcpy(object, (void *)&slab->free, sizeof(slab->free));
	slab->free = object;
	s->used_bytes -= size;
	/* The only slab with space stays, or one object could map and unmap it again and again. */
	if (--slab->n_used > 0 || !(slab->prev || slab->next))
		return;
	unlink_slab(first, slab);
	link_slab(&s->empty, slab);
	if (!slab->next)
		s->emptied(s);
}

bool slabs_unmap_empty(struct slabs *s, size_t max)
{
	for (; s->empty && max > 0; max--)
		unmap_slab(s, &s->empty, s->empty);
	return s->empty != NULL;
}

void slabs_trim(struct slabs *s)
{
	for (size_t i = 0; i < SLAB_CLASSES; i++) {
		for (struct slab *slab = s->with_space[i], *next; slab; slab = next) {
			next = slab->next;
			if (slab->n_used == 0)
				unmap_slab(s, &s->with_space[i], slab);
		}
	}
}
