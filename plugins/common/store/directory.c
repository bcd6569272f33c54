/*
 * Opening a directory: take the lock, read whether the last user closed it, find the segments of
 * the commit log and the queues. And closing it again. All on the slow thread while the core waits.
 *
 * What is refused, with a text that says what to do: no directory or no rights, a lock that another
 * process holds.
 */
#include "directory.h"

#include "backup_mark.h"
#include "clean_stop.h"
#include "folder.h"
#include "ifile.h"
#include "io.h"
#include "log_stream.h"
#include "progress_lock.h"
#include "queue.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define CLEAN_STOP "Mosaic stopped cleanly. Apache RocketMQ must add consume-queue entries.\n"
#define BROKEN_FILE "broken" /* the disk failed its last user; need not survive a power cut */
#define BALLAST_FILE ".ballast"
#define BALLAST_BYTES (4 << 20) /* a rename on a full btrfs needs more than 1 MiB */
#define BALLAST_STEP (64 << 10)
#define WHOLE_RANGE 0        /* as the length of a lock */
#define LOCK_PAUSE_MS 10
#define LOCK_TRIES 100       /* a second */
#define LOCK_TRIES_GONE 1000 /* when the process that has it is not there any more */

/*
 * A sync that failed leaves pages in the kernel's cache that count as clean and are on no disk: the
 * next sync says 0 and knows nothing of them. Dropped from the cache, they read as the disk has
 * them. After a mere kill all that is dirty is still written, and a warm cache is worth keeping.
 */
