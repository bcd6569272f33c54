/* A request to this very broker, over a connection that is only a buffer. All [core]. */
#ifndef MOVED_OWN_CALL_H
#define MOVED_OWN_CALL_H

#include "base/buf.h"
#include "rpc/request.h"

/* Storage is the caller's; zero it and set the first three before the first use. */
struct own_call {
	const struct mosaic_host *host;
	const struct peer_handler *handler;
	/* Inside the handler that answers, and never inside own_call_end. It may free the call.
	 * answer is NULL when request or answer pass the limits of a frame. */
	void (*done)(struct own_call *c, const struct header *answer, struct mosaic_slice body);

	struct mosaic_timer timer; /* private from here */
	struct peer *peer;
	struct buf frame; /* the request, then the answer */
};

/* As call_begin and call_end, without a body. */
void own_call_begin(struct own_call *c, struct header_writer *w, int32_t code, uint32_t room);
void own_call_end(struct own_call *c, struct header_writer *w);
/* It ends without done(). Nothing happens when it is not under way. */
void own_call_cancel(struct own_call *c);

#endif
