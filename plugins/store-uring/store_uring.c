/*
 * store-uring: the files of RocketMQ 5.3.3, the commit log written and read by io_uring around the
 * page cache, consume queues and documents as every store with files keeps them (common/store).
 *
 * Happy path of a message: ulog_reserve, ulog_commit (log_tail.c), ulog_start_sync when the flush
 * policy asks (log_write.c); one ring behind them, whose completions come through the loop.
 *
 * Failure modes: the kernel forbids io_uring, or the file system O_DIRECT: open() says so and what
 * to do. An error of the disk is final (store_fail).
 */
#include "uring_log.h"

#include "io.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- life ---- */

static int32_t uring_log_create(struct mosaic_store *store, struct log_stream **out,
				struct mosaic_error *error)
{
	struct uring_log *log = calloc(1, sizeof(*log));
	if (!log)
		return MOSAIC_E_NOMEM;
	*out = &log->base;
	clog_init(&log->base, store, &store->syncer);
	log->ahead.job.store = store;
	log->linger = (struct mosaic_timer){ .fire = ulog_linger, .data = log };
	log->write_again = (struct mosaic_timer){ .fire = ulog_write_again, .data = log };
	log->last_waiting = &log->first_waiting;
	log->ring.event_fd = -1;
	if (!ulog_pool_create(log))
		return MOSAIC_E_NOMEM;
	if (worker_start(&store->syncer, store->host, "store-ahead") != 0)
		return store_no_threads(store, error);
	return ring_watch(&log->ring, store, error);
}

static void list_free(struct block_list *list)
{
	while (list->newest) {
		struct block *block = list->newest;
		block_list_take(list, block);
		block_unref(block);
	}
}

static void uring_destroy(struct log_stream *base)
{
	struct uring_log *log = (struct uring_log *)base;
	ring_free(&log->ring);
	list_free(&log->tail);
	list_free(&log->cache);
	clog_fini(base);
	free(log->free_slots);
	if (log->pool)
		munmap(log->pool, log->ring.buffer_bytes);
	free(log);
}

static void uring_stop(struct log_stream *log)
{
	ring_unwatch(&((struct uring_log *)log)->ring);
}

/* ---- open ---- */

#define NO_RING                                                                                   \
	"store-uring cannot set up io_uring: %s: enable io_uring, or use store-mmap, which can "  \
	"open the same directory"
#define NO_DIRECT                                                                                 \
	"the file system of %s does not support O_DIRECT with 4 KiB alignment: set \"dir\" to "   \
	"another file system, or use store-mmap, which can open the same directory"

/* Whether O_DIRECT needs more than our pages, as disks of large blocks may: asked where the kernel
 * can be asked (6.1), else what open() says has to do. */
static bool refuses_pages(const char *folder, int fd)
{
	if (io_refuses_direct_pages(fd))
		return true;
	int direct = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC | O_DIRECT, 0600);
	if (direct >= 0)
		close(direct);
	return direct < 0 && errno == EINVAL;
}