void directory_forget_cache(const struct mosaic_store *store, int fd)
{
	if (store->was_broken)
		(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
}

static bool lacks_entry(int dir_fd, const char *name)
{
	return faccessat(dir_fd, name, F_OK, 0) != 0 && errno == ENOENT;
}

/* Returns true if opening the directory has found no store. Reads the errno of that call. */
static bool lacks_store(int dir_fd)
{
	return dir_fd < 0 ? errno == ENOENT
			  : lacks_entry(dir_fd, LOCK_FILE) && lacks_entry(dir_fd, LOG_FOLDER);
}

static int32_t find_dir(struct mosaic_store *store)
{
	const char *dir = store->options.dir;
	store->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	/* Below an empty mount point, a new store would copy the whole log to the wrong disk. */
	if (store->presence.must_exist && lacks_store(store->dir_fd))
		return store_refuse(store, MOSAIC_E_IO, ENOENT,
				    "%s was moved, deleted or unmounted while in use: restore it, "
				    "and start the broker again", dir);
	if (store->dir_fd < 0 && errno == ENOENT) {
		char path[4096];
		snprintf(path, sizeof(path), "%s/", dir);
		int rc = io_make_folders(AT_FDCWD, path, true);
		if (rc != 0)
			return store_refuse(
				store, MOSAIC_E_IO, rc,
				"cannot create the directory %s: %s: create the directory "
				"yourself, or set \"dir\" to another directory",
				dir, strerror(rc));
		store->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	if (store->dir_fd >= 0)
		return 0;
	if (errno == ENOTDIR)
		return store_refuse(store, MOSAIC_E_INVAL, errno,
				    "%s is not a directory: set \"dir\" to a directory", dir);
	return store_refuse(store, MOSAIC_E_IO, errno, "cannot open the directory %s: %s%s", dir,
			    strerror(errno),
			    errno == EACCES ? ": give the user of this process access to it" : "");
}

/* The process that has the directory, by what it wrote there; "": unknown. */
static void read_owner(const struct mosaic_store *store, char owner[32])
{
	uint8_t *text = NULL;
	uint64_t len = 0;
	owner[0] = '\0';
	if (io_read_file(store->dir_fd, ABORT_FILE, &text, &len) != 0)
		return;
	snprintf(owner, 32, "%.*s", (int)strspn((char *)text, "0123456789"), (char *)text);
	free(text);
}

/*
 * A process that was killed is gone for its parent before the kernel has ended its last writes, and
 * until then it holds its lock (store-uring by its ring): on a slow disk for seconds. One that is
 * still there a moment later is real. 0 or an errno.
 */
static int lock_patiently(const struct mosaic_store *store, int fd, struct flock *lock)
{
	const struct timespec pause = { .tv_nsec = LOCK_PAUSE_MS * 1000000 };
	char owner[32];
	read_owner(store, owner);
	pid_t pid = (pid_t)strtol(owner, NULL, 10);
	int most = pid > 0 && kill(pid, 0) != 0 && errno == ESRCH ? LOCK_TRIES_GONE : LOCK_TRIES;
	for (int i = 0; fcntl(fd, F_OFD_SETLK, lock) != 0; i++) {
		if ((errno != EAGAIN && errno != EACCES) || i == most)
			return errno;
		nanosleep(&pause, NULL);
	}
	return 0;
}

/* Java's FileChannel takes the same kind of lock on the same byte. */
static int32_t take_lock(struct mosaic_store *store)
{
	struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = 0, .l_len = 1 };
	const char *dir = store->options.dir;
	int fd = io_open(store->dir_fd, LOCK_FILE, O_RDWR | O_CREAT);
	if (fd < 0)
		return store_refuse(store, MOSAIC_E_IO, -fd,
				    "cannot open %s/" LOCK_FILE
				    ": %s: the user of this process needs write access",
				    dir, strerror(-fd));
	int os_errno = lock_patiently(store, fd, &lock);
	if (os_errno == 0) {
		store->lock_fd = fd;
		clean_stop_load(store);
		int rc = io_pwrite(fd, "lock", 4, 0);
		if (rc == 0 || io_is_full(rc)) /* nobody reads the text */
			return 0;
		return store_refuse(store, MOSAIC_E_IO, rc, "cannot write %s/" LOCK_FILE ": %s",
				    dir, strerror(rc));
	}
	lock.l_pid = 0;
	(void)fcntl(fd, F_OFD_GETLK, &lock); /* knows the process of a Java lock, not of ours */
	close(fd);
	if (os_errno != EAGAIN && os_errno != EACCES)
		return store_refuse(store, MOSAIC_E_IO, os_errno,
				    "cannot lock %s/" LOCK_FILE ": %s", dir, strerror(os_errno));
	char owner[32];
	if (lock.l_pid > 0)
		snprintf(owner, sizeof(owner), "%d", (int)lock.l_pid);
	else
		read_owner(store, owner);
	return store_refuse(store, MOSAIC_E_IO, os_errno,
			    "%s is in use by process %s: stop that broker, or set a different "
			    "\"dir\" for this broker",
			    dir, owner[0] ? owner : "(unknown; run fuser on the store's lock "
						    "file)");
}

static int set_progress_lock(const struct mosaic_store *store, short type, uint64_t len)
{
	struct flock lock = { .l_type = type,
			      .l_whence = SEEK_SET,
			      .l_start = PROGRESS_LOCK_START,
			      .l_len = (off_t)len };
	return fcntl(store->lock_fd, F_OFD_SETLK, &lock) == 0 ? 0 : errno;
}

static int32_t take_progress_lock(struct mosaic_store *store)
{
	int rc = set_progress_lock(store, F_WRLCK, WHOLE_RANGE);
	return rc == 0 ? 0
		       : store_refuse(store, MOSAIC_E_IO, rc, "cannot lock %s/" LOCK_FILE ": %s",
				      store->options.dir, strerror(rc));
}

int directory_unlock_progress(const struct mosaic_store *store, uint64_t n_bytes)
{
	return set_progress_lock(store, F_UNLCK, n_bytes);
}

static bool abort_contains(const struct mosaic_store *store, const char *wanted)
{
	uint8_t *text = NULL;
	uint64_t len = 0;
	if (io_read_file(store->dir_fd, ABORT_FILE, &text, &len) != 0)
		return false;
	bool is_equal = len == strlen(wanted) && memcmp(text, wanted, len) == 0;
	free(text);
	return is_equal;
}

/* Retention deletes no segment whose file is young. The messages of a restored backup thus get
 * their whole time again, however the copy came here. */
static void renew_segment_times(const struct mosaic_store *store)
{
	struct starts starts = { 0 };
	int rc = folder_read(store->dir_fd, LOG_FOLDER, &starts);
	for (uint32_t i = 0; i < starts.n && rc == 0; i++) {
		char path[LOG_PATH_BYTES];
		clog_path(path, starts.at[i]);
		(void)utimensat(store->dir_fd, path, NULL, 0); /* opening it reports any fault */
	}
	free(starts.at);
}

/* XFS and btrfs need space even for an empty file. Deleting this one provides it. */
static void keep_ballast(const struct mosaic_store *store)
{
	struct statfs fs;
	if (fstatfs(store->dir_fd, &fs) != 0 ||
	    (fs.f_type != XFS_SUPER_MAGIC && fs.f_type != BTRFS_SUPER_MAGIC))
		return;
	int fd = io_open(store->dir_fd, BALLAST_FILE, O_WRONLY | O_CREAT | O_NONBLOCK);
	if (fd < 0)
		return;
	for (uint64_t at = 0; at < BALLAST_BYTES; at += BALLAST_STEP)
		if (io_allocate(fd, at, at + BALLAST_STEP) != 0)
			break;
	close(fd);
}

bool directory_shrink_ballast(const struct mosaic_store *store)
{
	int fd = io_open(store->dir_fd, BALLAST_FILE, O_WRONLY | O_NONBLOCK);
	if (fd < 0)
		return false;
	off_t size = lseek(fd, 0, SEEK_END);
	bool has_shrunk =
		size > 0 && ftruncate(fd, size > BALLAST_STEP ? size - BALLAST_STEP : 0) == 0;
	close(fd);
	return has_shrunk;
}

/* Writes a file whose existence matters more than its text, which a full disk may leave empty.
 * Consumers must be able to drain such a disk. Returns 0 or an errno. */
static int write_marker(const struct mosaic_store *store, const char *name, const char *text,
			bool sync)
{
	int rc = io_write_file(store->dir_fd, name, text, strlen(text), sync);
	if (io_is_full(rc))
		rc = io_write_file(store->dir_fd, name, "", 0, sync);
	if (io_is_full(rc) && unlinkat(store->dir_fd, BALLAST_FILE, 0) == 0)
		rc = io_write_file(store->dir_fd, name, "", 0, sync);
	/* Other brokers leave no ballast. A second name needs neither an inode nor a block. */
	if (io_is_full(rc) && linkat(store->dir_fd, LOCK_FILE, store->dir_fd, name, 0) == 0)
		rc = 0;
	return rc;
}

/* Returns 0 or an errno. */
static int mark_clean(const struct mosaic_store *store, bool leaves_abort)
{
	keep_ballast(store); /* the start may have found no space for it */
	if (leaves_abort)
		return write_marker(store, ABORT_FILE, CLEAN_STOP, true);
	return unlinkat(store->dir_fd, ABORT_FILE, 0) == 0 || errno == ENOENT ? 0 : errno;
}

static int32_t mark_used(struct mosaic_store *store)
{
	store->found_abort = faccessat(store->dir_fd, ABORT_FILE, F_OK, 0) == 0;
	bool has_clean_text = store->found_abort && abort_contains(store, CLEAN_STOP);
	if (store->found_abort && abort_contains(store, BACKUP_MARK))
		renew_segment_times(store);
	store->was_clean = store->has_adopted || !store->found_abort || has_clean_text;
	store->was_broken = faccessat(store->dir_fd, BROKEN_FILE, F_OK, 0) == 0;
	char pid[16];
	snprintf(pid, sizeof(pid), "%d", (int)getpid());
	/* Before anything is written: a crash from here on must be seen. */
	int rc = write_marker(store, ABORT_FILE, pid, has_clean_text);
	if (io_is_full(rc) && store->found_abort && !has_clean_text)
		rc = 0; /* it marks a crash as it is */
	keep_ballast(store);
	/* After a role change that kept the queues, the file's name is durable already. */
	if (rc == 0 && !(store->has_adopted && store->found_abort))
		rc = io_sync_folder(store->dir_fd, ".");
	if (rc != 0)
		return store_refuse(store, MOSAIC_E_IO, rc, "cannot write %s/" ABORT_FILE ": %s",
				    store->options.dir, strerror(rc));
	clog_choose_tmp(store);
	return 0;
}

void directory_mark_broken(struct job *job)
{
	(void)directory_unlock_progress(job->store, WHOLE_RANGE); /* nothing more is written */
	int rc = write_marker(job->store, BROKEN_FILE, "", false);
	if (rc != 0)
		job_fail(job, rc, "cannot create the file " BROKEN_FILE);
}

/* Returns a descriptor or -errno. Unlike stat(), open() makes NFS refresh cached attributes. */
static int open_last_segment(const struct mosaic_store *store)
{
	char path[LOG_PATH_BYTES];
	if (store->log->n == 0)
		return -ENOENT;
	clog_path(path, store->log->segments[store->log->n - 1]->start);
	return io_open(store->dir_fd, path, O_RDWR);
}

static void restore_ends(struct mosaic_store *store)
{
	int fd = open_last_segment(store);
	clean_stop_apply(store, fd);
	if (fd >= 0)
		close(fd);
}

/* Returns false if the job has failed. */
static bool record_ends(struct job *job)
{
	const struct mosaic_store *store = job->store;
	int rc = 0, fd = open_last_segment(store);
	if (fd < 0)
		return true;
	if (io_lacks_holes(fd) || (!store->keeps && cqueue_files_lack_holes(store))) {
		/* Prepared pages that reached a file server later would change the file's time. */
		rc = io_sync(fd, true);
		if (rc == 0)
			clean_stop_save(store, fd);
		else
			job_fail(job, rc, "cannot sync the last segment of the commit log");
	}
	close(fd);
	return rc == 0;
}

static int32_t find_streams(struct mosaic_store *store)
{
	store->had_log_folder = faccessat(store->dir_fd, LOG_FOLDER, F_OK, 0) == 0;
	int32_t rc = log_folders_open(store);
	if (rc == 0)
		rc = clog_find_all(store);
	if (rc == 0 && store->clean_stop)
		restore_ends(store);
	if (rc == 0 && !store->has_adopted)
		rc = cqueue_find_all(store);
	int queue_errno = rc == 0 ? cqueue_find_folders(store) : 0;
	if (queue_errno != 0)
		rc = store_refuse(store, MOSAIC_E_IO, queue_errno,
				  "cannot list %s/" QUEUE_FOLDER ": %s", store->options.dir,
				  strerror(queue_errno));
	store->lacked_log = store->log->n == 0 && store->names.n > 0;
	int index_errno = rc == 0 ? ifile_find(store) : 0;
	if (index_errno != 0)
		rc = store_refuse(store, MOSAIC_E_IO, index_errno,
				  "cannot read %s/" INDEX_FOLDER ": %s", store->options.dir,
				  strerror(index_errno));
	return rc;
}

void directory_open(struct job *job)
{
	struct mosaic_store *store = job->store;
	int32_t rc = find_dir(store);
	if (rc == 0 && !store->has_adopted)
		rc = take_lock(store);
	else if (rc == 0)
		clean_stop_load(store);
	if (rc == 0 && store->engine->has_written)
		rc = take_progress_lock(store);
	if (rc == 0) /* before anything is written */
		rc = store->engine->check(store->log);
	if (rc == 0)
		rc = mark_used(store);
	if (rc == 0)
		rc = find_streams(store);
	clean_stop_discard(store);
	/* A refusal is no crash: after one, a start takes files that it does not find for lost. */
	if (rc != 0 && store->was_clean && !store->has_adopted)
		(void)mark_clean(store, store->found_abort);
	if (rc == 0 && store->was_broken)
		unlinkat(store->dir_fd, BROKEN_FILE, 0);
	if (rc == 0)
		store->presence.lock = io_file_id(store->lock_fd, "");
	store->open_status = rc;
}

void directory_unlock(struct mosaic_store *store)
{
	struct flock none = { .l_type = F_UNLCK, .l_whence = SEEK_SET, .l_start = 0, .l_len = 1 };
	log_folders_close(&store->log_folders);
	if (store->lock_fd >= 0) {
		(void)directory_unlock_progress(store, WHOLE_RANGE);
		(void)fcntl(store->lock_fd, F_OFD_SETLK, &none); /* others may have it open */
		close(store->lock_fd);
	}
	if (store->dir_fd >= 0)
		close(store->dir_fd);
	store->lock_fd = store->dir_fd = -1;
}

void directory_close(struct job *job)
{
	struct mosaic_store *store = job->store;
	/* The log may be on another disk, and the start was refused for it. An empty segment that
	 * stayed here would be taken for that log next time, and the queues cut to fit it. */
	bool lacks_log = store->lacked_log && store->log->end == 0;
	if (!store->presence.is_gone)
		clog_delete_unused(store->log, lacks_log ? 0 : 1);
	if (lacks_log && !store->had_log_folder)
		unlinkat(store->dir_fd, LOG_FOLDER, AT_REMOVEDIR);
	/* A crash stays a crash until somebody has recovered from it. */
	bool is_recovered = store->log->is_end_known && !lacks_log;
	bool is_clean = store->was_clean || is_recovered;
	bool leaves_abort = store->leaves_abort || (store->found_abort && !is_recovered);
	if (!store->is_broken && store->is_saved && is_clean && record_ends(job)) {
		int rc = io_sync_folder(store->dir_fd, LOG_FOLDER);
		if (rc != 0 && rc != ENOENT) /* names that may be lost: no clean stop */
			job_fail(job, rc, "cannot sync the commit log directory");
		else if (!store->keeps && (rc = mark_clean(store, leaves_abort)) != 0)
			job_fail(job, rc, "cannot remove or rewrite the file " ABORT_FILE);
		rc = store->keeps ? 0 : io_sync_folder(store->dir_fd, "."); /* for mark_clean() */
		if (rc != 0)
			job_fail(job, rc, "cannot sync the store's directory");
	}
	if (!store->keeps)
		directory_unlock(store);
}
