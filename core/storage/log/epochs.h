/*
 * Which reign of which master wrote which bytes of the log. An epoch is one reign; it starts at an
 * offset and ends where the next one starts. Two logs that both have an epoch with the same number
 * and start are equal up to where the first of them leaves it, so copies can never part unseen.
 *
 * Numbers ascend, in steps of chance: nobody takes one that another life of this log has taken, be
 * it another replica's, one that a restored backup does not know, or that of a lost disk. Else two
 * logs with other bytes would pass for the same.
 *
 * The text is that of RocketMQ 5.3.3, a line each: how many epochs, the CRC-32 of the lines that
 * follow without its highest bit, then each epoch as number-start. All [core].
 */
#ifndef LOG_EPOCHS_H
#define LOG_EPOCHS_H

#include "base/buf.h"
#include <mosaic/replication.h>

#define EPOCH_NUMBER_MAX INT32_MAX /* of Java's int */

struct epochs {
	struct mosaic_epoch *list; /* both members ascend */
	uint32_t n, room;
	uint32_t highest; /* number that was ever here; 0: none */
};

void epochs_free(struct epochs *e);
void epochs_copy(struct epochs *to, const struct epochs *from); /* into an empty one */
/* From the text into an empty list: 0 or MOSAIC_E_CORRUPT. */
NODISCARD int epochs_parse(struct epochs *e, struct mosaic_slice text, struct mosaic_error *err);
void epochs_write(const struct epochs *e, struct buf *out);
/* What the log gets from `start` on is of this epoch; one that has got nothing makes room. 0, or
 * MOSAIC_E_INVAL: the number or the start is not above the last one's. */
NODISCARD int epochs_add(struct epochs *e, uint32_t number, uint64_t start);
/* The log was cut to `end`: epochs that start there or behind it have no bytes any more. True when
 * there were such. */
bool epochs_cut(struct epochs *e, uint64_t end);
/* The log begins here now: epochs that ended before are forgotten. True when there were such. */
bool epochs_trim(struct epochs *e, uint64_t log_begin);
/* For a new reign; 0: there are no numbers left. `random`: any number. */
uint32_t epochs_next(const struct epochs *e, uint64_t random);

#endif
