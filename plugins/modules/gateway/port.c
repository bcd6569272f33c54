/*
 * The lifecycle of a port and its clients, and the port's two recurring activities.
 *
 * The *flush* runs in the event-loop iteration after something has happened. The flush reads the
 * output of local links, runs the jobs that are ready, and completes the calls that have finished.
 * The *tick* runs once per second while the port has clients. The tick starts renewals and
 * heartbeats, checks masters and routes for changes, and expires cache entries.
 */
#include "base/mem.h"
#include "gateway/calls.h"
#include "gateway/check.h"
#include "gateway/lookup.h"
#include "gateway/resubscribe.h"
#include "gateway/rights.h"
#include <stdio.h>
#include <stdlib.h>

#define CLIENTS_MAX 200000 /* as many as a listener has connections */
#define CLIENT_ID_BYTES_MAX 255
#define FLUSH_ROUNDS 4 /* an access check, a request and a completion fit into one flush */
#define TICK_NS SECOND_NS
#define LINK_TIMEOUT_NS (1500 * MS_NS) /* leaves a call time to try another master */
#define RENEWAL_PAUSE_NS (5 * MS_NS)

/* ---- the tick ---- */

static void start_tick(struct mosaic_gateway_port *port, uint64_t delay_ns)
{
	port->is_ticking = true;
	port->host->timer_start(port->host, &port->tick, delay_ns);
}

static void announce_all(struct mosaic_gateway_port *port, uint64_t now_ns)
{
	LIST_FOR (it, &port->clients)
		LIST_FOR (at, &LIST_ENTRY(it, struct mosaic_gateway_client, link)->sessions)
			memberships_announce(LIST_ENTRY(at, struct session, link), now_ns);
}

static void recheck_silent_clients(struct mosaic_gateway_port *port)
{
	LIST_FOR_SAFE (it, &port->silent_clients) {
		list_remove(it);
		list_add_tail(&port->closed_clients, it);
		port_wake(port);
	}
}

static void on_tick(struct mosaic_timer *timer)
{
	struct mosaic_gateway_port *port =
		OBJECT_OF(timer->data, mosaic_gateway_port, GATEWAY_PORT_MAGIC);
	uint64_t now_ns = host_now_ns(port->host);
	port->is_ticking = false;
	if (settle_renew_due(port, now_ns)) {
		start_tick(port, RENEWAL_PAUSE_NS);
		return;
	}
	if (port->is_attached)
		port->entry.api.max_body = port->broker.limits->max_message_bytes;
	LIST_FOR_SAFE (it, &port->links) {
		struct gw_link *link = LIST_ENTRY(it, struct gw_link, in_port);
		if (link->ops->tick)
			link->ops->tick(link, now_ns);
	}
	if (port->is_attached && port->status.n_clients > 0) {
		lookups_check_masters(port, now_ns);
		receives_check_routes(port, now_ns);
	}
	announce_all(port, now_ns);
	recheck_silent_clients(port);
	suspects_expire(port, now_ns);
	if (lookups_expire(port, now_ns) + port->status.n_clients + map_count(&port->suspects) > 0)
		start_tick(port, TICK_NS);
}

/* ---- clients ---- */

