/* The life of a producer. Its sends: submit.c on any thread, then send.c on the client's. */
#include "producer/producer_priv.h"
#include "base/mem.h"
#include "engine/heartbeat_round.h"
#include "engine/memory.h"
#include "engine/options.h"
#include "engine/sharing.h"
#include "wire/codes.h"
#include <stdlib.h>

#define PRODUCER_GROUP_MAX 255 /* characters */
#define TURNS "lb-roundrobin"
#define DEFAULT_TIMEOUT_MS 3000
#define DEFAULT_COMPRESS_ABOVE 4096
#define FLUSH_MAX_NS (5 * SECOND_NS) /* a stop without a time limit must survive a hung broker */

/* ---- life ---- */

static void take_defaults(struct mosaic_producer_options *o)
{
	o->timeout_ms = o->timeout_ms ? o->timeout_ms : DEFAULT_TIMEOUT_MS;
	o->group = o->group ? o->group : "DEFAULT_PRODUCER";
	o->attempts = o->attempts ? o->attempts : 3;
	o->max_in_flight = o->max_in_flight ? o->max_in_flight : 1024;
	o->max_in_flight_bytes = o->max_in_flight_bytes ? o->max_in_flight_bytes : 64u << 20;
	o->compress_above = o->compress_above ? o->compress_above : DEFAULT_COMPRESS_ABOVE;
	o->batch_bytes = o->batch_bytes ? o->batch_bytes : 32u << 10;
	o->balance = o->balance ? o->balance : TURNS;
	o->default_queues = o->default_queues ? o->default_queues : 4;
}

static bool group_is_valid(const struct mosaic_producer_options *o)
{
	if (o->unchecked_names != 0)
		return o->group[0] != '\0' && strlen(o->group) <= PRODUCER_GROUP_MAX;
	return name_is_valid(o->group, PRODUCER_GROUP_MAX);
}

static int check_options(const struct mosaic_producer_options *o, struct mosaic_error *error)
{
	if (o->group && !group_is_valid(o))
		return err_set(error, MOSAIC_E_INVAL,
			       "\"%s\" is not a valid group name: it is empty, too long, or has "
			       "characters other than letters, digits and _-%%|", o->group);
	if (o->compression > MOSAIC_COMPRESSION_ZSTD)
		return err_set(error, MOSAIC_E_INVAL,
			       "unknown compression type %u: use MOSAIC_COMPRESSION_ZLIB, "
			       "MOSAIC_COMPRESSION_LZ4 or MOSAIC_COMPRESSION_ZSTD", o->compression);
	return 0;
}

static void fill_sender(struct mosaic_producer *p)
{
	const struct mosaic_producer_options *o = &p->options;
	p->sender = (struct sender){ .engine = &p->client->engine,
				     .group = p->group_name,
				     .balance = &p->balance,
				     .by_key = &p->by_key,
				     .attempts = o->attempts,
				     .default_queues = o->default_queues,
				     .begins_anywhere = strcmp(o->balance, TURNS) == 0,
				     .unchecked_names = o->unchecked_names != 0,
				     .broker_selects_queue = o->broker_selects_queue != 0,
				     .timeout_ns = o->timeout_ms * MS_NS,
				     .max_message = p->client->options.max_message,
				     .compress_above = o->compress_above,
				     .compression = o->compression,
				     .hook = o->hook,
				     .hook_data = o->hook_data };
	list_init(&p->sender.sends);
	p->sender.user = p->client->engine.is_shared ? &p->user : NULL;
	tracer_init(&p->tracer, &p->client->engine, &p->balance);
	p->sender.tracer = o->trace != 0 ? &p->tracer : NULL;
	p->sender.trace = trace_sent;
	p->lingers = (struct linger_set){ .sender = &p->sender, .bytes = o->batch_bytes,
					  .wait_ns = o->batch_linger_us * UINT64_C(1000) };
}

static void begin_join(struct client_task *task)
{
	struct mosaic_producer *p = task->data;
	requests_serve(&p->client->engine);
	check_serve(&p->client->engine);
	producer_group_join(&p->client->engine, &p->group);
	client_task_end(task, 0);
}

static void begin_cancel(struct client_task *task)
{
	struct mosaic_producer *p = task->data;
	while (!list_empty(&p->sender.sends))
		send_end(LIST_ENTRY(p->sender.sends.next, struct client_send, link),
			 MOSAIC_E_CANCELED, "the producer is shutting down");
	linger_cancel(&p->lingers);
	requests_cancel(p);
	producer_group_leave(&p->client->engine, &p->group);
	tracer_close(&p->tracer, task);
}

static void stop_member(struct client_part *m)
{
	mosaic_producer_stop(CONTAINER_OF(m, struct mosaic_producer, member), 0);
}

static void destroy_member(struct client_part *m)
{
	struct mosaic_producer *p = CONTAINER_OF(m, struct mosaic_producer, member);
	mosaic_producer_destroy(&p);
}

static bool is_calling(struct client_part *m)
{
	return check_is_calling(CONTAINER_OF(m, struct mosaic_producer, member));
}

static void producer_free(struct mosaic_producer *p)
{
	linger_free(&p->lingers);
	tracer_free(&p->tracer);
	balancer_free(&p->balance);
	balancer_free(&p->by_key);
	map_free(&p->user.topics);
	map_free(&p->oneway_addresses);
	pthread_cond_destroy(&p->idle);
	pthread_mutex_destroy(&p->lock);
	free(p->group_name);
	free(p);
}

