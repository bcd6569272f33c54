/*
 * What groups have done at a slave while its master was gone goes back to the master when it
 * returns: groups that it does not know, and offsets that are ahead of its own. Else they would
 * read again what they have read. All [core].
 */
#ifndef HA_STATE_RETURN_H
#define HA_STATE_RETURN_H

#include "rpc/call.h"
#include "metadata/tables.h"

struct state_return {
	const struct tables *tables;
	struct peer *master;
	struct call call;
	struct returned *items;
	uint32_t n, at, n_refused;
	void (*done)(void *ctx, int status); /* what the last call ended with */
	void *ctx;
};

/* What a master answers to 201 and 43. */
struct state_texts {
	struct mosaic_slice groups, offsets;
};
/* then: what the tables were when they were last the master's; else than that is what groups did
 * here. now: what it has by now. False: it lacks nothing, and done() will not run. */
bool state_return_begin(struct state_return *r, const struct tables *tables,
			const struct state_texts *then, const struct state_texts *now);
/* Tells it, one after the other. */
void state_return_run(struct state_return *r, struct peer *master);
void state_return_end(struct state_return *r); /* also in between */

#endif
