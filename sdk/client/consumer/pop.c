/*
 * Pop. Happy path: receive -> every broker of the topic is asked, each once at a time -> the first
 * answer with messages ends it; the others' answers are kept for the next receive.
 *
 * Failure modes: nobody answers: asked again each second until the time of the receive is over,
 * then it says so; what is kept longer than the broker hides it is dropped, for somebody else gets
 * it.
 */
#include "base/err.h"
#include "base/mem.h"
#include "consumer/member.h"
#include "consumer/pop.h"
#include "consumer/pop_request.h"
#include "engine/memory.h"
#include "engine/options.h"
#include "producer/send.h"
#include "wire/codes.h"
#include "wire/props.h"
#include <mosaic/consumer.h>
#include <stdio.h>
#include <stdlib.h>

#define BATCH_MAX 32
#define LEFT_MIN 4 /* a message is shown while this part of its time is left */
#define GRACE_NS (5 * SECOND_NS) /* beyond the time that the broker may hold a pop back */
#define HOLD_MIN_MS 20 /* so that an answer at once can be told from one after its time */

/* An answer with messages. */
struct popped {
	struct list link;
	struct pop_answer api; /* its starts are in the block */
	uint64_t until_ns;
	struct mosaic_slice records; /* in the block */
};

struct pop_source {
	struct mosaic_popper *popper;
	struct known_broker *broker;
	struct ask ask;
	struct pop_clock clock;
	uint64_t hold_ms, asked_ns;
};

/* ---- answers ---- */

static void popped_free(struct mosaic_popper *p, struct popped *a)
{
	if (!a)
		return;
	number_add(&p->client->engine.numbers.bytes_held, (uint64_t)0 - a->records.len);
	free(a);
}

static struct popped *popped_make(const struct pop_source *s, const struct ask *ask)
{
	struct pop_answer api;
	pop_answer_read(ask->response, s->broker->name, &api);
	struct popped *a = malloc(sizeof(*a) + api.starts.len + ask->answer.len);
	if (!a)
		return NULL;
	*a = (struct popped){ .api = api };
	list_init(&a->link);
	/* What is nearly over is somebody else's before it is consumed. */
	uint64_t invisible_ms = api.invisible_ms > 0 ? (uint64_t)api.invisible_ms : 0;
	a->until_ns = host_now_ns(ask->engine->host) +
		      (invisible_ms - invisible_ms / LEFT_MIN) * MS_NS;
	uint8_t *at = (uint8_t *)(a + 1);
	if (api.starts.len > 0)
		memcpy(at, api.starts.ptr, api.starts.len);
	a->api.starts = slice(at, api.starts.len);
	memcpy(at + api.starts.len, ask->answer.ptr, ask->answer.len);
	a->records = slice(at + api.starts.len, ask->answer.len);
	number_add(&ask->engine->numbers.bytes_held, a->records.len);
	return a;
}

/* The oldest answer that is still ours, or NULL. */
static struct popped *next_answer(struct mosaic_popper *p)
{
	while (!list_empty(&p->answers)) {
		struct popped *a = LIST_ENTRY(p->answers.next, struct popped, link);
		list_remove(&a->link);
		if (a->until_ns > host_now_ns(p->client->engine.host))
			return a;
		popped_free(p, a);
	}
	return NULL;
}

/* ---- receive, on the client's thread ---- */

struct receiving {
	struct client_task task;
	struct mosaic_popper *popper;
	uint32_t timeout_ms;
	bool is_again; /* what is shown could not be, for want of memory */
};

static void end_receive(struct mosaic_popper *p, int status)
{
	const struct mosaic_host *host = p->client->engine.host;
	struct client_task *task = p->receiving;
	p->receiving = NULL;
	host->timer_stop(host, &p->limit);
	host->timer_stop(host, &p->again);
	route_wait_cancel(&p->wait);
	client_task_end(task, status);
}

static void receive_is_over(struct mosaic_timer *timer)
{
	struct mosaic_popper *p = timer->data;
	end_receive(p, p->why[0] != '\0' ? MOSAIC_E_IO : 0);
}

static void ask_all(struct mosaic_popper *p);

static void ask_again(struct mosaic_timer *timer)
{
	ask_all(timer->data);
}

