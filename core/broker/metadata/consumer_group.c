/* What a group of connected consumers subscribes to. */
#include "metadata/clients_priv.h"
#include <stdlib.h>

static void subscription_free(struct subscription *sub)
{
	subscription_fini(sub);
	free(sub);
}

void consumer_group_free(struct consumer_group *g)
{
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&g->subscriptions, &pos));)
		subscription_free(e->value);
	map_free(&g->subscriptions);
	list_remove(&g->notify_link);
	free(g->name);
	free(g);
}

const struct subscription *consumer_group_subscription(const struct consumer_group *g,
						       struct mosaic_slice topic)
{
	return map_get(&g->subscriptions, topic);
}

bool consumer_group_subscribe(struct consumer_group *g, struct subscription *sub)
{
	struct mosaic_slice topic = slice_str(sub->topic);
	struct subscription *old = map_get(&g->subscriptions, topic);
	if (old && sub->version <= old->version) {
		subscription_free(sub);
		return false;
	}
	if (!old && map_count(&g->subscriptions) >= CLIENT_SUBSCRIPTIONS_MAX) {
		subscription_free(sub);
		return false;
	}
	map_put(&g->subscriptions, topic, sub);
	if (old)
		subscription_free(old);
	g->changed_ms = sub->version;
	return !old;
}

bool consumer_group_keep(struct consumer_group *g, const struct map *keep)
{
	struct map_entry *e;
	bool any = false;
	for (uint32_t pos = 0; (e = map_next(&g->subscriptions, &pos));) {
		struct subscription *sub = e->value;
		if (map_get(keep, e->key))
			continue;
		map_remove(&g->subscriptions, e->key);
		subscription_free(sub);
		any = true;
	}
	return any;
}
