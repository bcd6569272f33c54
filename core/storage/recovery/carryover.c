#include "recovery/carryover.h"
#include "base/mem.h"

static struct mosaic_slice key_of(const struct queue *q)
{
	return slice((const void *)&q->stream, sizeof(void *));
}

void carryover_fill(struct carryover *c, const struct queues *queues, int64_t last_store_ms)
{
	const struct queue *q;
	c->mark = (struct queues_mark){ queues->last_unit_phys, queues->n_units,
					queues->last_unit_ms, last_store_ms };
	for (uint32_t pos = 0; (q = queues_next(queues, &pos));) {
		if (q->max_phys == 0 && q->min_offset < q->visible)
			continue; /* the last recovery did not know its topic */
		struct carried_queue *carried = mem_alloc(sizeof(*carried));
		*carried = (struct carried_queue){ queue_first_stored(q), q->visible,
						   q->n_hidden > 0 ? UINT64_MAX : q->min_phys,
						   q->max_phys };
		map_put(&c->queues, key_of(q), carried);
	}
}

void carryover_clear(struct carryover *c)
{
	map_free_values(&c->queues);
}

static void swap_marks(struct carryover *c, struct checkpoint_file *file)
{
	struct queues_mark mark = c->mark;
	c->mark = (struct queues_mark){ file->resume, file->n_units, file->resume_ms,
					file->logics_ms };
	c->is_applied = !c->is_applied;
	file->resume = mark.resume;
	file->n_units = mark.n_units;
	file->resume_ms = mark.resume_ms;
	file->logics_ms = mark.logics_ms;
}

void carryover_apply(struct carryover *c, struct checkpoint_file *file)
{
	if (c)
		swap_marks(c, file);
}

void carryover_revert(struct carryover *c, struct checkpoint_file *file)
{
	if (c && c->is_applied)
		swap_marks(c, file);
}

const struct carried_queue *carryover_find(const struct carryover *c, const struct queue *q,
					   int64_t end)
{
	const struct carried_queue *found =
		c && c->is_applied ? map_get(&c->queues, key_of(q)) : NULL;
	return found && found->visible == end ? found : NULL;
}