/* `conn_info` is NULL if nothing is known about the connection. */
static int32_t client_open_described(struct mosaic_gateway_port *port,
				     const struct mosaic_gateway_client_info *info,
				     const struct mosaic_conn_info *conn_info,
				     struct mosaic_gateway_client **out)
{
	OBJECT_CHECK(port, mosaic_gateway_port, GATEWAY_PORT_MAGIC);
	if (info->id.len == 0 || info->id.len > CLIENT_ID_BYTES_MAX ||
	    memchr(info->id.ptr, 0, info->id.len) || !info->address)
		return MOSAIC_E_INVAL;
	if (port->status.n_clients >= CLIENTS_MAX || port->closing || port->is_closed)
		return MOSAIC_E_LIMIT;
	struct mosaic_gateway_client *c = mem_alloc(sizeof(*c));
	c->magic = GATEWAY_CLIENT_MAGIC;
	c->port = port;
	c->id = slice_dup(info->id);
	c->language = language_of_name(info->language);
	c->address = *info->address;
	if (c->address.ip_len != 16)
		c->address.ip_len = 4; /* a record can hold no other kind of address */
	c->user = info->user;
	c->has_one_user = MOSAIC_HAS(struct mosaic_gateway_client_info, info, login_name) &&
			  info->login_name.len > 0;
	c->n_receives = (uint32_t)port->host->random(port->host);
	if (info->events)
		memcpy(&c->events, info->events,
		       info->events->struct_size < sizeof(c->events) ? info->events->struct_size
								     : sizeof(c->events));
	c->has_conn_info = conn_info != NULL;
	c->conn_info.struct_size = sizeof(c->conn_info);
	if (conn_info)
		c->conn_info = *conn_info;
	c->is_restricted = port->endpoint_brokers && (c->conn_info.flags & MOSAIC_CONN_HTTP2);
	list_init(&c->sessions);
	list_init(&c->jobs);
	list_add_tail(&port->clients, &c->link);
	port->status.n_clients++;
	if (!port->is_ticking)
		start_tick(port, TICK_NS);
	*out = c;
	return 0;
}

static int32_t client_open(struct mosaic_gateway_port *port,
			   const struct mosaic_gateway_client_info *info,
			   struct mosaic_gateway_client **out)
{
	OBJECT_CHECK(port, mosaic_gateway_port, GATEWAY_PORT_MAGIC);
	const struct mosaic_transport_ops *ops = port->entry.api.transport_ops;
	struct mosaic_conn_info conn_info = { .struct_size = sizeof(conn_info) };
	if (!info->conn || !ops->conn_info)
		return client_open_described(port, info, NULL, out);
	ops->conn_info(info->conn, &conn_info);
	return client_open_described(port, info, &conn_info, out);
}

static void end_work(struct mosaic_gateway_client *c)
{
	LIST_FOR (it, &c->jobs) {
		struct gw_job *job = LIST_ENTRY(it, struct gw_job, in_client);
		if (!job->is_finished && job->kind->abandoned)
			job->kind->abandoned(job);
	}
	LIST_FOR (it, &c->sessions)
		settle_end_leases(LIST_ENTRY(it, struct session, link));
}

static void client_close(struct mosaic_gateway_client *c, int32_t give_back)
{
	OBJECT_CHECK(c, mosaic_gateway_client, GATEWAY_CLIENT_MAGIC);
	if (c->is_closed)
		return;
	c->is_closed = true;
	c->gives_back = give_back != 0;
	c->is_silent = give_back == MOSAIC_CLIENT_SILENT && !c->port->is_stopping;
	c->events = (struct mosaic_gateway_client_events){ 0 };
	end_work(c);
	list_remove(&c->link);
	list_add_tail(&c->port->closed_clients, &c->link);
	port_wake(c->port);
}

static void session_free(struct session *s)
{
	ASSERT(list_empty(&s->leases));
	EACH_VALUE(&s->links, struct gw_link, link)
		link_end(link, "the gateway's client has disconnected");
	map_free(&s->links);
	memberships_free(s);
	resubscribe_free(s);
	free(s);
}

static bool is_in_use(const struct mosaic_gateway_client *c)
{
	for (const struct list *it = c->sessions.next; it != &c->sessions; it = it->next)
		if (!list_empty(&LIST_ENTRY((uintptr_t)it, struct session, link)->leases))
			return true;
	return !list_empty(&c->jobs);
}

