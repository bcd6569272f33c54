/*
 * A log that is a copy: it grows by the bytes of its master's, and its queues and its index by what
 * is revealed of them. So both logs are equal byte for byte, and the queues unit for unit.
 *
 *   copy_append   bytes as they come: they may begin and end within a record
 *   reveal.c      whole records, up to VISIBLE where the plugin holds it back
 *   copy_queue.h  a record says its queue offset, and not this log
 *
 * All [core].
 */
#ifndef LOG_COPY_H
#define LOG_COPY_H

#include "log/log.h"

/* How far the bytes have come. */
struct copy_scan {
	uint64_t record;  /* where the last record begins */
	uint64_t end;     /* and ends; 0: not known yet */
	uint8_t head[RECORD_BLANK_BYTES];
	uint32_t n_head;
};

struct copy {
	struct copy_scan scan; /* records below scan.record are whole */
	bool may_buffer, needs_cache;
};

/* An open log, that appends nothing by itself from now on. What there is of a record that did not
 * come whole, a restart cuts. */
void copy_start(struct log *log);
/* Lets the store keep unsynced bytes in its own memory, and bypass the page cache. */
void copy_allow_buffering(struct log *log);
/*
 * Bytes of the master's log from `at` on, all of one segment. Returns how many are in the log now:
 * all or, without room (commit_log_wait_room), none. MOSAIC_E_INVAL: `at` is not the log's end, or
 * these are no records; MOSAIC_E_NOSPACE; MOSAIC_E_FATAL. An empty log begins where they do, which
 * is then where a segment does.
 */
NODISCARD int32_t copy_append(struct log *log, uint64_t at, const uint8_t *bytes, uint32_t len);

#endif
