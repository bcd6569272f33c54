/*
 * The replicated state: a map from keys to values, and the formats of log entries and snapshots.
 *
 * A log entry is one swap: the key, the expected value and the new value. A snapshot is a sequence
 * of keys and values.
 */
#ifndef COORD_RAFT_TABLE_H
#define COORD_RAFT_TABLE_H

#include "fields.h"
#include <mosaic/coordinator.h>

struct table_row {
	uint8_t *bytes; /* the key, followed by the value */
	size_t key_len, value_len;
};

struct raft_table {
	struct table_row *rows; /* sorted by key */
	size_t n_rows, capacity;
};

struct table_swap {
	struct mosaic_slice key, expected, value;
};

void table_clear(struct raft_table *table);
/* Returns the key's value, which is empty if the key does not exist and valid until a change. */
struct mosaic_slice table_get(const struct raft_table *table, struct mosaic_slice key);
/* Returns 1 if the key had the expected value and was changed, 0 if not, -1 without memory. */
int table_apply(struct raft_table *table, const struct table_swap *swap);

void table_encode_swap(const struct table_swap *swap, struct field_writer *out);
void table_save(const struct raft_table *table, struct field_writer *out);
/* These two return false if the input is invalid or memory is short. */
bool table_decode_swap(struct mosaic_slice entry, struct table_swap *out);
bool table_load(struct raft_table *table, struct mosaic_slice snapshot);

#endif
