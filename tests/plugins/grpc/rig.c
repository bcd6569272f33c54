#include "rig.h"
#include "base/value.h"

#include <stdio.h>
#include <stdlib.h>

extern const struct mosaic_plugin mosaic_plugin_gateway_grpc;

static const struct mosaic_gateway_ops *gateway_ops(void)
{
	return mosaic_plugin_gateway_grpc.ops;
}

static void *zeroed(size_t size)
{
	void *memory = calloc(1, size);
	ASSERT(memory);
	return memory;
}

/* The host is the rig's first member. */
static struct rig *rig_of(const void *host)
{
	return (struct rig *)(uintptr_t)host;
}

static void *counting_alloc(const struct mosaic_host *host, size_t size)
{
	void *memory = rig_of(host)->alloc(host, size);
	rig_of(host)->n_allocations += memory ? 1 : 0;
	return memory;
}

static void counting_free(const struct mosaic_host *host, void *memory)
{
	rig_of(host)->n_allocations -= memory ? 1 : 0;
	free(memory);
}

/* ---- the transport ---- */

static int32_t listen_with(struct mosaic_transport *transport, struct mosaic_listen *listener,
			   const struct mosaic_conn_options *options, struct mosaic_error *error)
{
	struct rig *rig = rig_of(transport);
	(void)error;
	ASSERT(listener->max_frame == 0);
	snprintf(rig->alpn, sizeof(rig->alpn), "%s", options->alpn);
	listener->port = 4711;
	rig->listener = listener;
	return 0;
}

static void unlisten(struct mosaic_transport *transport, struct mosaic_listen *listener)
{
	(void)listener;
	rig_of(transport)->listener = NULL;
}

static uint8_t *reserve(struct mosaic_conn *conn, uint32_t len)
{
	ASSERT(!conn->is_closed);
	return conn->is_blocked || conn->is_closing ? NULL : buf_room(&conn->output, len);
}

static void commit(struct mosaic_conn *conn, uint32_t len)
{
	conn->output.len += len;
}

static uint64_t pending(const struct mosaic_conn *conn)
{
	return conn->output.len;
}

static void conn_close(struct mosaic_conn *conn, int32_t flush, const char *why)
{
	(void)flush, (void)why;
	ASSERT(!conn->is_closed);
	conn->is_closing = true;
}

static void pause_input(struct mosaic_conn *conn, int32_t on)
{
	ASSERT(!conn->is_closed);
	conn->is_paused = on;
}

static const struct mosaic_transport_ops transport_ops = {
	.struct_size = sizeof(transport_ops), .listen_with = listen_with, .unlisten = unlisten,
	.reserve = reserve, .commit = commit, .pending = pending, .conn_close = conn_close,
	.pause = pause_input,
};

struct mosaic_conn *rig_accept(struct rig *rig, uint8_t last_ip_byte)
{
	const struct mosaic_address peer = { { 127, 0, 0, last_ip_byte }, 4, 50000, "client" };
	struct mosaic_conn *conn = zeroed(sizeof(*conn));
	*conn = (struct mosaic_conn){ .rig = rig, .next = rig->conns, .piece_bytes = 65536 };
	if (rig->listener->accepted(rig->listener->user, conn, &peer, &conn->events, &conn->user)) {
		free(conn);
		return NULL;
	}
	rig->conns = conn;
	return conn;
}

static void check_bursts_have_ended(const struct rig *rig)
{
	for (const struct mosaic_gateway_client *c = rig->clients; c; c = c->next)
		ASSERT(!c->is_bursting);
}

void rig_input(struct mosaic_conn *conn, const void *bytes, size_t len)
{
	for (size_t at = 0; at < len && !conn->is_closing; at += conn->piece_bytes) {
		size_t n = len - at < conn->piece_bytes ? len - at : conn->piece_bytes;
		uint8_t *piece = memcpy(zeroed(n), (const uint8_t *)bytes + at, n);
		conn->events->bytes(conn->user, conn, piece, (uint32_t)n);
		free(piece);
		conn->events->burst_end(conn->user, conn);
	}
	check_bursts_have_ended(conn->rig);
}

