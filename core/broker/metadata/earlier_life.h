/*
 * Consumers that go on while the end of a queue goes back: an older copy of the store was put in
 * its place, a power cut took the end of the log, a topic was deleted and made again. They know
 * offsets that in this life of the queue nobody was told. Served as if nothing had happened, they
 * would miss all that came before these.
 *
 * Such an offset is beyond the queue's end. Once new messages have arrived, it can also lie within
 * the queue; it then shows as a group's first pull at an offset that this broker never gave out.
 * A consumer that continued reading at another replica looks the same, and clients send no epoch.
 * The history of the log (identity.h) therefore selects who is checked:
 *
 *   intact                                 no client
 *   may be shorter, or a recreated topic   every consumer
 *   unknown                                push consumers
 *
 * In doubt a consumer repeats messages. A slave corrects no offset: it redirects the pull to its
 * master once. [core]
 */
#ifndef METADATA_EARLIER_LIFE_H
#define METADATA_EARLIER_LIFE_H

#include "metadata/tables.h"

/* Records the ends of all queues. Call it when the broker opens, and on a slave also whenever its
 * master opens. */
void earlier_life_open(struct tables *t);
/* Returns -1 if the offset of a pull is trusted. Otherwise a master returns the offset at which the
 * consumer begins again, and a slave must redirect the pull. */
int64_t earlier_life_begin(struct tables *t, struct topic *topic, struct queue *q,
			   struct mosaic_slice group, int64_t offset, bool is_lite_pull);
/* A commit of such an offset: the group has consumed what is left of that life, and nothing of what
 * came since. False: it is of this life, and nothing was done. */
bool earlier_life_commit(struct tables *t, struct topic *topic, struct queue *q,
			 struct mosaic_slice group, int64_t offset);
/* Somebody is told this offset of the queue, and may begin there. */
void earlier_life_tell(struct tables *t, const struct queue *q, int64_t offset);

#endif
