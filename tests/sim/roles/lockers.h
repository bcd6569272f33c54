/*
 * Two orderly consumers of one group that compete for queue locks, each with its own cached route,
 * and the checker of their locks: a queue never has two holders.
 */
#ifndef SIM_ROLES_LOCKERS_H
#define SIM_ROLES_LOCKERS_H

#include "sim/roles/agent.h"
#include "sim/roles/episode.h"

#define LOCKED_QUEUES 3

struct held_lock {
	uint64_t since_ns;   /* when it was first granted; 0: not held */
	uint64_t renewed_ns; /* when the last successful request was sent */
};

struct locker {
	struct agent agent;
	struct lockers *both;
	struct held_lock locks[LOCKED_QUEUES];
	uint64_t requested_ns;
	struct mosaic_timer timer;
};

struct lockers {
	const struct episode *episode;
	uint32_t number; /* of the episode that the held locks belong to */
	struct locker clients[2];
	bool is_contested[LOCKED_QUEUES]; /* it has had two holders, which the episode allowed */
};

void lockers_start(struct lockers *l, struct cluster *c, const struct episode *e);

#endif
