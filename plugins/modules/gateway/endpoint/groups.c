/*
 * The replica groups and their masters, from the NameServers' cluster information. Routes are not
 * used for this, because they may give the address of a load balancer.
 *
 * A group keeps its last master while the NameServer lists none, because the NameServer may have
 * just restarted. Only time during which a NameServer responds counts as absence.
 *
 * Requests wait for a master only if a slave can take over. A master without a slave leaves the
 * routes once it is neither listed nor responding.
 */
#include "base/mem.h"
#include "endpoint/state.h"
#include "rpc/name_probe.h"
#include "wire/codes.h"
#include "wire/route.h"
#include <stdio.h>
#include <stdlib.h>

#define ABSENT_KEPT_NS (NAMESRV_DEPARTED_MS * MS_NS)
#define HANDOVER_NS (3 * SECOND_NS)     /* replicas are not listed while they change roles */
#define ABSENCE_STEP_NS (6 * SECOND_NS) /* a longer gap between two lists is an outage */
#define LOOKUP_NS (20 * SECOND_NS)
#define PROBE_NS SECOND_NS
#define FOREIGN_PROBE_NS (30 * SECOND_NS) /* Apache RocketMQ logs each unknown request */

bool ep_selects_group(const struct client_endpoint *e, const char *name)
{
	const struct value_list *list = &e->config->brokers;
	for (uint32_t i = 0; i < list->count; i++)
		if (strcmp(list->items[i], name) == 0)
			return true;
	return list->count == 0;
}

static void add_group(struct client_endpoint *e, const char *name, const struct relay_links *links)
{
	struct ep_group *g = mem_alloc(sizeof(*g));
	g->magic = EP_GROUP_MAGIC;
	g->endpoint = e;
	g->name = slice_dup(slice_str(name));
	g->index = map_count(&e->groups);
	g->slaveless_ns = HANDOVER_NS;
	g->links = *links;
	g->links.ctx = g;
	map_put(&e->groups, slice_str(name), g);
}

static void update_group(struct ep_group *g, const json_t *data, uint64_t elapsed_ns)
{
	struct mosaic_slice master = route_master_address(data);
	bool was_absent = g->is_absent;
	g->is_absent = master.len == 0 || master.len >= sizeof(g->address);
	g->absent_ns = g->is_absent && was_absent ? g->absent_ns + elapsed_ns : 0;
	g->unlisted_ns = data ? 0 : g->unlisted_ns + elapsed_ns;
	if (g->is_absent || (!was_absent && slice_is(master, g->address)))
		return;
	snprintf(g->address, sizeof(g->address), "%.*s", SLICE_ARG(master));
	g->has_new_master = true;
	g->is_silent = false;
	g->probe_due_ns = 0;
}

static void update_successors(struct ep_group *g, const json_t *data, const json_t *failover,
			      uint64_t elapsed_ns)
{
	size_t n_replicas = json_object_size(json_object_get(data, "brokerAddrs"));
	bool has_slave = n_replicas > (g->is_absent ? 0u : 1u);
	g->slaveless_ns = has_slave ? 0 : g->slaveless_ns + elapsed_ns;
	if (data) {
		g->had_slave = g->slaveless_ns < HANDOVER_NS;
		g->has_failover = json_get_bool(failover, g->name, true);
	}
	g->links.expects_no_master = g->slaveless_ns >= HANDOVER_NS ||
				     (!g->has_failover && g->absent_ns >= HANDOVER_NS);
}

/* The links' transport has its own cache of names, and DNS may fail together with a master. */
static void look_up_replicas(struct ep_group *g, json_t *addresses, uint64_t now_ns)
{
	size_t n = json_object_size(addresses);
	if (n == g->n_looked_up && now_ns < g->lookup_due_ns)
		return;
	g->n_looked_up = n;
	g->lookup_due_ns = now_ns + LOOKUP_NS;
	for (void *it = json_object_iter(addresses); it;
	     it = json_object_iter_next(addresses, it)) {
		const char *address = json_string_value(json_object_iter_value(it));
		name_probe_start(g->links.pool->ops, g->links.pool->transport, address);
	}
}

static void update_home(struct client_endpoint *e, const json_t *table)
{
	bool has_own = false;
	EACH_VALUE(&e->groups, struct ep_group, g) {
		const json_t *data = json_object_get(table, g->name);
		if (data)
			g->is_in_own_cluster = slice_is(json_get_str(data, "cluster"),
							e->broker.tables.self->cluster);
		has_own |= g->is_in_own_cluster && ep_group_is_counted(g);
	}
	EACH_VALUE(&e->groups, struct ep_group, g)
		g->is_home = g->is_in_own_cluster || !has_own;
}

