#include "sim/event_queue.h"
#include "base/host.h"
#include "sim/simheap.h"
#include <stdlib.h>

#define NEAR_NS (2 * MS_NS)

static bool is_before(struct event_slot a, struct event_slot b)
{
	if (LIKELY(a.due_ns != b.due_ns))
		return a.due_ns < b.due_ns;
	if (a.event->order_ns != b.event->order_ns)
		return a.event->order_ns < b.event->order_ns;
	return a.event->tie < b.event->tie;
}

static void place(struct event_heap *h, uint32_t i, struct event_slot slot)
{
	h->slots[i] = slot;
	slot.event->at = i + 1;
}

static void sift_up(struct event_heap *h, uint32_t i, struct event_slot slot)
{
	while (i > 0 && is_before(slot, h->slots[(i - 1) / 2])) {
		place(h, i, h->slots[(i - 1) / 2]);
		i = (i - 1) / 2;
	}
	place(h, i, slot);
}

/* Moves the hole at i down to a leaf, and returns that leaf. */
static uint32_t sink_hole(struct event_heap *h, uint32_t i)
{
	for (uint32_t child; (child = 2 * i + 1) < h->n; i = child) {
		if (child + 1 < h->n)
			child += is_before(h->slots[child + 1], h->slots[child]);
		place(h, i, h->slots[child]);
	}
	return i;
}

void event_queue_add(struct event_queue *q, struct sim_event *event, uint64_t now_ns)
{
	event->heap = event->due_ns > now_ns + NEAR_NS;
	struct event_heap *h = &q->heaps[event->heap];
	if (h->n == h->cap) {
		h->cap = h->cap ? h->cap * 2 : 1024;
		h->slots = __real_realloc(h->slots, h->cap * sizeof(*h->slots));
		ASSERT(h->slots);
	}
	sift_up(h, h->n++, (struct event_slot){ event->due_ns, event });
}

void event_queue_remove(struct event_queue *q, struct sim_event *event)
{
	struct event_heap *h = &q->heaps[event->heap];
	uint32_t i = event->at - 1;
	struct event_slot last = h->slots[--h->n];
	event->at = 0;
	if (last.event != event)
		sift_up(h, sink_hole(h, i), last);
}

struct sim_event *event_queue_first(const struct event_queue *q)
{
	const struct event_heap *near = &q->heaps[0], *far = &q->heaps[1];
	if (near->n > 0 && (far->n == 0 || is_before(near->slots[0], far->slots[0])))
		return near->slots[0].event;
	return far->n > 0 ? far->slots[0].event : NULL;
}

struct sim_event *event_queue_find_dying(const struct event_queue *q, const struct sim_node *node)
{
	for (const struct event_heap *h = q->heaps; h < q->heaps + ARRAY_LEN(q->heaps); h++)
		for (uint32_t i = 0; i < h->n; i++)
			if (h->slots[i].event->node == node && h->slots[i].event->dies)
				return h->slots[i].event;
	return NULL;
}

void event_queue_free(struct event_queue *q)
{
	for (struct event_heap *h = q->heaps; h < q->heaps + ARRAY_LEN(q->heaps); h++) {
		for (uint32_t i = 0; i < h->n; i++)
			if (h->slots[i].event->is_owned)
				free(h->slots[i].event);
		__real_free(h->slots);
	}
}
