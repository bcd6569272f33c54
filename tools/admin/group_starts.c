#include "admin/group_starts.h"
#include "admin/admin_routes.h"
#include "admin/changes.h"
#include "admin/settings.h"
#include "common/shell.h"
#include "wire/survey_fields.h"

/* Returns true if the broker queries the others by itself (core/broker/cluster/start_survey.h). */
static bool inherits_starts(struct admin *quiet, const struct admin_broker *b, const char *topic)
{
	const char *const fields[] = { "topic", topic, SURVEY_FIELD_GROUP, SURVEY_ALL_GROUPS,
				       NULL };
	json_t *root = admin_ask_json(quiet, b->address, REQ_QUERY_TOPIC_CONSUME_BY_WHO, fields);
	bool inherits = json_object_get(root, SURVEY_STARTS) != NULL;
	json_decref(root);
	return inherits;
}

static bool starts_at_end(struct admin *quiet, struct admin_broker *b, const char *group)
{
	json_t *root = admin_query_settings(quiet, b, "group", group, "Get");
	const char *start =
		settings_group_attribute(admin_config_in(root, "group", group), "start");
	const char *const fields[] = { "of", "groups", "group", group, NULL };
	json_t *summary = admin_ask_json(quiet, b->address, REQ_MOSAIC_GET_OWN_SUMMARY, fields);
	bool is_last = start ? strcmp(start, "last") == 0
			     : json_get_bool(summary, "honoursConsumeFrom", false);
	json_decref(summary);
	json_decref(root);
	return is_last;
}

static void commit_beginning(struct admin *a, const struct admin_broker *target, const char *group,
			     const char *topic, int64_t n_queues)
{
	struct admin quiet = *a;
	struct offset_change c = { .group = group, .topic = topic };
	while (c.queue < n_queues && change_offset(&quiet, target->address, &c) == 0)
		c.queue++;
	if (c.queue < n_queues)
		admin_warnf(a, "group %s may skip the first messages of %s on %s (%s); create the "
			    "group there, and run \"mosaic admin reset-offsets %s %s --to first "
			    "--broker %s\"", group, topic, target->name, quiet.err.text,
			    shell_word(group).text, shell_word(topic).text,
			    shell_word(target->name).text);
}

void group_starts_copy(struct admin *a, struct admin_broker *target, const char *source,
		       json_t *topics)
{
	if (json_object_size(topics) == 0)
		return;
	struct admin quiet = *a; /* Apache RocketMQ lacks the request, and such groups */
	const char *first = json_object_iter_key(json_object_iter(topics));
	const char *const fields[] = { "of", "lag", "topic",
				       json_object_size(topics) == 1 ? first : "", NULL };
	json_t *root = admin_ask_json(&quiet, source, REQ_MOSAIC_GET_OWN_SUMMARY, fields);
	json_t *known = json_object(), *row;
	size_t i;
	if (json_array_size(json_object_get(root, "rows")) > 0 &&
	    inherits_starts(&quiet, target, first))
		json_object_del(root, "rows");
	quiet.warnings = json_array();
	json_array_foreach(json_object_get(root, "rows"), i, row) {
		const char *group = json_string_value(json_object_get(row, "group"));
		const char *topic = json_string_value(json_object_get(row, "topic"));
		if (!group || !json_object_get(topics, topic) || admin_is_system_group(group))
			continue;
		if (!json_object_get(known, group))
			json_object_set_new(known, group,
					    json_boolean(starts_at_end(&quiet, target, group)));
		if (json_get_bool(known, group, false))
			commit_beginning(a, target, group, topic, json_get_i64(topics, topic, 0));
	}
	json_decref(quiet.warnings);
	json_decref(known);
	json_decref(root);
}

void group_starts_join(struct admin *a, struct admin_broker *target, const char *topic,
		       int64_t n_queues)
{
	struct admin quiet = *a; /* a new topic has no route */
	quiet.warnings = json_array();
	json_t *route = admin_query_route(&quiet, topic), *data;
	json_t *topics = json_pack("{sI}", topic, (json_int_t)n_queues);
	size_t i;
	json_array_foreach(json_object_get(route, "brokerDatas"), i, data) {
		const char *master = json_cstr(json_object_get(data, "brokerAddrs"), "0");
		if (master && !slice_is(json_get_str(data, "brokerName"), target->name))
			group_starts_copy(a, target, master, topics);
	}
	json_decref(topics);
	json_decref(route);
	json_decref(quiet.warnings);
}
