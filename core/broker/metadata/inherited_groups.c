/*
 * Keeps subscriptions while a replica reopens. Clients send them only with a heartbeat, every 30 s,
 * and until then a pull that carries no subscription would be refused.
 */
#include "base/mem.h"
#include "metadata/agreement.h"
#include "metadata/clients_priv.h"

/* The selector belongs to a filter plugin's instance, so only the texts are copied. */
static struct subscription *copy_subscription(const struct subscription *sub)
{
	struct subscription *copy = mem_alloc(sizeof(*copy));
	copy->topic = mem_strdup(sub->topic);
	copy->expression = mem_strdup(sub->expression);
	copy->type = mem_strdup(sub->type);
	copy->version = sub->version;
	return copy;
}

static struct consumer_group *copy_group(const struct clients *c, const struct consumer_group *g)
{
	struct consumer_group *copy = mem_alloc(sizeof(*copy));
	struct map_entry *e;
	copy->has_had_sql = agreement_has_had_sql(c, slice(g->name, g->name_len));
	copy->name = slice_dup(slice(g->name, g->name_len));
	copy->name_len = g->name_len;
	copy->consume_type = g->consume_type;
	copy->model = g->model;
	list_init(&copy->members);
	list_init(&copy->notified);
	list_init(&copy->notify_link);
	for (uint32_t pos = 0; (e = map_next(&g->subscriptions, &pos));)
		if (((const struct subscription *)e->value)->status == 0)
			map_put(&copy->subscriptions, e->key, copy_subscription(e->value));
	return copy;
}

static void save_missing(const struct clients *c, const struct map *groups, struct map *saved)
{
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(groups, &pos));)
		if (!map_get(saved, e->key))
			map_put(saved, e->key, copy_group(c, e->value));
}

void clients_save_groups(const struct clients *c, struct map *saved)
{
	save_missing(c, &c->consumers, saved);
	save_missing(c, &c->inherited, saved); /* a replica may reopen twice within a second */
}

static void compile_subscriptions(struct consumer_group *g, struct filters *filters)
{
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&g->subscriptions, &pos));) {
		struct subscription texts = *(struct subscription *)e->value;
		subscription_init(e->value, filters, slice_str(texts.topic),
				  slice_str(texts.expression), slice_str(texts.type),
				  texts.version);
		subscription_fini(&texts);
	}
}

void clients_inherit_groups(struct clients *c, struct filters *filters, struct map *saved)
{
	struct map_entry *e;
	ASSERT(map_count(&c->inherited) == 0);
	for (uint32_t pos = 0; (e = map_next(saved, &pos));) {
		struct consumer_group *g = e->value;
		compile_subscriptions(g, filters);
		if (g->has_had_sql)
			agreement_note_sql(c, e->key);
	}
	c->inherited = *saved;
	c->inherited_ns = host_now_ns(c->host);
	*saved = (struct map)MAP_INIT;
}

void clients_free_groups(struct map *saved)
{
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(saved, &pos));)
		consumer_group_free(e->value);
	map_free(saved);
}

struct consumer_group *clients_subscribed(const struct clients *c, struct mosaic_slice group)
{
	struct consumer_group *g = map_get(&c->consumers, group);
	/* A heartbeat may name a group without its subscriptions (heartbeat V2). */
	if (LIKELY(g && map_count(&g->subscriptions) > 0))
		return g;
	struct consumer_group *inherited = map_get(&c->inherited, group);
	return inherited ? inherited : g;
}
