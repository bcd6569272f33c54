/*
 * Access control at an endpoint: an instance of the auth plugin, the check in front of the
 * listeners, the node's signature on outgoing requests, and the guard of the replication port. All
 * [core] unless marked [main].
 */
#ifndef NODE_ENDPOINT_ACCESS_H
#define NODE_ENDPOINT_ACCESS_H

#include "access/access.h"
#include "node/endpoint.h"

/* Creates e->access and replaces e->ops. Call endpoint_access_destroy() in any case. [main] */
NODISCARD int endpoint_access_create(struct endpoint *e, struct mosaic_error *err);
void endpoint_access_destroy(struct endpoint *e); /* [main] */
/* Returns the handler for one of the endpoint's two listeners. It checks each request and then
 * calls `next`. */
const struct peer_handler *endpoint_access_front(struct endpoint *e, const struct peer_listener *l,
						 const struct peer_handler *next);
/* Returns a request whose completion closes the auth plugin and then completes `req`. */
struct mosaic_req *endpoint_access_close_after(struct endpoint *e, struct mosaic_req *req);
void endpoint_access_reload(struct endpoint *e, const struct config_access *options);

#endif
