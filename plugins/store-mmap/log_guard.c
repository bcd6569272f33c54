/*
 * A full disk below a mapping is a signal. Where every block that the log may write is its own,
 * allocated when the segment was made, that cannot happen. On file systems that write a block
 * elsewhere when somebody else has it too (btrfs, ZFS, bcachefs, XFS after `cp --reflink`), each
 * page may need a new one, whatever was allocated. There the writer goes on only while the disk has
 * room to spare, which is looked at every 50 ms while messages come. XFS needs that room only
 * while blocks ahead of the writer are shared, which a copy can cause at any time.
 */
#include "mmap_log.h"
#include "io.h"

#define GOOD_NS UINT64_C(50000000)   /* how long a look is believed */
#define GRACE_NS UINT64_C(50000000)  /* and while the next one is under way */
#define TIGHT_NS UINT64_C(500000000) /* between looks while there is no room */
#define GOOD_PART 4                  /* of the free space may be written after one look */
#define GOOD_LEAST (UINT64_C(64) << 10)
#define LARGEST_FOLIO (UINT64_C(2) << 20) /* a write needs blocks for its whole folio */

/* Returns true if a write at `from` or beyond may meet a block that another file has too. */
static bool log_shares_blocks(const struct mosaic_store *store, uint64_t from)
{
	uint64_t size = store->options.segment_bytes, at = from % size;
	for (uint64_t start = from - at;; start += size, at = 0) {
		char path[LOG_PATH_BYTES];
		clog_path(path, start);
		int fd = io_open(store->dir_fd, path, O_RDONLY);
		if (fd < 0)
			return fd != -ENOENT;
		bool is_shared = io_extents(fd, at - at % LARGEST_FOLIO, size).may_share;
		close(fd);
		if (is_shared)
			return true;
	}
}

/* [worker] */
static void measure(const struct mosaic_store *store, struct log_guard *g)
{
	struct statfs fs;
	if (clog_statfs(store, SPACE_CLAIMED, &fs) != 0)
		return;
	uint64_t spare = clog_spare_bytes(&fs);
	g->free_bytes = free_space_bytes(&fs);
	/* Two borders, so that it does not change to and fro. */
	g->is_tight = g->free_bytes < (g->is_tight ? spare + spare / 2 : spare) &&
		      (fs.f_type != XFS_SUPER_MAGIC || log_shares_blocks(store, g->from));
}

bool mlog_copies_on_write(int fd)
{
	struct statfs fs;
	return fstatfs(fd, &fs) != 0 || clog_copies_on_write(&fs);
}

void mlog_guard_found(struct mmap_log *log)
{
	const struct mosaic_store *store = log->base.stream.store;
	struct statfs fs;
	log->guard.is_on = clog_statfs(store, SPACE_CLAIMED, &fs) != 0 ||
			   fs.f_type == XFS_SUPER_MAGIC || clog_copies_on_write(&fs);
	log->guard.from = log->base.end;
	if (log->guard.is_on)
		measure(store, &log->guard);
	log->base.is_tight = log->guard.is_tight;
}

/* [worker] */
static void guard_run(struct job *job)
{
	measure(job->store, (struct log_guard *)job);
}

static void guard_done(struct job *job)
{
	struct mosaic_store *store = job->store;
	struct mmap_log *log = mlog_of(store);
	struct log_guard *g = &log->guard;
	g->is_looking = false;
	g->good_until = store->host->now_ns(store->host) + GOOD_NS;
	g->good_upto = g->from + GOOD_LEAST + g->free_bytes / GOOD_PART;
	if (store->is_closing)
		return;
	if (g->is_tight && !log->base.is_tight)
		store_log(store, MOSAIC_LOG_WARN, "disk_full",
			  "the file system of %s is almost full, and needs free space even to "
			  "write preallocated files. Free some space; until then, sends are "
			  "rejected",
			  store->options.dir);
	log->base.is_tight = g->is_tight || log->sync.awaits_space;
	mlog_find_tail(log);
	clog_tell_room(&log->base, 0); /* who waits hears E_NOSPACE, or goes on */
	if (log->base.is_tight)
		store->host->timer_start(store->host, &g->timer, TIGHT_NS);
}

static void guard_look(struct mmap_log *log)
{
	struct log_guard *g = &log->guard;
	if (g->is_looking || log->base.stream.store->is_closing)
		return;
	g->is_looking = true;
	g->is_tight = log->base.is_tight;
	g->from = log->base.end;
	g->job = (struct job){ .store = log->base.stream.store,
			       .run = guard_run,
			       .done = guard_done };
	struct mosaic_store *store = log->base.stream.store;
	bool has_thread =
		g->worker.is_running || worker_start(&g->worker, store->host, "store-space") == 0;
	worker_submit(has_thread ? &g->worker : &store->helper, &g->job);
}

void mlog_guard_again(struct mosaic_timer *timer)
{
	guard_look(timer->data);
}

bool mlog_guard_lets(struct mmap_log *log)
{
	const struct mosaic_host *host = log->base.stream.store->host;
	uint64_t now = host->now_ns(host);
	bool is_covered = log->base.end < log->guard.good_upto;
	if (is_covered && now < log->guard.good_until)
		return true;
	guard_look(log);
	return is_covered && now < log->guard.good_until + GRACE_NS; /* it is back before that */
}
