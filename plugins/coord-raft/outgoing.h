/* Sends libraft's messages, with the corrections that libraft 0.22 needs. */
#ifndef COORD_RAFT_OUTGOING_H
#define COORD_RAFT_OUTGOING_H

#include "links.h"
#include "state.h"

void outgoing_send(struct raft_links *links, const struct saved_state *state,
		   const struct raft_message *message);

#endif
