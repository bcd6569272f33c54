/*
 * Keeps the list of replica groups in the KV configuration. After a restart, each group counts as
 * down until it registers, so admin commands still name a group that they cannot reach.
 */
#include "namesrv/down_groups.h"
#include "namesrv/namesrv_priv.h"

#define GROUPS_NAMESPACE "MOSAIC_BROKERS"
#define GROUPS_KEY "groups"
#define RETRY_NS (60 * SECOND_NS) /* each failure logs an error */

static void load_table(struct map *table, json_t *groups, uint32_t limit)
{
	const char *name;
	json_t *group;
	json_object_foreach(groups, name, group) {
		const char *cluster = json_string_value(json_object_get(group, "cluster"));
		const char *address = json_string_value(json_object_get(group, "address"));
		if (cluster && address && map_count(table) < limit)
			down_groups_add(table, name, cluster, address);
	}
}

void namesrv_load_groups(struct namesrv *n)
{
	struct routes *r = &n->routes;
	struct mosaic_slice text =
		kv_get(n->kv, slice_str(GROUPS_NAMESPACE), slice_str(GROUPS_KEY));
	if (text.len == 0)
		return;
	json_t *root = json_read(text, NULL);
	load_table(&r->down, json_object_get(root, "registered"), r->max_brokers);
	load_table(&r->expected, json_object_get(root, "registered"), r->max_brokers);
	load_table(&r->down, json_object_get(root, "down"), r->max_brokers);
	load_table(&r->drained, json_object_get(root, "drained"), r->max_brokers);
	json_decref(root);
	buf_append_slice(&n->saved_groups, text);
}

static void write_groups(const struct routes *r, struct buf *out)
{
	struct json_writer w;
	struct map_entry *e;
	jw_init(&w, out);
	jw_object(&w);
	jw_key(&w, "registered");
	jw_object(&w);
	for (uint32_t pos = 0; (e = map_next(&r->groups, &pos));) {
		const struct broker_group *g = e->value;
		down_groups_write_one(&w, e->key, g->cluster->name, g->brokers[0]->addr);
	}
	jw_object_end(&w);
	jw_key(&w, "down");
	down_groups_write(&r->down, &w);
	jw_key(&w, "drained");
	down_groups_write(&r->drained, &w);
	jw_object_end(&w);
}

/* The KV configuration shows a change only after it has been saved. */
static bool is_retry_due(const struct namesrv *n)
{
	return (!n->is_running || host_now_ns(n->host) - n->saved_groups_ns >= RETRY_NS) &&
	       !slice_eq(buf_slice(&n->saved_groups),
			 kv_get(n->kv, slice_str(GROUPS_NAMESPACE), slice_str(GROUPS_KEY)));
}

void namesrv_save_groups(struct namesrv *n)
{
	const struct routes *r = &n->routes;
	struct buf text = BUF_INIT;
	/* No change can miss the only group, and a development broker often changes its name. */
	if (map_count(&r->groups) + map_count(&r->down) + map_count(&r->drained) > 1)
		write_groups(r, &text);
	if (!slice_eq(buf_slice(&text), buf_slice(&n->saved_groups)) || is_retry_due(n)) {
		n->saved_groups_ns = host_now_ns(n->host);
		kv_change(n->kv, NULL, slice_str(GROUPS_NAMESPACE), slice_str(GROUPS_KEY),
			  slice(text.data, text.len));
	}
	buf_free(&n->saved_groups);
	n->saved_groups = text;
}
