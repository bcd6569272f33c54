/* What a producer needs to take a timer message back (RecallMessageHandle of 5.3.3): the text
 * "v1 TOPIC BROKER TIME KEY" in Base64 for URLs, with padding. */
#ifndef WIRE_RECALL_HANDLE_H
#define WIRE_RECALL_HANDLE_H

#include "base/buf.h"

struct recall_handle {
	struct mosaic_slice topic, broker;
	struct mosaic_slice time; /* milliseconds since 1970 */
	struct mosaic_slice key;  /* UNIQ_KEY of the message */
};

/* Appends it; nothing when its text would be too long. */
void recall_handle_write(const struct recall_handle *h, struct buf *out);
/* False: it is none. The members borrow from `room`. */
bool recall_handle_read(struct mosaic_slice base64, struct buf *room, struct recall_handle *h);

#endif
