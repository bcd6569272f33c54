/* The doors by which other threads come onto the client's thread, and wait for it. */
#include "engine/client.h"
#include <stdio.h>

void client_cond_init(pthread_cond_t *cond)
{
	pthread_condattr_t attr;
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(cond, &attr);
	pthread_condattr_destroy(&attr);
}

struct timespec client_due(uint32_t timeout_ms)
{
	struct timespec due;
	clock_gettime(CLOCK_MONOTONIC, &due);
	due.tv_sec += timeout_ms / 1000;
	due.tv_nsec += (long)(timeout_ms % 1000) * 1000000;
	if (due.tv_nsec >= 1000000000) {
		due.tv_sec++;
		due.tv_nsec -= 1000000000;
	}
	return due;
}

bool client_on_thread(const struct mosaic_client *c)
{
	return host_loop_on_core(&c->loop);
}

int client_post(struct mosaic_client *c, struct mosaic_req *req)
{
	int rc = MOSAIC_E_CLOSED;
	pthread_mutex_lock(&c->lock);
	if (c->is_running) {
		/* Under the lock: after stop() took it nothing is posted behind its request. */
		host_loop_post(&c->loop, req);
		rc = 0;
	}
	pthread_mutex_unlock(&c->lock);
	return rc;
}

static void begin_task(struct mosaic_req *req)
{
	struct client_task *task = CONTAINER_OF(req, struct client_task, req);
	task->begin(task);
}

int client_task_run(struct mosaic_client *c, struct client_task *task)
{
	if (client_on_thread(c))
		return MOSAIC_E_INVAL; /* it would wait for itself */
	task->client = c;
	task->is_ended = false;
	task->req = (struct mosaic_req){ .done = begin_task };
	pthread_cond_init(&task->ended, NULL);
	int rc = client_post(c, &task->req);
	if (rc == 0) {
		pthread_mutex_lock(&c->lock);
		while (!task->is_ended)
			pthread_cond_wait(&task->ended, &c->lock);
		pthread_mutex_unlock(&c->lock);
		rc = task->status;
	}
	pthread_cond_destroy(&task->ended);
	return rc;
}

void client_task_end(struct client_task *task, int status)
{
	struct mosaic_client *c = task->client;
	pthread_mutex_lock(&c->lock);
	task->status = status;
	task->is_ended = true;
	pthread_cond_signal(&task->ended); /* under the lock: the task is gone once it is free */
	pthread_mutex_unlock(&c->lock);
}

/* ---- asking ---- */

struct ask_task {
	struct client_task task;
	struct ask ask;
	const char *address;
	uint64_t timeout_ns;
	int (*take)(struct ask *ask, struct mosaic_error *error);
	struct mosaic_error *error;
};

static void asked(struct ask *a)
{
	struct ask_task *x = CONTAINER_OF(a, struct ask_task, ask);
	int rc = a->status;
	if (rc != 0)
		rc = err_set(x->error, rc, "%s", a->why);
	else if (x->take)
		rc = x->take(a, x->error);
	else if (!a->is_oneway && a->response->code != 0)
		rc = err_set(x->error, MOSAIC_E_IO, "%s responded with code %d: %.*s", a->address,
			     a->response->code, SLICE_ARG(a->response->remark));
	client_task_end(&x->task, rc);
}

static void begin_asking(struct client_task *task)
{
	struct ask_task *x = CONTAINER_OF(task, struct ask_task, task);
	engine_ask(&task->client->engine, &x->ask, x->address, x->timeout_ns);
}

int client_ask(struct mosaic_client *c, struct ask *ask, const char *address, uint64_t timeout_ns,
	       int (*take)(struct ask *ask, struct mosaic_error *error), struct mosaic_error *error)
{
	struct ask_task x = { .task = { .begin = begin_asking }, .ask = *ask, .address = address,
			    .timeout_ns = timeout_ns, .take = take, .error = error };
	x.ask.done = asked;
	return client_task_run(c, &x.task);
}

struct routing {
	struct client_task task;
	struct route_wait wait;
	const char *topic;
	int (*take)(struct route *route, void *data);
	void *data;
	struct mosaic_error *error;
};

static void routed(struct route_wait *wait, struct route *route, int status, const char *why)
{
	struct routing *x = CONTAINER_OF(wait, struct routing, wait);
	client_task_end(&x->task, status == 0 ? x->take(route, x->data)
					      : err_set(x->error, status, "%s: %s", x->topic, why));
}

static void begin_routing(struct client_task *task)
{
	struct routing *x = CONTAINER_OF(task, struct routing, task);
	route_get(&task->client->engine, x->topic, &x->wait);
}

int client_route(struct mosaic_client *c, const char *topic, bool for_write,
		 int (*take)(struct route *route, void *data), void *data,
		 struct mosaic_error *error)
{
	struct routing x = { .task = { .begin = begin_routing }, .topic = topic, .take = take,
			     .data = data, .error = error,
			     .wait = { .done = routed, .for_write = for_write } };
	return client_task_run(c, &x.task);
}

struct queue_list {
	struct mosaic_queue *queues;
	uint32_t room, count;
	bool for_write;
};

static int take_queues(struct route *route, void *data)
{
	struct queue_list *l = data;
	const struct route_queue *from = l->for_write ? route->writes : route->reads;
	l->count = l->for_write ? route->n_writes : route->n_reads;
	for (uint32_t i = 0; i < l->count && i < l->room; i++) {
		struct mosaic_queue *q = &l->queues[i];
		*q = (struct mosaic_queue){ .id = from[i].id };
		snprintf(q->topic, sizeof(q->topic), "%s", route->topic);
		snprintf(q->broker, sizeof(q->broker), "%s", from[i].broker->name);
	}
	return 0;
}

int32_t mosaic_client_queues(struct mosaic_client *c, const char *topic, int32_t for_write,
			     struct mosaic_queue *queues, uint32_t *count,
			     struct mosaic_error *error)
{
	struct queue_list l = { .queues = queues, .room = *count, .for_write = for_write != 0 };
	int rc = client_route(c, topic, l.for_write, take_queues, &l, error);
	*count = l.count;
	return rc;
}