static void client_free(struct mosaic_gateway_client *c)
{
	LIST_FOR_SAFE (it, &c->sessions)
		session_free(LIST_ENTRY(it, struct session, link));
	if (c->check_link)
		link_end(c->check_link, "the gateway's client has disconnected");
	list_remove(&c->link);
	c->port->status.n_clients--;
	c->magic = 0;
	map_free(&c->key_lines);
	free(c->plain_group);
	free(c->id);
	free(c);
}

static void burst_end(struct mosaic_gateway_client *client)
{
	struct mosaic_gateway_port *port = client->port;
	const char *own = port->is_attached ? port->broker.tables.self->name : NULL;
	LIST_FOR (it, &client->sessions) {
		struct gw_link *link =
			own ? map_get(&LIST_ENTRY(it, struct session, link)->links, slice_str(own))
			    : NULL;
		if (link && !link->address)
			link_local_burst_end(link);
	}
}

/* ---- the flush ---- */

/* Calls `each` for the present members of the list, which must remove the member from its list. */
static void drain(struct list *list, void (*each)(struct list *node))
{
	struct list present;
	if (list_empty(list))
		return;
	list_add_tail(list, &present);
	list_remove(list);
	while (!list_empty(&present))
		each(present.next);
}

static void flush_link(struct list *node)
{
	struct gw_link *link = LIST_ENTRY(node, struct gw_link, busy);
	link->ops->flush(link);
}

static void run_job(struct list *node)
{
	job_run(LIST_ENTRY(node, struct gw_job, queue));
}

static void complete_job(struct list *node)
{
	job_complete(LIST_ENTRY(node, struct gw_job, queue));
}

static bool has_work(const struct mosaic_gateway_port *port)
{
	return !list_empty(&port->busy_links) || !list_empty(&port->runnable) ||
	       !list_empty(&port->finished);
}

/* Silent clients can wait for hours, so only the tick makes the flush look at them again. */
static void free_closed_clients(struct mosaic_gateway_port *port)
{
	LIST_FOR_SAFE (it, &port->closed_clients) {
		struct mosaic_gateway_client *c =
			LIST_ENTRY(it, struct mosaic_gateway_client, link);
		if (!is_in_use(c)) {
			client_free(c);
		} else if (list_empty(&c->jobs)) {
			list_remove(it);
			list_add_tail(&port->silent_clients, it);
		}
	}
}

static void on_flush(struct mosaic_req *req)
{
	struct mosaic_gateway_port *port =
		OBJECT_OF(req->data, mosaic_gateway_port, GATEWAY_PORT_MAGIC);
	for (uint32_t round = 0; round < FLUSH_ROUNDS && has_work(port); round++) {
		drain(&port->busy_links, flush_link);
		drain(&port->runnable, run_job);
		drain(&port->finished, complete_job);
	}
	free_closed_clients(port);
	port->decompressed_since_flush = 0;
	port->is_flush_posted = false;
	if (has_work(port)) {
		port_wake(port);
	} else if (port->closing && port->status.n_clients == 0) {
		struct mosaic_req *closing = port->closing;
		port->closing = NULL;
		port->is_closed = true;
		port->host->timer_stop(port->host, &port->tick);
		closing->done(closing);
	}
}

/* ---- changed access rules ---- */

static bool consumes_without_right(const struct session *s)
{
	LIST_FOR (it, &s->client->jobs) {
		const struct gw_job *job = LIST_ENTRY(it, struct gw_job, in_client);
		if (job->session == s && !job->is_finished && job->group.len > 0 &&
		    !session_may_consume(s, job->topic, job->group))
			return true;
	}
	return false;
}

/* A master forgets the memberships and long polls of a link that ends. The jobs then run again, and
 * those without the right fail. The broker itself applies the rules to local links. */
static void apply_rules_to(struct session *s)
{
	if (!memberships_apply_rules(s) && session_may_connect(s) && !consumes_without_right(s))
		return;
	s->has_lost_right = true;
	EACH_VALUE(&s->links, struct gw_link, link)
		if (link->address)
			link_end(link, "the client's user has lost a permission");
}

