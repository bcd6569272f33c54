/* Plain TCP: the library common/tcp without an encryption layer. */
#include "descriptor.h"

static const struct mosaic_option options[] = { TCP_OPTION_ROWS };

static const struct mosaic_transport_ops ops = {
	TCP_OPS,
	.create = tcp_create,
	.destroy = tcp_destroy,
};

MOSAIC_PLUGIN(MOSAIC_KIND_TRANSPORT, MOSAIC_OPTIONS(struct tcp_options, options),
	      .name = "transport-tcp", .version = MOSAIC_VERSION, .vendor = "Mosaic",
	      .license = "Apache-2.0",
	      .summary = "TCP transport that batches reads and writes per connection on one "
			 "event loop",
	      .caps = TCP_CAPS, .ops = &ops);
