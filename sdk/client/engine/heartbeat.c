/*
 * Heartbeats: who we are and which groups live here (HeartbeatData, 5.3.3). Masters always, slaves
 * too while there are consumers, as Java's clients do. What an answer says does not matter: who
 * lost us closes the connection, and the next one begins with a heartbeat. A broker that cannot be
 * reached is tried again soon: until it hears of us, other members share our queues out.
 *
 * Access control denies a whole heartbeat for one of its consumer groups. The groups then send one
 * each, so that the others can join.
 */
#include "engine/engine.h"
#include "base/mem.h"
#include "engine/heartbeat_round.h"
#include "wire/codes.h"
#include "wire/json.h"
#include <stdlib.h>

#define FORGET_REFRESHES 5   /* a broker that was in no route for so long is left alone */
#define MISSING_NS SECOND_NS /* between two tries to reach a broker that is away */
#define NO_GROUPS "{\"clientID\":\"probe\",\"consumerDataSet\":[],\"producerDataSet\":[]}"
#define BEAT_TIMEOUT_NS (3 * SECOND_NS)

static void write_producers(struct engine *e, struct json_writer *w)
{
	jw_key(w, "producerDataSet");
	jw_array(w);
	LIST_FOR(it, &e->producers) {
		jw_object(w);
		jw_put_cstr(w, "groupName", LIST_ENTRY(it, struct beat_producer, link)->name);
		jw_object_end(w);
	}
	jw_array_end(w);
}

static void write_consumers(struct engine *e, const struct beat_consumer *only,
			    struct json_writer *w)
{
	jw_key(w, "consumerDataSet");
	jw_array(w);
	LIST_FOR(it, &e->consumers) {
		struct beat_consumer *g = LIST_ENTRY(it, struct beat_consumer, link);
		if (only && g != only)
			continue;
		jw_object(w);
		jw_put_cstr(w, "consumeFromWhere", g->from);
		jw_put_cstr(w, "consumeType", g->type);
		jw_put_cstr(w, "groupName", g->name);
		jw_put_cstr(w, "messageModel", g->model);
		jw_key(w, "subscriptionDataSet");
		jw_array(w);
		g->subscriptions(g, w);
		jw_array_end(w);
		jw_put_bool(w, "unitMode", false);
		jw_object_end(w);
	}
	jw_array_end(w);
}

/* Lists all producer groups, and the consumer group `only`, or all of them if that is NULL. */
static void write_body(struct engine *e, const struct beat_consumer *only, struct buf *out)
{
	struct json_writer w;
	jw_init(&w, out);
	jw_object(&w);
	jw_put_cstr(&w, "clientID", e->client_id);
	write_consumers(e, only, &w);
	jw_put_i64(&w, "heartbeatFingerprint", 0);
	write_producers(e, &w);
	jw_put_bool(&w, "withoutSub", false);
	jw_object_end(&w);
}

static bool has_groups(const struct engine *e)
{
	return !list_empty(&e->producers) || !list_empty(&e->consumers);
}

void heartbeat_lost(struct engine *e)
{
	if (!e->is_closing && e->missing.due_ns == 0)
		e->host->timer_start(e->host, &e->missing, MISSING_NS);
}

struct beat {
	struct ask ask;
	struct heartbeat_round *round; /* may be NULL */
	struct list link;              /* in the round */
	uint8_t body[];
};

static void beaten(struct ask *a)
{
	if (a->status != 0)
		heartbeat_lost(a->engine);
	free(a->data);
}

static struct beat *beat_create(struct engine *e, const struct buf *body,
				void (*done)(struct ask *a))
{
	struct beat *b = mem_alloc(sizeof(*b) + body->len);
	memcpy(b->body, body->data, body->len);
	b->ask = (struct ask){
		.code = REQ_HEART_BEAT, .body = slice(b->body, body->len), .done = done, .data = b
	};
	number_add(&e->numbers.heartbeats, 1);
	return b;
}

static void beat(struct engine *e, const char *address, const struct buf *body,
		 void (*done)(struct ask *a))
{
	engine_ask(e, &beat_create(e, body, done)->ask, address, BEAT_TIMEOUT_NS);
}

static void split_if_denied(struct ask *a)
{
	struct engine *e = a->engine;
	bool has_several = e->consumers.next != e->consumers.prev;
	if (a->status == 0 && a->response->code == RES_NO_PERMISSION && has_several) {
		LIST_FOR(it, &e->consumers) {
			struct buf body = BUF_INIT;
			write_body(e, LIST_ENTRY(it, struct beat_consumer, link), &body);
			beat(e, a->address, &body, beaten);
			buf_free(&body);
		}
	}
	beaten(a);
}

/* While no NameServer says anything, brokers stay as they were. */
static bool is_forgotten(const struct engine *e, const struct known_broker *b)
{
	return e->routed_ns > b->seen_ns + FORGET_REFRESHES * e->refresh_ns;
}

/* To all, or to those that we have no connection to. */
static void beat_all(struct engine *e, bool is_missing)
{
	struct buf body = BUF_INIT;
	struct map_entry *m;
	if (!has_groups(e) || e->is_closing)
		return;
	write_body(e, NULL, &body);
	for (uint32_t pos = 0; (m = map_next(&e->brokers, &pos));) {
		struct known_broker *b = m->value;
		for (uint32_t i = 0; i < b->n_addresses && !is_forgotten(e, b); i++) {
			const char *address = b->addresses[i].text;
			if (b->addresses[i].id != 0 && list_empty(&e->consumers))
				continue;
			if (!is_missing || !dialer_peek(&e->dialer, address))
				beat(e, address, &body, split_if_denied);
		}
	}
	buf_free(&body);
}

