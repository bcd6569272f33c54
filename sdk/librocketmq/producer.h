/* A producer's state, and the bracket that keeps it running during a send. */
#ifndef LIBROCKETMQ_PRODUCER_H
#define LIBROCKETMQ_PRODUCER_H

#include "session.h"
#include <mosaic/producer.h>
#include <rocketmq/CProducer.h>

#define CACHED_TOPICS 64

enum producer_state { PRODUCER_STOPPED, PRODUCER_RUNNING, PRODUCER_STOPPING };

/* What a running producer has in one process. A forked child starts again from zero. */
struct producer_run {
	struct mosaic_producer *sender;
	uint32_t n_calls, max_calls; /* send functions in progress, and the room in `callers` */
	struct topic_queues *queues[CACHED_TOPICS]; /* by the hash of the topic */
	/* Asynchronous sends: */
	uint32_t n_in_flight, n_finished;
	size_t bytes_in_flight;
	struct async_send *first_finished, *last_finished; /* wait for a callback thread */
	struct pool_job job; /* calls the callbacks; its run() is NULL before the first send */
	uint32_t n_jobs;     /* running or queued */
	bool is_job_queued;
};

/* session.lock guards all members that change. */
struct CProducer {
	struct rmq_session session;
	enum producer_state state;
	struct producer_run run;
	/* The thread of each call in progress. Coroutines end their calls in any order and swap
	 * their stacks, so nothing may point to a call. It is atomic for a forked child's sake. */
	pthread_t *_Atomic callers;
	pthread_cond_t changed; /* the state has changed, or a counter has decreased */
	char group[SESSION_NAME_BYTES];
	int timeout_ms, max_body, compress_above, compress_level;
	bool is_traced, is_transactional;
	CLocalTransactionCheckerCallback checker;
	void *checker_data;
};

/* A send function in progress. */
struct send_call {
	CProducer *producer; /* NULL unless producer_enter() has succeeded */
	struct mosaic_producer *sender;
	int failure; /* the function's error code */
	bool is_streaming; /* it does not wait for a response; set before producer_enter() */
	int max_body;
	struct topic_queues *queues;    /* a counted reference, or NULL */
	char topic[SESSION_NAME_BYTES]; /* with the namespace */
	pthread_t thread;
	uint32_t fork_generation;
};

/* The writable queues of a topic. Only n_references changes. */
struct topic_queues {
	uint32_t n_references, count;
	int64_t expires_ms;
	struct mosaic_queue queues[];
};

/* Declares a call, which ends with its scope, even if a callback throws. */
#define SEND_CALL(name, code)                                                                      \
	struct send_call name __attribute__((cleanup(producer_leave))) = { .failure = (code) }
/* Returns OK if the producer is running. In a forked child, it first reconnects. */
int producer_enter(CProducer *producer, struct send_call *call);
void producer_leave(struct send_call *call);
/* Drops a reference, unless `list` is NULL. The caller holds the producer's lock. */
void topic_queues_release(struct topic_queues *list);

/* Converts to enum mosaic_transaction, which has other numbers. */
int32_t transaction_outcome(CTransactionStatus status);

#endif
