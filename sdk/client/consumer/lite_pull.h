/* What the files of the puller share. All [core] but where a thread polls. */
#ifndef CONSUMER_LITE_PULL_H
#define CONSUMER_LITE_PULL_H

#include "consumer/member.h"
#include "consumer/received_set.h"
#include "producer/trace.h"
#include <mosaic/consumer.h>

struct polling;

struct mosaic_puller {
	struct mosaic_client *client;
	struct client_part place;
	struct member member;
	struct list ready; /* struct share.service: has messages to give out */
	/* A thread polls: another one that does is told so. */
	atomic_bool is_polled;
	/* Messages were polled of a queue that others had before we committed them. */
	bool has_lost;
	struct item **held;
	const char **brokers; /* of held */
	uint32_t batch, n_held;
	/* The thread that polls makes messages of held. Set by the client's thread before that one
	 * wakes, cleared with release when it is done, asked with acquire before held changes. */
	atomic_bool is_showing;
	struct polling *polling; /* that waits */
	struct mosaic_timer poll_limit;
	struct received_set set; /* of the thread that polls */
	bool has_failed; /* to show, for want of memory. Guarded by is_showing like held */
	struct client_task *stopping;
	struct tracer tracer;
	bool is_traced, is_started, is_stopped;
};

static inline struct mosaic_puller *puller_of(struct member *m)
{
	return CONTAINER_OF(m, struct mosaic_puller, member);
}

/* What was given away is consumed now; not what a poll is just about to give. What could not be
 * shown comes again. */
void puller_settle(struct mosaic_puller *p);
/* member_ops: for a poll that waits. */
void puller_ready(struct member *m, struct share *s);

#endif