/* A file without a name in `dir`, or in the first folder above it that is there. */
static bool lacks_direct(const char *dir)
{
	char path[PATH_MAX];
	snprintf(path, sizeof(path), "%s", dir);
	while (access(path, F_OK) != 0 && errno == ENOENT) {
		char *slash = strrchr(path, '/');
		if (!slash)
			memcpy(path, ".", 2);
		else
			slash[slash == path] = '\0';
	}
	int fd = open(path, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	if (fd < 0)
		return false; /* nobody knows */
	bool refuses = refuses_pages(path, fd);
	close(fd);
	return refuses;
}

static int32_t uring_check(struct log_stream *base)
{
	struct uring_log *log = (struct uring_log *)base;
	struct mosaic_store *store = base->stream.store;
	int rc = ring_start(&log->ring, store->options.uses_sqpoll);
	if (rc != 0)
		return store_refuse(store, MOSAIC_E_UNSUPPORTED, rc, NO_RING,
				    ring_refusal(rc, store->options.uses_sqpoll));
	if (lacks_direct(store->options.dir))
		return store_refuse(store, MOSAIC_E_UNSUPPORTED, EINVAL, NO_DIRECT,
				    store->options.dir);
	return 0;
}

static int uring_found(struct log_stream *log, uint64_t start, int fd)
{
	(void)fd;
	struct uring_segment *segment = segment_create(log->stream.store, start);
	if (segment && clog_add_segment(log, &segment->base))
		return 0;
	free(segment);
	return ENOMEM;
}

/*
 * After a crash of a process the page cache may have what the disk does not. The files that were
 * written last are synced by the first sync; older ones, if there are that many, now.
 */
static int sync_found(struct uring_log *log)
{
	for (uint32_t i = 0; i < log->base.n; i++) {
		struct uring_segment *segment = (struct uring_segment *)log->base.segments[i];
		int fd = segment_open_direct(log->base.stream.store, segment->base.start);
		if (fd < 0)
			return -fd;
		if (i + RING_FILES / 2 >= log->base.n) {
			segment->fd = fd;
			segment->is_dirty = true;
			log->n_open++;
			continue;
		}
		int rc = io_sync(fd, false);
		close(fd);
		if (rc != 0)
			return rc;
	}
	return 0;
}

/* The commit log may lie on another file system than the rest. */
static bool has_dsync(int dir_fd)
{
	int fd = openat(dir_fd, LOG_FOLDER, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool has_it = io_keeps_promises(fd >= 0 ? fd : dir_fd);
	if (fd >= 0)
		close(fd);
	return has_it;
}

static int uring_found_all(struct log_stream *base)
{
	struct uring_log *log = (struct uring_log *)base;
	const struct mosaic_store *store = base->stream.store;
	log->has_dsync = has_dsync(store->dir_fd);
	for (uint32_t i = 0; i < store->log_folders.n; i++)
		log->has_dsync &= io_keeps_promises(store->log_folders.at[i].fd);
	log->written = log->zeroed_upto = log->looked_end = base->end;
	return store->was_clean ? 0 : sync_found(log);
}

/* ---- the rest of the table ---- */

static void uring_trimmed(struct log_stream *base)
{
	struct uring_log *log = (struct uring_log *)base;
	log->written = log->written > base->begin ? log->written : base->begin;
	ulog_cache_cut(log, base->begin, UINT64_MAX);
}

static void uring_hurry(struct log_stream *base)
{
	struct uring_log *log = (struct uring_log *)base;
	const struct mosaic_host *host = base->stream.store->host;
	host->timer_stop(host, &log->linger);
	if (log->write_again.due_ns != 0) { /* a last time */
		host->timer_stop(host, &log->write_again);
		ulog_write_again(&log->write_again);
	}
}

static const struct log_engine engine = {
	.plugin = "store-uring",
	.create = uring_log_create,
	.destroy = uring_destroy,
	.check = uring_check,
	.found = uring_found,
	.found_all = uring_found_all,
	.hurry = uring_hurry,
	.stop = uring_stop,
	.reserve = ulog_reserve,
	.commit = ulog_commit,
	.has_room = ulog_has_room,
	.read = ulog_read,
	.unpin = ulog_unpin,
	.start_sync = ulog_start_sync,
	.has_written = ulog_has_written,
	.look_ahead = ulog_look_ahead,
	.segment_leaves = ulog_segment_leaves,
	.close_idle = ulog_close_idle,
	.segment_close = ulog_segment_close,
	.trimmed = uring_trimmed,
	.is_still = ulog_is_still,
	.end_moved = ulog_end_moved,
	.cut_memory = ulog_cut_memory,
	.cut_reopen = ulog_cut_reopen,
	.cut_done = ulog_cut_done,
	.repaired = ulog_repaired,
};

static int32_t uring_create(const struct mosaic_host *host, const void *options,
			    struct mosaic_store **out, struct mosaic_error *error)
{
	return store_create(host, &engine, options, out, error);
}

static int32_t uring_usable(const void *of, struct mosaic_error *error)
{
	const struct store_options *chosen = of;
	int rc = ring_try(chosen->uses_sqpoll);
	if (rc == 0 && !lacks_direct(chosen->dir))
		return 0;
	if (error) {
		error->code = MOSAIC_E_UNSUPPORTED;
		error->os_errno = rc;
		if (rc != 0)
			snprintf(error->text, sizeof(error->text), NO_RING,
				 ring_refusal(rc, chosen->uses_sqpoll));
		else
			snprintf(error->text, sizeof(error->text), NO_DIRECT, chosen->dir);
	}
	return MOSAIC_E_UNSUPPORTED;
}

static const struct mosaic_store_ops ops =
	STORE_OPS(uring_create, .usable = uring_usable, .write_out = ulog_write_out,
		  .limit_unwritten = ulog_limit_unwritten);

static const struct mosaic_option options[] = {
	STORE_OPTIONS,
	{ "tail", MOSAIC_T_SIZE, MOSAIC_O_SCALED, offsetof(struct store_options, tail_bytes),
	  "32MiB", "4MiB", "512MiB", "8MiB",
	  "Memory that buffers the tail of the commit log: data not yet written, and the most "
	  "recently written data" },
	{ "cache", MOSAIC_T_SIZE, MOSAIC_O_SCALED, offsetof(struct store_options, cache_bytes),
	  "64MiB", "1MiB", "64GiB", "8MiB",
	  "Memory that caches older parts of the commit log after they are read" },
	{ "sqpoll", MOSAIC_T_BOOL, 0, offsetof(struct store_options, uses_sqpoll), "false", NULL,
	  NULL, NULL, "Uses a kernel thread to poll for I/O submissions, which saves system calls "
	  "but occupies one more CPU core" },
};

MOSAIC_PLUGIN(MOSAIC_KIND_STORE, MOSAIC_OPTIONS(struct store_options, options),
	      .name = "store-uring", .version = MOSAIC_VERSION, .license = "Apache-2.0",
	      .summary = "Stores data in RocketMQ's file format, using io_uring for the commit log",
	      .caps = MOSAIC_STORE_CAP_SYNC | MOSAIC_STORE_CAP_PREALLOC | MOSAIC_STORE_CAP_DIRECT |
		      MOSAIC_STORE_CAP_ROCKETMQ | MOSAIC_CAP_THREADS,
	      .ops = &ops);
