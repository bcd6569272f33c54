/*
 * Lets `mosaic bench` load a broker as many applications would: one client uses several connections
 * to each broker in turn for its sends. All other requests stay on the first connection. Like those
 * of request.h, these functions are only in the archive.
 */
#ifndef CLIENT_EXTRA_CONNECTIONS_H
#define CLIENT_EXTRA_CONNECTIONS_H

#include <mosaic/client.h>

/* Adds `n` connections per broker. Call it once, before mosaic_client_start(). */
MOSAIC_EXPORT void mosaic_tool_add_connections(struct mosaic_client *client, uint32_t n);
/* Opens the added connections to the master of a broker that a route has listed. Returns after the
 * broker has responded on each one, or with the first error. [blocks] */
MOSAIC_EXPORT int mosaic_tool_open_connections(struct mosaic_client *client, const char *broker,
					       struct mosaic_error *error);

#endif
