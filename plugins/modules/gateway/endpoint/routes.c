/*
 * GET_ROUTEINFO_BY_TOPIC. Each request asks a NameServer, or joins a query that is running. The
 * response keeps the queues, and gives the endpoint's address for every master, with the group's
 * own port if it has one.
 *
 * Failure modes: without a NameServer, the last route is served. A group without a master keeps
 * its queues for as long as it is served (groups.c).
 */
#include "base/mem.h"
#include "endpoint/state.h"
#include "wire/codes.h"
#include "wire/gateway_fields.h"
#include "wire/stock_clients.h"
#include <stdio.h>
#include <stdlib.h>

#define ROUTES_MAX 65536
#define TOPIC_BYTES_MAX 512 /* more than any retry topic has */
#define UNUSED_NS (600 * SECOND_NS)
#define SWEEP_NS (60 * SECOND_NS)
#define DEPARTED_NS (15 * SECOND_NS) /* a NameServer reports the queues of a group this long */
#define MISSING_NS SECOND_NS         /* a topic counts as missing for this long */

/* The queries share a connection with the broker's registrations, so their output stays below the
 * size at which a transport stops reading. */
static const struct share_limit query_limit = { 512, UINT32_MAX, "route queries of the endpoint" };

struct ep_route {
	struct client_endpoint *endpoint;
	struct namesrv_query query;
	bool has_awaited_masters; /* during the running query */
	struct peer *asker; /* a reference to the client that has caused the running query */
	bool is_attributed;
	char *topic;
	json_t *reported; /* the NameServer's last route; may be NULL */
	/* Broker name -> { "queues": an element of queueDatas, "broker": one of brokerDatas }. */
	json_t *groups;
	bool has_failed; /* the last query */
	uint64_t used_ns;
	uint64_t answered_ns; /* when the last query ended; 0 before the first */
	/* Broker name -> when the route last listed it, in ns, or null: see note_departed(). */
	json_t *listed;
	bool is_searched;     /* so it stays cached even if the topic does not exist */
	struct list clients;  /* struct ep_client: their next request needs this route */
	struct list waiting; /* struct ep_waiting */
};

static struct ep_group *group_named(const struct client_endpoint *e, const char *name)
{
	return map_get(&e->groups, slice_str(name));
}

/* ---- responding ---- */

static void advertised_address(const struct client_endpoint *e, const char *group, char *out,
			       size_t size)
{
	const char *given = e->config->advertise, *host = given ? given : e->own_address;
	const char *colon = strrchr(host, ':');
	bool has_port = colon && !strchr(colon, ']');
	uint32_t port = ep_group_port(e, group);
	if (given && has_port && port == 0)
		snprintf(out, size, "%s", given);
	else
		snprintf(out, size, "%.*s:%u", has_port ? (int)(colon - host) : (int)strlen(host),
			 host, port != 0 ? port : e->listener.listener.port);
}

/* A NameServer keeps the groups without a master in every zone. */
static bool is_listed(const struct ep_route *r, const char *name, const struct header *h)
{
	const struct ep_group *g = group_named(r->endpoint, name);
	const json_t *broker = json_object_get(json_object_get(r->groups, name), "broker");
	struct mosaic_slice zone = header_str(h, "__ZONE_NAME");
	return ep_group_is_served(g) &&
	       (zone.len == 0 || !header_bool(h, "__ZONE_MODE", false) ||
		(broker ? slice_eq(zone, json_get_str(broker, "zoneName")) : g->is_absent));
}

static void write_broker(struct json_writer *w, const char *name, const json_t *broker,
			 const struct client_endpoint *e)
{
	char address[HOST_PORT_BYTES + 16];
	advertised_address(e, name, address, sizeof(address));
	jw_object(w);
	jw_key(w, "brokerAddrs");
	jw_object(w);
	jw_key_int(w, BROKER_MASTER_ID);
	jw_cstr(w, address);
	jw_object_end(w);
	jw_put_cstr(w, "brokerName", name);
	jw_put_str(w, "cluster", json_get_str(broker, "cluster"));
	jw_put_bool(w, "enableActingMaster", false);
	jw_put_str(w, "zoneName", json_get_str(broker, "zoneName"));
	jw_object_end(w);
}

