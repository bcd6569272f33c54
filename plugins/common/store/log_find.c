/*
 * The segments of the commit log in a directory that is opened. What cannot be used is refused with
 * a text that says what to do: files of another size than configured, gaps that are no accident.
 */
#include "directory.h"
#include "folder.h"
#include "io.h"
#include "log_stream.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Whether a segment file can be used: 0, 1: it was empty and is gone, E_... with a text. */
static int32_t check_segment(struct mosaic_store *store, const char *path, int fd, bool is_last)
{
	struct stat st;
	if (fstat(fd, &st) != 0)
		return store_refuse(store, MOSAIC_E_IO, errno, "cannot read the size of %s/%s: %s",
				    store->options.dir, path, strerror(errno));
	if ((uint64_t)st.st_size == store->options.segment_bytes)
		return 0;
	if (st.st_size == 0 && is_last) { /* somebody died before he gave it its size */
		clog_unlink(store->dir_fd, path);
		return 1;
	}
	return store_refuse(store, MOSAIC_E_CORRUPT, 0,
			    "%s/%s has %" PRIu64 " bytes, but the option \"segment\" is "
			    "%" PRIu64 ": set \"segment\" to the size with which this store was "
			    "written (mappedFileSizeCommitLog). If the file was cut short, restore "
			    "it, or pad it to the full size with \"truncate -s\"",
			    store->options.dir, path, (uint64_t)st.st_size,
			    store->options.segment_bytes);
}

static int32_t find_segment(struct mosaic_store *store, uint64_t start, bool is_last)
{
	char path[LOG_PATH_BYTES];
	clog_path(path, start);
	int fd = io_open(store->dir_fd, path, O_RDWR);
	if (fd < 0)
		return store_refuse(store, MOSAIC_E_IO, -fd, "cannot open %s/%s: %s",
				    store->options.dir, path, strerror(-fd));
	int32_t rc = check_segment(store, path, fd, is_last);
	directory_forget_cache(store, fd);
	store->log->next_id = io_file_id(fd, "");
	int os_errno = rc == 0 ? store->engine->found(store->log, start, fd) : 0;
	if (os_errno != 0)
		rc = store_refuse(store, os_errno == ENOMEM ? MOSAIC_E_NOMEM : MOSAIC_E_IO,
				  os_errno, "cannot use %s/%s: %s", store->options.dir, path,
				  strerror(os_errno));
	close(fd);
	return rc < 0 ? rc : 0;
}

static int32_t refuse_gap(struct mosaic_store *store, uint64_t start)
{
	return store_refuse(store, MOSAIC_E_CORRUPT, 0,
			    "%s/" LOG_FOLDER " has a gap before the segment at %" PRIu64 ", given "
			    "a segment size of %" PRIu64 " bytes. Check the option \"segment\". If "
			    "the missing files are on another disk, list all directories in the "
			    "option \"commitLog\". If the files are lost, run `mosaic store repair "
			    "DIR` to continue without them",
			    store->options.dir, start, store->options.segment_bytes);
}

static int found_all(struct log_stream *log)
{
	const struct mosaic_store *store = log->stream.store;
	log->is_end_known = log->n == 0;
	if (log->n > 0) {
		log->begin = log->segments[0]->start;
		log->end = log->zeros_from = clog_next_start(log);
		pace_end_moved(&log->pace);
		/* After a crash of the process bytes may be there that are not on disk yet. */
		log->synced = store->was_clean ? log->end : log->begin;
	}
	return store->engine->found_all(log);
}

int32_t clog_find_all(struct mosaic_store *store)
{
	struct starts starts = { 0 };
	uint64_t size = store->options.segment_bytes;
	bool has_filled = false;
	int rc = folder_read(store->dir_fd, LOG_FOLDER, &starts);
	if (rc == 0)
		rc = clog_fill_gaps(store, &starts, &has_filled);
	if (rc == 0 && has_filled)
		rc = folder_read(store->dir_fd, LOG_FOLDER, &starts);
	int32_t status = 0;
	if (rc != 0)
		status = store_refuse(store, MOSAIC_E_IO, rc, "cannot list %s/" LOG_FOLDER ": %s",
				      store->options.dir, strerror(rc));
	for (uint32_t i = 0; i < starts.n && status == 0; i++) {
		if (starts.at[i] % size != 0 || (i > 0 && starts.at[i] != starts.at[i - 1] + size))
			status = refuse_gap(store, starts.at[i]);
		else
			status = find_segment(store, starts.at[i], i + 1 == starts.n);
	}
	free(starts.at);
	if (status == 0 && (rc = found_all(store->log)) != 0)
		status = store_refuse(store, MOSAIC_E_IO, rc, "cannot use %s/" LOG_FOLDER ": %s",
				      store->options.dir, strerror(rc));
	return status;
}
