#include "log/disk_watch.h"

#include <inttypes.h>

#define LOOK_NS SECOND_NS

/* Rounded up, as UtilAll.getDiskPartitionSpaceUsedPercent does. */
static uint32_t percent_of(const struct mosaic_space *space)
{
	if (space->total == 0)
		return 0;
	double percent = (double)space->used * 100 / (double)space->total;
	uint32_t whole = (uint32_t)percent;
	return whole + (percent > whole);
}

void disk_watch_take(struct retention *r, const struct mosaic_space *space)
{
	r->disk_bytes = space->total;
	r->used_bytes = space->used;
	r->used_percent = percent_of(space);
	bool is_full = r->config.stop_percent > 0 &&
		       r->used_percent > (uint64_t)r->config.stop_percent;
	if (is_full != r->is_full && is_full)
		LOG_ERROR(r->log->host, "disk_full",
			  "used=%u%% limit=%" PRId64 "%% text=\"disk usage is above the limit "
			  "'retention.diskStop': sends are rejected until space is freed\"",
			  r->used_percent, r->config.stop_percent);
	else if (is_full != r->is_full)
		LOG_INFO(r->log->host, "disk_ok", "used=%u%% text=\"sends are accepted again\"",
			 r->used_percent);
	r->is_full = is_full;
}

static void disk_looked_at(struct mosaic_req *req)
{
	struct retention *r = req->data;
	if (req->status >= 0)
		disk_watch_take(r, &r->watch_space);
	if (!r->is_stopped && !r->log->is_broken)
		r->log->host->timer_start(r->log->host, &r->watch, LOOK_NS);
}

static void look_at_disk(struct mosaic_timer *timer)
{
	struct retention *r = timer->data;
	struct commit_log *log = r->log;
	if (!log->ops->space)
		return;
	r->watch_space = (struct mosaic_space){ .req = { .done = disk_looked_at, .data = r } };
	/* What cannot be asked now cannot be asked later either: the store closes. */
	(void)!log->ops->space(log->store, &r->watch_space);
}

void disk_watch_start(struct retention *r)
{
	if (!r->config.watches_disk &&
	    (r->config.stop_percent <= 0 || r->config.interval_ns <= LOOK_NS))
		return;
	r->watch = (struct mosaic_timer){ .fire = look_at_disk, .data = r };
	r->log->host->timer_start(r->log->host, &r->watch, r->config.watches_disk ? 0 : LOOK_NS);
}

void disk_watch_stop(struct retention *r)
{
	r->log->host->timer_stop(r->log->host, &r->watch);
}
