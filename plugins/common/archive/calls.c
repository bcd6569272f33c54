#include "calls.h"

#include "archive.h"
#include <stdarg.h>
#include <stdio.h>

#define RETRIES 2
#define PAGE_NAMES 1000
#define FIRST_RETRY_NS (100 * MS_NS)
#define LOG_EVERY_NS (60 * SECOND_NS)
#define LAG_REPORTED_NS (10 * SECOND_NS)
#define LAG_MAX_NS (120 * SECOND_NS)

int32_t archive_error(struct mosaic_error *error, int32_t code, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	vsnprintf(error->text, sizeof(error->text), format, args);
	va_end(args);
	return error->code = code;
}

void archive_log(const struct mosaic_host *host, uint32_t level, const char *event,
		 const char *format, ...)
{
	char text[640], line[sizeof(text) + 8];
	va_list args;
	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	for (char *at = text; *at; at++) /* parts come from a server or a client */
		if ((unsigned char)*at < ' ' || *at == '"' || *at == '\\')
			*at = '\'';
	snprintf(line, sizeof(line), "text=\"%s\"", text);
	host->log(host, level, event, line);
}

uint64_t backoff_ns(uint32_t n_failures, uint64_t first_ns, uint64_t max_ns)
{
	return MIN_OF(first_ns << MIN_OF(n_failures, 20), max_ns);
}

/* ---- opening and closing ---- */

static bool is_plain(char c, bool is_first)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
	       c == '-' || c == '_' || (c == '.' && !is_first);
}

int32_t calls_open(struct calls *c, const char *broker_name, struct mosaic_error *error)
{
	size_t len = 0;
	const char *at = broker_name;
	for (; *at && len + 5 <= sizeof(c->prefix); at++)
		if (is_plain(*at, at == broker_name))
			c->prefix[len++] = *at;
		else
			len += (size_t)snprintf(c->prefix + len, 4, "~%02X", (unsigned char)*at);
	if (*at || len == 0)
		return archive_error(error, MOSAIC_E_INVAL,
				     "the broker's name is empty or too long for an archive");
	memcpy(c->prefix + len, "/", 2);
	archive_workers_init(&c->workers, c->backend);
	return c->backend->start ? c->backend->start(c->backend, error) : 0;
}

void calls_enter(struct calls *c)
{
	c->n_pending++;
}

void calls_leave(struct calls *c)
{
	struct mosaic_req *req = c->close_req;
	if (--c->n_pending > 0 || !req)
		return;
	c->close_req = NULL;
	c->host->complete(c->host, req, 0, NULL);
}

int32_t calls_close(struct calls *c, struct mosaic_req *req)
{
	c->is_closing = true;
	c->close_req = req;
	calls_enter(c);
	archive_workers_cancel(&c->workers);
	if (c->backend->cancel)
		c->backend->cancel(c->backend);
	for (struct archive_call *call; (call = LIST_FIRST(&c->retrying));) {
		LIST_REMOVE(call, entry);
		c->host->timer_stop(c->host, &call->retry);
		c->host->complete(c->host, &call->request.req, MOSAIC_E_CANCELED, NULL);
	}
	calls_leave(c);
	return MOSAIC_PENDING;
}

void calls_work(struct calls *c, struct mosaic_work *work)
{
	calls_enter(c);
	int32_t rc = c->is_closing ? MOSAIC_E_CANCELED : c->host->work(c->host, work);
	if (rc < 0)
		c->host->complete(c->host, &work->req, rc, NULL);
}

/* ---- failures ---- */