void gateway_port_apply_rules(struct mosaic_gateway_port *port)
{
	struct list *const lists[] = { &port->clients, &port->closed_clients,
				       &port->silent_clients };
	if (!port->is_attached || !port->broker.access)
		return;
	for (size_t i = 0; i < ARRAY_LEN(lists); i++)
		LIST_FOR (it, lists[i])
			LIST_FOR (at, &LIST_ENTRY(it, struct mosaic_gateway_client, link)->sessions)
				apply_rules_to(LIST_ENTRY(at, struct session, link));
}

/* ---- the broker ---- */

void gateway_port_attach(struct mosaic_gateway_port *port, const struct gateway_target *broker)
{
	const struct registrar_config *nodes = registrar_config_of(broker->registrar);
	ASSERT(!port->has_dialer);
	port->is_attached = port->has_dialer = true;
	port->broker = *broker;
	port->entry.api.max_body = broker->limits->max_message_bytes;
	port->listener = (struct peer_listener){ .meter = broker->meter };
	if (broker->access)
		access_front_init(&port->check_front, broker->access, &check_handler);
	dialer_init(&port->dialer, port->host, nodes->transport_ops, nodes->transport, NULL);
	port->dialer.period_ns = JOB_RETRY_NS;
	port->link_pool = (struct link_pool){ .group = broker->links,
					      .ops = nodes->transport_ops,
					      .transport = nodes->transport,
					      .signer = port->dialer.signer,
					      .timeout_ns = LINK_TIMEOUT_NS };
	gateway_port_apply_rules(port); /* they may have changed while no broker was attached */
	job_resume_all(&port->attach_waiters);
}

void gateway_port_detach(struct mosaic_gateway_port *port)
{
	if (!port->is_attached)
		return;
	drain(&port->busy_links, flush_link); /* the broker's last responses */
	while (!list_empty(&port->links))
		link_end(LIST_ENTRY(port->links.next, struct gw_link, in_port),
			 "the gateway's own broker is stopping or changing its role");
	port->is_attached = false;
	lookups_abort(port);
	dialer_close(&port->dialer);
	link_pool_close(&port->link_pool);
}

void gateway_port_release(struct mosaic_gateway_port *port)
{
	ASSERT(!port->is_attached);
	if (port->has_dialer)
		dialer_free(&port->dialer);
	port->has_dialer = false;
	link_pool_free(&port->link_pool);
}

/* ---- the port ---- */

static void listening(struct mosaic_gateway_port *port, const char *bound, const char *advertised)
{
	struct gateway_status *s = &port->status;
	snprintf(s->bound, sizeof(s->bound), "%s", bound ? bound : "");
	snprintf(s->advertised, sizeof(s->advertised), "%s", advertised ? advertised : "");
}

static struct mosaic_broker_api api_of(struct mosaic_gateway_port *port,
				       const struct gateway_port_config *config)
{
	return (struct mosaic_broker_api){
		.struct_size = sizeof(struct mosaic_broker_api),
		.max_body = config->max_body,
		.port = port,
		.transport_ops = config->transport_ops,
		.transport = config->transport,
		.listening = listening,
		.client_open = client_open,
		.client_close = client_close,
		.burst_end = burst_end,
		.cancel = call_cancel_receive,
		.describe_topic = call_describe_topic,
		.describe_group = call_describe_group,
		.join = call_join,
		.publish = call_publish,
		.end_transaction = call_end_transaction,
		.recall = call_recall,
		.receive = call_receive,
		.settle = call_settle,
		.subscribe = call_subscribe,
		.idle_ns = config->idle_ns,
		.authenticate = config->has_access_control ? call_authenticate : NULL,
		.abandon = job_abandon_send,
	};
}

