/*
 * Proves that a record starts at an offset when no consume-queue entry can, because its topic was
 * deleted or the record is not yet published. A message body can contain a perfect copy of a
 * record, so the only proof is to walk there from an offset that is known to start one.
 *
 * A walk remembers one such offset for each MiB that it passes. Only the first walk in a segment
 * starts at the beginning of the segment. All [core].
 */
#ifndef RECORDS_RECORD_START_H
#define RECORDS_RECORD_START_H

#include "records/commit_log.h"
#include "records/cursor.h"

/*
 * Walks one bounded slice towards `offset`. *at is the position of the walk; the caller initializes
 * it with any known record start, or with UINT64_MAX.
 *
 * Returns 0 if a record starts at `offset`, and MOSAIC_E_NOTFOUND if none does or the log before it
 * is damaged. Returns MOSAIC_E_AGAIN or MOSAIC_PENDING (the cursor resumes) if the walk must be
 * continued, or an error of the store.
 */
NODISCARD int record_start_prove(struct commit_log *log, struct cursor *c, uint64_t offset,
				 uint64_t *at);

#endif
