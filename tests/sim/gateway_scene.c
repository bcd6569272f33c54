#include "sim/gateway_scene.h"
#include "wire/sharding.h"
#include <stdio.h>

struct site sites[MEMBERS];
struct world *w;
bool has_access;
const struct loaded_plugin *balance_plugin;
const char *user, *secret;
struct result last;

/* ---- the plugins ---- */

static int32_t gateway_create(const struct mosaic_host *host, const void *options,
			      struct mosaic_gateway **out, struct mosaic_error *error)
{
	(void)host, (void)error;
	*out = (struct mosaic_gateway *)(uintptr_t)options;
	return 0;
}

static void on_check(void *site, const struct mosaic_gateway_message *m, struct mosaic_slice id)
{
	(void)m;
	snprintf(((struct site *)site)->checked_id, 256, "%.*s", SLICE_ARG(id));
}

static int32_t open_client(struct site *s)
{
	static const struct mosaic_address address = { { 10, 9, 9, 9 }, 4, 5, "10.9.9.9:5" };
	static const struct mosaic_gateway_client_events events = { .struct_size = sizeof(events),
								    .check_transaction = on_check };
	const struct mosaic_gateway_client_info info = { .struct_size = sizeof(info),
							 .id = slice_str("me"),
							 .address = &address,
							 .events = &events,
							 .user = s };
	return s->api->client_open(s->api->port, &info, &s->client);
}

static int32_t gateway_open(struct mosaic_gateway *g, const struct mosaic_broker_api *api,
			    struct mosaic_error *error)
{
	struct site *s = (struct site *)(void *)g;
	(void)error;
	s->api = api;
	api->listening(api->port, "here", s->advertised);
	return open_client(s);
}

/* Leaves its client to the host. */
static int32_t gateway_close(struct mosaic_gateway *g, struct mosaic_req *req)
{
	(void)g, (void)req;
	return 0;
}

static void gateway_destroy(struct mosaic_gateway *g)
{
	((struct site *)(void *)g)->api = NULL;
}

static int32_t auth_create(const struct mosaic_host *host, const void *options,
			   struct mosaic_auth **out, struct mosaic_error *error)
{
	(void)host, (void)error;
	*out = (struct mosaic_auth *)(uintptr_t)options;
	return 0;
}

static void auth_destroy(struct mosaic_auth *auth)
{
	(void)auth;
}

static struct site *site_of(struct mosaic_auth *auth)
{
	return (struct site *)(void *)auth;
}

static void auth_open(struct mosaic_auth *auth, const struct mosaic_auth_events *events)
{
	site_of(auth)->auth_events = events;
}

void reload_rules(enum who who)
{
	struct sim_node *was = sim_enter(&w->cluster.sim, w->members[who]->node);
	sites[who].generation++;
	sites[who].auth_events->changed(sites[who].auth_events);
	sim_leave(&w->cluster.sim, was);
}

/* A user's proof is the user's name, unless it has been replaced. */
static struct mosaic_slice proof_of(const struct site *s, struct mosaic_slice name)
{
	return s->eves_secret && slice_is(name, "eve") ? slice_str(s->eves_secret) : name;
}

static uint64_t auth_generation(struct mosaic_auth *auth)
{
	return site_of(auth)->generation;
}

static bool is_user(struct mosaic_slice name, const char *wanted)
{
	return wanted && slice_is(name, wanted);
}

static int32_t auth_identify(struct mosaic_auth *auth, struct mosaic_login *login)
{
	bool is_removed = is_user(login->name, site_of(auth)->removed_user);
	login->verdict = is_removed ? MOSAIC_VERDICT_UNKNOWN_USER : MOSAIC_VERDICT_WRONG_PROOF;
	login->is_super = slice_is(login->name, "node");
	snprintf(login->user, sizeof(login->user), "%.*s", SLICE_ARG(login->name));
	return !is_removed && slice_eq(proof_of(site_of(auth), login->name), login->proof)
		       ? 0
		       : MOSAIC_E_DENIED;
}

static uint32_t auth_allows(struct mosaic_auth *auth, struct mosaic_permission *p)
{
	if (is_user(p->user, site_of(auth)->removed_user))
		return MOSAIC_VERDICT_UNKNOWN_USER;
	return is_user(p->user, site_of(auth)->denied_user) ? MOSAIC_VERDICT_DENIED
							    : MOSAIC_VERDICT_ALLOWED;
}

static int32_t auth_sign(struct mosaic_auth *auth, struct mosaic_signing *signing)
{
	snprintf(signing->signature, sizeof(signing->signature), "%.*s",
		 SLICE_ARG(proof_of(site_of(auth), signing->user)));
	return 0;
}

void configure(struct member *m, struct broker_service_config *config)
{
	static const struct loaded_plugin gateway = {
		.desc.name = "gateway-test",
		.ops.gateway = { .create = gateway_create, .open = gateway_open,
				 .close = gateway_close, .destroy = gateway_destroy } };
	static const struct loaded_plugin auth = {
		.desc.name = "auth-test",
		.ops.auth = { .create = auth_create, .destroy = auth_destroy, .sign = auth_sign,
			      .identify = auth_identify, .allows = auth_allows,
			      .open = auth_open, .generation = auth_generation } };
	struct site *s = &sites[m->index];
	s->config.instance = (struct plugin_instance){ &gateway, s };
	config->modules.gateway = &mosaic_module_gateway;
	config->gateway_config = (struct gateway_set_config){ .gateways = &s->config, .count = 1 };
	*TRANSACTION_OPTIONS(&config->settings.features) = (struct transaction_options){
		.is_enabled = true, .first_check_ms = 1000, .check_interval_ms = 2000,
		.max_age_ms = 3600000, .max_checks = 1000, .max_open = 10000 };
	if (balance_plugin) {
		config->balance.plugin = balance_plugin;
		config->settings.balance.is_configured = true;
		config->settings.registrar.zone = m->index == OTHER ? "far" : "near";
	}
	if (has_access)
		config->endpoint.access =
			(struct config_access){ .auth = { &auth, s }, .node_user = "node" };
}

