/* A producer of transactional messages. Every transaction commits, directly or when checked. */
#ifndef SIM_FAILOVER_TRANSACTOR_H
#define SIM_FAILOVER_TRANSACTOR_H

#include "sim/roles/agent.h"
#include "sim/roles/history.h"

struct transactor {
	struct agent agent;
	struct history *history;
	struct peer_handler handler;
	struct mosaic_timer timer;
	uint32_t budget; /* transactions that it may still begin */
};

void transactor_start(struct transactor *t, struct cluster *c, struct history *h);

#endif
