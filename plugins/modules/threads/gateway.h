/* The proxy of a gateway. */
#ifndef THREADS_GATEWAY_H
#define THREADS_GATEWAY_H

#include "threads/io_threads.h"

/* Returns the proxy of a gateway that has MOSAIC_CAP_IO_THREADS. All its connections must come from
 * proxies of transports. [main] */
struct plugin_instance gateway_proxy_of(struct io_threads *t, const struct plugin_instance *real);

#endif