/* ---- the broker ---- */

static void listening(struct mosaic_gateway_port *port, const char *bound, const char *advertised)
{
	snprintf(rig_of(port)->bound, sizeof(rig_of(port)->bound), "%s %s", bound,
		 advertised ? advertised : "-");
}

static int32_t client_open(struct mosaic_gateway_port *port,
			   const struct mosaic_gateway_client_info *info,
			   struct mosaic_gateway_client **out)
{
	struct rig *rig = rig_of(port);
	ASSERT(info->id.len >= 1 && info->id.len <= 255 && !info->conn->is_closed);
	*out = zeroed(sizeof(**out));
	**out = (struct mosaic_gateway_client){ .rig = rig, .next = rig->clients,
						.events = info->events, .user = info->user };
	rig->clients = *out;
	rig->n_open_clients++;
	return 0;
}

static void client_close(struct mosaic_gateway_client *client, int32_t give_back)
{
	ASSERT(!client->is_closed);
	client->is_closed = true;
	client->gave_back = give_back;
	client->rig->n_open_clients--;
	for (struct rig_call *c = client->rig->calls; c; c = c->next)
		c->is_canceled |= c->client == client && c->kind == RIG_RECEIVE;
}

static void burst_end(struct mosaic_gateway_client *client)
{
	ASSERT(!client->is_closed);
	client->is_bursting = false;
}

static void cancel(struct mosaic_gateway_client *client, struct mosaic_receive *receive)
{
	struct rig_call *c = client->rig->calls;
	while (c && c->call != &receive->call)
		c = c->next;
	ASSERT(c && c->client == client && !client->is_closed);
	c->is_canceled = true;
}

static void abandon(struct mosaic_gateway_port *port, struct mosaic_gateway_call *call)
{
	struct rig_call *c = rig_of(port)->calls;
	while (c && c->call != call)
		c = c->next;
	ASSERT(c && c->kind == RIG_PUBLISH);
	c->is_abandoned = true;
}

static void add_call(struct mosaic_gateway_client *client, enum rig_kind kind,
		     struct mosaic_gateway_call *call, size_t size)
{
	ASSERT(!client->is_closed && call->struct_size == size);
	struct rig_call **at = &client->rig->calls;
	while (*at)
		at = &(*at)->next;
	*at = zeroed(sizeof(**at));
	**at = (struct rig_call){ .kind = kind, .call = call, .client = client };
	client->is_bursting = true;
}