static void write_queues(struct json_writer *w, const char *name, const json_t *queues)
{
	static const char *const numbers[] = { "perm", "readQueueNums", "topicSysFlag",
					       "writeQueueNums" };
	jw_object(w);
	jw_put_cstr(w, "brokerName", name);
	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		jw_put_i64(w, numbers[i], json_get_i64(queues, numbers[i], 0));
	jw_object_end(w);
}

/* Writes brokerDatas or queueDatas. Returns the number of elements. */
static uint32_t write_groups(struct json_writer *w, const struct ep_route *r,
			     const struct header *h, bool as_brokers)
{
	uint32_t n = 0;
	jw_key(w, as_brokers ? "brokerDatas" : "queueDatas");
	jw_array(w);
	for (void *it = json_object_iter(r->groups); it;
	     it = json_object_iter_next(r->groups, it)) {
		const char *name = json_object_iter_key(it);
		const json_t *group = json_object_iter_value(it);
		if (!is_listed(r, name, h))
			continue;
		n++;
		if (as_brokers)
			write_broker(w, name, json_object_get(group, "broker"), r->endpoint);
		else
			write_queues(w, name, json_object_get(group, "queues"));
	}
	jw_array_end(w);
	return n;
}

static void respond(void *route, struct request *req)
{
	const struct ep_route *r = route;
	const json_t *mappings = json_object_get(r->reported, "topicQueueMappingByBroker");
	struct buf out = BUF_INIT;
	struct json_writer w;
	jw_init(&w, &out);
	w.quote_int_keys = stock_reads_standard_json(&req->header);
	jw_object(&w);
	uint32_t n_groups = write_groups(&w, r, &req->header, true);
	jw_key(&w, "filterServerTable");
	jw_raw(&w, slice_str("{}"));
	jw_put_str(&w, "orderTopicConf", json_get_str(r->reported, "orderTopicConf"));
	write_groups(&w, r, &req->header, false);
	if (mappings)
		jw_put_json(&w, "topicQueueMappingByBroker", mappings);
	jw_object_end(&w);
	if (n_groups > 0)
		reply_body(&req->ticket, RES_SUCCESS, buf_slice(&out));
	else if (r->has_failed)
		reply_remark(&req->ticket, RES_SYSTEM_ERROR,
			     "no NameServer has given the endpoint a route for the topic: %s",
			     r->topic);
	else
		reply_remark(&req->ticket, RES_TOPIC_NOT_EXIST,
			     "No topic route info in name server for the topic: %s", r->topic);
	buf_free(&out);
}

/* ---- the cache ---- */

static void add_elements(json_t *groups, const json_t *array, const char *member)
{
	for (size_t i = 0; i < json_array_size(array); i++) {
		json_t *element = json_array_get(array, i);
		const char *name = json_string_value(json_object_get(element, "brokerName"));
		if (name && !json_object_get(groups, name) && strcmp(member, "queues") == 0)
			json_object_set_new(groups, name, json_object());
		if (name && json_object_get(groups, name))
			json_object_set(json_object_get(groups, name), member, element);
	}
}

/* A group that left before the first query may have had the topic. */
static void note_departed(struct ep_route *r, bool is_settled)
{
	EACH_VALUE(&r->endpoint->groups, const struct ep_group, g)
		if (g->is_home && g->unlisted_ns > (is_settled ? DEPARTED_NS : 0))
			json_object_set_new(r->listed, g->name, json_null());
}

/* Takes the reference to `reported`, which is NULL if the NameServer does not know the topic. A
 * client would take a group that vanishes briefly for a change of the queues, and rebalance. */
static void update(struct ep_route *r, json_t *reported, bool is_settled)
{
	json_t *groups = json_object();
	add_elements(groups, json_object_get(reported, "queueDatas"), "queues");
	add_elements(groups, json_object_get(reported, ROUTE_ABSENT_QUEUES), "queues");
	add_elements(groups, json_object_get(reported, "brokerDatas"), "broker");
	for (void *it = json_object_iter(r->groups); it;
	     it = json_object_iter_next(r->groups, it)) {
		const char *name = json_object_iter_key(it);
		const struct ep_group *g = group_named(r->endpoint, name);
		if (ep_group_is_served(g) &&
		    (g->is_absent || (!is_settled && !json_object_get(groups, name))))
			json_object_set(groups, name, json_object_iter_value(it));
	}
	if (json_object_size(r->listed) == 0 && reported)
		note_departed(r, is_settled);
	for (void *it = json_object_iter(groups); it; it = json_object_iter_next(groups, it))
		json_object_set_new(r->listed, json_object_iter_key(it),
				    json_integer((json_int_t)r->answered_ns));
	json_decref(r->groups);
	json_decref(r->reported);
	r->groups = groups;
	r->reported = reported;
}

