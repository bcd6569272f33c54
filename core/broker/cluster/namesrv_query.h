/*
 * Reads a topic's route or the cluster information from the NameServers. A NameServer that has
 * restarted lacks brokers until they have registered again, so a query:
 *
 *   1. skips the NameServers that are known to be unreachable;
 *   2. continues at the next one if a NameServer fails, lacks the topic or may lack brokers;
 *   3. otherwise ends. If no NameServer is left, it takes the response with the most brokers, and
 *      among those the one of the longest-running NameServer.
 *
 * Responses are never merged, because a permission that was wiped at a NameServer would return.
 * All [core].
 */
#ifndef CLUSTER_NAMESRV_QUERY_H
#define CLUSTER_NAMESRV_QUERY_H

#include "cluster/question.h"

struct registrar;

/* The NameServers of another cluster (the option "proxyFor"). */
struct foreign_namesrvs {
	const char *addresses; /* separated by ';'; NULL selects the broker's own NameServers */
	struct dialer *dialer;
	struct namesrv_state {
		uint64_t up_ns;    /* its first response after a failure; 0: none yet */
		uint64_t retry_ns; /* until then, it counts as unreachable */
	} states[16];              /* private; further NameServers share these */
};

enum namesrv_outcome { NAMESRV_UNREACHABLE, NAMESRV_MISSING, NAMESRV_FOUND };

struct namesrv_result {
	enum namesrv_outcome outcome;
	json_t *value;     /* for NAMESRV_FOUND; json_incref() keeps it after done() */
	int64_t uptime_ms; /* of the NameServer, or -1 if it does not report that */
	/* Running brokers may be missing. Do not create a topic, place a key or fix a group's start
	 * from such a result. The state ends within 3.5 s of the NameServer's start. */
	bool is_provisional;
	uint64_t age_ns; /* private: the uptime, or else the age of the connection */
};

/* The caller zeroes it and sets the first block, all of which must outlive the query. */
struct namesrv_query {
	const struct registrar *registrar;
	struct foreign_namesrvs *foreign; /* may be NULL */
	struct mosaic_slice topic;        /* empty: the cluster information */
	uint64_t timeout_ns;              /* for one NameServer */
	uint32_t first;                   /* the position in the list at which to begin */
	bool awaits_master; /* lets the NameServer wait for a group's next master */
	/* May be NULL. Returns true to discard the result, and to ask again after a pause. */
	bool (*must_repeat)(struct namesrv_query *q, const struct namesrv_result *result);
	void (*done)(struct namesrv_query *q, const struct namesrv_result *result);

	bool is_running;

	struct namesrv_result best; /* private from here */
	struct question question;
	struct mosaic_timer timer;
	char *address;
	uint32_t position, n_visited, n_responses;
	bool awaits_brokers; /* a NameServer has reported ROUTE_AWAITS_BROKERS */
};

/* Starts a query that is not running. done() may run inside the call, and may free the query. */
void namesrv_query_start(struct namesrv_query *q);
/* Ends the query without done(). Does nothing if the query is not running. */
void namesrv_query_cancel(struct namesrv_query *q);

#endif
