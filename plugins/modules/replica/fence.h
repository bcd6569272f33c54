/*
 * Stands before what only a master may do, while it cannot be sure that it still is one.
 *
 * A process that stood still finds messages in its sockets before any timer runs, and a slave may
 * have been promoted meanwhile. So each request looks at the clock: when the last beat is
 * long ago, such requests wait until the group was asked. All [core].
 */
#ifndef NODE_FENCE_H
#define NODE_FENCE_H

#include "rpc/request.h"

enum fence_state { FENCE_OPEN, FENCE_HOLDS, FENCE_REFUSES };

struct fence {
	const struct mosaic_host *host;
	void (*woke)(void *ctx); /* it holds from now on, until fence_set() */
	void *ctx;
	enum fence_state state;
	uint64_t beat_ms; /* by the wall clock, which goes on while a machine is suspended */
	struct kept_request **held;
	uint32_t n_held;
	size_t held_bytes;
};

/* Each FENCE_BEAT_NS at least. False: the process has stood still, and woke() has run. */
bool fence_beat(struct fence *f);
/* Returns false if the request is held or refused. A refusal has `reason`, which may be NULL. */
bool fence_passes(struct fence *f, struct request *req, bool needs_master, const char *reason);
/* Returns true if a request that needs the master would not pass now. Implements
 * identity.is_fenced. */
bool fence_is_closed(void *fence);
/* OPEN or REFUSES; what was held is given to the handler again, in its order. */
void fence_set(struct fence *f, enum fence_state state, const struct peer_handler *handler);

#endif
