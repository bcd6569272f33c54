/* Which queue of a topic gets a message that names none: the balance plugin says it, or chance. */
#include "base/mem.h"
#include "messages/send_priv.h"
#include <stdlib.h>

/* The plugin wants to see the queues: all are ours, and free. */
static uint32_t choose(struct sends *s, const struct topic *topic, struct mosaic_slice key,
		       uint64_t sequence, uint32_t n)
{
	struct mosaic_balance_queue *all = mem_alloc(n * sizeof(*all));
	const struct mosaic_balance_queue **queues = mem_alloc(n * sizeof(*queues));
	struct mosaic_error err = { .struct_size = sizeof(err) };
	uint32_t index;
	for (uint32_t i = 0; i < n; i++) {
		all[i] = (struct mosaic_balance_queue){ .struct_size = sizeof(all[i]),
							.id = (int32_t)i,
							.topic = topic->name,
							.broker = s->tables.self->name,
							.zone = "",
							.waiting = MOSAIC_WAITING_UNKNOWN };
		queues[i] = &all[i];
	}
	const struct mosaic_choice choice = { .struct_size = sizeof(choice),
					      .n_queues = n,
					      .queues = queues,
					      .key = key,
					      .sequence = sequence };
	if (chooser_choose(s->balance, &choice, &index, &err) < 0)
		index = (uint32_t)(sequence % n); /* it is here already */
	free(queues);
	free(all);
	return index;
}

int32_t sends_pick_queue(struct sends *s, struct topic *topic, struct mosaic_slice props, int32_t n)
{
	if (!s->balance->ops)
		return (int32_t)(s->tables.host->random(s->tables.host) % (uint64_t)n);
	struct mosaic_slice key = props_find(props, PROP_SHARDING_KEY);
	if (!key.ptr)
		key = props_find(props, PROP_KEYS);
	uint64_t sequence = topic->n_picked++;
	return (int32_t)(chooser_sees(s->balance)
				 ? choose(s, topic, key, sequence, (uint32_t)n)
				 : chooser_pick(s->balance, key, sequence, (uint32_t)n));
}
