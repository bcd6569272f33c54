/*
 * An allocator for millions of small objects. Unlike malloc(), it adds no header to an object, and
 * it can return each empty slab to the operating system. A slab is a mapping that holds objects of
 * one size. Running out of memory ends the process, as in mem.h. [one thread]
 *
 * slab_free() unmaps nothing. If objects are freed in random order, the last thousand calls empty
 * nearly all slabs, and unmapping them there would block the thread for tens of milliseconds.
 */
#ifndef LITE_SLAB_H
#define LITE_SLAB_H

#include <stdbool.h>
#include <stddef.h>

#define SLAB_CLASSES 37

struct slab;

/* Begins as zeros, except for `emptied`. */
struct slabs {
	size_t used_bytes;   /* of all objects, with their sizes rounded up */
	size_t mapped_bytes; /* of all slabs */
	struct slab *with_space[SLAB_CLASSES];
	struct slab *empty; /* slabs that wait for slabs_unmap_empty() */
	/* Called when `empty` gets its first slab. */
	void (*emptied)(struct slabs *s);
};

/* Returns zeroed memory that is aligned to 8 bytes. `size` is at least 1. */
void *slab_alloc(struct slabs *s, size_t size);
/* Frees an object, which may be NULL. `size` must be the size that was allocated. */
void slab_free(struct slabs *s, void *object, size_t size);
/* Unmaps at most `max` of the slabs that slab_free() has emptied. Returns true if more remain. */
bool slabs_unmap_empty(struct slabs *s, size_t max);
/* Unmaps the one empty slab that each size keeps in reserve. Call it also after the last free. */
void slabs_trim(struct slabs *s);

#endif
