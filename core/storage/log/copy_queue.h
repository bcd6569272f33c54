/*
 * Queues of a copied log: a record says which of them it is in, and where. Where a queue lacks what
 * came before (its messages have expired at the master), fillers stand for it, as after a recovery.
 * All [core].
 */
#ifndef LOG_COPY_QUEUE_H
#define LOG_COPY_QUEUE_H

#include "log/reveal.h"

/* For reveal.find_queue: the queue that gets the unit of this record, with its next offset that of
 * the record. 0; NULL: it gets none; or no room for fillers: MOSAIC_E_AGAIN or MOSAIC_E_NOSPACE,
 * come again. */
NODISCARD int copy_queue(struct reveal *reveal, const struct message *m, struct queue **queue);

#endif
