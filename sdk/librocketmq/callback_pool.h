/* Threads for the application's callbacks. The pool grows while all its threads are busy, so that
 * a blocked job does not stall the others. Its users limit the number of their running jobs. */
#ifndef LIBROCKETMQ_CALLBACK_POOL_H
#define LIBROCKETMQ_CALLBACK_POOL_H

#include <pthread.h>
#include <stdbool.h>

struct pool_job {
	struct pool_job *next;
	void (*run)(void *data);
	void *data;
};

struct callback_pool {
	pthread_mutex_t lock; /* guards what follows */
	pthread_cond_t has_work;
	struct pool_job *first, *last;
	struct pool_thread *threads;
	unsigned n_idle; /* includes a thread that is starting */
	bool is_closing;
};

void callback_pool_init(struct callback_pool *pool);
/* Starts the first thread if necessary. Returns false if that fails. */
bool callback_pool_start(struct callback_pool *pool);
/* Queues a job in a started pool. The job may be submitted again as soon as it has begun. */
void callback_pool_submit(struct callback_pool *pool, struct pool_job *job);
/* Joins the threads. No job may be queued. */
void callback_pool_free(struct callback_pool *pool);

#endif
