/*
 * A spare machine on which an operator starts the wrong store under the group's broker name: a copy
 * of a replica's store, or the store of another cluster that is given the wrong NameServers. The
 * intruder must never enter the group record or a route, and its commit log must not change.
 *
 * A copy that cannot reach its original looks like a store that has moved, and may be admitted. The
 * group must then recover without loss when the copy is stopped.
 */
#ifndef SIM_FAILOVER_INTRUDER_H
#define SIM_FAILOVER_INTRUDER_H

#include "sim/roles/agent.h"
#include "sim/roles/exemptions.h"

struct intruder {
	struct member *member;
	bool may_be_admitted, is_admitted;
	uint64_t log_end; /* when it first opened its store; 0 before that */
	uint64_t stale_route_until_ns; /* a route may still list an earlier copy at this address */
};

/* Adds the spare machine. Call it before any server of the cluster has run. */
void intruder_init(struct intruder *in, struct cluster *c);
bool intruder_is_running(const struct intruder *in);
/* Returns true if an intruder runs that only the group record can keep out or displace. */
bool intruder_needs_record(const struct intruder *in);
bool intruder_is_in_record(const struct intruder *in);
/* Unless may_be_admitted is true, runs the cluster until the copy has had time to be refused. */
void intruder_start_copy(struct intruder *in, const struct member *original, bool may_be_admitted);
void intruder_start_stranger(struct intruder *in);
/* Fails the run if the intruder has been admitted, or is in the client's route. Call it often. */
void intruder_check(struct intruder *in, const struct agent *client, struct exemptions *x);
void intruder_stop(struct intruder *in);

#endif
