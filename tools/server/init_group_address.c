/* `mosaic init --group-address GROUP=HOST:PORT`, which sets the group's failover.groupAddress. */
#include "base/value.h"
#include "server/init_brokers.h"
#include "server/init_cluster.h"
#include <ctype.h>
#include <string.h>

static const struct init_group_address *find(const struct init_cluster *c, struct mosaic_slice name)
{
	for (uint32_t i = 0; i < c->n_group_addresses; i++)
		if (slice_eq(c->group_addresses[i].group, name))
			return &c->group_addresses[i];
	return NULL;
}

int init_group_address_add(struct init_cluster *c, const char *value, struct mosaic_error *err)
{
	struct init_group_address a = { .group = slice(value, strcspn(value, "=")) };
	const char *equals = value + a.group.len;
	if (*equals == '\0' ||
	    value_parse_address(equals + 1, a.host, sizeof(a.host), &a.port) != 0 || a.port == 0 ||
	    !init_is_host(a.host))
		return err_set(err, MOSAIC_E_INVAL,
			       "--group-address must be GROUP=HOST:PORT, such as "
			       "broker-a=mq.example.com:10911, not \"%s\"", value);
	for (char *at = a.host; *at; at++)
		*at = (char)tolower((unsigned char)*at);
	init_normalize_host(a.host);
	bool is_taken = find(c, a.group) || c->n_group_addresses == ARRAY_LEN(c->group_addresses);
	for (uint32_t i = 0; i < c->n_group_addresses; i++)
		is_taken |= c->group_addresses[i].port == a.port &&
			    strcmp(c->group_addresses[i].host, a.host) == 0;
	if (is_taken)
		return err_set(err, MOSAIC_E_INVAL,
			       "--group-address %s: give each group one address of its own", value);
	c->group_addresses[c->n_group_addresses++] = a;
	return 0;
}

void init_group_address_apply(const struct init_cluster *c, json_t *broker)
{
	const struct init_group_address *a = find(c, slice_str(init_text(broker, "name")));
	json_t *failover = json_object_get(broker, "failover");
	if (a && failover)
		json_object_set_new(failover, "groupAddress",
				    json_sprintf(strchr(a->host, ':') ? "[%s]:%u" : "%s:%u",
						 a->host, a->port));
	if (a && failover && c->restarts_pulls)
		json_object_set_new(failover, "restartPulls", json_true());
}

static bool has_group(json_t *configs, struct mosaic_slice group)
{
	const char *host;
	json_t *config;
	json_object_foreach(configs, host, config)
		for (uint32_t slot = 0; init_broker_at(config, slot); slot++)
			if (slice_is(group, init_text(init_broker_at(config, slot), "name")))
				return true;
	return false;
}

int init_group_addresses_complete(struct init *init, const struct init_cluster *c, json_t *configs)
{
	int rc = 0;
	for (uint32_t i = 0; i < c->n_group_addresses && rc == 0; i++) {
		const struct init_group_address *a = &c->group_addresses[i];
		if (!c->layout->has_failover || !has_group(configs, a->group))
			return err_set(&init->err, MOSAIC_E_INVAL,
				       "--group-address: the cluster has no group \"%.*s\" with "
				       "automatic failover", SLICE_ARG(a->group));
		rc = init_add_certificate_name(init, a->host);
	}
	return rc;
}
