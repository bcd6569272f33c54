#include "workers.h"

#include "bytes.h"
#include <stdio.h>
#include <stdlib.h>

/* ---- results ---- */

static int32_t no_memory(struct mosaic_object_request *r)
{
	snprintf(r->why, sizeof(r->why), "no memory is left");
	return MOSAIC_E_NOMEM;
}

int32_t mosaic_object_add_bytes(struct mosaic_object_request *r, const void *bytes, size_t len)
{
	struct bytes result = { r->host, r->data, r->size, MAX_OF(r->capacity, r->size), false };
	bytes_add(&result, bytes, len);
	r->data = result.ptr;
	r->size = result.len;
	r->capacity = result.capacity;
	return result.has_failed ? no_memory(r) : 0;
}

int32_t mosaic_object_add_name(struct mosaic_object_request *r, const char *id)
{
	char name[MOSAIC_OBJECT_NAME_BYTES];
	size_t len = (size_t)snprintf(name, sizeof(name), "%s%s", r->name, id);
	if (len >= sizeof(name) || strcmp(name, r->after) <= 0)
		return 0;
	return mosaic_object_add_bytes(r, name, len + 1);
}

static int compare_names(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static int32_t sort_listing(struct mosaic_object_request *r)
{
	struct bytes names = { .host = r->host }, sorted = names;
	for (size_t at = 0; at < r->size;) {
		const char *name = (const char *)r->data + at;
		bytes_add(&names, (const void *)&name, sizeof(name));
		at += strlen(name) + 1;
	}
	if (names.has_failed || !bytes_reserve(&sorted, r->size)) {
		bytes_free(&names);
		return no_memory(r);
	}
	if (names.ptr)
		qsort(names.ptr, COUNT(names, const char *), sizeof(const char *), compare_names);
	EACH(const char *, name, names)
		bytes_add(&sorted, *name, strlen(*name) + 1);
	bytes_free(&names);
	r->host->free(r->host, r->data);
	r->data = sorted.ptr;
	r->capacity = sorted.capacity;
	return 0;
}

/* ---- jobs ---- */

static void run_job(struct mosaic_work *work)
{
	const struct worker_job *job = work->req.data;
	struct mosaic_object_store *store = job->lane->store;
	struct mosaic_object_request *r = job->request;
	int32_t rc = r->op == MOSAIC_OBJECT_PUT    ? store->put(store, r)
		     : r->op == MOSAIC_OBJECT_GET  ? store->get(store, r)
		     : r->op == MOSAIC_OBJECT_LIST ? store->list(store, r)
						   : store->remove(store, r);
	work->req.status = rc == 0 && r->op == MOSAIC_OBJECT_LIST ? sort_listing(r) : rc;
}

static void start_jobs(struct worker_lane *lane)
{
	struct worker_job *job;
	while ((lane->n_free > 0 || lane->is_canceled) && (job = STAILQ_FIRST(&lane->waiting))) {
		const struct mosaic_host *host = job->request->host;
		STAILQ_REMOVE_HEAD(&lane->waiting, entry);
		int32_t rc = lane->is_canceled ? MOSAIC_E_CANCELED : host->work(host, &job->work);
		if (rc < 0)
			host->complete(host, &job->request->req, rc, NULL);
		else
			lane->n_free--;
	}
}

static void job_done(struct mosaic_req *req)
{
	const struct worker_job *job = req->data;
	const struct mosaic_host *host = job->request->host;
	job->lane->n_free++;
	start_jobs(job->lane);
	host->complete(host, &job->request->req, req->status, NULL);
}

void archive_workers_init(struct archive_workers *w, struct mosaic_object_store *store)
{
	w->reads = (struct worker_lane){ .store = store, .n_free = 2 };
	w->bulk = (struct worker_lane){ .store = store, .n_free = 1 };
	STAILQ_INIT(&w->reads.waiting);
	STAILQ_INIT(&w->bulk.waiting);
}

void archive_workers_submit(struct archive_workers *w, struct worker_job *job,
			    struct mosaic_object_request *r)
{
	*job = (struct worker_job){ .work = { { .done = job_done, .data = job }, run_job },
				    .lane = r->is_bulk ? &w->bulk : &w->reads,
				    .request = r };
	r->random = r->host->random(r->host);
	STAILQ_INSERT_TAIL(&job->lane->waiting, job, entry);
	start_jobs(job->lane);
}

void archive_workers_cancel(struct archive_workers *w)
{
	w->reads.is_canceled = w->bulk.is_canceled = true;
	start_jobs(&w->reads);
	start_jobs(&w->bulk);
}
