/*
 * store-mmap: the files of RocketMQ 5.3.3, the commit log mapped, consume queues written.
 *
 * Happy path of a message: mlog_reserve, mlog_commit (mmap_log.c), cqueue_reserve, cqueue_commit
 * (queue.c), mlog_start_sync when the flush policy asks; three threads behind them, see store.h.
 * What it shares with store-uring, requests and life among it, is in plugins/common/store.
 */
#include "mmap_log.h"

#include "allowed.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define READER_NICE 10

static int32_t mmap_log_create(struct mosaic_store *store, struct log_stream **out,
			       struct mosaic_error *error)
{
	struct mmap_log *log = calloc(1, sizeof(*log));
	if (!log)
		return MOSAIC_E_NOMEM;
	*out = &log->base;
	clog_init(&log->base, store, &store->helper);
	log->lend_upto = UINT64_MAX;
	log->page_bytes = (uint64_t)sysconf(_SC_PAGESIZE);
	log->tail_end = log->base.segment_bytes;
	log->ahead.job.store = log->buffers.job.store = store;
	log->guard.timer = (struct mosaic_timer){ .fire = mlog_guard_again, .data = log };
	log->sync.retry = (struct mosaic_timer){ .fire = mlog_retry_sync, .data = log };
	log->reader.nice = READER_NICE;
	if (worker_start(&store->helper, store->host, "store-helper") != 0 ||
	    worker_start(&store->syncer, store->host, "store-sync") != 0 ||
	    worker_start(&log->reader, store->host, "store-read") != 0)
		return store_no_threads(store, error);
	return 0;
}

static void mmap_destroy(struct log_stream *log)
{
	worker_stop(&((struct mmap_log *)log)->reader);
	worker_stop(&((struct mmap_log *)log)->guard.worker);
	mlog_free_buffers(&((struct mmap_log *)log)->buffers);
	clog_fini(log);
	free(log);
}

/* A file can be mapped wherever it can be written. */
static int32_t mmap_check(struct log_stream *log)
{
	int rc = call_refusal(SYS_mincore);
	((struct mmap_log *)log)->cannot_probe = rc != 0;
	if (rc != 0)
		store_log(log->stream.store, MOSAIC_LOG_WARN, "mincore_forbidden",
			  "reason=\"%s\" text=\"the mincore system call is blocked, so reads go "
			  "through a worker thread and are slower: allow the call, for example "
			  "with SystemCallFilter=mincore in the systemd unit\"",
			  strerror(rc));
	return 0;
}

static int mmap_found(struct log_stream *log, uint64_t start, int fd)
{
	struct log_segment *segment = mlog_map(log->stream.store, fd, start);
	if (!segment)
		return errno;
	return clog_add_segment(log, segment) ? 0 : ENOMEM;
}

static int mmap_found_all(struct log_stream *log)
{
	mlog_guard_found((struct mmap_log *)log);
	mlog_find_tail((struct mmap_log *)log);
	return 0;
}

static void mmap_hurry(struct log_stream *log)
{
	const struct mosaic_host *host = log->stream.store->host;
	host->timer_stop(host, &((struct mmap_log *)log)->guard.timer);
	host->timer_stop(host, &((struct mmap_log *)log)->remap.timer);
	host->timer_stop(host, &((struct mmap_log *)log)->sync.retry);
	mlog_retry_sync(&((struct mmap_log *)log)->sync.retry); /* a last attempt */
}

/* The writer and the syncer work on the same mapped pages: a cut waits for neither. It waits until
 * buffers are removed, unless the store is broken and cannot sync them. */
static bool mmap_is_still(const struct log_stream *base)
{
	const struct mmap_log *log = (const struct mmap_log *)base;
	return !log->buffers.is_on || (!log->sync.is_running && !log->buffers.is_running &&
				       (!base->cut || base->stream.store->is_broken));
}

static const struct log_engine engine = {
	.plugin = "store-mmap",
	.create = mmap_log_create,
	.destroy = mmap_destroy,
	.check = mmap_check,
	.found = mmap_found,
	.found_all = mmap_found_all,
	.hurry = mmap_hurry,
	.reserve = mlog_reserve,
	.commit = mlog_commit,
	.has_room = mlog_has_room,
	.read = mlog_read,
	.unpin = mlog_unpin,
	.start_sync = mlog_start_sync,
	.look_ahead = mlog_look_ahead,
	.segment_close = mlog_unmap,
	.trimmed = mlog_start_sync,
	.is_still = mmap_is_still,
	.end_moved = mlog_end_moved,
	.cut_memory = mlog_end_buffers,
	.repaired = mlog_repaired,
};

static int32_t mmap_create(const struct mosaic_host *host, const void *options,
			   struct mosaic_store **out, struct mosaic_error *error)
{
	return store_create(host, &engine, options, out, error);
}

static const struct mosaic_store_ops ops =
	STORE_OPS(mmap_create, .allow_buffering = mlog_allow_buffering);

static const struct mosaic_option options[] = {
	STORE_OPTIONS,
	{ "prefault", MOSAIC_T_SIZE, MOSAIC_O_SCALED,
	  offsetof(struct store_options, prefault_bytes), "64MiB", "256KiB", "1GiB", "2MiB",
	  "Maximum amount of the commit log that is prefaulted (mapped into memory in advance) "
	  "ahead of the write position. The actual amount follows the write rate" },
	{ "direct", MOSAIC_T_BOOL, 0, offsetof(struct store_options, uses_direct), "true", NULL,
	  NULL, NULL,
	  "Lets a busy slave write its commit log with direct I/O if its master waits for the "
	  "slave's syncs. This saves CPU time, but after a failover, a backlog is not in the page "
	  "cache" },
};

MOSAIC_PLUGIN(MOSAIC_KIND_STORE, MOSAIC_OPTIONS(struct store_options, options),
	      .name = "store-mmap", .version = MOSAIC_VERSION, .license = "Apache-2.0",
	      .summary = "Stores data in RocketMQ's file format, with a memory-mapped commit log",
	      .caps = MOSAIC_STORE_CAP_SYNC | MOSAIC_STORE_CAP_CRASH | MOSAIC_STORE_CAP_PREALLOC |
		      MOSAIC_STORE_CAP_ROCKETMQ | MOSAIC_CAP_THREADS,
	      .ops = &ops);
