/*
 * Route requests that wait for a group's next master, or for the brokers after a restart.
 * RocketMQ's clients keep a route for 30 s, so one from the moment between two masters would keep
 * them from sending for that long. All [core].
 */
#ifndef NAMESRV_ROUTE_WAITS_H
#define NAMESRV_ROUTE_WAITS_H

#include "rpc/request.h"

/* Responds and returns true. If `may_wait`, it may return false instead, to be called again. */
typedef bool route_responder(void *ctx, struct request *req, bool may_wait);

struct route_waits {
	const struct mosaic_host *host;
	struct list requests;
	size_t bytes;
	struct mosaic_timer retry;
};

void route_waits_init(struct route_waits *w, const struct mosaic_host *host);
/* Repeats the request for a limited time. If too many requests wait, responds at once. */
void route_waits_add(struct route_waits *w, struct request *req, route_responder *respond,
		     void *ctx);
/* Responds to all waiting requests. */
void route_waits_end(struct route_waits *w);

#endif
