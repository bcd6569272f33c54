/* The encoding of the messages between Raft servers. */
#ifndef COORD_RAFT_MESSAGES_H
#define COORD_RAFT_MESSAGES_H

#include "state.h"

#define MESSAGE_MAX_ENTRIES 32

/* libraft leaves the entries and the snapshot of an outgoing message empty; they are taken from
 * `state`. Sets w->has_failed if `state` does not have them. */
void message_encode(const struct raft_message *m, const struct saved_state *state,
		    struct field_writer *w);
/* Returns false if the bytes are not a valid message. Entries are stored in `entries` and point
 * into `bytes`. A snapshot is allocated for libraft, which takes ownership of it. */
bool message_decode(struct mosaic_slice bytes, struct raft_message *m,
		    struct raft_entry entries[MESSAGE_MAX_ENTRIES]);

#endif
