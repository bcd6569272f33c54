/*
 * A consumer that follows the broker like the push and lite pull consumers of the Java client:
 *
 * - It starts at the group's stored offset, or at 0 if there is none.
 * - It pulls from the replica that the last response suggested, and from a slave if the route has
 *   no master. It continues at each response's nextBeginOffset.
 * - After PULL_OFFSET_MOVED a push consumer commits the new offset and queries it again.
 * - It commits periodically. A push consumer also commits with each pull from the master.
 * - A push consumer sends some messages back for a retry.
 */
#ifndef SIM_ROLES_CONSUMER_H
#define SIM_ROLES_CONSUMER_H

#include "sim/roles/history.h"

struct consumer;

struct assigned_queue {
	struct consumer *consumer;
	enum test_queue queue;
	struct reader_record *record; /* holds the position */
	int64_t suggested_id;
	uint32_t generation; /* responses to requests of an earlier generation are ignored */
	uint64_t requested_ns;
	const char *requested_at, *served_at; /* addresses of the latest pull and response */
	struct mosaic_timer timer;
	const char *queried_at; /* the broker of the latest offset query */
};

struct consumer {
	struct agent agent;
	struct history *history;
	enum reader reader;
	struct buf heartbeat;
	struct assigned_queue queues[N_QUEUES];
	struct mosaic_timer commit_timer;
	uint64_t stalled_until_ns; /* it starts no pull before this time */
	bool avoids_slaves;        /* it ignores suggestions to read at a slave */
	bool sends_back;
	uint32_t n_sending_back;
};

/* reader: READER_PUSH or READER_LITE_PULL. */
void consumer_start(struct consumer *c, struct cluster *cluster, struct history *h,
		    enum reader reader);
/* Forgets the position in one queue, as after a rebalance or a restart. */
void consumer_drop_queue(struct consumer *c, enum test_queue queue);
/* Returns true if the latest pull response for each queue came from this address. */
bool consumer_is_served_by(const struct consumer *c, const char *address);
void consumer_restart(struct consumer *c);

#endif
