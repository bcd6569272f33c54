/*
 * Pure functions that decide whether a master gives way because too few slaves copy from it.
 *
 * The cause may be a firewall, a certificate or anything else, and no replica can tell whether it
 * lies with the master. Another member therefore tries the role. A replica that has failed in the
 * role is passed over for a while, so a fault that all replicas share does not keep the role
 * moving. No safety rule depends on this decision: it only starts an ordinary election.
 */
#ifndef FAILOVER_GIVE_WAY_H
#define FAILOVER_GIVE_WAY_H

#include "election/membership.h"

struct give_way_view {
	const struct group_record *record;
	const struct peer_view *peers; /* one for each entry, including the caller's own */
	uint32_t cut_off; /* a bit for each entry that is known not to keep up with the master */
	uint32_t minimum; /* size of the in-sync set */
	uint64_t wait_ns, now_ns;
};

/* The caller's state. Zero it while the master has enough slaves. */
struct give_way_watch {
	uint64_t since_ns; /* since when a successor exists and no slave has caught up; or 0 */
	uint64_t ends[GROUP_RECORD_MAX_REPLICAS]; /* of the logs, as last reported */
};

/* Returns the member that should replace the master now, or NULL. The master lacks slaves. */
const struct group_replica *give_way_choose(struct give_way_watch *w,
					    const struct give_way_view *v);

/* Notes that this replica has lost the role for lack of slaves, without acknowledging a message. */
void give_way_note_failure(struct failed_term *failure, uint64_t now_ns);

#endif
