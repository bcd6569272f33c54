/* The simulator's pending events, ordered by their due time. */
#ifndef SIM_EVENT_QUEUE_H
#define SIM_EVENT_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

struct sim_node;

/* The owner provides the storage, and zeroes it before the first use. */
struct sim_event {
	uint64_t due_ns;   /* when it runs: later than order_ns if its node was paused */
	uint64_t order_ns; /* when it was scheduled to run */
	uint64_t tie;
	struct sim_node *node; /* the event waits while this node is paused; may be NULL */
	void (*fire)(struct sim_event *event);
	void *data;
	uint32_t at;         /* its position in its heap + 1, or 0 if it is not pending */
	uint8_t heap;        /* the index of that heap */
	char kind;           /* for the trace */
	bool dies, is_owned; /* it is dropped when its node is killed; the simulator frees it */
};

/* With the copy of due_ns, a comparison rarely reads the event. */
struct event_slot {
	uint64_t due_ns;
	struct sim_event *event;
};

struct event_heap {
	struct event_slot *slots;
	uint32_t n, cap;
};

/* Most events are due at once or after a network delay, but most pending ones are timers. A binary
 * heap of their own keeps the former from moving through all of the latter. */
struct event_queue {
	struct event_heap heaps[2];
};

void event_queue_add(struct event_queue *q, struct sim_event *event, uint64_t now_ns);
void event_queue_remove(struct event_queue *q, struct sim_event *event);
/* Returns the event that is due first, or NULL. */
struct sim_event *event_queue_first(const struct event_queue *q);
/* Returns a pending event that dies with this node, or NULL. */
struct sim_event *event_queue_find_dying(const struct event_queue *q, const struct sim_node *node);
/* Frees the queue and the pending events that have is_owned set. */
void event_queue_free(struct event_queue *q);

#endif
