/* Makes a transport resolve a host name without connecting to it. */
#ifndef RPC_NAME_PROBE_H
#define RPC_NAME_PROBE_H

#include <mosaic/transport.h>

/* Starts an attempt to connect to the discard port that expires at once, and so leaves only the
 * name in the transport's cache. Copies `host`. The attempt frees itself. [core] */
void name_probe_start(const struct mosaic_transport_ops *ops, struct mosaic_transport *transport,
		      const char *host);

#endif
