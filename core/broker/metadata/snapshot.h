/*
 * Whole tables, for a replica that cannot follow by change records, and the checksums that show
 * whether it needs them. A snapshot is text with one change body (change_body.h) on each line.
 * All [core].
 */
#ifndef METADATA_SNAPSHOT_H
#define METADATA_SNAPSHOT_H

#include "metadata/tables.h"

/* Each is the sum of the CRC-32 of the entries' change bodies. Topics include their mappings and
 * incarnations, but no system topics. Groups include read bans, but no groups that were created on
 * this slave. */
struct table_checksums {
	int64_t topics, groups, modes;
};

/* Serializes only the entries that have changed since the last call. */
struct table_checksums snapshot_checksums(const struct tables *t);
/* Returns the TABLE_BITs of the tables that differ. */
uint32_t snapshot_differences(struct table_checksums a, struct table_checksums b);

/* Appends the tables with these TABLE_BITs, and always the deleted topics and the system topics. */
void snapshot_write(const struct tables *t, uint32_t tables, struct buf *out);

/* Replaces the tables with these TABLE_BITs. master_begin is the beginning of the sender's log.
 * Returns the number of invalid lines, which are skipped. */
uint32_t snapshot_take(struct tables *t, uint32_t tables, struct mosaic_slice text,
		       uint64_t master_begin);

#endif