void ep_groups_update(struct client_endpoint *e, const json_t *cluster,
		      const struct relay_links *links)
{
	json_t *table = json_object_get(cluster, "brokerAddrTable");
	uint64_t now_ns = host_now_ns(e->host), elapsed_ns = now_ns - e->masters_known_ns;
	e->masters_known_ns = now_ns;
	if (elapsed_ns >= ABSENCE_STEP_NS)
		elapsed_ns = 0;
	for (void *it = json_object_iter(table); it; it = json_object_iter_next(table, it)) {
		const char *name = json_object_iter_key(it);
		if (!map_get(&e->groups, slice_str(name)) && ep_selects_group(e, name) &&
		    map_count(&e->groups) < EP_GROUPS_MAX)
			add_group(e, name, links);
	}
	EACH_VALUE(&e->groups, struct ep_group, g) {
		const json_t *data = json_object_get(table, g->name);
		update_group(g, data, elapsed_ns);
		update_successors(g, data, json_object_get(cluster, CLUSTER_FAILOVER_GROUPS),
				  elapsed_ns);
		look_up_replicas(g, json_object_get(data, "brokerAddrs"), now_ns);
	}
	update_home(e, table);
}

bool ep_group_is_down(const struct ep_group *g)
{
	return g->is_absent && g->links.expects_no_master && (g->is_silent || !g->address[0]);
}

bool ep_group_is_served(const struct ep_group *g)
{
	return g && !g->is_foreign && g->absent_ns < ABSENT_KEPT_NS &&
	       (g->had_slave || !ep_group_is_down(g));
}

bool ep_group_is_counted(const struct ep_group *g)
{
	return !g->is_foreign && g->unlisted_ns < EP_OLD_ROUTES_NS;
}

/* The own broker's advertised address may be reachable only through a port mapping. */
static const char *dialed_address(const struct ep_group *g)
{
	const struct client_endpoint *e = g->endpoint;
	bool is_own = e->own_loopback[0] != '\0' && strcmp(g->address, e->own_address) == 0;
	return is_own ? e->own_loopback : g->address;
}

const char *ep_group_address(void *group)
{
	const struct ep_group *g = OBJECT_OF(group, ep_group, EP_GROUP_MAGIC);
	return ep_group_is_served(g) && g->address[0] != '\0' ? dialed_address(g) : NULL;
}

uint32_t ep_groups_count(const struct client_endpoint *e)
{
	uint32_t n = 0;
	if (e->config->brokers.count > 0)
		return e->config->brokers.count;
	EACH_VALUE(&e->groups, const struct ep_group, g)
		n += ep_group_is_counted(g);
	return n;
}

/* ---- probes ---- */

static void put_probe_fields(struct question *q, struct call_writer *cw)
{
	(void)q;
	header_put_bool(&cw->w, "isProbe", true);
}

static void on_probed(struct question *q, enum question_outcome outcome)
{
	struct ep_group *g = OBJECT_OF(q->data, ep_group, EP_GROUP_MAGIC);
	const struct client_endpoint *e = g->endpoint;
	bool was_foreign = g->is_foreign;
	g->is_probing = false;
	if (strcmp(g->probed, dialed_address(g)) != 0)
		return;
	g->is_silent = outcome != QUESTION_ANSWERED;
	if (!g->is_silent)
		g->is_foreign = q->call.response->code == RES_REQUEST_CODE_NOT_SUPPORTED;
	g->probe_due_ns = host_now_ns(e->host) + (g->is_foreign ? FOREIGN_PROBE_NS : PROBE_NS);
	if (g->is_foreign && !was_foreign)
		LOG_WARN(e->host, "endpoint_omits_broker",
			 "broker=%s address=%s text=\"this master does not run Mosaic, so the "
			 "endpoint cannot relay to it and omits it from routes\"",
			 g->name, g->address);
}

void ep_groups_probe(struct client_endpoint *e)
{
	bool has_choice = map_count(&e->groups) > 1 && map_count(&e->clients) > 0;
	uint64_t now_ns = host_now_ns(e->host);
	EACH_VALUE(&e->groups, struct ep_group, g) {
		bool is_needed =
			has_choice || g->probe_due_ns == 0 || g->is_silent || g->is_foreign;
		if (g->is_absent)
			is_needed = g->address[0] != '\0' && g->absent_ns < ABSENT_KEPT_NS;
		if (!is_needed || g->is_probing || now_ns < g->probe_due_ns)
			continue;
		snprintf(g->probed, sizeof(g->probed), "%s", dialed_address(g));
		g->is_probing = true;
		g->probe = (struct question){ .dialer = &e->dialer,
					      .address = g->probed,
					      .code = REQ_MOSAIC_WHO_AM_I,
					      .room = CALL_ROOM,
					      .put_fields = put_probe_fields,
					      .done = on_probed,
					      .data = g };
		question_ask(&g->probe, PROBE_NS);
	}
}

void ep_groups_abort_probes(struct client_endpoint *e)
{
	EACH_VALUE(&e->groups, struct ep_group, g) {
		question_cancel(&g->probe);
		g->is_probing = false;
	}
}

void ep_groups_free(struct client_endpoint *e)
{
	EACH_VALUE(&e->groups, struct ep_group, g) {
		free(g->name);
		free(g);
	}
	map_free(&e->groups);
}