static void note_failure(struct calls *c, const struct mosaic_object_request *r)
{
	static const char *const verbs[] = { "write to", "read from", "list", "delete from" };
	int32_t status = r->req.status;
	uint64_t now_ns = c->host->now_ns(c->host);
	uint64_t *next_log_ns = &c->next_log_ns[status == MOSAIC_E_DENIED  ? 0
						: status == MOSAIC_E_AGAIN ? 1
									   : 2];
	c->n_failures[r->op]++;
	c->failing_ops |= 1u << r->op;
	snprintf(c->failure, sizeof(c->failure), "cannot %s the archive: %.220s", verbs[r->op],
		 r->why[0] ? r->why : "the request failed");
	if (now_ns < *next_log_ns)
		return;
	*next_log_ns = now_ns + LOG_EVERY_NS;
	c->has_logged = true;
	const char *where = c->backend->location;
	if (status == MOSAIC_E_DENIED)
		archive_log(c->host, MOSAIC_LOG_ERROR, "archive_denied", "%s: %s", where,
			    c->failure);
	else if (status == MOSAIC_E_AGAIN)
		archive_log(c->host, MOSAIC_LOG_WARN, "archive_throttled", "%s: %s", where,
			    c->failure);
	else
		archive_log(c->host, MOSAIC_LOG_WARN, "archive_unavailable", "%s: %s", where,
			    c->failure);
}

void calls_forget(struct calls *c, enum mosaic_object_op op)
{
	c->failing_ops &= ~(1u << op);
	if (c->failing_ops != 0 || !c->has_logged)
		return;
	c->has_logged = false;
	archive_log(c->host, MOSAIC_LOG_INFO, "archive_available", "%s responds again",
		    c->backend->location);
}

/* ---- requests ---- */

void call_free(struct archive_call *call)
{
	if (call->request.data)
		call->calls->host->free(call->calls->host, call->request.data);
	call->request.data = NULL;
	call->request.size = call->request.capacity = call->page_begin = call->page_end = 0;
}

static bool is_wanted(const struct archive_call *call)
{
	return !call->calls->is_closing && (!call->is_wanted || *call->is_wanted);
}

static void attempt(struct archive_call *call)
{
	struct calls *c = call->calls;
	struct mosaic_object_request *r = &call->request;
	call_free(call);
	r->req.status = 0;
	r->host = c->host;
	r->has_more = false;
	r->why[0] = '\0';
	if (!is_wanted(call)) {
		c->host->complete(c->host, &r->req, MOSAIC_E_CANCELED, NULL);
		return;
	}
	c->n_requests[r->op]++;
	if (c->backend->submit)
		c->backend->submit(c->backend, r);
	else
		archive_workers_submit(&c->workers, &call->job, r);
}

static void retry_due(struct mosaic_timer *timer)
{
	struct archive_call *call = timer->data;
	LIST_REMOVE(call, entry);
	attempt(call);
}

static void attempt_after(struct archive_call *call, uint64_t delay_ns)
{
	struct calls *c = call->calls;
	call->retry = (struct mosaic_timer){ .fire = retry_due, .data = call };
	LIST_INSERT_HEAD(&c->retrying, call, entry);
	c->host->timer_start(c->host, &call->retry,
			     delay_ns / 2 + c->host->random(c->host) % (delay_ns / 2));
}

static void full_name(const struct calls *c, const struct object_id *id,
		      char out[MOSAIC_OBJECT_NAME_BYTES])
{
	char name[OBJECT_NAME_BYTES];
	snprintf(out, MOSAIC_OBJECT_NAME_BYTES, "%s%s", c->prefix, object_name(id, name));
}

static void prepare_listing(const struct calls *c, struct mosaic_object_request *r,
			    enum object_kind kind)
{
	r->op = MOSAIC_OBJECT_LIST;
	snprintf(r->name, sizeof(r->name), "%s%s", c->prefix, object_directory(kind));
}

/* ---- listings that lag ----
 *
 * Replicas find claims and indexes only by listing, so such a put takes effect when a listing shows
 * it (A2, A3). If a listing lacks the object, a get distinguishes a lag from a deletion. */

static bool lacks_expected(const struct archive_call *call)
{
	const struct mosaic_object_request *r = &call->request;
	char expected[MOSAIC_OBJECT_NAME_BYTES];
	if (writer_is_none(&call->expected.writer))
		return false;
	full_name(call->calls, &call->expected, expected);
	if (strcmp(expected, r->after) <= 0)
		return false;
	for (size_t at = 0; at < r->size; at += strlen((const char *)r->data + at) + 1) {
		int order = strcmp((const char *)r->data + at, expected);
		if (order >= 0)
			return order > 0;
	}
	return !r->has_more;
}

