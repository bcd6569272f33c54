#include "messages.h"
#include <string.h>

/* The versions of libraft's structs whose members are all set here. */
#define VOTE_VERSION 2
#define RESULT_VERSION 1

/* ---- encoding ---- */

static void put_append(struct field_writer *w, const struct raft_append_entries *append,
		       const struct saved_state *state)
{
	put_number(w, append->term);
	put_number(w, append->prev_log_index);
	put_number(w, append->prev_log_term);
	put_number(w, append->leader_commit);
	put_number(w, append->n_entries);
	for (unsigned i = 1; i <= append->n_entries; i++) {
		const struct raft_entry *entry = state_entry(state, append->prev_log_index + i);
		if (entry)
			put_entry(w, entry);
		else
			w->has_failed = true;
	}
}

static void put_snapshot(struct field_writer *w, raft_term term,
			 const struct state_snapshot *snapshot)
{
	put_number(w, term);
	put_number(w, snapshot->index);
	put_number(w, snapshot->term);
	put_number(w, snapshot->members_index);
	put_bytes(w, written(&snapshot->members));
	put_bytes(w, written(&snapshot->table));
}

void message_encode(const struct raft_message *m, const struct saved_state *state,
		    struct field_writer *w)
{
	put_number(w, m->type);
	switch (m->type) {
	case RAFT_APPEND_ENTRIES:
		put_append(w, &m->append_entries, state);
		break;
	case RAFT_APPEND_ENTRIES_RESULT:
		put_number(w, m->append_entries_result.term);
		put_number(w, m->append_entries_result.rejected);
		put_number(w, m->append_entries_result.last_log_index);
		break;
	case RAFT_REQUEST_VOTE:
		put_number(w, m->request_vote.term);
		put_number(w, m->request_vote.candidate_id);
		put_number(w, m->request_vote.last_log_index);
		put_number(w, m->request_vote.last_log_term);
		put_number(w, m->request_vote.pre_vote);
		break;
	case RAFT_REQUEST_VOTE_RESULT:
		put_number(w, m->request_vote_result.term);
		put_number(w, m->request_vote_result.vote_granted);
		put_number(w, m->request_vote_result.pre_vote);
		break;
	case RAFT_INSTALL_SNAPSHOT:
		put_snapshot(w, m->install_snapshot.term, &state->snapshot);
		break;
	default:
		w->has_failed = true; /* leadership is never transferred */
	}
}

/* ---- decoding ---- */

static void get_append(struct field_reader *r, struct raft_append_entries *append,
		       struct raft_entry *entries)
{
	append->term = get_number(r);
	append->prev_log_index = get_number(r);
	append->prev_log_term = get_number(r);
	append->leader_commit = get_number(r);
	uint64_t n = get_number(r);
	r->has_failed |= n > MESSAGE_MAX_ENTRIES;
	append->entries = entries;
	while (append->n_entries < n && !r->has_failed)
		entries[append->n_entries++] = get_entry(r);
}

static void get_snapshot(struct field_reader *r, struct raft_install_snapshot *snapshot)
{
	snapshot->term = get_number(r);
	snapshot->last_index = get_number(r);
	snapshot->last_term = get_number(r);
	snapshot->conf_index = get_number(r);
	struct mosaic_slice members = get_bytes(r);
	struct mosaic_slice table = get_bytes(r);
	snapshot->data = (struct raft_buffer){ raft_malloc(table.len + 1), table.len };
	if (r->has_failed || !snapshot->data.base || !decode_members(members, &snapshot->conf)) {
		raft_free(snapshot->data.base);
		r->has_failed = true;
	} else if (table.len > 0) {
		memcpy(snapshot->data.base, table.ptr, table.len);
	}
}

bool message_decode(struct mosaic_slice bytes, struct raft_message *m,
		    struct raft_entry entries[MESSAGE_MAX_ENTRIES])
{
	struct field_reader r = { .rest = bytes };
	uint64_t type = get_number(&r);
	memset(m, 0, sizeof(*m));
	switch (type) {
	case RAFT_APPEND_ENTRIES:
		get_append(&r, &m->append_entries, entries);
		break;
	case RAFT_APPEND_ENTRIES_RESULT:
		m->append_entries_result.version = RESULT_VERSION;
		m->append_entries_result.term = get_number(&r);
		m->append_entries_result.rejected = get_number(&r);
		m->append_entries_result.last_log_index = get_number(&r);
		break;
	case RAFT_REQUEST_VOTE:
		m->request_vote.version = VOTE_VERSION;
		m->request_vote.term = get_number(&r);
		m->request_vote.candidate_id = get_number(&r);
		m->request_vote.last_log_index = get_number(&r);
		m->request_vote.last_log_term = get_number(&r);
		m->request_vote.pre_vote = get_number(&r) != 0;
		break;
	case RAFT_REQUEST_VOTE_RESULT:
		m->request_vote_result.version = VOTE_VERSION;
		m->request_vote_result.term = get_number(&r);
		m->request_vote_result.vote_granted = get_number(&r) != 0;
		m->request_vote_result.pre_vote = get_number(&r) != 0;
		break;
	case RAFT_INSTALL_SNAPSHOT:
		get_snapshot(&r, &m->install_snapshot);
		break;
	default:
		return false;
	}
	m->type = (enum raft_message_type)type;
	return !r.has_failed;
}
