/*
 * A watch waits at one master until a group has a message there, without taking the message.
 *
 * A receive that serves several masters cannot wait with a pop at each of them, because every
 * master but one would deliver to nobody. The receives of a port that compete for the same messages
 * therefore wait in one *pool*, which has one watch per master. If a watch reports a message, the
 * pool *prompts* its oldest receive to pop at that master. The watch starts again after that pop,
 * so a message costs the same however many receives wait.
 *
 * A watch uses the session of any waiting receive, but a pop always uses the receive's own. A
 * request cannot be withdrawn, so a watch can outlive all receives of its pool.
 */
#ifndef GATEWAY_WATCH_H
#define GATEWAY_WATCH_H

#include "gateway/route.h"

/* The first member of a receive's job state. */
struct pool_member {
	struct receive_pool *pool; /* NULL until the receive has waited */
	struct gw_watch *prompt;   /* NULL unless the receive must pop at this watch's master */
	bool is_personal;          /* the messages depend on the client's own lite subscriptions */
};

enum prompt_result { PROMPT_FOUND_NOTHING, PROMPT_FOUND_ALL, PROMPT_FOUND_SOME };

/* Parks a receive in its pool, and watches the readable masters of the route. */
void pool_wait(struct gw_job *job, const struct gw_route *route);
/* Removes a receive that has finished from its pool, if it has one. */
void pool_leave(struct gw_job *job);
/* Returns true if the receive need not pop at the master, because a watch waits there. */
bool pool_is_watching(struct gw_job *job, const char *broker);
/* Returns the master at which the receive must pop, or NULL. */
const char *pool_prompted_broker(struct gw_job *job);
/* Reports the result of the prompted pop. Does nothing if the receive was not prompted. */
void pool_end_prompt(struct gw_job *job, enum prompt_result result);

/* Returns the longest time for which a master may hold one of `n_polls` requests. A short time
 * detects a dead connection early, and a long time keeps many idle consumers cheap. */
uint64_t poll_slice_ms(uint32_t n_polls);
/* Returns the time until a long wait ends. If the port has many calls, the wait is up to 500 ms
 * shorter than `wait_ms`, so that many waits end together and the process wakes up less often. */
uint64_t poll_aligned_ms(const struct mosaic_gateway_port *port, uint64_t wait_ms);
/* Adds the fields that pops and notifications have in common. */
void poll_put_fields(struct outgoing *o, const struct gw_link *link,
		     const struct mosaic_receive *call,
		     uint64_t poll_ms);
/* Adds the fields that select messages, which a lite pop does not have. */
void poll_put_selection(struct outgoing *o, const struct mosaic_receive *call, bool is_ordered);

#endif
