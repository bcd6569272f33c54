#include "cluster/namesrv_query.h"
#include "base/num.h"
#include "cluster/registrar_priv.h"
#include "wire/codes.h"
#include "wire/gateway_fields.h"
#include "wire/route.h"
#include <stdlib.h>

#define SETTLED_NS (NAMESRV_SETTLED_MS * MS_NS)
#define APACHE_SETTLED_NS (35 * SECOND_NS) /* Apache RocketMQ's brokers register every 30 s */
#define PATIENCE_NS SECOND_NS /* while there is an alternative; most clients wait for 3 s */
#define UNREACHABLE_NS (10 * SECOND_NS)
#define REPEAT_NS (200 * MS_NS)

static void ask_next(struct namesrv_query *q);

static const struct mosaic_host *host_of(const struct namesrv_query *q)
{
	return q->registrar->tables.host;
}

/* ---- the list of NameServers ---- */

static bool is_foreign(const struct namesrv_query *q)
{
	return q->foreign && q->foreign->addresses;
}

/* Returns an empty slice behind the last foreign NameServer. */
static struct mosaic_slice address_at(const struct namesrv_query *q, uint32_t position)
{
	const char *at = q->foreign->addresses + strspn(q->foreign->addresses, ";");
	for (; position > 0; position--) {
		at += strcspn(at, ";");
		at += strspn(at, ";");
	}
	return slice(at, strcspn(at, ";"));
}

static uint32_t count_servers(const struct namesrv_query *q)
{
	uint32_t n = 0;
	if (!is_foreign(q))
		return q->registrar->n_servers;
	while (address_at(q, n).len > 0)
		n++;
	return n;
}

static struct namesrv_state *state_at(const struct namesrv_query *q, uint32_t position)
{
	return &q->foreign->states[position % ARRAY_LEN(q->foreign->states)];
}

/* If all foreign NameServers have failed, only another attempt can show that one is back. */
static bool is_reachable(const struct namesrv_query *q, uint32_t position)
{
	if (!is_foreign(q))
		return nameserver_is_registered(q->registrar->servers[position]);
	uint64_t now_ns = host_now_ns(host_of(q));
	bool have_all_failed = true;
	for (uint32_t i = 0, n = count_servers(q); i < n; i++)
		have_all_failed &= now_ns < state_at(q, i)->retry_ns;
	return have_all_failed || now_ns >= state_at(q, position)->retry_ns;
}

static bool has_next(const struct namesrv_query *q)
{
	for (uint32_t i = q->n_visited, n = count_servers(q); i < n; i++)
		if (is_reachable(q, (q->first + i) % n))
			return true;
	return false;
}

/* ---- the result ---- */

/* A young NameServer is trusted only in a new cluster: all NameServers have responded, none misses
 * a broker from before its start, and this broker is not clearly older. A new connection to a
 * foreign NameServer indicates no restart, because those connections are opened on demand. */
static bool is_provisional(const struct namesrv_query *q)
{
	const struct namesrv_result *r = &q->best;
	if (r->outcome == NAMESRV_UNREACHABLE || r->age_ns >= SETTLED_NS ||
	    (is_foreign(q) && r->uptime_ms < 0))
		return false;
	return q->n_responses < count_servers(q) || q->awaits_brokers ||
	       host_now_ns(host_of(q)) - q->registrar->started_ns >= r->age_ns + SECOND_NS;
}

static void begin_round(struct mosaic_timer *timer)
{
	namesrv_query_start(timer->data);
}

static void finish(struct namesrv_query *q)
{
	struct namesrv_result result = q->best;
	result.is_provisional = is_provisional(q);
	q->best.value = NULL;
	if (q->must_repeat && q->must_repeat(q, &result)) {
		q->timer.fire = begin_round;
		host_of(q)->timer_start(host_of(q), &q->timer, REPEAT_NS);
	} else {
		namesrv_query_cancel(q);
		q->done(q, &result);
	}
	json_decref(result.value);
}

static size_t count_brokers(const struct namesrv_result *r)
{
	return json_array_size(json_object_get(r->value, "queueDatas")) +
	       json_object_size(json_object_get(r->value, "brokerAddrTable"));
}

static bool is_better(const struct namesrv_result *a, const struct namesrv_result *b)
{
	if (a->outcome != b->outcome)
		return a->outcome > b->outcome;
	if (count_brokers(a) != count_brokers(b))
		return count_brokers(a) > count_brokers(b);
	return a->age_ns > b->age_ns;
}

/* `h` is NULL if the NameServer has not responded. `up_ns` is the time since which it has been
 * connected. */
