/*
 * The way of entries into the log:
 *
 *   journal_add     an entry is noted; nothing has changed yet
 *   journal_owe     somebody waits for all that was noted
 *   journal_write   it becomes a record, and that is applied to the ledger as a replay would
 *   the gate        the record is as safe as a message that is acknowledged: who waits is told
 *
 * Failure modes: without room in the log for a moment, entries wait and are tried again; when the
 * log refuses them they never happened, and who waits is told why. Only forced entries are kept
 * until the log accepts them. All [core].
 */
#ifndef POP_JOURNAL_H
#define POP_JOURNAL_H

#include "messages/sends.h"
#include "pop/ledger.h"
#include "state/state.h"
#include "rpc/peer_share.h"

/* An answer that is owed. Storage is the waiter's, from mem_alloc(), and begins with this. */
struct owed {
	struct gate_wait gate; /* private */
	struct journal *journal;
	struct ticket to;
	bool is_attributed; /* private: rpc/peer_share.h */
	bool skips_gate;    /* in: it waits only for the append, unless disk or slaves fail */
	/* In: the entries are written; `code` is that of a send that has come so far: 0, or which
	 * promise is not kept. */
	void (*answer)(struct owed *owed, int32_t code);
	void (*release)(struct owed *owed); /* in, may be NULL: before it is freed */
};

struct journal {
	const struct tables *tables;
	const struct message_limits *limits;
	const struct sends *sends;
	struct state *state;
	struct ledger *ledger;
	ledger_tell tell;
	/* For a journal without a ledger: applies a record that has been written. */
	void (*apply)(void *ctx, const struct ledger_record *record);
	void *ctx; /* of tell and apply */

	struct list pages; /* private from here: records that are not written */
	struct list owed;  /* gate.link of those who wait for them */
	struct peer_share waits; /* owed responses, with those at the gate */
	size_t bytes;      /* of pages */
	uint64_t end;      /* of the last record */
	uint64_t overdue_end; /* of the last record that was not flushed or replicated in time */
	struct mosaic_timer retry;
	bool is_started; /* unlike state_leads(), already false while the journal stops */
};

void journal_init(struct journal *j); /* the members above are set */
/* The state leads: answers wait for what was replayed too. */
void journal_start(struct journal *j);
/* What cannot be written now is given up. */
void journal_stop(struct journal *j);
/* Whether a request may add entries. If not, it has been answered. */
bool journal_admits(struct journal *j, const struct ticket *to);
/* Returns true if a pop would fail for want of a slave or a flush. It must wait instead: its leases
 * would count as delivery attempts, and an outage would turn unseen messages into dead letters. */
bool journal_is_stalled(const struct journal *j);
void journal_add(struct journal *j, const struct entry *e);
/* Adds an entry outside a request, and writes it soon. Ignores it if the journal is stopped or the
 * log is broken. */
void journal_add_unawaited(struct journal *j, const struct entry *e);
/* Ensures that the next journal_write() appends a record, if need be one without entries. */
void journal_add_barrier(struct journal *j);
/* Applies an entry at once, and writes it before any later entry as soon as the log has space. It
 * is applied again then, so it must be ENTRY_DROP, ENTRY_RESET or ENTRY_CLEAR. Without a ledger,
 * the caller applies the entry the first time. */
void journal_force(struct journal *j, const struct entry *e);
void journal_owe(struct journal *j, const struct ticket *to, struct owed *owed);
/* 0: the ledger has all that was added; MOSAIC_E_AGAIN: not yet; or why it never will. The caller
 * ends the burst. */
int journal_write(struct journal *j);
/* Returns true if all entries have been written or given up. */
static inline bool journal_is_empty(const struct journal *j)
{
	return list_empty(&j->pages);
}
/* Writes all entries, and refuses the requests whose entries would have to wait. */
void journal_flush(struct journal *j);
/* Answers with such an error. */
void journal_refuse(const struct journal *j, const struct ticket *to, int error);

#endif
