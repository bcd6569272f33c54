/*
 * mosaic bench transact: half message, then its commit. A transaction keeps its thread until it has
 * ended, so there is one thread for each that is in flight. Latency counts as in bench_produce.c.
 */
#include "client/bench.h"
#include "base/mem.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct transactor {
	struct bench *bench;
	struct mosaic_producer *producer;
	struct mosaic_message message;
	atomic_uint_fast64_t n_begun; /* only counts: relaxed */
};

static int32_t commit_at_once(void *data, const struct mosaic_message *message,
			      const struct mosaic_send_result *half)
{
	(void)data, (void)message, (void)half;
	return MOSAIC_TRANSACTION_COMMIT;
}

static int32_t commit_when_asked(void *data, const struct mosaic_received *half)
{
	(void)data, (void)half;
	return MOSAIC_TRANSACTION_COMMIT;
}

/* False: the time is over. */
static bool transact_one(struct transactor *t)
{
	struct mosaic_send_result result = { .struct_size = sizeof(result) };
	struct bench *b = t->bench;
	uint64_t due_ns, n = atomic_fetch_add_explicit(&t->n_begun, 1, memory_order_relaxed);
	if (!bench_await_due(b, n, &due_ns))
		return false;
	int rc = mosaic_producer_send_transaction(t->producer, &t->message, commit_at_once, NULL,
						  &result);
	bench_add(b, due_ns, (uint64_t)b->size, rc != 0);
	if (rc != 0) {
		pthread_mutex_lock(&b->lock);
		snprintf(b->error, sizeof(b->error), "%s",
			 result.text[0] != '\0' ? result.text : mosaic_status_text(rc));
		pthread_mutex_unlock(&b->lock);
	}
	return true;
}

static void *transact_all(void *transactor)
{
	while (transact_one(transactor)) {}
	return NULL;
}

/* This thread is one of them. False: the system has not given all the others. */
static bool run_threads(struct transactor *t)
{
	struct bench *b = t->bench;
	pthread_t others[BENCH_THREADS_MAX];
	uint64_t next_line = b->begin_ns;
	int n = 0;
	while (n < b->in_flight - 1 && pthread_create(&others[n], NULL, transact_all, t) == 0)
		n++;
	while (transact_one(t))
		bench_progress(b, &next_line);
	for (int i = 0; i < n; i++)
		pthread_join(others[i], NULL);
	return n == b->in_flight - 1;
}

int bench_transact(struct bench *b)
{
	struct transactor t = { .bench = b };
	int rc = bench_producer(b, commit_when_asked, &t.producer);
	if (rc != 0)
		return rc;
	uint8_t *body = memset(mem_alloc((size_t)b->size), 'm', (size_t)b->size);
	t.message = (struct mosaic_message){ .struct_size = sizeof(t.message), .topic = b->topic,
					     .body = { body, (size_t)b->size } };
	bool had_threads = run_threads(&t);
	mosaic_producer_destroy(&t.producer);
	free(body);
	if (!had_threads) {
		snprintf(b->error, sizeof(b->error),
			 "cannot start enough threads; use a lower --in-flight");
		return MOSAIC_E_NOMEM;
	}
	bench_show(b, "committed", (uint64_t)b->seconds * UINT64_C(1000000000));
	return 0;
}