static void free_route(struct ep_route *r)
{
	map_remove(&r->endpoint->routes, slice_str(r->topic));
	json_decref(r->groups);
	json_decref(r->reported);
	json_decref(r->listed);
	free(r->topic);
	free(r);
}

static bool has_unknown_group(const struct client_endpoint *e, const json_t *route)
{
	const json_t *brokers = json_object_get(route, "brokerDatas");
	for (size_t i = 0; i < json_array_size(brokers); i++) {
		const json_t *data = json_array_get(brokers, i);
		const char *name = json_string_value(json_object_get(data, "brokerName"));
		if (name && ep_selects_group(e, name) && !group_named(e, name))
			return true;
	}
	return false;
}

/* A client would place keys by an incomplete route, or create a missing topic again. A cached route
 * completes a provisional one. A group is served only after the query of the masters lists it. */
static bool must_repeat(struct namesrv_query *q, const struct namesrv_result *result)
{
	struct ep_route *r = CONTAINER_OF(q, struct ep_route, query);
	if (result->is_provisional && json_object_size(r->groups) == 0)
		return true;
	if (r->has_awaited_masters || !has_unknown_group(r->endpoint, result->value))
		return false;
	r->has_awaited_masters = true;
	ep_refresh_masters(r->endpoint, 0);
	return true;
}

/* May free the route, so that requests for missing topics do not fill the cache. */
static void on_route(struct namesrv_query *q, const struct namesrv_result *result)
{
	struct ep_route *r = CONTAINER_OF(q, struct ep_route, query);
	peer_share_remove(&r->endpoint->route_queries, r->asker, 0, r->is_attributed);
	peer_unref(r->asker);
	r->answered_ns = host_now_ns(r->endpoint->host);
	r->has_failed = result->outcome == NAMESRV_UNREACHABLE;
	if (!r->has_failed)
		update(r, json_incref(result->value), !result->is_provisional);
	ep_release(r->endpoint, &r->waiting, UINT64_MAX, respond, r);
	LIST_FOR_SAFE (it, &r->clients) {
		struct ep_client *c = LIST_ENTRY(it, struct ep_client, route_link);
		list_remove(it);
		r->endpoint->host->timer_start(r->endpoint->host, &c->resume, 0);
	}
	if ((json_object_size(r->groups) == 0 && !r->is_searched) ||
	    map_count(&r->endpoint->routes) > ROUTES_MAX)
		free_route(r);
}

static struct ep_route *route_of(struct client_endpoint *e, struct mosaic_slice topic)
{
	struct ep_route *r = map_get(&e->routes, topic);
	if (r)
		return r;
	r = mem_alloc(sizeof(*r));
	r->topic = slice_dup(topic);
	r->endpoint = e;
	r->query = (struct namesrv_query){ .topic = slice_str(r->topic),
					   .must_repeat = must_repeat,
					   .done = on_route };
	r->listed = json_object();
	list_init(&r->clients);
	list_init(&r->waiting);
	map_put(&e->routes, topic, r);
	return r;
}

static bool may_be_topic(struct mosaic_slice name)
{
	for (size_t i = 0; i < name.len; i++)
		if (name.ptr[i] < ' ' || name.ptr[i] > '~')
			return false;
	return name.len > 0 && name.len <= TOPIC_BYTES_MAX;
}

/* May free the route. */
static void ask(struct ep_route *r, struct peer *asker)
{
	r->asker = peer_ref(asker);
	r->is_attributed = peer_share_add(&r->endpoint->route_queries, asker, 0, query_limit);
	r->has_awaited_masters = false;
	ep_query_start(r->endpoint, &r->query);
}

