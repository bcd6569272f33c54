/*
 * config/lmqConsumerOffset.json. With light queues Apache's broker keeps the offsets of all groups
 * there and not in consumerOffset.json; those of groups named %LMQ%... in a table of their own. It
 * is taken over when that broker has written it last, and kept up to date for the way back.
 */
#include "tables/offsets_priv.h"
#include "wire/light.h"

#define LIGHT_TABLE "lmqOffsetTable"
#define IS_COPY "mosaicCopy" /* Apache's broker ignores and forgets it */

static int light_load(void *table, struct mosaic_slice text, struct mosaic_error *err)
{
	struct offsets *o = table;
	json_t *root = json_read(text, err), *offset;
	const char *key;
	int rc = root ? 0 : MOSAIC_E_CORRUPT;
	if (root && !json_get_bool(root, IS_COPY, false)) {
		rc = offsets_document.load(o, text, err);
		json_object_foreach(json_object_get(root, LIGHT_TABLE), key, offset)
			if (strchr(key, '@') && strlen(key) <= OFFSET_KEY_MAX)
				offset_tables_set(&o->table, slice_str(key), 0,
						  json_integer_value(offset));
		offsets_changed(o);
	}
	json_decref(root);
	return rc;
}

static void light_save(void *table, struct buf *out)
{
	const struct offsets *o = table;
	struct mosaic_slice topic, group;
	struct json_writer w;
	struct map_entry *e;
	jw_init_pretty(&w, out);
	jw_object(&w);
	offsets_write_members(o, &w);
	jw_key(&w, LIGHT_TABLE);
	jw_object(&w);
	for (uint32_t pos = 0; (e = map_next(&o->table, &pos));) {
		const struct offset_table *t = e->value;
		if (offset_key_split(e->key, &topic, &group) && is_light_queue(group) && t->n > 0) {
			jw_key_slice(&w, e->key);
			jw_i64(&w, t->offsets[0]);
		}
	}
	jw_object_end(&w);
	jw_put_bool(&w, IS_COPY, true);
	jw_object_end(&w);
}

const struct document_row light_offsets_document = {
	DOCUMENT_NAMES("config/lmqConsumerOffset.json"),
	.follows_log = true,
	.is_lazy = true,
	.load = light_load,
	.save = light_save,
};