struct mosaic_gateway_port *gateway_port_create(const struct gateway_port_config *config)
{
	struct mosaic_gateway_port *port = mem_alloc(sizeof(*port));
	struct list *const lists[] = { &port->attach_waiters, &port->busy_links,
				       &port->runnable,       &port->finished,
				       &port->closed_clients, &port->clients,
				       &port->links,          &port->spare_jobs,
				       &port->renewals,       &port->receives,
				       &port->silent_clients };
	for (size_t i = 0; i < ARRAY_LEN(lists); i++)
		list_init(lists[i]);
	port->magic = GATEWAY_PORT_MAGIC;
	port->host = config->host;
	port->key = config->key;
	port->proxy_for = port->proxied.addresses = config->proxy_for;
	port->proxied.dialer = &port->dialer;
	port->endpoint_brokers = config->endpoint_brokers;
	port->entry = (struct gateway_port_api){ api_of(port, config), client_open_described };
	port->on_request = events_on_request;
	port->on_link_lost = resubscribe_at;
	port->flush = (struct mosaic_req){ .done = on_flush, .data = port };
	port->tick = (struct mosaic_timer){ .fire = on_tick, .data = port };
	return port;
}

bool gateway_port_reaches_own_master(const struct mosaic_gateway_port *port)
{
	if (!port->is_attached || !port->broker.tables.self->is_slave)
		return false;
	LIST_FOR (it, &port->links) {
		const struct gw_link *link = LIST_ENTRY(it, struct gw_link, in_port);
		if (link->address && link->is_open && !link->has_ended &&
		    strcmp(link->broker, port->broker.tables.self->name) == 0)
			return true;
	}
	return false;
}

void gateway_port_set_other_host(struct mosaic_gateway_port *port, bool has_other_host)
{
	port->entry.api.has_other_host = has_other_host;
}

void gateway_port_stop(struct mosaic_gateway_port *port)
{
	port->is_stopping = true;
	job_resume_all(&port->attach_waiters);
}

void gateway_port_close(struct mosaic_gateway_port *port, struct mosaic_req *req)
{
	gateway_port_stop(port);
	port->closing = req;
	while (!list_empty(&port->clients))
		client_close(LIST_ENTRY(port->clients.next, struct mosaic_gateway_client, link),
			     0);
	recheck_silent_clients(port);
	LIST_FOR (it, &port->closed_clients) {
		struct mosaic_gateway_client *c =
			LIST_ENTRY(it, struct mosaic_gateway_client, link);
		if (!c->is_silent)
			continue;
		c->is_silent = c->gives_back = false; /* it can acknowledge elsewhere */
		end_work(c);
	}
	port_wake(port);
}

void gateway_port_destroy(struct mosaic_gateway_port *port)
{
	if (!port)
		return;
	gateway_port_release(port);
	(void)lookups_expire(port, UINT64_MAX);
	suspects_expire(port, UINT64_MAX);
	map_free(&port->suspects);
	map_free(&port->pools);
	map_free(&port->leases);
	job_free_spares(port);
	buf_free(&port->scratch);
	queue_offer_free(&port->offer);
	buf_free(&port->spare_output);
	port->magic = 0;
	free(port);
}

const struct mosaic_broker_api *gateway_port_api(const struct mosaic_gateway_port *port)
{
	return &port->entry.api;
}

const struct gateway_status *gateway_port_status(const struct mosaic_gateway_port *port)
{
	return &port->status;
}

const char *gateway_outcome_name(uint32_t outcome)
{
	static const char *const names[GATEWAY_OUTCOMES] = {
		"ok", "failed", "canceled", "unauthenticated", "forbidden", "busy", "unavailable",
		"unsupported", "no_topic", "no_group", "bad_topic", "bad_group", "bad_message",
		"bad_property", "bad_filter", "bad_invisible_time", "bad_delivery_time",
		"bad_handle", "bad_lite_topic", "wrong_type", "too_large", "lite_topic_quota",
		"subscription_quota", "flush_timeout", "replica_timeout", "no_replica",
	};
	return names[outcome];
}