static void keep(struct pop_source *s, const struct ask *ask)
{
	struct mosaic_popper *p = s->popper;
	const struct mosaic_host *host = ask->engine->host;
	struct popped *a = popped_make(s, ask);
	if (!a) {
		LOG_WARN(host, "pop_dropped", "topic=%s text=\"no memory\"", p->topic);
		return;
	}
	list_add_tail(&p->answers, &a->link);
	pop_clock_learn(&s->clock, a->api.pop_ms, (int64_t)host_wall_ms(host));
}

static bool is_refused_by_clock(struct pop_source *s, const struct ask *ask)
{
	uint64_t took_ms = (host_now_ns(ask->engine->host) - s->asked_ns) / MS_NS;
	return ask->status == 0 && ask->response->code == RES_POLLING_TIMEOUT &&
	       pop_clock_ended(&s->clock, took_ms, s->hold_ms);
}

static void answered(struct ask *ask)
{
	struct pop_source *s = ask->data;
	struct mosaic_popper *p = s->popper;
	const struct mosaic_host *host = p->client->engine.host;
	uint64_t delay = SECOND_NS / 20; /* a broker that does not hold back is not asked at once */
	if (p->is_stopped)
		return;
	if (is_refused_by_clock(s, ask)) {
		delay = 0;
	} else if (ask->status == 0 && ask->response->code == RES_SUCCESS && ask->answer.len > 0) {
		keep(s, ask);
		p->why[0] = '\0';
	} else if (ask->status != 0) {
		snprintf(p->why, sizeof(p->why), "%s", ask->why);
		route_refresh(&p->client->engine, p->topic);
		delay = SECOND_NS;
	} else if (ask->response->code == RES_SUCCESS ||
		   ask->response->code == RES_POLLING_TIMEOUT ||
		   ask->response->code == RES_PULL_NOT_FOUND) {
		p->why[0] = '\0';
	} else {
		snprintf(p->why, sizeof(p->why), "code %d: %.*s", (int)ask->response->code,
			 SLICE_ARG(ask->response->remark));
		delay = SECOND_NS;
	}
	if (!p->receiving)
		return;
	if (!p->shown)
		p->shown = next_answer(p);
	if (p->shown) {
		end_receive(p, 0);
		return;
	}
	p->again = (struct mosaic_timer){ .fire = ask_again, .data = p };
	host->timer_start(host, &p->again, delay);
}

static struct pop_request request_of(const struct pop_source *s)
{
	const struct mosaic_popper *p = s->popper;
	return (struct pop_request){
		.group = p->group, .topic = p->topic, .broker = s->broker->name, .sub = p->sub,
		.queue_id = -1, .batch = p->batch, .invisible_ms = p->invisible_ms,
		.hold_ms = s->hold_ms, .is_from_first = p->from == MOSAIC_FROM_FIRST,
		.now_ms = (int64_t)host_wall_ms(p->client->engine.host) + s->clock.ahead_ms,
	};
}

static void fill_pop(struct ask *ask, struct header_writer *w)
{
	struct pop_request r = request_of(ask->data);
	pop_request_put(&r, w);
}

static void ask_one(struct mosaic_popper *p, struct known_broker *b, uint64_t left_ms)
{
	struct pop_source *s = map_get(&p->sources, slice_str(b->name));
	const char *address = broker_address(b, 0); /* a slave pops nothing */
	if (!s) {
		s = mem_alloc(sizeof(*s));
		s->popper = p;
		s->broker = b;
		map_put(&p->sources, slice_str(b->name), s);
	}
	if (ask_waits(&s->ask) || !address)
		return;
	s->hold_ms = left_ms < p->poll_ms ? left_ms : p->poll_ms;
	if (s->hold_ms < HOLD_MIN_MS)
		s->hold_ms = HOLD_MIN_MS;
	s->asked_ns = host_now_ns(p->client->engine.host);
	struct pop_request r = request_of(s);
	s->ask = (struct ask){ .code = REQ_POP_MESSAGE,
			       .fill = fill_pop,
			       .done = answered,
			       .data = s,
			       .room = pop_request_room(&r) };
	engine_ask(&p->client->engine, &s->ask, address,
		   s->hold_ms * MS_NS + GRACE_NS + pop_clock_doubt_ns(&s->clock));
}

