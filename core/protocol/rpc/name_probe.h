/* Makes a transport resolve a host name without connecting to it. */
#ifndef RPC_NAME_PROBE_H
#define RPC_NAME_PROBE_H

#include <mosaic/transport.h>

/* Starts an attempt to connect that expires at once. Mosaic's transports then only cache the name;
 * another's connection is closed. Copies `address`. The attempt frees itself. [core] */
void name_probe_start(const struct mosaic_transport_ops *ops, struct mosaic_transport *transport,
		      const char *address);

#endif
