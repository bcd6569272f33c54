/*
 * Message trace of a pop consumer. SubBefore is written when a receive returns a message, and
 * SubAfter when the message is acknowledged. An acknowledgement has only the receipt handle, so the
 * message's id and keys are remembered until then. All functions run on the client thread, except
 * for pop_trace_open and pop_trace_free.
 */
#ifndef CONSUMER_POP_TRACE_H
#define CONSUMER_POP_TRACE_H

#include "consumer/receipt.h"
#include "engine/client.h"
#include "producer/trace.h"

struct pop_trace {
	struct mosaic_client *client; /* NULL if tracing is off */
	const char *group;
	struct tracer tracer;
	struct balancer balance;
	struct map by_position; /* broker, queue and offset -> struct unacked */
	struct list by_age;     /* struct unacked, oldest first */
	size_t bytes;           /* of all of them */
};

/* Turns tracing on for a zeroed struct. Borrows `group`. */
NODISCARD int pop_trace_open(struct pop_trace *t, struct mosaic_client *client, const char *group,
			     struct mosaic_error *error);
/* These two do nothing if tracing is off. */
void pop_trace_received(struct pop_trace *t, const struct pop_answer *answer,
			const struct message *m);
void pop_trace_acked(struct pop_trace *t, const struct receipt *receipt);
/* Sends the pending records and then ends the task. */
void pop_trace_close(struct pop_trace *t, struct client_task *task);
void pop_trace_free(struct pop_trace *t);

#endif
