#include "handlers/lag.h"
#include "base/num.h"

/* Moves the offset into the range from `lowest` to the queue's end. */
static int64_t within(const struct queue *q, int64_t offset, int64_t lowest)
{
	return num_min(num_max(offset, lowest), q->visible);
}

static struct queue_lag lag_of_pops(const struct queue *q, const struct pop_backlog *popped)
{
	int64_t first = queue_first_offset(q), unread = within(q, popped->next, first);
	return (struct queue_lag){ .messages = q->visible - unread + popped->n_unacked,
				   .n_in_flight = popped->n_unacked,
				   .oldest = within(q, popped->oldest, first),
				   .oldest_unread = unread,
				   .oldest_untried = within(q, popped->oldest_untried, first) };
}

struct queue_lag queue_lag_of(const struct tables *t, const struct pop_port *pop,
			      struct mosaic_slice group, const struct queue *q)
{
	struct pop_backlog popped;
	if (!q)
		return (struct queue_lag){ 0 };
	if (pop->ops && pop->ops->backlog(pop->feature, group, q, &popped))
		return lag_of_pops(q, &popped);
	int64_t committed = offsets_get(t->offsets, queue_topic(q), group, q->queue_id);
	int64_t pulled = offsets_get_pulled(t->offsets, queue_topic(q), group, q->queue_id);
	committed = within(q, committed, queue_first_offset(q));
	pulled = within(q, pulled, committed);
	return (struct queue_lag){ .messages = q->visible - committed,
				   .n_in_flight = pulled - committed,
				   .oldest = committed,
				   .oldest_unread = pulled,
				   .oldest_untried = committed };
}