static int producer_open(struct mosaic_producer *p, struct mosaic_error *error)
{
	struct client_task join = { .begin = begin_join, .data = p };
	int rc = client_balancer(p->client, p->options.balance, p->options.balance_options,
				 &p->balance, error);
	if (rc == 0)
		rc = client_balancer(p->client, "lb-hash", NULL, &p->by_key, error);
	if (rc != 0)
		return rc;
	p->options.balance = p->options.balance_options = NULL; /* theirs */
	p->is_open = true;
	if (p->options.check)
		rc = check_open(p, error);
	if (rc != 0)
		return rc;
	rc = client_add(p->client, &p->member);
	if (rc == 0) {
		rc = client_task_run(p->client, &join);
		if (rc == 0)
			return 0;
		client_remove(p->client, &p->member);
	}
	check_close(p);
	return err_set(error, rc,
		       "cannot create a producer: the client must be running, and the call must "
		       "not come from the client's own thread (for example, from a callback)");
}

int32_t mosaic_producer_create(struct mosaic_client *client,
			       const struct mosaic_producer_options *options,
			       struct mosaic_producer **out, struct mosaic_error *error)
{
	const struct mosaic_producer_options none = { .struct_size = sizeof(none) };
	struct mosaic_producer_options given;
	int rc = OPTIONS_TAKE(&given, options ? options : &none,
			      MOSAIC_PRODUCER_OPTIONS_LEAST, error);
	if (rc == 0)
		rc = check_options(&given, error);
	if (rc == 0)
		rc = memory_check(error);
	if (rc != 0)
		return rc;
	struct mosaic_producer *p = mem_alloc(sizeof(*p));
	p->client = client;
	p->options = given;
	take_defaults(&p->options);
	p->group_name = mem_strdup(p->options.group);
	p->options.group = p->group_name;
	p->group.name = p->group_name;
	p->member.stop = stop_member;
	p->member.destroy = destroy_member;
	p->member.is_calling = is_calling;
	pthread_mutex_init(&p->lock, NULL);
	client_cond_init(&p->idle);
	fill_sender(p);
	rc = producer_open(p, error);
	if (rc != 0) {
		producer_free(p);
		return rc;
	}
	*out = p;
	return 0;
}

void mosaic_producer_set_timeout(struct mosaic_producer *p, uint32_t timeout_ms)
{
	p->sender.timeout_ns = (timeout_ms ? timeout_ms : DEFAULT_TIMEOUT_MS) * MS_NS;
}

int32_t mosaic_producer_set_compression(struct mosaic_producer *p, uint32_t compress_above,
					uint32_t level)
{
	if (level > 9)
		return MOSAIC_E_INVAL;
	p->sender.compress_above = compress_above ? compress_above : DEFAULT_COMPRESS_ABOVE;
	p->sender.compress_level = level;
	return 0;
}

void producer_use_socket(struct mosaic_producer *p, uint32_t number)
{
	p->sender.connection = number;
}

int32_t mosaic_producer_queues(struct mosaic_producer *p, const char *topic,
			       struct mosaic_queue *queues, uint32_t *count,
			       struct mosaic_error *error)
{
	const struct queue_query query = { .topic = topic, .for_write = true,
					   .default_queues = p->sender.default_queues,
					   .timeout_ns = p->sender.timeout_ns,
					   .user = p->sender.user };
	return client_list_queues(p->client, &query, queues, count, error);
}

static void wait_until_idle(struct mosaic_producer *p, uint32_t timeout_ms)
{
	struct timespec due = client_due(timeout_ms);
	while (p->n_busy > 0 && pthread_cond_timedwait(&p->idle, &p->lock, &due) == 0)
		;
}

/* A one-way send ends when it is in the output buffer, which a close or an exit would discard. */
struct oneway_flush {
	struct client_task task;
	struct heartbeat_round round;
	uint64_t due_ns;
};

static void end_flush(struct heartbeat_round *round)
{
	client_task_end(&CONTAINER_OF(round, struct oneway_flush, round)->task, 0);
}

static void begin_flush(struct client_task *task)
{
	struct oneway_flush *flush = CONTAINER_OF(task, struct oneway_flush, task);
	struct engine *e = &task->client->engine;
	uint64_t now = host_now_ns(e->host);
	uint64_t left_ns = now < flush->due_ns ? flush->due_ns - now : 0;
	if (left_ns > 0)
		heartbeat_round_start(e, &flush->round,
				      left_ns < FLUSH_MAX_NS ? left_ns : FLUSH_MAX_NS);
	else
		client_task_end(task, 0);
}

void mosaic_producer_stop(struct mosaic_producer *p, uint32_t timeout_ms)
{
	struct client_task cancel = { .begin = begin_cancel, .data = p };
	struct oneway_flush flush = { .task = { .begin = begin_flush },
				      .round = { .done = end_flush,
						 .addresses = &p->oneway_addresses,
						 .connection = p->sender.connection },
				      .due_ns = host_loop_now_ns() + timeout_ms * MS_NS };
	if (client_on_thread(p->client))
		return;
	pthread_mutex_lock(&p->lock);
	bool was_open = p->is_open;
	p->is_open = false;
	if (was_open)
		wait_until_idle(p, timeout_ms);
	pthread_mutex_unlock(&p->lock);
	if (!was_open)
		return;
	if (p->has_sent_oneway)
		(void)client_task_run(p->client, &flush.task);
	(void)client_task_run(p->client, &cancel); /* after it no send is left */
	check_quiet(p);
}

void mosaic_producer_destroy(struct mosaic_producer **producer)
{
	struct mosaic_producer *p = *producer;
	if (!p || client_on_thread(p->client) || check_is_calling(p) ||
	    client_is_in_call(p->client, &p->member))
		return;
	mosaic_producer_stop(p, 0);
	client_await_calls(p->client, &p->member);
	check_close(p);
	client_remove(p->client, &p->member);
	producer_free(p);
	*producer = NULL;
}