static void routed(struct route_wait *wait, struct route *r, int status, const char *why)
{
	struct mosaic_popper *p = wait->data;
	const struct mosaic_host *host = p->client->engine.host;
	uint64_t now = host_now_ns(host);
	if (!p->receiving)
		return;
	if (status != 0) {
		snprintf(p->why, sizeof(p->why), "%s", why);
		p->again = (struct mosaic_timer){ .fire = ask_again, .data = p };
		host->timer_start(host, &p->again, SECOND_NS);
		return;
	}
	for (uint32_t i = 0; i < r->n_reads && p->receiving; i++)
		if (i == 0 || r->reads[i].broker != r->reads[i - 1].broker)
			ask_one(p, r->reads[i].broker,
				now < p->due_ns ? (p->due_ns - now) / MS_NS : 0);
}

static void ask_all(struct mosaic_popper *p)
{
	p->wait = (struct route_wait){ .done = routed, .data = p };
	route_get(&p->client->engine, p->topic, &p->wait);
}

static void begin_receive(struct client_task *task)
{
	struct receiving *x = CONTAINER_OF(task, struct receiving, task);
	struct mosaic_popper *p = x->popper;
	const struct mosaic_host *host = p->client->engine.host;
	if (p->is_stopped || p->receiving) {
		client_task_end(task, p->is_stopped ? MOSAIC_E_CLOSED : MOSAIC_E_INVAL);
		return;
	}
	if (x->is_again && p->shown->until_ns > host_now_ns(host)) {
		list_add_tail(p->answers.next, &p->shown->link);
		p->shown = NULL;
	}
	popped_free(p, p->shown);
	p->shown = next_answer(p);
	p->why[0] = '\0';
	p->receiving = task;
	p->due_ns = host_now_ns(host) + x->timeout_ms * MS_NS;
	if (p->shown) {
		end_receive(p, 0);
		return;
	}
	p->limit = (struct mosaic_timer){ .fire = receive_is_over, .data = p };
	/* A little longer than the brokers hold it back: their last word is worth hearing. */
	host->timer_start(host, &p->limit, x->timeout_ms * MS_NS + SECOND_NS / 10);
	ask_all(p);
}

/* ---- receive, on the caller's thread ---- */

static bool next_record(struct mosaic_slice *rest, struct message *m)
{
	uint32_t len;
	if (rest->len == 0 || record_decode(rest->ptr, rest->len, false, m, &len) != RECORD_MESSAGE)
		return false;
	rest->ptr += len;
	rest->len -= len;
	return true;
}

static int show(struct mosaic_popper *p, const struct popped *a)
{
	struct mosaic_slice rest = a->records;
	struct message m;
	int rc = received_set_init(&p->set, p->batch);
	while (rc == 0 && p->set.count < p->batch && next_record(&rest, &m)) {
		if (!subscription_takes(p->sub, props_find(m.props, PROP_TAGS)))
			continue;
		char *receipt = p->receipts[p->set.count];
		receipt_make(&a->api, &m, receipt);
		rc = received_set_add(&p->set, &m, a->api.broker);
		if (rc == 0)
			p->set.messages[p->set.count - 1].receipt = receipt;
	}
	number_add(&p->client->engine.numbers.pulled, p->set.count);
	return rc;
}

int32_t mosaic_popper_receive(struct mosaic_popper *p, uint32_t timeout_ms,
			      const struct mosaic_received **messages, uint32_t *count)
{
	struct receiving x = { .task = { .begin = begin_receive }, .popper = p,
			       .timeout_ms = timeout_ms, .is_again = p->has_failed };
	*messages = NULL;
	*count = 0;
	if (client_on_thread(p->client) || atomic_exchange(&p->is_received, true))
		return MOSAIC_E_INVAL;
	p->has_failed = false;
	received_set_free(&p->set);
	int rc = client_task_run(p->client, &x.task);
	/* shown changes only in receive and destroy: this thread may read it. */
	if (rc == 0 && p->shown) {
		rc = show(p, p->shown);
		p->has_failed = rc != 0;
	}
	if (p->has_failed)
		received_set_free(&p->set);
	*messages = p->set.messages;
	*count = p->set.count;
	atomic_store(&p->is_received, false);
	return rc;
}

/* ---- create and destroy ---- */

static void canceled(struct ask *ask)
{
	(void)ask;
}

