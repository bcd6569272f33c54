/* What offsets.c and the files of its documents share. */
#ifndef METADATA_OFFSETS_PRIV_H
#define METADATA_OFFSETS_PRIV_H

#include "metadata/offsets.h"

#define OFFSET_KEY_MAX 512 /* topic, '@' and group: each at most 255 */

/* False: no real key or queue id, or too many tables. */
bool offset_tables_set(struct map *tables, struct mosaic_slice key, int32_t queue_id,
		       int64_t offset);
void offsets_write_members(const struct offsets *o, struct json_writer *w);
void offset_tables_free(struct map *tables);
void offsets_changed(struct offsets *o);
/* Whether topic or group were deleted after a document that knows so many deletions was written. */
bool offsets_are_deleted(const struct offsets *o, struct mosaic_slice key, uint64_t known);
int offsets_load_entry(struct offsets *o, const char *key, json_t *queues,
		       struct mosaic_error *err);

#endif
