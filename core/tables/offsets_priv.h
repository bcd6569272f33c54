/* What offsets.c and the files of its documents share. */
#ifndef TABLES_OFFSETS_PRIV_H
#define TABLES_OFFSETS_PRIV_H

#include "tables/offsets.h"

#define OFFSET_KEY_MAX 512 /* topic, '@' and group: each at most 255 */

/* False: no real key or queue id, or too many tables. */
bool offset_tables_set(struct map *tables, struct mosaic_slice key, int32_t queue_id,
		       int64_t offset);
/* Splits "topic@group"; false for keys of another form ("topic@group@broadcast"). */
bool offset_key_split(struct mosaic_slice key, struct mosaic_slice *topic,
		      struct mosaic_slice *group);
void offsets_write_members(const struct offsets *o, struct json_writer *w);
void offsets_changed(struct offsets *o);

#endif