static void begin_stop(struct client_task *task)
{
	struct mosaic_popper *p = task->data;
	struct map_entry *e;
	p->is_stopped = true;
	if (p->receiving)
		end_receive(p, MOSAIC_E_CLOSED);
	for (uint32_t pos = 0; (e = map_next(&p->sources, &pos));) {
		struct pop_source *s = e->value;
		if (ask_waits(&s->ask)) {
			s->ask.done = canceled;
			ask_cancel(&s->ask);
		}
	}
	client_task_end(task, 0);
}

static void stop(struct mosaic_popper *p)
{
	struct client_task task = { .begin = begin_stop, .data = p };
	(void)client_task_run(p->client, &task); /* without a running client it was stopped */
}

static void stop_member(struct client_part *place)
{
	stop(CONTAINER_OF(place, struct mosaic_popper, place));
}

static void destroy_member(struct client_part *place)
{
	struct mosaic_popper *p = CONTAINER_OF(place, struct mosaic_popper, place);
	mosaic_popper_destroy(&p);
}

static int check(const struct mosaic_popper_options *o, struct mosaic_error *error)
{
	if (!o->group || o->group[0] == '\0' ||
	    strnlen(o->group, GROUP_MAX + 1) > GROUP_MAX || !o->topic ||
	    o->topic[0] == '\0' || strnlen(o->topic, TOPIC_MAX + 1) > TOPIC_MAX)
		return err_set(error, MOSAIC_E_INVAL,
			       "the group name must be 1 to %d bytes long and the topic name 1 to "
			       "%d bytes",
			       GROUP_MAX, TOPIC_MAX);
	if (o->batch > BATCH_MAX || o->from > MOSAIC_FROM_FIRST)
		return err_set(error, MOSAIC_E_INVAL,
			       "batch must be 1 to %d, and from must be MOSAIC_FROM_LAST or "
			       "MOSAIC_FROM_FIRST",
			       BATCH_MAX);
	return 0;
}

int32_t mosaic_popper_create(struct mosaic_client *client,
			     const struct mosaic_popper_options *options,
			     struct mosaic_popper **out, struct mosaic_error *error)
{
	struct mosaic_popper_options given, *o = &given;
	int rc = OPTIONS_TAKE(o, options, MOSAIC_POPPER_OPTIONS_LEAST, error);
	if (rc == 0)
		rc = check(o, error);
	if (rc == 0)
		rc = memory_check(error);
	if (rc != 0)
		return rc;
	struct mosaic_popper *p = mem_alloc(sizeof(*p));
	p->client = client;
	p->group = mem_strdup(o->group);
	p->topic = mem_strdup(o->topic);
	p->batch = o->batch != 0 ? o->batch : 16;
	p->invisible_ms = o->invisible_ms != 0 ? o->invisible_ms : 60000;
	p->poll_ms = o->poll_ms != 0 ? o->poll_ms : 15000;
	p->from = o->from;
	p->receipts = mem_alloc(p->batch * sizeof(*p->receipts));
	list_init(&p->answers);
	list_init(&p->place.link);
	p->place.stop = stop_member;
	p->place.destroy = destroy_member;
	rc = subscription_make(o->topic, o->kind, o->expression, &p->sub, error);
	if (rc == 0 && client_add(client, &p->place) != 0)
		rc = err_set(error, MOSAIC_E_CLOSED, "the client is not running");
	if (rc != 0)
		mosaic_popper_destroy(&p);
	else
		*out = p;
	return rc;
}

void mosaic_popper_destroy(struct mosaic_popper **popper)
{
	struct mosaic_popper *p = *popper;
	struct map_entry *e;
	if (!p || client_on_thread(p->client))
		return;
	stop(p);
	client_remove(p->client, &p->place);
	received_set_free(&p->set);
	popped_free(p, p->shown);
	while (!list_empty(&p->answers)) {
		struct popped *a = LIST_ENTRY(p->answers.next, struct popped, link);
		list_remove(&a->link);
		popped_free(p, a);
	}
	for (uint32_t pos = 0; (e = map_next(&p->sources, &pos));)
		free(e->value);
	map_free(&p->sources);
	subscription_free(p->sub);
	free(p->receipts);
	free(p->group);
	free(p->topic);
	free(p);
	*popper = NULL;
}