/* Each of these returns true if it has continued the call with another request. */

static bool list_after_put(struct archive_call *call)
{
	struct calls *c = call->calls;
	struct mosaic_object_request *r = &call->request;
	enum object_kind kind = call->expected.kind;
	if (c->backend->lists_at_once || kind == OBJECT_DATA || kind == OBJECT_META)
		return false;
	c->newest[kind] = call->expected;
	if (kind == OBJECT_PROBE) /* its listing is a step of its own */
		return false;
	full_name(c, &call->expected, r->after);
	r->after[strlen(r->after) - 1] = '\0';
	call->started_ns = c->host->now_ns(c->host);
	prepare_listing(c, r, kind);
	attempt(call);
	return true;
}

static bool get_after_late_listing(struct archive_call *call)
{
	struct calls *c = call->calls;
	struct mosaic_object_request *r = &call->request;
	uint64_t lag_ns = c->host->now_ns(c->host) - call->started_ns;
	snprintf(r->why, sizeof(r->why),
		 "the store's listings lag: they lack an object that was stored at least %u s ago",
		 (unsigned)(lag_ns / SECOND_NS));
	r->req.status = MOSAIC_E_TIMEOUT;
	if (lag_ns >= LAG_REPORTED_NS && call->n_late_listings > 0)
		note_failure(c, r);
	if (lag_ns >= LAG_MAX_NS && call->n_late_listings > 0 && !call->is_wanted)
		return false;
	r->op = MOSAIC_OBJECT_GET;
	r->offset = 0;
	r->length = 1;
	full_name(c, &call->expected, r->name);
	call->n_late_listings++;
	attempt_after(call, MIN_OF(FIRST_RETRY_NS + lag_ns / 4, LAST_RETRY_NS));
	return true;
}

static bool list_after_get(struct archive_call *call)
{
	struct object_id *expected = &call->expected;
	struct object_id *newest = &call->calls->newest[expected->kind];
	if (call->request.req.status == MOSAIC_E_NOTFOUND) {
		if (newest->seq == expected->seq &&
		    writer_compare(&newest->writer, &expected->writer) == 0)
			newest->writer = (struct writer_id){ 0 };
		expected->writer = (struct writer_id){ 0 };
	}
	prepare_listing(call->calls, &call->request, expected->kind);
	attempt(call);
	return true;
}

static bool continue_after_success(struct archive_call *call)
{
	enum mosaic_object_op op = call->request.op;
	call->n_failures = 0;
	if (op == MOSAIC_OBJECT_LIST && lacks_expected(call))
		return get_after_late_listing(call);
	calls_forget(call->calls, op);
	if (op == MOSAIC_OBJECT_PUT)
		return list_after_put(call);
	return op == MOSAIC_OBJECT_GET && call->op != MOSAIC_OBJECT_GET && list_after_get(call);
}

/* ---- calls ---- */

static bool retry_after_failure(struct archive_call *call)
{
	note_failure(call->calls, &call->request);
	if (!is_wanted(call) || (!call->is_wanted && call->n_failures >= RETRIES))
		return false;
	attempt_after(call, backoff_ns(call->n_failures++, FIRST_RETRY_NS, LAST_RETRY_NS));
	return true;
}

/* Runs done(). A long listing is delivered in pages, so that it does not block the core thread. */
static void deliver(struct mosaic_req *req)
{
	struct archive_call *call = req->data;
	struct calls *c = call->calls;
	const struct mosaic_object_request *r = &call->request;
	if (c->is_closing)
		req->status = MOSAIC_E_CANCELED;
	if (call->op == MOSAIC_OBJECT_PUT)
		call_free(call);
	call->page_begin = call->page_end;
	if (call->op == MOSAIC_OBJECT_LIST && req->status == 0)
		for (int n = 0; n < PAGE_NAMES && call->page_end < r->size; n++)
			call->page_end += strlen((const char *)r->data + call->page_end) + 1;
	call->done(call);
	calls_leave(c);
}