void engine_beat(struct engine *e)
{
	beat_all(e, false);
}

void heartbeat_missing(struct mosaic_timer *timer)
{
	beat_all(timer->data, true);
}

/* A group member has one connection, so a heartbeat on another one lists no groups. Returns NULL
 * unless the connection is open. */
static struct beat *beat_create_on(struct engine *e, uint32_t connection, const char *address,
				   void (*done)(struct ask *a))
{
	struct buf body = BUF_INIT;
	if (!dialer_peek(connection == 0 ? &e->dialer : &e->extra_dialers[connection - 1], address))
		return NULL;
	if (connection == 0)
		write_body(e, NULL, &body);
	else
		buf_append_slice(&body, slice_str(NO_GROUPS));
	struct beat *b = beat_create(e, &body, done);
	b->ask.connection = connection;
	buf_free(&body);
	return b;
}

/* Otherwise one-way messages could vanish in a socket that a firewall has forgotten. */
static void beat_extra_sockets(struct engine *e)
{
	struct map_entry *m;
	for (uint32_t pos = 0; (m = map_next(&e->brokers, &pos));) {
		const struct known_broker *broker = m->value;
		const char *address = broker->addresses[0].text; /* the master is first */
		for (uint32_t i = 1; broker->n_addresses > 0 && i <= e->n_extra_dialers; i++) {
			struct beat *b = beat_create_on(e, i, address, beaten);
			if (b)
				engine_ask(e, &b->ask, address, e->heartbeat_ns);
		}
	}
}

void heartbeat_tick(struct mosaic_timer *timer)
{
	struct engine *e = timer->data;
	engine_beat(e);
	if (e->is_shared)
		beat_extra_sockets(e);
	e->host->timer_start(e->host, &e->beat, e->heartbeat_ns);
}

void heartbeat_greet(struct engine *e, struct peer *peer)
{
	struct buf body = BUF_INIT;
	struct call_writer cw;
	if (peer->is_greeted || !has_groups(e))
		return;
	peer->is_greeted = true;
	write_body(e, NULL, &body);
	if (call_begin(&cw, peer, REQ_HEART_BEAT, false, HEADER_ROOM, (uint32_t)body.len)) {
		call_end_oneway(&cw, buf_slice(&body)); /* nobody waits for its answer */
		number_add(&e->numbers.heartbeats, 1);
	}
	buf_free(&body);
}

static void round_advance(struct engine *e, struct heartbeat_round *round)
{
	if (--round->n_pending > 0)
		return;
	e->host->timer_stop(e->host, &round->deadline);
	round->done(round);
}

static void round_beaten(struct ask *a)
{
	struct engine *e = a->engine;
	struct beat *b = a->data;
	struct heartbeat_round *round = b->round;
	list_remove(&b->link);
	beaten(a);
	round_advance(e, round);
}

/* A request that timed out would close its connection, and discard the output. */
static void round_cancel(struct mosaic_timer *timer)
{
	struct heartbeat_round *round = CONTAINER_OF(timer, struct heartbeat_round, deadline);
	struct engine *e = timer->data;
	round->n_pending++;
	LIST_FOR_SAFE(it, &round->beats)
		ask_cancel(&LIST_ENTRY(it, struct beat, link)->ask);
	round_advance(e, round);
}

void heartbeat_round_start(struct engine *e, struct heartbeat_round *round, uint64_t timeout_ns)
{
	struct map_entry *m;
	list_init(&round->beats);
	round->n_pending = 1;
	round->deadline = (struct mosaic_timer){ .fire = round_cancel, .data = e };
	e->host->timer_start(e->host, &round->deadline, timeout_ns);
	for (uint32_t pos = 0; (m = map_next(round->addresses, &pos));) {
		struct beat *b = beat_create_on(e, round->connection, m->value, round_beaten);
		if (!b)
			continue;
		b->round = round;
		list_add_tail(&round->beats, &b->link);
		round->n_pending++;
		engine_ask(e, &b->ask, m->value, timeout_ns + BEAT_TIMEOUT_NS);
	}
	round_advance(e, round);
}

static void leave(struct engine *e, const char *producer, const char *consumer)
{
	const char *field = producer ? "producerGroup" : "consumerGroup";
	const char *group = producer ? producer : consumer;
	struct map_entry *m;
	for (uint32_t pos = 0; (m = map_next(&e->brokers, &pos));) {
		struct known_broker *b = m->value;
		for (uint32_t i = 0; i < b->n_addresses; i++)
			if (dialer_peek(&e->dialer, b->addresses[i].text))
				engine_tell(e, b->addresses[i].text, REQ_UNREGISTER_CLIENT,
					    slice(NULL, 0), "clientID", e->client_id, field, group,
					    NULL);
	}
}

void producer_group_join(struct engine *e, struct beat_producer *group)
{
	list_add_tail(&e->producers, &group->link);
	engine_beat(e);
}

void consumer_group_join(struct engine *e, struct beat_consumer *group)
{
	list_add_tail(&e->consumers, &group->link);
	engine_beat(e);
}

void producer_group_leave(struct engine *e, struct beat_producer *group)
{
	list_remove(&group->link);
	LIST_FOR(it, &e->producers) /* two producers may share a group */
		if (strcmp(LIST_ENTRY(it, struct beat_producer, link)->name, group->name) == 0)
			return;
	leave(e, group->name, NULL);
}

void consumer_group_leave(struct engine *e, struct beat_consumer *group)
{
	list_remove(&group->link);
	leave(e, NULL, group->name);
}
