/*
 * Asks the brokers of the served groups what their endpoints reach and know. Whether a broker
 * responds also shows what this endpoint reaches. The NameServers are asked only while a broker is
 * unreachable, to find out which side has the fault.
 */
#include "access/known_users.h"
#include "base/mem.h"
#include "endpoint/state.h"
#include "wire/codes.h"
#include <stdio.h>
#include <stdlib.h>

#define SERVERS_MAX 16384
#define PERIOD_NS (900 * MS_NS) /* just below the timer's period */
#define SLOW_PERIOD_NS (5 * SECOND_NS)
#define TIMEOUT_NS (1500 * MS_NS) /* a server delays a refusal for up to 1 s */
#define UNLISTED_KEPT_NS (30 * SECOND_NS)
#define NAMESRV_SILENT_NS (3 * SECOND_NS)

/* ---- reports ---- */

static const struct {
	const char *key; /* in the runtime information */
	size_t offset;
} report_rows[] = {
	{ "mosaicEndpointServes", offsetof(struct ep_report, is_serving) },
	{ "mosaicEndpointHasNameServer", offsetof(struct ep_report, has_namesrv) },
	{ "mosaicEndpointMasters", offsetof(struct ep_report, masters.count) },
	{ "mosaicEndpointMastersBits", offsetof(struct ep_report, masters.bits) },
	{ "mosaicEndpointMastersScope", offsetof(struct ep_report, masters_scope) },
	{ "mosaicEndpointUsers", offsetof(struct ep_report, users) },
	{ "mosaicEndpointUsersScope", offsetof(struct ep_report, users_scope) },
};

static int64_t *member_of(struct ep_report *report, size_t row)
{
	return (int64_t *)(void *)((char *)report + report_rows[row].offset);
}

static int64_t scope_of(const char *text)
{
	return text ? (uint32_t)hash_bytes(text, strlen(text)) | 1 : 0;
}

struct ep_report ep_survey_report(const struct client_endpoint *e)
{
	struct ep_report r = {
		.is_serving = e->is_listening && !e->dismissal.stop && !e->serving.is_closed,
		.has_namesrv = host_now_ns(e->host) - e->masters_known_ns < NAMESRV_SILENT_NS,
	};
	for (uint32_t i = 0; i < e->config->brokers.count; i++)
		r.masters_scope ^= scope_of(e->config->brokers.items[i]);
	if (e->serving.own_group)
		name_digest_add(&r.masters, slice_str(e->serving.own_group->name));
	EACH_VALUE(&e->serving.servers, const struct ep_server, s)
		if (s->is_master && s->contact == EP_RESPONDS)
			name_digest_add(&r.masters, slice_str(s->group->name));
	/* A proxy has its own users, and never gets a copy of the cluster's. */
	if (access_enforces(e->broker.access) && !e->config->proxy_for) {
		r.users = access_known_users(e->broker.access);
		r.users_scope = scope_of(e->broker.tables.self->cluster);
	}
	return r;
}

void ep_survey_describe(const struct client_endpoint *e,
			void (*put)(void *to, const char *name, int64_t value), void *to)
{
	struct ep_report report = e->is_attached ? ep_survey_report(e) : (struct ep_report){ 0 };
	for (size_t i = 0; i < ARRAY_LEN(report_rows); i++)
		put(to, report_rows[i].key, *member_of(&report, i));
}

/* ---- the list of servers ---- */

static void note_server(struct client_endpoint *e, struct mosaic_slice address,
			const struct ep_group *group, bool is_master)
{
	struct map *servers = &e->serving.servers;
	if (address.len == 0 || address.len >= HOST_PORT_BYTES)
		return;
	struct ep_server *s = map_get(servers, address);
	if (!s && map_count(servers) >= SERVERS_MAX)
		return;
	if (!s) {
		s = mem_alloc(sizeof(*s));
		s->endpoint = e;
		snprintf(s->address, sizeof(s->address), "%.*s", SLICE_ARG(address));
		map_put(servers, address, s);
	}
	s->group = group;
	s->is_master = group && (s->is_master || is_master);
	s->listed_ns = host_now_ns(e->host);
}

static void note_replicas(struct client_endpoint *e, const struct ep_group *g, json_t *addresses)
{
	for (void *it = json_object_iter(addresses); it;
	     it = json_object_iter_next(addresses, it)) {
		const char *id = json_object_iter_key(it);
		struct mosaic_slice address = json_get_str(addresses, id);
		bool is_master = strcmp(id, "0") == 0;
		if (!slice_is(address, e->own_address))
			note_server(e, address, g, is_master);
		else if (is_master)
			e->serving.own_group = g;
	}
}

static void note_name_servers(struct client_endpoint *e)
{
	const struct registrar_config *own = registrar_config_of(e->broker.registrar);
	const char *rest = e->config->proxy_for;
	for (uint32_t i = 0; !rest && i < own->n_namesrv; i++)
		note_server(e, slice_str(own->namesrv[i]), NULL, false);
	while (rest && *rest != '\0') {
		size_t len = strcspn(rest, ";");
		note_server(e, slice(rest, len), NULL, false);
		rest += len + (rest[len] == ';');
	}
}

