/*
 * Everything that an instance waits for goes through here: requests to the backend, with their
 * retries and error reports, worker jobs, and requests to the broker. All [core].
 */
#ifndef ARCHIVE_CALLS_H
#define ARCHIVE_CALLS_H

#include "object_names.h"
#include "workers.h"

#include <sys/queue.h>

#define MS_NS UINT64_C(1000000)
#define SECOND_NS (1000 * MS_NS)
#define LAST_RETRY_NS (15 * SECOND_NS) /* the longest backoff during an outage of the archive */
#define PROBLEM_BYTES 256
#define WHOLE_OBJECT UINT32_MAX /* as the length for call_get() */

struct archive_call;

struct calls {
	const struct mosaic_host *host;
	struct mosaic_object_store *backend;
	struct archive_workers workers; /* if the backend has no submit() */
	char prefix[MOSAIC_OBJECT_NAME_BYTES - OBJECT_NAME_BYTES]; /* the broker's directory */
	uint32_t n_pending;
	struct mosaic_req *close_req;
	bool is_closing;
	LIST_HEAD(, archive_call) retrying;
	uint64_t n_requests[MOSAIC_OBJECT_OPS], n_failures[MOSAIC_OBJECT_OPS];
	uint32_t failing_ops; /* a bit for each operation whose last attempt failed */
	char failure[PROBLEM_BYTES];
	bool has_logged;         /* a failure, since the last recovery */
	uint64_t next_log_ns[3]; /* for each of the three events */
	/* If listings may lag: the last object of each kind that they must show. */
	struct object_id newest[OBJECT_PROBE + 1];
};

struct archive_call {
	struct mosaic_object_request request;
	/* The result is in request.req.status. request.data is freed by the next request, or
	 * by call_free(). */
	void (*done)(struct archive_call *call);
	/* Failures are retried while this is true. NULL: at most twice. */
	const bool *is_wanted;
	struct calls *calls; /* private from here */
	enum mosaic_object_op op;  /* the caller's; request.op differs while a listing lags */
	/* The object of a put, or the one that a listing must show unless it has no writer. */
	struct object_id expected;
	uint64_t started_ns;
	uint32_t n_failures, n_late_listings;
	size_t page_begin, page_end; /* the part of request.data that the caller iterates over */
	struct worker_job job;
	struct mosaic_timer retry;
	LIST_ENTRY(archive_call) entry;
};

/* Sets the directory and starts the backend. */
int32_t calls_open(struct calls *c, const char *broker_name, struct mosaic_error *error);
/* Cancels all calls, and completes `req` when nothing is pending. Returns 0 or MOSAIC_PENDING. */
int32_t calls_close(struct calls *c, struct mosaic_req *req);
/* Bracket any other operation for which close() must wait. Call calls_leave() last. */
void calls_enter(struct calls *c);
void calls_leave(struct calls *c);
/* Starts a worker job, and enters. work->req.done() always runs, and must leave. */
void calls_work(struct calls *c, struct mosaic_work *work);
/* Forgets the failures of requests that may not be repeated soon. */
void calls_forget(struct calls *c, enum mosaic_object_op op);

/* Stores an object. For a claim, index or marker, it also waits until listings show it. */
void call_put(struct calls *c, struct archive_call *call, const struct object_id *id,
	      struct mosaic_slice body);
void call_get(struct calls *c, struct archive_call *call, const struct object_id *id,
	      uint64_t offset, uint64_t length);
void call_delete(struct calls *c, struct archive_call *call, const struct object_id *id);
/* Lists the objects of a kind, after `after` unless that is NULL. */
void call_list(struct calls *c, struct archive_call *call, enum object_kind kind,
	       const struct object_id *after);
/* Starts the listing's next page and returns true, if there is one. */
bool call_list_more(struct archive_call *call);
/* Iterates over a listing, without names that are not the archive's. Start with *at = 0. */
bool call_next_listed(const struct archive_call *call, size_t *at, struct object_id *id);
/* Raises *top to the highest claim of a listing. */
void call_find_top_claim(const struct archive_call *call, struct writer_id *top);
void call_free(struct archive_call *call);

/* Returns a delay that doubles with each failure, from first_ns to at most max_ns. */
uint64_t backoff_ns(uint32_t n_failures, uint64_t first_ns, uint64_t max_ns);
/* Logs one sentence. */
__attribute__((format(printf, 4, 5))) void archive_log(const struct mosaic_host *host,
						       uint32_t level, const char *event,
						       const char *format, ...);

#endif