static void take_response(struct namesrv_query *q, const struct header *h, uint64_t up_ns)
{
	json_t *value = h && h->code == RES_SUCCESS ? json_read(q->question.call.body, NULL) : NULL;
	host_of(q)->timer_stop(host_of(q), &q->timer);
	if (!value && !(h && h->code == RES_TOPIC_NOT_EXIST)) {
		ask_next(q);
		return;
	}
	int64_t ms = json_get_i64(value, ROUTE_UPTIME_MS, -1);
	(void)header_i64(h, ROUTE_UPTIME_MS, &ms);
	bool awaits_brokers = json_get_bool(value, ROUTE_AWAITS_BROKERS,
					    header_bool(h, ROUTE_AWAITS_BROKERS, false));
	json_object_del(value, ROUTE_UPTIME_MS); /* callers compare successive values */
	struct namesrv_result r = { .outcome = value ? NAMESRV_FOUND : NAMESRV_MISSING,
				    .value = value,
				    .uptime_ms = ms,
				    .age_ns = ms < 0 ? host_now_ns(host_of(q)) - up_ns
						     : (uint64_t)num_min(ms, INT32_MAX) * MS_NS };
	bool is_final =
		value && !awaits_brokers && r.age_ns >= (ms < 0 ? APACHE_SETTLED_NS : SETTLED_NS);
	q->n_responses++;
	q->awaits_brokers |= awaits_brokers;
	if (is_final || is_better(&r, &q->best)) {
		value = q->best.value;
		q->best = r;
	}
	json_decref(value);
	if (is_final)
		finish(q);
	else
		ask_next(q);
}

/* ---- one NameServer ---- */

static void put_fields(struct question *question, struct call_writer *cw)
{
	const struct namesrv_query *q = question->data;
	if (q->topic.len > 0)
		header_put(&cw->w, "topic", q->topic);
	else
		header_put_bool(&cw->w, "mosaicDown", true);
	header_put_bool(&cw->w, q->awaits_master ? "acceptStandardJsonOnly" : FIELD_PLACEMENT,
			true);
}

static void foreign_responded(struct question *question, enum question_outcome outcome)
{
	struct namesrv_query *q = question->data;
	struct namesrv_state *s = state_at(q, q->position);
	const struct peer *peer = dialer_peek(question->dialer, q->address);
	uint64_t now_ns = host_now_ns(host_of(q));
	if (outcome != QUESTION_ANSWERED)
		*s = (struct namesrv_state){ .retry_ns = now_ns + UNREACHABLE_NS };
	else if (s->up_ns == 0 || (peer && peer->remade_ns > s->up_ns))
		*s = (struct namesrv_state){ .up_ns = now_ns };
	take_response(q, outcome == QUESTION_ANSWERED ? question->call.response : NULL, s->up_ns);
}

static void ask_foreign(struct namesrv_query *q)
{
	free(q->address);
	q->question.address = q->address = slice_dup(address_at(q, q->position));
	q->question.dialer = q->foreign->dialer;
	q->question.done = foreign_responded;
	question_ask(&q->question, q->timeout_ns);
}

static void own_responded(struct call *call)
{
	struct namesrv_query *q = call->data;
	const struct registrar *r = q->registrar;
	/* A reload may have shortened the list. */
	bool has_response = call->status == 0 && q->position < r->n_servers;
	if (q->is_running)
		take_response(q, has_response ? call->response : NULL,
			      has_response ? r->servers[q->position]->up_ns : 0);
}

/* Cancels the call, because a timeout would also force a new registration. */
static void lose_patience(struct mosaic_timer *timer)
{
	struct namesrv_query *q = timer->data;
	if (q->n_responses > 0 || has_next(q))
		call_cancel(&q->question.call);
}

static void ask_own(struct namesrv_query *q)
{
	struct question *question = &q->question;
	struct peer *peer = q->registrar->servers[q->position]->peer;
	struct call_writer cw;
	if (!call_begin(&cw, peer, question->code, false, question->room, 0)) {
		ask_next(q);
		return;
	}
	put_fields(question, &cw);
	question->call = (struct call){ .done = own_responded, .data = q };
	call_end(&cw, slice(NULL, 0), &question->call, q->timeout_ns);
	q->timer.fire = lose_patience;
	if (q->timeout_ns > PATIENCE_NS)
		host_of(q)->timer_start(host_of(q), &q->timer, PATIENCE_NS);
}

/* ---- the query ---- */

static void ask_next(struct namesrv_query *q)
{
	for (uint32_t n = count_servers(q); q->n_visited < n;) {
		q->position = (q->first + q->n_visited++) % n;
		if (!is_reachable(q, q->position))
			continue;
		if (is_foreign(q))
			ask_foreign(q);
		else
			ask_own(q);
		return;
	}
	finish(q);
}

void namesrv_query_start(struct namesrv_query *q)
{
	q->is_running = true;
	q->best = (struct namesrv_result){ .uptime_ms = -1 };
	q->n_visited = q->n_responses = 0;
	q->awaits_brokers = false;
	q->timer.data = q;
	q->question = (struct question){
		.code = q->topic.len > 0 ? REQ_GET_ROUTEINFO_BY_TOPIC : REQ_GET_BROKER_CLUSTER_INFO,
		.room = CALL_ROOM + (uint32_t)HEADER_FIELD_ROOM(0, q->topic.len),
		.put_fields = put_fields,
		.data = q
	};
	ask_next(q);
}

void namesrv_query_cancel(struct namesrv_query *q)
{
	if (!q->is_running)
		return;
	q->is_running = false;
	host_of(q)->timer_stop(host_of(q), &q->timer);
	question_cancel(&q->question);
	json_decref(q->best.value);
	free(q->address);
	q->address = NULL;
}