static void cancel(struct ep_server *s)
{
	question_cancel(&s->question);
	s->is_asking = false;
}

/* An isolated endpoint forgets no broker, because its NameServer may be isolated with it. */
void ep_survey_learn(struct client_endpoint *e, const json_t *cluster)
{
	const json_t *table = json_object_get(cluster, "brokerAddrTable");
	struct map_entry *entry;
	e->serving.own_group = NULL;
	EACH_VALUE(&e->serving.servers, struct ep_server, server)
		server->is_master = false;
	EACH_VALUE(&e->groups, const struct ep_group, g) {
		const json_t *data = g->is_foreign ? NULL : json_object_get(table, g->name);
		note_replicas(e, g, json_object_get(data, "brokerAddrs"));
	}
	for (uint32_t pos = 0; (entry = map_next(&e->serving.servers, &pos));) {
		struct ep_server *s = entry->value;
		if (e->serving.fault == EP_ISOLATED ||
		    host_now_ns(e->host) - s->listed_ns < UNLISTED_KEPT_NS)
			continue;
		cancel(s);
		map_remove(&e->serving.servers, entry->key);
		free(s);
	}
	if (!e->serving.has_started) {
		ep_survey_run(e);
		e->serving.surveyed(e);
	}
}

/* ---- asking ---- */

static void put_fields(struct question *q, struct call_writer *cw)
{
	header_put_bool(&cw->w, q->code == REQ_MOSAIC_WHO_AM_I ? "isProbe" : "mosaicOnlyNode",
			true);
}

static void on_response(struct question *q, enum question_outcome outcome)
{
	static const enum ep_contact contacts[] = { [QUESTION_ANSWERED] = EP_RESPONDS,
						    [QUESTION_DOWN] = EP_DOWN,
						    [QUESTION_SILENT] = EP_SILENT };
	struct ep_server *s = q->data;
	enum ep_contact previous = s->contact;
	json_t *body = question_json(q, outcome);
	const json_t *table = json_object_get(body, "table");
	s->is_asking = false;
	s->contact = q->is_rejected ? EP_REJECTS : contacts[outcome];
	for (size_t i = 0; i < ARRAY_LEN(report_rows); i++)
		*member_of(&s->report, i) = json_get_i64(table, report_rows[i].key, 0);
	json_decref(body);
	if (s->contact != previous)
		s->endpoint->serving.surveyed(s->endpoint);
}

/* A server logs each rejection. */
static void ask_if_due(struct ep_server *s, bool is_urgent)
{
	uint64_t now_ns = host_now_ns(s->endpoint->host);
	uint64_t period_ns = is_urgent && s->contact != EP_REJECTS ? PERIOD_NS : SLOW_PERIOD_NS;
	if (s->is_asking || (s->contact != EP_NOT_ASKED && now_ns - s->asked_ns < period_ns))
		return;
	s->is_asking = true;
	s->asked_ns = now_ns;
	s->question = (struct question){
		.dialer = &s->endpoint->dialer,
		.address = s->address,
		.code = s->group ? REQ_GET_BROKER_RUNTIME_INFO : REQ_MOSAIC_WHO_AM_I,
		.room = CALL_ROOM,
		.put_fields = put_fields,
		.done = on_response,
		.data = s
	};
	question_ask(&s->question, TIMEOUT_NS);
}

void ep_survey_run(struct client_endpoint *e)
{
	bool misses_broker = false;
	EACH_VALUE(&e->serving.servers, const struct ep_server, s)
		misses_broker |= s->group && (s->contact == EP_SILENT || s->contact == EP_REJECTS);
	if (misses_broker)
		note_name_servers(e);
	bool is_in_doubt = misses_broker || e->serving.fault != EP_NO_FAULT || e->dismissal.stop ||
			   host_now_ns(e->host) - e->masters_known_ns >= NAMESRV_SILENT_NS;
	EACH_VALUE(&e->serving.servers, struct ep_server, s) {
		if (s->group || misses_broker)
			ask_if_due(s, s->is_master || is_in_doubt);
		else
			s->contact = EP_NOT_ASKED;
	}
}

bool client_endpoint_knows_another(const struct client_endpoint *e)
{
	EACH_VALUE(&e->serving.servers, const struct ep_server, server)
		if (server->report.is_serving)
			return true;
	return false;
}

bool client_endpoint_may_find_another(const struct client_endpoint *e)
{
	EACH_VALUE(&e->serving.servers, const struct ep_server, s)
		if (s->group && (s->is_asking || s->contact != EP_DOWN))
			return true;
	return false;
}

bool ep_survey_is_alone(const struct client_endpoint *e)
{
	EACH_VALUE(&e->serving.servers, const struct ep_server, s)
		if (s->group && s->contact != EP_DOWN)
			return false;
	return !e->config->proxy_for; /* no NameServer lists the other proxies */
}

void ep_survey_abort(struct client_endpoint *e)
{
	EACH_VALUE(&e->serving.servers, struct ep_server, s)
		cancel(s);
}

void ep_survey_free(struct client_endpoint *e)
{
	map_free_values(&e->serving.servers);
}
