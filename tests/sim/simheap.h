/*
 * Whose memory it is. The program is linked so that malloc, calloc, realloc, free and strdup come
 * here, and each block is noted with the node that was running. So a node can be killed between two
 * events: all that it held is freed at once, without any of its code. And what a node that was
 * stopped properly has left behind is a leak.
 */
#ifndef SIM_SIMHEAP_H
#define SIM_SIMHEAP_H

#include <stddef.h>
#include <stdint.h>

#define HEAP_WORLD 0 /* owner of what is not noted */

/* Blocks that are allocated from now on belong to `owner`; returns the one before. */
uint32_t heap_enter(uint32_t owner);
/* Frees everything of this owner; returns how many blocks there were. */
uint32_t heap_kill(uint32_t owner);
uint32_t heap_count(uint32_t owner);
/* Returns the total size of the owner's blocks. It may include the allocator's overhead. */
size_t heap_bytes(uint32_t owner);

/* Names that the linker gives (--wrap). */
void *__real_malloc(size_t size);
void *__real_calloc(size_t n, size_t size);
void *__real_realloc(void *ptr, size_t size);
void __real_free(void *ptr);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t n, size_t size);
void *__wrap_realloc(void *ptr, size_t size);
void __wrap_free(void *ptr);
char *__wrap_strdup(const char *text);

#endif