/* Returns the status for the engine, in which MOSAIC_E_CORRUPT, for example, means damage. */
static int32_t checked_status(struct mosaic_object_request *r)
{
	int32_t rc = r->req.status;
	if (rc == 0 && r->op == MOSAIC_OBJECT_LIST && r->has_more && r->size == 0) {
		snprintf(r->why, sizeof(r->why), "the plugin's listing is truncated, but empty");
		return MOSAIC_E_IO;
	}
	if (rc == MOSAIC_E_NOTFOUND && r->op != MOSAIC_OBJECT_GET)
		return r->op == MOSAIC_OBJECT_DELETE ? 0 : MOSAIC_E_IO;
	bool is_known = rc == 0 || rc == MOSAIC_E_NOTFOUND || rc == MOSAIC_E_DENIED ||
			rc == MOSAIC_E_AGAIN || rc == MOSAIC_E_CANCELED || rc == MOSAIC_E_NOMEM;
	return is_known ? rc : MOSAIC_E_IO;
}

static void attempted(struct mosaic_req *req)
{
	struct archive_call *call = req->data;
	req->status = checked_status(&call->request);
	bool is_success = req->status == 0 || req->status == MOSAIC_E_NOTFOUND;
	if (call->calls->is_closing || req->status == MOSAIC_E_CANCELED ||
	    !(is_success ? continue_after_success(call) : retry_after_failure(call)))
		deliver(req);
}

static void start(struct calls *c, struct archive_call *call, enum mosaic_object_op op)
{
	call->calls = c;
	call->n_failures = call->n_late_listings = 0;
	call->started_ns = c->host->now_ns(c->host);
	call->request.op = call->op = op;
	call->request.req = (struct mosaic_req){ .done = attempted, .data = call };
	calls_enter(c);
	attempt(call);
}

void call_put(struct calls *c, struct archive_call *call, const struct object_id *id,
	      struct mosaic_slice body)
{
	full_name(c, id, call->request.name);
	call->request.body = body;
	call->expected = *id;
	start(c, call, MOSAIC_OBJECT_PUT);
}

void call_get(struct calls *c, struct archive_call *call, const struct object_id *id,
	      uint64_t offset, uint64_t length)
{
	full_name(c, id, call->request.name);
	call->request.offset = offset;
	call->request.length = length;
	start(c, call, MOSAIC_OBJECT_GET);
}

void call_delete(struct calls *c, struct archive_call *call, const struct object_id *id)
{
	full_name(c, id, call->request.name);
	start(c, call, MOSAIC_OBJECT_DELETE);
}

void call_list(struct calls *c, struct archive_call *call, enum object_kind kind,
	       const struct object_id *after)
{
	prepare_listing(c, &call->request, kind);
	call->expected = c->newest[kind];
	call->request.after[0] = '\0';
	if (after)
		full_name(c, after, call->request.after);
	start(c, call, MOSAIC_OBJECT_LIST);
}

bool call_list_more(struct archive_call *call)
{
	struct mosaic_object_request *r = &call->request;
	if (call->page_end < r->size) {
		r->req = (struct mosaic_req){ .done = deliver, .data = call };
		calls_enter(call->calls);
		call->calls->host->complete(call->calls->host, &r->req, 0, NULL);
		return true;
	}
	if (!r->has_more || r->size == 0)
		return false;
	const char *before = memrchr(r->data, 0, r->size - 1);
	snprintf(r->after, sizeof(r->after), "%s", before ? before + 1 : (const char *)r->data);
	start(call->calls, call, MOSAIC_OBJECT_LIST);
	return true;
}

bool call_next_listed(const struct archive_call *call, size_t *at, struct object_id *id)
{
	const struct mosaic_object_request *r = &call->request;
	while (call->page_begin + *at < call->page_end) {
		const char *name = (const char *)r->data + call->page_begin + *at;
		*at += strlen(name) + 1;
		if (strncmp(name, r->name, strlen(r->name)) == 0 &&
		    object_parse(name + strlen(call->calls->prefix), id))
			return true;
	}
	return false;
}

void call_find_top_claim(const struct archive_call *call, struct writer_id *top)
{
	struct object_id claim;
	for (size_t at = 0; call_next_listed(call, &at, &claim);)
		if (writer_compare(&claim.writer, top) > 0)
			*top = claim.writer;
}
