/* What the files of a gather share. */
#ifndef MESSAGES_GATHER_PRIV_H
#define MESSAGES_GATHER_PRIV_H

#include "messages/gather.h"
#include "records/read_batch.h"

#define WALK_ENDS 2 /* beside 0, MOSAIC_PENDING and errors */

/* ---- gather_lend.c ---- */

/* Where the walk over the lent pieces is. */
struct gather_place {
	uint32_t piece, at;
};

void gather_read_init(struct gather *g, struct mosaic_read *read);
/* A read of this queue pends, or of the log (NULL). The pieces lent so far go back. */
void gather_pend(struct gather *g, struct queue *queue);
/* Ends the wait. Calls warmed(), and offers g->batch to the run that follows. */
void gather_resume(struct gather *g, int32_t status);
/* Like gather_release(), but keeps the batch. */
void gather_release_pieces(struct gather *g);
/* Has the store lend [at, end), and perhaps all up to `wish`. 0, MOSAIC_PENDING or an error. */
int gather_lend_run(struct gather *g, uint64_t at, uint64_t end, uint64_t wish);
/* The same for all records: those that lie behind each other are one run. */
int gather_lend(struct gather *g);
/* The next len bytes of the pieces; *copy is theirs when they lie in several. */
const uint8_t *gather_bytes(const struct gather *g, struct gather_place *place, uint32_t len,
			    uint8_t **copy);

/* ---- gather_batch.c ---- */

/* Reads the records as one batch if they may be cold. Returns MOSAIC_PENDING, or 0 if the caller
 * can go on to lend them. It may release the pieces. */
int gather_prefetch(struct gather *g, const struct gather_record *records, uint32_t n);
/* Uses the log's completed batch, if it has records that this gather wants. */
void gather_adopt_batch(struct gather *g);

/* ---- gather_take.c ---- */

/* Whether the unit at g->next has a record, which can be read if it is wanted. Tells of damage. */
bool gather_has_record(struct gather *g, const struct queue_unit *unit, bool is_wanted);
/* Whether the answer has no room for its record. */
bool gather_is_full(const struct gather *g, const struct queue_unit *unit);
void gather_take(struct gather *g, const struct queue_unit *unit);
void gather_damaged(struct gather *g, int64_t index, const struct queue_unit *unit);

/* ---- gather_archive.c ---- */

/* Does the work of gather_run() for an offset below the local log. */
int gather_archived(struct gather *g);

/* ---- gather_filter.c ---- */

/* Takes the units whose records the filter selects; nothing stays lent. 0, MOSAIC_PENDING, an
 * error, or WALK_ENDS: the answer is full, or the filter has had its time. */
int gather_filter(struct gather *g, struct mosaic_slice units);

#endif
