/* Worker threads for handlers that block. A lane starts a thread only when it needs one. */
#include "httpd/httpd_priv.h"
#include <sched.h>
#include <sys/eventfd.h>

static const uint32_t threads_of_lane[HTTP_LANES] = {
	[HTTP_LANE_WORKER] = LANE_THREADS_MAX, [HTTP_LANE_HEALTH] = 4, [HTTP_LANE_METRICS] = 1
};

void lanes_init(struct http_lanes *lanes, int wake_fd)
{
	*lanes = (struct http_lanes){ .wake_fd = wake_fd };
	pthread_mutex_init(&lanes->lock, NULL);
	list_init(&lanes->finished);
	for (uint32_t i = 0; i < HTTP_LANES; i++) {
		lanes->lane[i].lanes = lanes;
		list_init(&lanes->lane[i].waiting);
		pthread_cond_init(&lanes->lane[i].has_work, NULL);
	}
}

static struct http_exchange *take_first(struct list *list)
{
	if (list_empty(list))
		return NULL;
	struct http_exchange *exchange = LIST_ENTRY(list->next, struct http_exchange, link);
	list_remove(&exchange->link);
	return exchange;
}

static void *run_lane(void *arg)
{
	struct http_worker_lane *lane = arg;
	struct http_lanes *lanes = lane->lanes;
	pthread_setname_np(pthread_self(), "http-worker");
	/* The core thread wakes this thread after each slice of a scrape. With the default policy,
	 * this thread would then preempt the core thread. Its share of the CPU stays the same. */
	if (lane == &lanes->lane[HTTP_LANE_METRICS])
		(void)sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){ 0 });
	pthread_mutex_lock(&lanes->lock);
	while (!lanes->is_closed) {
		struct http_exchange *x = take_first(&lane->waiting);
		if (!x) {
			lane->n_idle++;
			pthread_cond_wait(&lane->has_work, &lanes->lock);
			lane->n_idle--;
			continue;
		}
		lane->n_waiting--;
		pthread_mutex_unlock(&lanes->lock);
		x->route->handle(x->ctx, &x->request, &x->response);
		pthread_mutex_lock(&lanes->lock);
		list_add_tail(&lanes->finished, &x->link);
		(void)eventfd_write(lanes->wake_fd, 1);
	}
	pthread_mutex_unlock(&lanes->lock);
	return NULL;
}

bool lanes_submit(struct http_lanes *lanes, struct http_exchange *exchange)
{
	enum http_lane which = exchange->route->lane;
	struct http_worker_lane *lane = &lanes->lane[which];
	pthread_mutex_lock(&lanes->lock);
	if (!lanes->is_closed && lane->n_idle <= lane->n_waiting &&
	    lane->n_threads < threads_of_lane[which] &&
	    pthread_create(&lane->threads[lane->n_threads], NULL, run_lane, lane) == 0)
		lane->n_threads++;
	bool is_accepted = !lanes->is_closed && lane->n_threads > 0 &&
			   lane->n_waiting < HTTP_LANE_WAITING_MAX;
	if (is_accepted) {
		list_add_tail(&lane->waiting, &exchange->link);
		lane->n_waiting++;
		pthread_cond_signal(&lane->has_work);
	}
	pthread_mutex_unlock(&lanes->lock);
	return is_accepted;
}

struct http_exchange *lanes_take_finished(struct http_lanes *lanes)
{
	pthread_mutex_lock(&lanes->lock);
	struct http_exchange *exchange = take_first(&lanes->finished);
	pthread_mutex_unlock(&lanes->lock);
	return exchange;
}

void lanes_close(struct http_lanes *lanes)
{
	pthread_mutex_lock(&lanes->lock);
	lanes->is_closed = true;
	for (uint32_t i = 0; i < HTTP_LANES; i++) {
		for (struct http_exchange *x; (x = take_first(&lanes->lane[i].waiting));) {
			http_set_text(&x->response, 503, "the process is stopping");
			list_add_tail(&lanes->finished, &x->link);
		}
		pthread_cond_broadcast(&lanes->lane[i].has_work);
	}
	pthread_mutex_unlock(&lanes->lock);
	for (uint32_t i = 0; i < HTTP_LANES; i++)
		for (uint32_t k = 0; k < lanes->lane[i].n_threads; k++)
			pthread_join(lanes->lane[i].threads[k], NULL);
}

void lanes_fini(struct http_lanes *lanes)
{
	for (uint32_t i = 0; i < HTTP_LANES; i++)
		pthread_cond_destroy(&lanes->lane[i].has_work);
	pthread_mutex_destroy(&lanes->lock);
}
