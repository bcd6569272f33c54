/*
 * What a popped message is acknowledged by (ExtraInfoUtil of 5.3.3), fields parted by one blank:
 *
 *   start offset | pop time | invisible ms | revive queue | 0: topic, 1, 2: retry topic V1, V2 |
 *   broker | queue | offset
 */
#ifndef WIRE_RECEIPT_H
#define WIRE_RECEIPT_H

#include "base/compiler.h"
#include "base/slice.h"

#define RECEIPT_MAX 512 /* with its 0 */

struct receipt {
	int64_t start_offset, pop_ms, invisible_ms, offset;
	int32_t revive_queue, retry, queue_id;
	char broker[128];
};

/* 0 or E_INVAL. Requests name the offset once more, so it may be missing: -1. */
NODISCARD int receipt_parse(struct mosaic_slice text, struct receipt *out);
void receipt_write(const struct receipt *r, char out[RECEIPT_MAX]);
/* "flag queue start;flag queue start": the start of a queue of the topic itself. */
int64_t receipt_start(struct mosaic_slice starts, int32_t queue_id, int64_t fallback);

#endif
