/*
 * A cache of what NameServers and other masters report: routes, addresses, and the configuration of
 * topics and groups. The broker sends these requests in its own name.
 *
 * An old entry is used while it is refreshed in the background. A job waits only for an entry that
 * is missing or very old, or after one of its attempts has failed. If a refresh gets no response,
 * the entry keeps its value.
 */
#ifndef GATEWAY_LOOKUP_H
#define GATEWAY_LOOKUP_H

#include "cluster/question.h"
#include "gateway/link.h"

#define LOOKUPS_MAX 65536 /* entries of each kind */

struct gw_lookup {
	json_t *value;     /* the response body; NULL if there is none */
	bool is_known;     /* a response has arrived, so a NULL value means "does not exist" */
	uint64_t known_ns; /* when the last response arrived */
	bool is_provisional; /* this and the next: see struct namesrv_result */
	int64_t uptime_ms;
	void *derived;     /* the user's; freed with free() together with the entry */

	struct mosaic_gateway_port *port; /* private from here */
	enum lookup_kind kind;
	char *name, *broker, *address;
	bool was_tried, is_fetching, has_failed;
	uint64_t tried_ns, used_ns;
	struct list waiters;
	struct question question;
	struct namesrv_query query;
};

/* Returns the entry, or NULL after queueing or finishing the job. `broker` is empty for the kinds
 * that a NameServer serves. `name` is that of a topic or group, or empty. */
struct gw_lookup *lookup_get(struct gw_job *job, enum lookup_kind kind, struct mosaic_slice broker,
			     struct mosaic_slice name);
/* Returns an open link to the master of this name, or NULL after queueing or finishing the job. */
struct gw_link *lookup_link(struct gw_job *job, struct mosaic_slice broker);

/* Returns an existing entry of a NameServer without waiting, or NULL. Refreshes an old entry. */
struct gw_lookup *lookup_peek(struct mosaic_gateway_port *port, enum lookup_kind kind,
			      struct mosaic_slice name, uint64_t now_ns);
/* Refreshes the masters' addresses, and probes the suspects. Call it once per second. */
void lookups_check_masters(struct mosaic_gateway_port *port, uint64_t now_ns);

/* Ends all requests in flight, before the broker's connections close. */
void lookups_abort(struct mosaic_gateway_port *port);
/* Frees the entries that no job has used recently. Returns the number of remaining entries. */
uint32_t lookups_expire(struct mosaic_gateway_port *port, uint64_t now_ns);

#endif
