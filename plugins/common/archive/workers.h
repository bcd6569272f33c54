/*
 * Runs an object store's blocking calls on the host's workers. At most one upload and two reads run
 * at a time, so a store that hangs cannot occupy all workers. All [core].
 */
#ifndef ARCHIVE_WORKERS_H
#define ARCHIVE_WORKERS_H

#include "archive.h"

#include <sys/queue.h>

struct worker_lane {
	struct mosaic_object_store *store;
	STAILQ_HEAD(, worker_job) waiting;
	uint32_t n_free;
	bool is_canceled;
};

struct archive_workers {
	struct worker_lane reads, bulk;
};

/* The caller's storage for one request, until that completes. */
struct worker_job {
	struct mosaic_work work;
	struct worker_lane *lane;
	struct mosaic_object_request *request;
	STAILQ_ENTRY(worker_job) entry;
};

void archive_workers_init(struct archive_workers *w, struct mosaic_object_store *store);
/* Behaves as the store's submit(). */
void archive_workers_submit(struct archive_workers *w, struct worker_job *job,
			    struct mosaic_object_request *r);
/* Cancels the requests that have not started. */
void archive_workers_cancel(struct archive_workers *w);

#endif
