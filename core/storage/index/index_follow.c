/*
 * Behind the log: when the files are loaded (index_load.c), records are read from the log until
 * none is missing. From then on appends hand over theirs; an index that falls behind reads again.
 */
#include "index/index_priv.h"

#include "records/record_read.h"
#include <inttypes.h>

/* What is done at once: some hundred microseconds. */
#define BYTES_AT_ONCE (512u * 1024)
#define RECORDS_AT_ONCE 1000
#define REST_NS MS_NS
#define CONGESTED_NS (10 * MS_NS)

/* One record or what stands for it: 0, MOSAIC_PENDING or an error. */
static int read_record(struct index *ix)
{
	struct message m;
	uint32_t len = 0;
	int rc = record_walk(ix->log, &ix->cursor, ix->at, &m, &len);
	if (rc == MOSAIC_E_CORRUPT || rc == MOSAIC_E_LOST) {
		/* As Apache's broker does: what is behind it in its segment is not found by key. */
		uint64_t left =
			commit_log_segment_left(ix->log, ix->at);
		LOG_WARN(ix->log->host, "index_skips", "at=%" PRIu64 " bytes=%" PRIu64, ix->at,
			 left);
		ix->at += left;
		ix->gap_end = ix->at;
		ix->skip = 0;
		return 0;
	}
	if (rc != 0)
		return rc;
	if (m.phys_offset >= 0)
		index_put(ix, index_topic_hash(m.topic), &m, ix->skip);
	ix->skip = 0;
	ix->at += len;
	return 0;
}

static void read_records(struct index *ix)
{
	const struct commit_log *log = ix->log;
	uint64_t end = ix->owner.revealed(ix->owner.ctx), stop = ix->at + BYTES_AT_ONCE;
	for (uint32_t n = 0; ix->at < end; n++) {
		if (ix->at < log->begin) { /* deleted meanwhile */
			ix->at = log->begin;
			ix->skip = 0;
			stop = ix->at + BYTES_AT_ONCE;
			cursor_drop(&ix->cursor);
		}
		bool is_congested = index_is_congested(ix);
		if (n == RECORDS_AT_ONCE || ix->at >= stop || is_congested) {
			cursor_drop(&ix->cursor); /* the log may be trimmed meanwhile */
			index_tick_later(ix);
			index_follow_later(ix, is_congested ? CONGESTED_NS : REST_NS);
			return;
		}
		int rc = read_record(ix);
		if (rc == MOSAIC_E_NOTFOUND && ix->at < log->begin)
			continue;
		if (!index_has(ix, rc, "cannot read the commit log") || ix->state == INDEX_BROKEN)
			return;
	}
	cursor_drop(&ix->cursor);
	ix->state = INDEX_LIVE;
	index_tick_later(ix);
}

static void follow_on(struct index *ix)
{
	if (ix->closed) {
		index_write_on(ix);
		return;
	}
	if (ix->state < INDEX_FOLLOWING)
		ix->step(ix);
	if (ix->state == INDEX_FOLLOWING)
		read_records(ix);
}

void index_follow(struct mosaic_timer *timer)
{
	follow_on(timer->data);
}

void index_resume(struct cursor *cursor)
{
	follow_on(cursor->data);
}
