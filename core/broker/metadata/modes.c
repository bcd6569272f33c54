#include "metadata/modes.h"
#include "base/err.h"
#include "base/mem.h"
#include <stdlib.h>

#define TABLE "messageRequestModeMap"

static json_t *member(const json_t *object, struct mosaic_slice name)
{
	return json_object_getn(object, (const char *)name.ptr, name.len);
}

static void delete_member(struct modes *m, json_t *object, struct mosaic_slice name)
{
	if (json_object_deln(object, (const char *)name.ptr, name.len) == 0)
		document_changed(m->document);
}

struct mode modes_get(const struct modes *m, struct mosaic_slice topic, struct mosaic_slice group,
		      bool pops_by_default)
{
	const json_t *one = member(member(m->topics, topic), group);
	return (struct mode){ one ? slice_is(json_get_str(one, "mode"), "POP") : pops_by_default,
			      (int32_t)json_get_i64(one, "popShareQueueNum", 0) };
}

void modes_set(struct modes *m, const char *topic, const char *group, struct mode mode)
{
	if (!json_is_object(json_object_get(m->topics, topic)))
		json_object_set_new(m->topics, topic, json_object());
	json_object_set_new(json_object_get(m->topics, topic), group,
			    json_pack("{ss ss si ss}", "consumerGroup", group, "mode",
				      mode.pops ? "POP" : "PULL", "popShareQueueNum", mode.n_shared,
				      "topic", topic));
	document_changed(m->document);
}

void modes_delete_group(struct modes *m, struct mosaic_slice group)
{
	const char *topic;
	json_t *groups;
	json_object_foreach(m->topics, topic, groups)
		delete_member(m, groups, group);
}

static void topic_deleted(struct topics_watch *w, struct mosaic_slice name)
{
	struct modes *m = CONTAINER_OF(w, struct modes, watch);
	delete_member(m, m->topics, name);
}

static int modes_load(void *table, struct mosaic_slice text, struct mosaic_error *err)
{
	struct modes *m = table;
	json_t *root = json_read(text, err);
	if (!root)
		return MOSAIC_E_CORRUPT;
	json_object_clear(m->topics);
	json_object_update(m->topics, json_object_get(root, TABLE));
	json_decref(root);
	return 0;
}

static void modes_save(void *table, struct buf *out)
{
	char *text = json_dumps(((struct modes *)table)->topics, JSON_COMPACT | JSON_SORT_KEYS);
	ASSERT(text);
	buf_printf(out, "{\"" TABLE "\":%s}", text);
	free(text);
}

const struct document_row modes_document = {
	DOCUMENT_NAMES("config/messageRequestMode.json"),
	.load = modes_load,
	.save = modes_save,
};

struct modes *modes_create(struct topics *topics, struct documents *documents)
{
	struct modes *m = mem_alloc(sizeof(*m));
	m->topics = json_object();
	ASSERT(m->topics);
	m->watch.deleted = topic_deleted;
	topics_watch(topics, &m->watch);
	m->document = documents_add(documents, &modes_document, m, NULL);
	return m;
}

void modes_destroy(struct modes *m)
{
	topics_unwatch(&m->watch);
	json_decref(m->topics);
	free(m);
}
