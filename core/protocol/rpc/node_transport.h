/*
 * The transport operations of a node that signs its requests. The table ends with the node's
 * credentials, so every dialer on that transport signs, and no new dialer can forget to.
 */
#ifndef RPC_NODE_TRANSPORT_H
#define RPC_NODE_TRANSPORT_H

#include "wire/signature.h"
#include <mosaic/transport.h>

/* The plugin loader clears `reserved0`, so no plugin's table has this value. */
#define NODE_TRANSPORT_MARK UINT32_C(0x6e6f6465)

struct node_transport_ops {
	struct mosaic_transport_ops ops; /* reserved0 is NODE_TRANSPORT_MARK; never copy it alone */
	const struct signer *signer;     /* may be NULL */
};

/* Returns NULL if requests on this transport are not signed. */
static inline const struct signer *transport_signer(const struct mosaic_transport_ops *ops)
{
	return ops && ops->reserved0 == NODE_TRANSPORT_MARK
		       ? ((const struct node_transport_ops *)(const void *)ops)->signer
		       : NULL;
}

#endif
