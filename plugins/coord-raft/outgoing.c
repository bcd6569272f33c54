#include "outgoing.h"
#include "messages.h"
#include <stdlib.h>

static void send_as_is(struct raft_links *links, const struct saved_state *state,
		       const struct raft_message *message)
{
	struct field_writer w = { 0 };
	message_encode(message, state, &w);
	if (!w.has_failed)
		links_send(links, message->server_id, message->server_address, written(&w));
	free(w.bytes);
}

/* Sends the first n entries of a message, and removes them from the message. */
static void send_entries(struct raft_links *links, const struct saved_state *state,
			 struct raft_message *message, unsigned n)
{
	struct raft_append_entries *append = &message->append_entries;
	unsigned n_left = append->n_entries - n;
	append->n_entries = n;
	send_as_is(links, state, message);
	append->n_entries = n_left;
	append->prev_log_index += n;
	if (n > 0)
		append->prev_log_term = state_entry(state, append->prev_log_index)->term;
}

/*
 * A follower takes a list of members to be the first new entry of its message. If the list is at
 * another position, the follower never sees the list committed, and as a leader refuses all further
 * changes. Each list is therefore sent alone. The message before it, even without entries, makes
 * the follower commit the previous list.
 */
static void send_append(struct raft_links *links, const struct saved_state *state,
			struct raft_message *message)
{
	const struct raft_append_entries *append = &message->append_entries;
	unsigned n = 0;
	while (n < append->n_entries) {
		const struct raft_entry *entry = state_entry(state, append->prev_log_index + n + 1);
		if (!entry)
			return;
		if (entry->type != RAFT_CHANGE) {
			n++;
			continue;
		}
		send_entries(links, state, message, n);
		send_entries(links, state, message, 1);
		n = 0;
	}
	send_as_is(links, state, message);
}

void outgoing_send(struct raft_links *links, const struct saved_state *state,
		   const struct raft_message *message)
{
	struct raft_message copy = *message;
	struct raft_request_vote_result *result = &copy.request_vote_result;
	/* libraft rejects a pre-vote with the candidate's term instead of its own, so the candidate
	 * never learns that its term is outdated. If one server is down, the second has the higher
	 * term and the third has the longer log, these two would reject each other forever. */
	if (copy.type == RAFT_REQUEST_VOTE_RESULT && result->pre_vote && !result->vote_granted &&
	    result->term < state->term)
		result->term = state->term;
	if (copy.type == RAFT_APPEND_ENTRIES)
		send_append(links, state, &copy);
	else
		send_as_is(links, state, &copy);
}
