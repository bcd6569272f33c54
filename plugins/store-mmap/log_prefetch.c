/*
 * Continues the read-ahead before a sequential reader has used it up, so that the disk does not
 * idle. The store does this with a read of its own, which gets read-ahead like any other.
 */
#include "mmap_log.h"

static void prefetch_done(struct mosaic_req *req)
{
	struct mmap_log *log = req->data;
	if (req->status == 0)
		mlog_unpin(&log->prefetch);
	log->reads_on &= req->status == 0;
	req->data = NULL;
}

void mlog_prefetch(struct mmap_log *log, uint64_t offset)
{
	uint64_t at = log->brought_upto;
	if (log->prefetch.req.data || offset < log->brought_from || offset >= at ||
	    at - offset > pace_read_ahead(&log->base.pace))
		return;
	log->brought_from = offset;
	log->reads_on = false;
	log->prefetch.req = (struct mosaic_req){ .done = prefetch_done, .data = log };
	int32_t rc = mlog_read(&log->base, at, 1, false, &log->prefetch);
	if (rc == 0)
		mlog_unpin(&log->prefetch);
	if (rc != MOSAIC_PENDING)
		log->prefetch.req.data = NULL;
}
