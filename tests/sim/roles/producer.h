/* A producer that sends numbered messages to the master of its cached route. It does not retry. */
#ifndef SIM_ROLES_PRODUCER_H
#define SIM_ROLES_PRODUCER_H

#include "sim/roles/history.h"

struct producer {
	struct agent agent;
	struct history *history;
	struct mosaic_timer timer;
	uint64_t period_ns;
	uint32_t budget;   /* messages that the timer may still send in this episode */
	uint32_t n_hurried; /* the next ones follow each other within milliseconds */
	uint32_t n_in_flight;
	bool uses[N_QUEUES];
};

void producer_start(struct producer *p, struct cluster *c, struct history *h);
/* Sends at a random rate, to a random subset of the queues. */
void producer_resume(struct producer *p);
void producer_pause(struct producer *p);
void producer_hurry(struct producer *p, uint32_t n_messages);
/* Sends one message. Returns its id, or 0 if the route has no writable master. */
uint32_t producer_send(struct producer *p, enum test_queue queue);

#endif