static bool add_listed(const struct ep_route *r, struct ep_set *set)
{
	bool has_any = false;
	for (void *it = json_object_iter(r->listed); it;
	     it = json_object_iter_next(r->listed, it)) {
		const struct ep_group *g = group_named(r->endpoint, json_object_iter_key(it));
		const json_t *at_ns = json_object_iter_value(it);
		if (!g || !ep_group_is_counted(g))
			continue;
		uint64_t age_ns = r->answered_ns - (uint64_t)json_integer_value(at_ns);
		if (json_is_null(at_ns) ? g->is_absent : age_ns < EP_OLD_ROUTES_NS) {
			ep_set_add(set, g);
			has_any = true;
		}
	}
	return has_any;
}

static bool is_older(const struct ep_route *r, uint64_t age_ns)
{
	return !r || r->answered_ns == 0 ||
	       host_now_ns(r->endpoint->host) - r->answered_ns >= age_ns;
}

bool ep_routes_search(struct ep_client *c, struct mosaic_slice topic, uint64_t age_ns,
		      struct ep_search *s)
{
	struct client_endpoint *e = c->endpoint;
	if (!may_be_topic(topic))
		return false;
	struct ep_route *r = map_get(&e->routes, topic);
	if (!r || json_object_size(r->groups) == 0)
		age_ns = MISSING_NS;
	if (s->may_wait && is_older(r, age_ns / 2) &&
	    (r ? !r->query.is_running : map_count(&e->routes) < ROUTES_MAX) &&
	    peer_share_admits(&e->route_queries, c->peer, query_limit)) {
		ep_refresh_masters(e, EP_URGENT_NS);
		r = route_of(e, topic);
		r->is_searched = true;
		ask(r, c->peer);
		r = map_get(&e->routes, topic);
	}
	if (!r) {
		s->has_failed = true;
		return false;
	}
	r->used_ns = host_now_ns(e->host);
	if (s->may_wait && r->query.is_running && !e->lacks_namesrv && is_older(r, age_ns)) {
		list_remove(&c->route_link);
		list_add_tail(&r->clients, &c->route_link);
		s->is_pending = true;
		return false;
	}
	if (add_listed(r, &s->groups))
		return true;
	*(r->has_failed || r->answered_ns == 0 ? &s->has_failed : &s->is_missing) = true;
	return false;
}

void ep_routes_on_request(struct client_endpoint *e, struct request *req)
{
	struct mosaic_slice topic = header_str(&req->header, "topic");
	e->n_requests[EP_ROUTE]++;
	if (!may_be_topic(topic)) {
		reply_remark(&req->ticket, RES_TOPIC_NOT_EXIST,
			     "the request field \"topic\" is missing or is not a valid topic name");
		return;
	}
	struct ep_route *r = route_of(e, topic);
	struct peer *peer = req->ticket.peer;
	bool is_cached = json_object_size(r->groups) > 0;
	bool may_ask =
		!r->query.is_running && peer_share_admits(&e->route_queries, peer, query_limit);
	bool has_query = may_ask || r->query.is_running;
	r->used_ns = host_now_ns(e->host);
	struct ep_client *c = ep_client_of(e, peer);
	if (c && !ep_port_group(e, peer) && !slice_is(topic, "TBW102"))
		add_listed(r, &c->used);
	if (is_cached && (r->has_failed || !has_query)) {
		respond(r, req);
	} else if (has_query) {
		may_ask &= ep_wait(e, &r->waiting, req);
	} else {
		e->n_requests[EP_BUSY]++;
		reply_remark(&req->ticket, RES_SYSTEM_BUSY,
			     "too many route requests are waiting in the endpoint: try again");
	}
	if (may_ask)
		ask(r, peer);
	else if (!is_cached && !r->query.is_running)
		free_route(r);
}

void ep_routes_abort(struct client_endpoint *e)
{
	EACH_VALUE(&e->routes, struct ep_route, route)
		ep_query_abort(&route->query);
}

void ep_routes_expire(struct client_endpoint *e, uint64_t now_ns)
{
	if (now_ns - e->routes_swept_ns < SWEEP_NS)
		return;
	e->routes_swept_ns = now_ns;
	EACH_VALUE(&e->routes, struct ep_route, r) {
		uint64_t kept_ns = json_object_size(r->listed) > 0 ? UNUSED_NS : 0;
		if (!r->query.is_running && now_ns - r->used_ns >= kept_ns)
			free_route(r);
	}
	if (map_count(&e->routes) == 0)
		map_free(&e->routes);
}
