/*
 * Polls the other replicas for their reports (report.h), with GET_BROKER_HA_STATUS.
 *
 * Unlike the roll call, this poll has no rounds. Each replica has its own request, so an election
 * never waits for a silent replica. A healthy group polls only if it holds a group address.
 * All [core].
 */
#ifndef FAILOVER_PEER_POLL_H
#define FAILOVER_PEER_POLL_H

#include "cluster/question.h"
#include "cluster/registrar.h"
#include "election/report.h"
#include "election/failover_types.h"

/* Request fields, in addition to PEER_POLL_FIELD. */
#define PEER_POLL_EPOCH "tipEpoch"
#define PEER_POLL_END "tipEnd"
#define PEER_POLL_CHECKSUM "wantsChecksum"

struct polled_peer {
	struct question question;
	char address[GROUP_RECORD_ADDRESS_BYTES];
	struct peer_view view;
	bool is_asking;
	uint64_t asked_ns;
	uint64_t began_ns; /* of the present series of requests */
	uint64_t needed_ns; /* when the owner last asked for a poll */
};

struct peer_poll {
	const struct tables *tables;
	const struct replica *replica;
	/* Called when a request has ended. May run inside peer_poll_ask(). May be NULL. */
	void (*responded)(struct peer_poll *p);
	bool wants_checksum;
	struct dialer dialer; /* private from here */
	struct polled_peer peers[GROUP_RECORD_MAX_REPLICAS];
};

/* The public members are set. */
void peer_poll_init(struct peer_poll *p, const struct registrar_config *config);
void peer_poll_stop(struct peer_poll *p);
void peer_poll_free(struct peer_poll *p); /* after the transport was closed */

/* Returns the latest result for the replica at `address`, and sends another request if the last
 * one began at least period_ns ago. `slot` is below GROUP_RECORD_MAX_REPLICAS. A result is never
 * older than a second, or than the first of the calls that have followed each other closely. */
struct peer_view peer_poll_ask(struct peer_poll *p, uint32_t slot, const char *address,
			       uint64_t period_ns);

#endif
