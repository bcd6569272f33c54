/*
 * Resolves host names in the background, and keeps each name's last addresses while DNS is slow or
 * down (RFC 8767). No function waits for a lookup. One thread at a time may use a cache.
 */
#ifndef RESOLVER_NAME_CACHE_H
#define RESOLVER_NAME_CACHE_H

#include <netinet/in.h>
#include <stdint.h>

#define NAME_ADDRESSES_MAX 16
#define NAME_REFRESH_MS 5000     /* a maximum age for names that a failover may need */
#define NAME_ANY_AGE UINT64_MAX  /* as a maximum age: repeats no lookup */
#define NAME_NEXT_ADDRESS_MS 250 /* a connection attempt's head start before the next (RFC 8305) */

union name_address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6; /* the port has the same offset in both families */
};

struct name_result {
	uint64_t version; /* grows whenever a lookup of the name ends; 0 before the first */
	int error;        /* of that lookup, an EAI_ code; the addresses are then earlier ones */
	uint32_t n;
	union name_address addresses[NAME_ADDRESSES_MAX]; /* the two families alternate */
};

struct name_cache;

/* Returns NULL if memory runs out. `on_lookup` may be NULL. It is called on another thread whenever
 * a lookup ends, and must not use the cache. */
struct name_cache *name_cache_create(void (*on_lookup)(void *ctx), void *ctx);
/* Releases the cache, which may be NULL. `on_lookup` is not called afterwards. */
void name_cache_destroy(struct name_cache *cache);
/* Copies the latest result for a name. Starts a lookup unless one is running, or the last one ended
 * less than max_age_ms ago. */
void name_cache_get(struct name_cache *cache, const char *text, uint64_t max_age_ms,
		    struct name_result *out);

#endif
