/* A table of fixed size that holds one account for each active user, topic or group. [core] */
#ifndef QUOTA_ACCOUNTS_H
#define QUOTA_ACCOUNTS_H

#include <mosaic/host.h>
#include <stdbool.h>

enum resource { MESSAGES, BYTES, N_RESOURCES };

/* Each use of a resource moves the resource's `paid_until_ns` further into the future. An account
 * whose times are all in the past is the same as a new account. */
struct quota_account {
	uint64_t key; /* hash of the name */
	uint64_t paid_until_ns[N_RESOURCES];
};

struct accounts {
	struct quota_account *slots;
	uint64_t n_slots;
	uint64_t seed;           /* prevents clients from choosing names that collide */
	struct quota_account overflow; /* shared by the names for which no slot is free */
};

/* Returns false if memory has run out. */
bool accounts_init(struct accounts *a, const struct mosaic_host *host, uint64_t max_names);
void accounts_fini(struct accounts *a, const struct mosaic_host *host);
/* Returns the account for a name, which may be the overflow account. The pointer is valid until the
 * next call. */
struct quota_account *accounts_find(struct accounts *a, const char *name, size_t len,
				    uint64_t now_ns);

#endif
