/* The table through which the core calls this module. */
#include "base/mem.h"
#include "gateway/gateway_set.h"
#include <stdlib.h>

static void destroy(struct gateway_set *set)
{
	gateway_set_fini(set);
	free(set);
}

static int create(const struct node_hosts *hosts, struct gateway_set_config config,
		  const struct plugin_instance *transport, uint32_t max_body,
		  struct gateway_set **out, struct mosaic_error *err)
{
	struct gateway_set *set = mem_alloc(sizeof(*set));
	int rc = gateway_set_init(set, hosts, config, transport, max_body, err);
	if (rc == 0)
		*out = set;
	else
		destroy(set);
	return rc;
}

static const char *advertised(const struct gateway_set *set)
{
	return set->addresses;
}

static const char *bound(const struct gateway_set *set, uint32_t index)
{
	return gateway_port_status(set->slots[index].port)->bound;
}

static uint32_t endpoint_port(const struct gateway_set *set)
{
	return set->endpoint ? client_endpoint_port(set->endpoint) : 0;
}

static const char *why_endpoint_fails(const struct gateway_set *set, bool *awaits_users)
{
	*awaits_users = client_endpoint_awaits_users(set->endpoint);
	return client_endpoint_why_not_serving(set->endpoint);
}

static void describe(const struct gateway_set *set,
		     void (*put)(void *to, const char *name, int64_t value), void *to)
{
	if (set->endpoint)
		client_endpoint_describe(set->endpoint, put, to);
}

static bool has_routed_clients(const struct gateway_set *set)
{
	for (uint32_t i = 0; i < set->count; i++) {
		const struct gateway_status *status = gateway_port_status(set->slots[i].port);
		if (status->advertised[0] != '\0' && status->n_clients > 0)
			return true;
	}
	return false;
}

static void add_gateways(const struct gateway_set *set, struct samples *out)
{
	for (uint32_t i = 0; i < set->count; i++) {
		const struct gateway_status *status = gateway_port_status(set->slots[i].port);
		const char position[] = { (char)('0' + i), '\0' };
		const char *labels[] = { set->slots[i].plugin->desc.name, position, NULL, NULL };
		samples_add(out, METRIC_GATEWAY_CLIENTS, status->n_clients, labels);
		for (uint32_t outcome = 0; outcome < GATEWAY_OUTCOMES; outcome++) {
			labels[2] = gateway_outcome_name(outcome);
			if (outcome == MOSAIC_OUTCOME_OK || status->n_calls[outcome] > 0)
				samples_add(out, METRIC_GATEWAY_CALLS,
					    (double)status->n_calls[outcome], labels);
		}
	}
	if (set->endpoint)
		client_endpoint_measure(set->endpoint, out);
}

const struct gateway_module mosaic_module_gateway = {
	.create = create,
	.open = gateway_set_open,
	.reload = gateway_set_reload,
	.apply_rules = gateway_set_apply_rules,
	.close = gateway_set_close,
	.destroy = destroy,
	.attach = gateway_set_attach,
	.detach = gateway_set_detach,
	.release = gateway_set_release,
	.advertised = advertised,
	.bound = bound,
	.endpoint_port = endpoint_port,
	.why_endpoint_fails = why_endpoint_fails,
	.has_routed_clients = has_routed_clients,
	.describe = describe,
	.measure = add_gateways,
};
