/*
 * Fetches a gather's cold records as one batch (records/read_batch.h). The batch stays pinned while
 * the request runs again, and that run borrows its pieces from the batch.
 */
#include "messages/gather_priv.h"

#define WAITS_MAX 8 /* a request that keeps waiting falls back to plain reads */

_Static_assert(GATHER_COUNT_MAX <= READ_BATCH_MAX, "a batch has room for a whole response");

void gather_adopt_batch(struct gather *g)
{
	struct read_batch *b = g->want.log->cold.completed;
	if (b->queue != g->want.queue)
		return;
	if (g->want.offset >= b->end) {
		/* Another pop has taken the records, so the waits were not caused by evictions. */
		g->want.n_waits = b->end > 0 ? 0 : g->want.n_waits;
		return;
	}
	g->batch = read_batch_ref(b);
	g->batch_end = b->end;
}

static void batch_done(struct read_batch *b, int32_t status)
{
	struct gather *g = b->data;
	g->batch = b;
	gather_resume(g, status);
}

int gather_prefetch(struct gather *g, const struct gather_record *records, uint32_t n)
{
	bool may_batch = n > 0 && g->batch_end == 0 && g->want.n_waits <= WAITS_MAX;
	struct read_batch *b = may_batch ? read_batch_create(g->want.queue) : NULL;
	if (!b)
		return 0;
	for (uint32_t i = 0; i < n; i++)
		read_batch_add(b, &records[i].unit, records[i].index);
	/* A filter scans adjacent records faster without batches. */
	if (!read_batch_plan(b, g->following) &&
	    (g->want.sub->reads_messages || read_batch_is_recent(b))) {
		read_batch_unref(b);
		return 0;
	}
	b->done = batch_done;
	b->data = g;
	if (read_batch_start(b, g->want.group) == MOSAIC_PENDING) {
		gather_pend(g, NULL);
		return MOSAIC_PENDING;
	}
	gather_release(g);
	g->batch = b;
	return 0;
}
