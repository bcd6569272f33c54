/* Pure functions that read and change the replicas and the in-sync set of a group record. */
#ifndef FAILOVER_MEMBERSHIP_H
#define FAILOVER_MEMBERSHIP_H

#include "election/report.h"

/* Returns an entry with this address, or NULL. */
const struct group_replica *membership_entry_at(const struct group_record *record,
						const char *address);
/* Returns the member with this store number, or NULL. */
const struct group_member *membership_member(const struct group_record *record, uint64_t store);

/* Adds a member to the in-sync set. It replaces a member with the same id or store. */
void membership_add(struct group_record *record, struct group_member member);
/* Removes a member, unless the set would become smaller than `minimum` (rule F4). */
void membership_remove(struct group_record *record, int64_t id, uint32_t minimum);

/*
 * Enters a replica into the record. `self->id` is the id that the replica prefers. A known store
 * keeps its id. A new store takes the entry with its address, or else the entry with its preferred
 * id if that replica is unreachable and no member. Otherwise it gets a free id.
 *
 * `peers` has one element for each entry. Returns false if the record is full, or if a poll must
 * end first.
 */
bool membership_enter(struct group_record *record, const struct group_replica *self,
		      const struct peer_view *peers);

/* Returns true if rule F5 lets the replica stand: the in-sync set names its present incarnation,
 * or an incarnation that it has inherited. */
bool membership_is_proven(const struct group_record *record, const struct replica_report *replica);

#endif
