/* Updates the blocks in memory after a repair (../common/store/log_repair.c). */
#include "uring_log.h"

#include <string.h>

/* The page at the end of the log is written again from its block, so the block needs the new
 * bytes. */
static void patch_tail(struct uring_log *log, const struct mosaic_write *write)
{
	uint64_t end = write->offset + write->len;
	for (struct block *block = log->tail.oldest; block; block = block->newer) {
		uint64_t from = block->start > write->offset ? block->start : write->offset;
		uint64_t upto = block->upto < end ? block->upto : end;
		if (from < upto)
			memcpy(block->bytes + (from - block->start),
			       write->ptr + (from - write->offset), upto - from);
	}
}

void ulog_repaired(struct log_stream *base, const struct mosaic_write *write)
{
	struct uring_log *log = (struct uring_log *)base;
	if (write) {
		patch_tail(log, write);
		log->n_cuts++; /* loads that are in progress may have read the old bytes */
		ulog_cache_cut(log, 0, write->offset);
	}
	if (log->written < base->end || base->syncs)
		ulog_write_all(log);
}
