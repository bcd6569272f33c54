/* A heartbeat whose responses are awaited. A broker that has responded has also read all earlier
 * requests of the connection, including one-way requests. */
#ifndef CLIENT_HEARTBEAT_ROUND_H
#define CLIENT_HEARTBEAT_ROUND_H

#include "engine/engine.h"

struct heartbeat_round {
	void (*done)(struct heartbeat_round *round);
	const struct map *addresses; /* the values are the engine's copies of the addresses */
	uint32_t connection;         /* as in struct ask */
	/* Private. */
	struct list beats;
	struct mosaic_timer deadline;
	uint32_t n_pending;
};

/* Sends a heartbeat to each address that is connected. Calls done() when all have responded or
 * failed, or the time is up, possibly before it returns. [core] */
void heartbeat_round_start(struct engine *e, struct heartbeat_round *round, uint64_t timeout_ns);

#endif
