/*
 * Sends a request to a broker that is identified by its name instead of its address. Every
 * operation of the library uses this module, so that all of them follow a change of master in the
 * same way. All functions run on the client thread.
 */
#ifndef CLIENT_BROKER_REQUEST_H
#define CLIENT_BROKER_REQUEST_H

#include "engine/engine.h"

#define BROKER_REQUEST_NS (3 * SECOND_NS) /* the usual time limit */

enum retry_policy {
	/* One attempt. For callers that continue elsewhere, or with a different request. */
	RETRY_NEVER,
	/* Repeats the request only if the broker has certainly not executed it. */
	RETRY_IF_NOT_EXECUTED,
	/* Also repeats it if the outcome is unknown. For requests that are safe to repeat. */
	RETRY_ALWAYS
};

/* The caller zeroes this struct and keeps it, and all that it points to, until `done` is called. */
struct broker_request {
	/* The caller sets the request as for engine_ask, but not ask.done. */
	struct ask ask;
	/* Called exactly once with the outcome of the last attempt, possibly from within
	 * broker_request_start. ask->address is NULL if that attempt found no address. */
	void (*done)(struct ask *ask);
	const char *topic; /* its route lists the broker */
	/* The caller sets one of these two. If both are NULL, any broker of the topic is used. */
	struct known_broker *broker;
	const char *broker_name;
	int64_t broker_id; /* the replica to use; 0 is the master */
	uint64_t hold_ns;  /* how long the broker may hold each attempt, beyond the time limit */
	enum retry_policy retry;
	bool may_use_slave; /* if the route does not list that replica */
	/* Fails at once with MOSAIC_E_NOTFOUND if the topic has no readable queue on the broker. */
	bool needs_queues;
	const struct engine_user *user; /* who can cancel it; may be NULL */

	/* Private. */
	bool has_failed;
	struct engine *engine;
	struct list link; /* in engine.broker_requests while the request is pending */
	struct route_wait wait;
	struct mosaic_timer timer;
	uint64_t due_ns, pause_ns;
};

/*
 * Starts the request. In addition to the statuses of engine_ask, `done` can receive MOSAIC_E_CLOSED
 * if the broker has no master, and MOSAIC_E_NOTFOUND if no route lists the broker.
 */
void broker_request_start(struct engine *e, struct broker_request *r, uint64_t timeout_ns);
/* Ends a pending request and calls `done` with MOSAIC_E_CANCELED. */
void broker_request_cancel(struct broker_request *r);
/* Ends a pending request without calling `done`. */
void broker_request_abandon(struct broker_request *r);

static inline bool broker_request_is_pending(const struct broker_request *r)
{
	return r->link.next != NULL;
}

/* Returns true if the broker has the request and has not responded yet. */
static inline bool broker_request_is_sent(const struct broker_request *r)
{
	return ask_waits(&r->ask) && r->ask.was_written;
}

/* Returns true if an attempt has failed and the next one has not reached a broker yet. */
static inline bool broker_request_is_failing(const struct broker_request *r)
{
	return broker_request_is_pending(r) && r->has_failed && !broker_request_is_sent(r);
}

#endif
