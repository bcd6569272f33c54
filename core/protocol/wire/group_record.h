/*
 * The group record: the state of automatic failover for one broker group. The coordinator stores
 * the record as JSON under the broker name, and changes it only by compare-and-swap.
 *
 * A swap compares bytes. Keep the bytes that were read and pass them as the expected value, because
 * a record that a later version wrote may have members that this codec drops.
 */
#ifndef WIRE_GROUP_RECORD_H
#define WIRE_GROUP_RECORD_H

#include "base/buf.h"

#define GROUP_RECORD_MAX_REPLICAS 16
#define GROUP_RECORD_ADDRESS_BYTES 264 /* with the NUL */
#define GROUP_RECORD_NOBODY 0          /* as `master` or `wanted` */

struct group_replica {
	int64_t id; /* permanent, from 1. The master registers with broker id 0 instead */
	uint64_t store; /* the replica number of the store that last used this entry */
	int32_t ha_port;
	char address[GROUP_RECORD_ADDRESS_BYTES]; /* where clients connect */
};

/* A member of the in-sync set. */
struct group_member {
	int64_t id;
	uint64_t store;
	uint64_t incarnation; /* drawn at each start of the process */
};

struct group_record {
	/* Wall clock time at the first swap. It orders the records of a group in which failover was
	 * switched off and on again. If the first master's commit log was empty, the time is 0
	 * until a second replica enters. */
	int64_t created_ms;
	int64_t version; /* from 1; each swap increases it */
	int64_t term;
	int64_t forced_term; /* the last term that `promote --force` began, or 0 */
	uint32_t epoch;
	int64_t master; /* the id of a replica, or GROUP_RECORD_NOBODY */
	int64_t wanted; /* the successor in a handover, or GROUP_RECORD_NOBODY */
	/* The master's `failover.timeout`. NameServers remove the master from the routes after this
	 * much silence. 0: they do not. */
	int64_t timeout_ms;
	char group_address[GROUP_RECORD_ADDRESS_BYTES]; /* routes give it for id 0; "": none */
	uint32_t n_replicas, n_in_sync;
	struct group_replica replicas[GROUP_RECORD_MAX_REPLICAS];
	struct group_member in_sync[GROUP_RECORD_MAX_REPLICAS];
};

/* Appends the record as JSON. Equal records give equal bytes. */
void group_record_encode(const struct group_record *record, struct buf *out);
/* Returns 0, or MOSAIC_E_CORRUPT with the cause in *err. In a valid record, ids are unique, and
 * `master`, `wanted` and all members name replicas. Unknown JSON members are ignored. */
int group_record_decode(struct mosaic_slice text, struct group_record *out,
			struct mosaic_error *err);

/* These two return the entry with this id, or NULL. */
const struct group_replica *group_record_replica(const struct group_record *record, int64_t id);
const struct group_member *group_record_member(const struct group_record *record, int64_t id);

#endif
