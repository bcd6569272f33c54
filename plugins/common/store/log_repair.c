/*
 * Overwrites damaged bytes of the commit log (STORE-19):
 *   clog_repair  checks the range, and pauses the engine's writes if they could touch its last page
 *   repair_run   slow thread: writes through the file, and syncs the file
 *   repair_done  the engine updates the bytes that it has in memory, and resumes its writes
 *
 * Failure modes: a failed write fails only the repair. A failed sync fails the store (STORE-04),
 * because the kernel may have dropped other pages of the file.
 */
#include "log_stream.h"

#include "io.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

struct log_repair {
	struct job job; /* first */
	struct mosaic_write *write;
	struct log_segment *segment; /* referenced */
	bool has_sync_failed;
};

static void repair_run(struct job *job)
{
	struct log_repair *repair = (struct log_repair *)job;
	const struct mosaic_write *w = repair->write;
	char path[LOG_PATH_BYTES];
	clog_path(path, repair->segment->start);
	int fd = io_open(job->store->dir_fd, path, O_RDWR);
	int rc = fd < 0 ? -fd : io_pwrite(fd, w->ptr, w->len, w->offset - repair->segment->start);
	if (rc == 0) {
		rc = io_sync(fd, false);
		repair->has_sync_failed = rc != 0;
	}
	if (rc != 0)
		job_fail(job, rc, "cannot write a repaired range of the commit log");
	if (fd >= 0)
		close(fd);
}

static void repair_done(struct job *job)
{
	struct log_repair *repair = (struct log_repair *)job;
	struct mosaic_store *store = job->store;
	struct mosaic_write *write = repair->write;
	int32_t status = repair->segment->is_retired ? MOSAIC_E_NOTFOUND : job->status;
	if (repair->has_sync_failed)
		store_fail(store, job->status, job->os_errno, job->what, LOG_FOLDER);
	store->log->is_repairing = store->log->is_repairing_tail = false;
	if (store->engine->repaired)
		store->engine->repaired(store->log, status == 0 ? write : NULL);
	clog_segment_unref(repair->segment);
	free(repair);
	store_done(store, &write->req, status);
}

int32_t clog_repair(struct log_stream *log, struct mosaic_write *write)
{
	struct mosaic_store *store = log->stream.store;
	uint64_t offset = write->offset;
	if (offset < log->begin || offset >= log->end)
		return MOSAIC_E_NOTFOUND;
	if (write->len == 0 || write->len > log->end - offset ||
	    write->len > log->segment_bytes - offset % log->segment_bytes)
		return MOSAIC_E_INVAL;
	bool touches_tail = offset + write->len > log->synced - log->synced % PAGE_BYTES;
	if (store->is_broken)
		return MOSAIC_E_FATAL;
	if (log->is_repairing || log->cut || log->is_writing_again ||
	    (touches_tail && !store->engine->is_still(log)))
		return MOSAIC_E_AGAIN;
	struct log_segment *segment = clog_segment_at(log, offset);
	if (!segment)
		return MOSAIC_E_NOTFOUND;
	struct log_repair *repair = calloc(1, sizeof(*repair));
	int32_t rc = repair ? store_accept(store) : MOSAIC_E_NOMEM;
	if (rc < 0) {
		free(repair);
		return rc;
	}
	*repair = (struct log_repair){
		.job = { .store = store, .run = repair_run, .done = repair_done },
		.write = write,
		.segment = segment,
	};
	repair->segment->refs++;
	log->is_repairing = true;
	log->is_repairing_tail = touches_tail;
	worker_submit(&store->slow, &repair->job);
	return MOSAIC_PENDING;
}
