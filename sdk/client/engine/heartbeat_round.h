/* A heartbeat whose responses are awaited. A broker that has responded has also read all earlier
 * requests of the connection, including one-way requests. */
#ifndef CLIENT_HEARTBEAT_ROUND_H
#define CLIENT_HEARTBEAT_ROUND_H

#include "engine/engine.h"

struct heartbeat_round {
	void (*done)(struct heartbeat_round *round);
	uint32_t n_pending;
};

/* Sends a heartbeat to each connected master. Calls done() when all have responded or failed,
 * possibly before it returns. [core] */
void heartbeat_round_start(struct engine *e, struct heartbeat_round *round, uint64_t timeout_ns);

#endif
