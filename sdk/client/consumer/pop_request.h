/* POP_MESSAGE and what ends a popped message, for poppers and push consumers. */
#ifndef CONSUMER_POP_REQUEST_H
#define CONSUMER_POP_REQUEST_H

#include "consumer/receipt.h"
#include "consumer/subscription.h"
#include "engine/broker_request.h"
#include "wire/header.h"

/*
 * A pop says when it began, and the broker holds it until its time is over by the broker's own
 * clock; one that comes later than that is refused at once. So a pop tells the broker's time, as
 * far as it is known from how long the last ones were held.
 */
struct pop_clock {
	int64_t ahead_ms; /* of ours */
	bool is_no_help;  /* whatever time it is told, the broker holds nothing */
};
/* The broker had nothing, and said so after took_ms. true: its clock was the reason, and the pop is
 * to be repeated at once. */
bool pop_clock_ended(struct pop_clock *clock, uint64_t took_ms, uint64_t hold_ms);
/* So much longer the broker may hold a pop, for we may be wrong about its clock. */
static inline uint64_t pop_clock_doubt_ns(const struct pop_clock *clock)
{
	return (uint64_t)(clock->ahead_ms > 0 ? clock->ahead_ms : 0) * 1000000;
}
/* Messages were popped at pop_ms, by the broker's clock. */
void pop_clock_learn(struct pop_clock *clock, int64_t pop_ms, int64_t now_ms);

struct pop_request {
	const char *group, *topic, *broker;
	const struct member_sub *sub;
	int32_t queue_id; /* -1: any */
	uint32_t batch;   /* 1..32 */
	uint32_t invisible_ms;
	uint64_t hold_ms;   /* the broker holds an empty answer back */
	int64_t now_ms;     /* by the broker's clock */
	bool is_from_first; /* in queues that are new to the group */
	bool honours_from;  /* sends FIELD_HONOUR_FROM */
	/* Only for POP_LITE_MESSAGE, else NULL. A pop that is repeated with the same attempt_id
	 * gets the messages of the response that was lost. */
	const char *client_id, *attempt_id;
};

size_t pop_request_room(const struct pop_request *r);
void pop_request_put(const struct pop_request *r, struct header_writer *w);

/* ACK_MESSAGE, or CHANGE_MESSAGE_INVISIBLETIME when is_change. */
struct pop_ending {
	const char *group, *topic, *receipt; /* topic: that was subscribed */
	struct receipt parts;                /* of the receipt */
	const char *lite_topic;              /* the end of `receipt`, or NULL */
	bool is_change;
	uint32_t invisible_ms; /* change: it comes again then */
};

/* Returns the request, which borrows from `e`. The caller adds the callbacks and their data. */
struct broker_request pop_ending_request(const struct pop_ending *e);
void pop_ending_put(const struct pop_ending *e, struct header_writer *w);

#endif
