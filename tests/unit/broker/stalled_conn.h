/* Connections whose client has stopped reading: the transport keeps the spans that it is given. */
#ifndef TEST_BROKER_STALLED_CONN_H
#define TEST_BROKER_STALLED_CONN_H

#include "rig.h"

static struct mosaic_out_span *unread_spans; /* of all stalled connections */

static inline int32_t keep_span(struct mosaic_conn *conn, struct mosaic_out_span *span)
{
	(void)conn;
	span->next = unread_spans;
	unread_spans = span;
	return 0;
}

static inline void release_unread(void)
{
	while (unread_spans) {
		struct mosaic_out_span *span = unread_spans;
		unread_spans = span->next;
		span->release(span);
	}
}

static inline struct mosaic_conn *dial_stalled(struct rig *r)
{
	static struct mosaic_transport_ops ops;
	ops = fake_net_ops;
	ops.send_span = keep_span;
	r->listener.ops = &ops;
	struct mosaic_conn *c = rig_dial(r);
	r->listener.ops = &fake_net_ops;
	return c;
}

#endif