/* ---- calls ---- */

struct mosaic_gateway_call call_with(void (*done)(struct mosaic_gateway_call *))
{
	last = (struct result){ 0 };
	return (struct mosaic_gateway_call){
		.done = done,
		.credentials = { .method = MOSAIC_LOGIN_SIGNATURE, .name = slice_str(user),
				 .proof = slice_str(secret) } };
}

void on_done(struct mosaic_gateway_call *call)
{
	last.is_done = true;
	last.outcome = call->outcome;
}

static void keep(struct mosaic_slice text)
{
	size_t len = strlen(last.text);
	if (text.len > 0)
		snprintf(last.text + len, sizeof(last.text) - len, "%.*s", SLICE_ARG(text));
}

static void on_published(struct mosaic_gateway_call *call)
{
	on_done(call);
	if (call->outcome == OK)
		keep(((struct mosaic_publish *)call)->results->transaction_id);
}

void on_received(struct mosaic_gateway_call *call)
{
	const struct mosaic_receive *r = (struct mosaic_receive *)call;
	on_done(call);
	last.n = r->n_messages;
	if (r->n_messages == 0)
		return;
	keep(r->messages[0]->receipt);
	last.attempt = r->messages[0]->attempt;
	last.offset = r->messages[0]->queue_offset;
	snprintf(last.body, sizeof(last.body), "%.*s", SLICE_ARG(r->messages[0]->body));
}

static void on_described(struct mosaic_gateway_call *call)
{
	const struct mosaic_describe_topic *d = (struct mosaic_describe_topic *)call;
	on_done(call);
	for (uint32_t i = 0; i < d->n_routes; i++) {
		keep(d->routes[i].broker);
		keep(d->routes[i].address);
	}
}

uint32_t await(void)
{
	for (int ms = 0; ms < 100000 && !last.is_done; ms += 5)
		pass_ms(w, 5);
	assert_true(last.is_done);
	return last.outcome;
}

struct mosaic_gateway_message message(uint32_t type, const char *key, const char *body)
{
	return (struct mosaic_gateway_message){ .type = type, .topic = slice_str(TOPIC),
						.order_key = slice_str(key),
						.body = slice_str(body) };
}

uint32_t publish_message(enum who who, struct mosaic_gateway_message m)
{
	const struct mosaic_gateway_message *messages[] = { &m };
	struct mosaic_publish p = { .call = call_with(on_published), .messages = messages,
				    .n_messages = 1 };
	p.call.timeout_ns = 15 * SECOND_NS;
	AT(who, api->publish(client, &p));
	assert_false(last.is_done);
	return await();
}

uint32_t publish(enum who who, enum who owner, const char *body)
{
	char key[2] = "a";
	while ((sharding_queue(slice_str(key), 2 * QUEUES) < QUEUES) != (owner == A))
		key[0]++;
	return publish_message(who, message(MOSAIC_TYPE_FIFO, key, body));
}

struct mosaic_receive *begin_receive(enum who who, uint64_t wait_ms, uint32_t flags)
{
	static struct mosaic_receive r;
	r = (struct mosaic_receive){ .call = call_with(on_received), .topic = slice_str(TOPIC),
				     .group = slice_str("G"), .invisible_ms = 2000,
				     .wait_ms = wait_ms, .max_messages = 1, .flags = flags };
	AT(who, api->receive(client, &r));
	return &r;
}

uint32_t receive(enum who who, uint64_t wait_ms, uint32_t flags)
{
	begin_receive(who, wait_ms, flags);
	assert_int_equal(await(), OK);
	return last.n;
}

uint32_t ack(enum who who, struct result received)
{
	struct mosaic_settle s = { .call = call_with(on_done), .topic = slice_str(TOPIC),
				   .group = slice_str("G"), .receipt = slice_str(received.text),
				   .settlement = MOSAIC_SETTLE_ACK };
	AT(who, api->settle(client, &s));
	return await();
}

uint32_t describe(enum who who, const char *topic, uint32_t create)
{
	struct mosaic_describe_topic d = { .call = call_with(on_described),
					   .topic = slice_str(topic), .create = create };
	AT(who, api->describe_topic(client, &d));
	return await();
}

/* ---- the cluster ---- */

void add_topic(enum who who)
{
	assert_int_equal(ask(w, who, REQ_UPDATE_AND_CREATE_TOPIC,
			     FIELDS("topic", TOPIC, "readQueueNums", "3", "writeQueueNums", "3",
				    "perm", "6", "topicFilterType", "SINGLE_TAG", "order", "false",
				    "AccessKey", "node", "Signature", "node"), ""), RES_SUCCESS);
}

void start_cluster(void)
{
	start_cluster_with(configure);
}

void start_cluster_with(void (*setup)(struct member *m, struct broker_service_config *config))
{
	w = world_create_stopped(
		(struct cluster_config){ .copies = COPIES_RECEIVED, .configure = setup });
	start(w, NAMESRV);
	start(w, A);
	start(w, B);
	start(w, OTHER);
	pass_ms(w, 5000);
	add_topic(A);
	add_topic(OTHER);
	pass_ms(w, 2000);
}

int stop_cluster(void **state)
{
	(void)state;
	for (enum who who = A; who <= OTHER; who++)
		stop(w, who);
	world_destroy(w);
	memset(sites, 0, sizeof(sites));
	has_access = false;
	balance_plugin = NULL;
	user = secret = NULL;
	return 0;
}
