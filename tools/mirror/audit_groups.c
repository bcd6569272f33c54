/* Finds the groups that a switch leaves behind, leaves disabled, or gives messages again. */
#include "mirror/audit_steps.h"

static bool is_mirrored(const struct broker_pair *p, struct mosaic_slice topic)
{
	const struct mirrored_topic *t = topic.ptr ? map_get(&p->topics, topic) : NULL;
	return t && t->is_served && !t->group;
}

/* Returns a new object that has the groups with offsets in mirrored topics as its keys. A value is
 * true if the group has consumed a message. */
static json_t *list_readers(const struct broker_pair *p)
{
	json_t *readers = json_object(), *queues;
	const char *key;
	json_object_foreach(p->offsets, key, queues) {
		const char *at = strchr(key, '@');
		if (at && is_mirrored(p, slice(key, (size_t)(at - key))) &&
		    !json_is_true(json_object_get(readers, at + 1)))
			json_object_set_new(readers, at + 1,
					    json_boolean(mirror_has_consumed(queues)));
	}
	return readers;
}

static const json_t *find_reader(const struct broker_pair *p, const char *group)
{
	return json_object_get(json_object_get(p->statistics, "readers"), group);
}

/* ---- requests ---- */

static void ask_if_omitted(struct broker_pair *p, const char *group)
{
	if (!group || mirror_selects_group(p->mirror, group) || mirror_is_internal_group(p, group))
		return;
	struct exchange *x = mirror_ask_source(p, REQ_GET_CONSUMER_CONNECTION_LIST);
	exchange_put(x, "consumerGroup", group);
	exchange_put(x, "mosaicCurrent", "true"); /* adds pop consumers */
}

static void ask_for_repeats(struct broker_pair *p, const char *group)
{
	if (p->mirror->is_behind_proxy) {
		mirror_account_add(p, ACCOUNT_REPEATS, group, ACCOUNT_UNKNOWN);
		return;
	}
	struct exchange *x = mirror_ask_source(p, REQ_GET_CONSUME_STATS);
	exchange_put(x, "consumerGroup", group);
	exchange_put(x, "mosaicAllQueues", "true");
}

void audit_ask_for_groups(struct broker_pair *p)
{
	struct mirroring *m = p->mirror;
	bool is_promoted = mirror_is_promoted(m);
	const json_t *summary = json_object_get(p->statistics, "groups"), *row;
	const char *name;
	json_t *config;
	size_t i;
	json_object_set_new(p->statistics, "readers", list_readers(p));
	json_array_foreach(summary, i, row)
		if (json_get_i64(row, "members", 0) > 0)
			ask_if_omitted(p, json_string_value(json_object_get(row, "group")));
	json_object_foreach(p->source_groups, name, config) {
		const json_t *reader = find_reader(p, name);
		if (!summary)
			ask_if_omitted(p, name);
		if (!mirror_selects_group(m, name) || mirror_is_internal_group(p, name))
			continue;
		if (!is_promoted && !json_get_bool(config, "consumeEnable", true))
			mirror_account_add(p, ACCOUNT_DISABLED_GROUP, name, ACCOUNT_UNKNOWN);
		if (reader && (!is_promoted || m->account.follows_promotion))
			ask_for_repeats(p, name);
		if (is_promoted && json_is_true(reader) && json_object_get(p->target_groups, name))
			mirror_ask_about_creation(p, "group", name);
	}
}

/* ---- responses ---- */

/* On Mosaic, a pop group's committed offset is that of its first unacknowledged message. */
static int64_t count_repeats(const struct broker_pair *p, const json_t *stats)
{
	const char *key;
	json_t *row;
	int64_t n = 0;
	json_object_foreach(json_object_get(stats, "offsetTable"), key, row) {
		json_t *queue = json_read(slice_str(key), NULL);
		int64_t ahead = mirror_distance(json_get_i64(row, "consumerOffset", 0),
						json_get_i64(row, "pullOffset", 0));
		if (ahead > 0 && is_mirrored(p, json_get_str(queue, "topic")))
			n += num_min(ahead, INT64_MAX - n);
		json_decref(queue);
	}
	return stats ? n : ACCOUNT_UNKNOWN;
}

/* Returns the number of the group's consumers if it reads a mirrored topic, or else 0. */
static int64_t count_readers(const struct broker_pair *p, const char *group, const json_t *online)
{
	bool reads = find_reader(p, group) != NULL;
	const char *topic;
	json_t *subscription;
	json_object_foreach(json_object_get(online, "subscriptionTable"), topic, subscription)
		reads |= is_mirrored(p, slice_str(topic));
	if (!reads)
		return 0;
	return online ? (int64_t)json_array_size(json_object_get(online, "connectionSet"))
		      : ACCOUNT_UNKNOWN;
}

void audit_read_groups(struct mirroring *m)
{
	EACH_EXCHANGE(&m->batch, x) {
		struct broker_pair *p = x->subject;
		const char *group = exchange_field(x, "consumerGroup");
		json_t *root = exchange_json(x);
		bool lacks_offsets = root && !json_get_bool(root, "hasOffsets", false);
		if (x->ask.code == REQ_MOSAIC_GET_SETTINGS)
			mirror_account_add(p, ACCOUNT_UNMOVED_GROUP, exchange_field(x, "group"),
					   lacks_offsets ? ACCOUNT_UNKNOWN : 0);
		else if (x->ask.code == REQ_GET_CONSUME_STATS)
			mirror_account_add(p, ACCOUNT_REPEATS, group, count_repeats(p, root));
		else if (x->code != RES_CONSUMER_NOT_ONLINE)
			mirror_account_add(p, ACCOUNT_OMITTED_GROUP, group,
					   count_readers(p, group, root));
		json_decref(root);
	}
}
