/*
 * Pure functions that decide whether a master gives way to a healthier replica.
 *
 * A replica is healthy if, as the master, it would be in the routes and acknowledge sends. Each
 * replica assesses itself and reports a set of ailments. The role moves only to a replica whose
 * set is strictly less severe, so it does not move between replicas that are equally sick. No
 * safety rule depends on health: a resignation is as safe as a crash.
 */
#ifndef FAILOVER_HEALTH_H
#define FAILOVER_HEALTH_H

#include "election/failover_types.h"
#include <stdbool.h>
#include <stdint.h>

/* Bits of a set. Sets are compared as numbers, so a higher bit outweighs all lower ones. The
 * values are sent to other replicas. */
enum ailment {
	AILMENT_SLOW = 1,     /* writes take so long that producers time out */
	AILMENT_UNROUTED = 2, /* most NameServers do not have the replica in their routes */
	/* A replica with one of the following would acknowledge nothing, and is never chosen. */
	AILMENT_STALLED = 4, /* it cannot change the group record when it has to */
	AILMENT_FULL = 8,
	AILMENT_BROKEN = 16
};

/* Returns the unit of all waits. A short failover.timeout does not shorten it, because NameServers
 * and disks need the time. */
uint64_t health_patience_ns(uint64_t timeout_ns);
/* Returns the most severe ailment of a set that is not empty, as a reason for the log. */
const char *ailments_text(uint32_t ailments);

/* ---- measuring writes ---- */

struct write_sample {
	uint64_t now_ns;
	uint64_t log_end;
	uint64_t flushed_end; /* up to here, acknowledgements do not wait for the disk */
	bool lacks_space;     /* an append waits for the store to provide space */
};

/* Follows one write at a time until the disk has taken it. Zero it when the broker opens. */
struct write_meter {
	bool is_waiting;
	uint64_t awaited_end, sampled_ns;
	uint64_t wait_ns; /* of the current write, or else of the last one */
	uint64_t last_ns; /* of the write before that */
	uint64_t slow_ns; /* the sum of the preceding waits, as long as each was too long */
};

/* Call this several times a second. */
void write_meter_sample(struct write_meter *m, const struct write_sample *s);
/* Returns true if the disk is too slow. A master must be slow for a while, but one long wait
 * disqualifies a slave, so that a slave never looks better than a master with the same disk. */
bool write_meter_is_slow(const struct write_meter *m, bool is_master, uint64_t timeout_ns);
/* Returns true if a store operation has taken so long that the disk counts as hung, even though no
 * send waits for it. `blocks_record`: a new group record is waiting to be saved. */
bool health_disk_hangs(uint64_t wait_ns, bool is_master, bool blocks_record, uint64_t timeout_ns);

/* ---- ailments that follow the role ---- */

void health_history_add(struct health_history *h, uint32_t ailments, uint64_t now_ns);
/* Returns the ailments that a slave reports whether or not it observes them. */
uint32_t health_history_ailments(const struct health_history *h, uint64_t now_ns);

/* ---- the decision ---- */

#define HEALTH_NOBODY (-1)

struct health_view {
	uint32_t master;            /* its ailments */
	const uint32_t *candidates; /* the ailments of in-sync slaves */
	uint32_t n_candidates;
	bool is_master; /* the caller is; a slave leaves the master time to resign by itself */
	uint64_t timeout_ns, now_ns;
};

/* Returns the index of the candidate that should replace the master now, or HEALTH_NOBODY.
 * *since_ns is the caller's state, initially 0: since when a healthier candidate has existed. */
int health_choose_successor(const struct health_view *v, uint64_t *since_ns);

#endif
