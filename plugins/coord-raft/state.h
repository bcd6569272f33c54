/*
 * Everything that a Raft server must remember: its id, term, vote, snapshot and log.
 *
 * The state is small and changes rarely, so every change replaces one file atomically. The id is in
 * the same file, so a server that has lost its state always returns as a different server.
 */
#ifndef COORD_RAFT_STATE_H
#define COORD_RAFT_STATE_H

#include "fields.h"
#include <raft.h>

struct state_snapshot {
	raft_index index; /* 0: there is no snapshot */
	raft_term term;
	raft_index members_index;
	struct field_writer members; /* as raft_configuration_encode() writes them */
	struct field_writer table;
};

struct saved_state {
	raft_id id;
	raft_term term;
	raft_id vote;
	struct state_snapshot snapshot;
	raft_index first_index; /* of entries[0] */
	struct raft_entry *entries;
	size_t n_entries;
};

static inline struct mosaic_slice bytes_of(struct raft_buffer buffer)
{
	return (struct mosaic_slice){ buffer.base, buffer.len };
}

/* Creates and locks the directory. Returns its descriptor, or a negative error. */
int state_open_directory(const char *path, struct mosaic_error *error);
/* Reads the state. If the directory has none, returns an empty state with a new random id. */
int state_load(struct saved_state *state, int directory, const char *path,
	       struct mosaic_error *error);
/* Returns 0 once the state is durable, or an errno. */
int state_save(const struct saved_state *state, int directory);
void state_clear(struct saved_state *state);

/* Returns NULL if the log does not have this index. */
const struct raft_entry *state_entry(const struct saved_state *state, raft_index index);
/* Appends a copy. Returns false if memory is short. */
bool state_append(struct saved_state *state, const struct raft_entry *entry);
void state_remove_from(struct saved_state *state, raft_index index);
void state_remove_below(struct saved_state *state, raft_index index);
void snapshot_clear(struct state_snapshot *snapshot);

void put_entry(struct field_writer *w, const struct raft_entry *entry);
/* The entry points into the input. An unknown type makes the reader fail. */
struct raft_entry get_entry(struct field_reader *r);
/* Decodes a list of members. On success, the caller must close *out. */
bool decode_members(struct mosaic_slice bytes, struct raft_configuration *out);

#endif