#define MOCK(name, kind)                                                                           \
	static void name(struct mosaic_gateway_client *client, struct mosaic_##name *call)         \
	{                                                                                          \
		add_call(client, kind, &call->call, sizeof(*call));                                \
	}
MOCK(describe_topic, RIG_DESCRIBE_TOPIC)
MOCK(describe_group, RIG_DESCRIBE_GROUP)
MOCK(join, RIG_JOIN)
MOCK(publish, RIG_PUBLISH)
MOCK(end_transaction, RIG_END_TRANSACTION)
MOCK(recall, RIG_RECALL)
MOCK(receive, RIG_RECEIVE)
MOCK(settle, RIG_SETTLE)
MOCK(subscribe, RIG_SUBSCRIBE)

static void authenticate(struct mosaic_gateway_client *client, struct mosaic_gateway_call *call)
{
	add_call(client, RIG_AUTHENTICATE, call, sizeof(*call));
}

void rig_require_login(struct rig *rig)
{
	rig->api.authenticate = authenticate;
}

/* Memory for the results of one call. It is freed after done(), so a sanitizer sees a later use. */
struct rig_results {
	struct mosaic_gateway_route routes[2];
	uint64_t backoff_ms[2];
	const struct mosaic_gateway_message *messages[32];
	char remark[16];
	struct mosaic_published published[1024];
};

static void describe(struct rig *rig, const struct rig_call *c, struct rig_results *results)
{
	if (c->kind == RIG_DESCRIBE_TOPIC) {
		struct mosaic_describe_topic *topic = (void *)c->call;
		results->routes[0] = (struct mosaic_gateway_route){ slice_str("a"), { 0 }, 2, 1 };
		results->routes[1] = (struct mosaic_gateway_route){ slice_str("b"),
								    slice_str("[::1]:9"), 0, 1 };
		topic->routes = results->routes;
		topic->n_routes = 2;
		topic->types = rig->topic_types;
		return;
	}
	struct mosaic_describe_group *group = (void *)c->call;
	results->backoff_ms[0] = 1500;
	results->backoff_ms[1] = 5000;
	group->backoff_ms = results->backoff_ms;
	group->n_backoff = 2;
	group->max_attempts = 6;
	group->lite_quota = 2000;
	group->is_fifo = rig->is_fifo;
}

static void fill_results(struct rig *rig, const struct rig_call *c, struct rig_results *results)
{
	if (c->kind == RIG_DESCRIBE_TOPIC || c->kind == RIG_DESCRIBE_GROUP) {
		describe(rig, c, results);
	} else if (c->kind == RIG_PUBLISH) {
		struct mosaic_publish *p = (void *)c->call;
		ASSERT(p->n_messages >= 1 && p->n_messages <= ARRAY_LEN(results->published));
		for (uint32_t i = 0; i < p->n_messages; i++)
			results->published[i] = (struct mosaic_published){
				p->messages[i]->id, slice_str("tx"), slice_str("handle"), 70 + i };
		p->results = results->published;
	} else if (c->kind == RIG_RECEIVE) {
		struct mosaic_receive *r = (void *)c->call;
		for (r->n_messages = 0; r->n_messages < rig->n_messages; r->n_messages++)
			results->messages[r->n_messages] = &rig->message;
		r->messages = results->messages;
	} else if (c->kind == RIG_RECALL) {
		((struct mosaic_recall *)(void *)c->call)->id = slice_str("recalled");
	} else if (c->kind == RIG_SETTLE) {
		((struct mosaic_settle *)(void *)c->call)->new_receipt = slice_str("new");
	}
}

static void complete(struct rig *rig, struct rig_call **at, uint32_t outcome)
{
	struct rig_call *c = *at;
	struct rig_results *results = malloc(sizeof(*results));
	ASSERT(c && results);
	*at = c->next;
	c->call->outcome = outcome;
	if (outcome == MOSAIC_OUTCOME_OK)
		fill_results(rig, c, results);
	else
		c->call->remark = slice(memcpy(results->remark, "why\xff", 5), 4);
	c->call->done(c->call);
	explicit_bzero(results->remark, sizeof(results->remark));
	free(results);
	free(c);
	check_bursts_have_ended(rig);
}

void *rig_pending(struct rig *rig, enum rig_kind kind)
{
	ASSERT(rig->calls && rig->calls->kind == kind);
	return rig->calls->call;
}

void rig_complete(struct rig *rig, uint32_t outcome)
{
	complete(rig, &rig->calls, outcome);
	rig_run(rig);
}

void rig_complete_all(struct rig *rig)
{
	while (rig->calls)
		rig_complete(rig, MOSAIC_OUTCOME_OK);
}

/* ---- the whole ---- */

static bool step(struct rig *rig)
{
	bool has_worked = false;
	fake_host_run(&rig->host);
	for (struct mosaic_conn *conn = rig->conns; conn; conn = conn->next) {
		if (conn->session && !conn->is_closed)
			has_worked |= rig_exchange(conn);
		if (conn->is_closing && !conn->is_closed && !has_worked) {
			conn->is_closed = has_worked = true;
			conn->events->closed(conn->user, conn, 0, "closed");
		}
	}
	for (struct rig_call **at = &rig->calls; *at; at = &(*at)->next) {
		if ((*at)->is_canceled) {
			complete(rig, at, MOSAIC_OUTCOME_CANCELED);
			return true;
		}
	}
	return has_worked;
}

void rig_run(struct rig *rig)
{
	while (step(rig))
		continue;
}

void rig_advance_ms(struct rig *rig, uint64_t ms)
{
	fake_host_advance_ms(&rig->host, ms);
	rig_run(rig);
}

static void set_options(struct rig *rig, const char *const *options)
{
	const struct mosaic_plugin *plugin = &mosaic_plugin_gateway_grpc;
	struct mosaic_error error = { .struct_size = sizeof(error) };
	rig->options = zeroed(plugin->options_size);
	ASSERT(value_defaults(plugin->options, plugin->n_options, rig->options, &error) == 0);
	for (; options && *options; options += 2)
		ASSERT(value_set(option_find(plugin->options, plugin->n_options, options[0]),
				 slice_str(options[1]), rig->options, &error) == 0);
}

static void free_rig(struct rig *rig)
{
	const struct mosaic_plugin *plugin = &mosaic_plugin_gateway_grpc;
	ASSERT(rig->n_allocations == 0 && fake_host_timers(&rig->host) == 0);
	while (rig->conns) {
		struct mosaic_conn *conn = rig->conns;
		rig->conns = conn->next;
		rig_free_client(conn);
		buf_free(&conn->output);
		free(conn);
	}
	while (rig->clients) {
		struct mosaic_gateway_client *client = rig->clients;
		rig->clients = client->next;
		free(client);
	}
	value_free(plugin->options, plugin->n_options, rig->options);
	free(rig->options);
	fake_host_fini(&rig->host);
	free(rig);
}

struct rig *rig_start(const char *const *options)
{
	struct mosaic_error error = { .struct_size = sizeof(error) };
	struct rig *rig = zeroed(sizeof(*rig));
	fake_host_init(&rig->host);
	rig->alloc = rig->host.host.alloc;
	rig->host.host.alloc = counting_alloc;
	rig->host.host.free = counting_free;
	set_options(rig, options);
	rig->api = (struct mosaic_broker_api){
		.struct_size = sizeof(rig->api), .max_body = RIG_MAX_BODY, .port = (void *)rig,
		.transport_ops = &transport_ops, .transport = (void *)rig, .listening = listening,
		.client_open = client_open, .client_close = client_close, .burst_end = burst_end,
		.cancel = cancel, .abandon = abandon, .describe_topic = describe_topic,
		.describe_group = describe_group, .join = join, .publish = publish,
		.end_transaction = end_transaction, .recall = recall, .receive = receive,
		.settle = settle, .subscribe = subscribe,
	};
	rig->message = (struct mosaic_gateway_message){
		.struct_size = sizeof(rig->message), .type = MOSAIC_TYPE_NORMAL,
		.topic = slice_str("T"), .id = slice_str("id"), .body = slice_str("abc"),
		.receipt = slice_str("receipt"), .attempt = 1,
	};
	rig->n_messages = 1;
	rig->topic_types = 1u << MOSAIC_TYPE_NORMAL | 1u << MOSAIC_TYPE_FIFO;
	if (gateway_ops()->create(&rig->host.host, rig->options, &rig->gateway, &error) != 0) {
		free_rig(rig);
		return NULL;
	}
	ASSERT(gateway_ops()->open(rig->gateway, &rig->api, &error) == 0);
	return rig;
}

static void on_stopped(struct mosaic_req *req)
{
	struct rig *rig = req->data;
	ASSERT(!rig->is_stopped && !rig->calls && rig->n_open_clients == 0 && !rig->listener);
	for (const struct mosaic_conn *conn = rig->conns; conn; conn = conn->next)
		ASSERT(conn->is_closed);
	rig->is_stopped = true;
}

void rig_begin_stop(struct rig *rig)
{
	rig->is_stopping = true;
	rig->close_req = (struct mosaic_req){ .done = on_stopped, .data = rig };
	ASSERT(gateway_ops()->close(rig->gateway, &rig->close_req) == MOSAIC_PENDING);
	rig_run(rig);
}

void rig_stop(struct rig *rig)
{
	if (!rig->is_stopping)
		rig_begin_stop(rig);
	rig_complete_all(rig);
	rig_advance_ms(rig, 6000);
	rig_complete_all(rig); /* the give-backs of unread responses */
	ASSERT(rig->is_stopped);
	gateway_ops()->destroy(rig->gateway);
	free_rig(rig);
}
