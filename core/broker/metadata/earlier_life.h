/*
 * Consumers that go on while the end of a queue goes back: an older copy of the store was put in
 * its place, a power cut took the end of the log, a topic was deleted and made again. They know
 * offsets that in this life of the queue nobody was told. Served as if nothing had happened, they
 * would miss all that came before these.
 *
 * Such an offset is behind the queue's end; or it is not any more, as messages have come since, and
 * a listening consumer's first pull begins there without having asked for an offset. A slave asks
 * nobody: consumers know offsets from its master. [core]
 */
#ifndef METADATA_EARLIER_LIFE_H
#define METADATA_EARLIER_LIFE_H

#include "metadata/tables.h"

/* All queues are as they were found. */
void earlier_life_open(struct tables *t);
/* Where a consumer of the group begins again; -1: its offset is of this life. */
int64_t earlier_life_begin(struct tables *t, struct topic *topic, struct queue *q,
			   struct mosaic_slice group, int64_t offset);
/* A commit of such an offset: the group has consumed what is left of that life, and nothing of what
 * came since. False: it is of this life, and nothing was done. */
bool earlier_life_commit(struct tables *t, struct topic *topic, struct queue *q,
			 struct mosaic_slice group, int64_t offset);
/* Somebody is told this offset of the queue, and may begin there. */
void earlier_life_tell(struct tables *t, const struct queue *q, int64_t offset);

#endif
