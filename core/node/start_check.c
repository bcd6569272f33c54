#include "node/start_check.h"
#include "wire/codes.h"
#include "wire/json.h"

#define PERIOD_NS (300 * SECOND_NS)
#define FAILING_PERIOD_NS (30 * SECOND_NS) /* so that an alert ends soon after the correction */

struct start_status start_check_status(struct start_check *c)
{
	pthread_mutex_lock(&c->lock);
	struct start_status status = c->status;
	pthread_mutex_unlock(&c->lock);
	status.has_refused_reload |= atomic_load(&c->loop->logger->n_refused_reloads) > 0;
	return status;
}

/* Returns the value of n_checks after a check that begins later than this call. [any] */
static uint64_t request_check(struct start_check *c)
{
	pthread_mutex_lock(&c->lock);
	uint64_t awaited = c->status.n_checks + c->is_running + 1;
	if (!c->is_requested && !c->is_running)
		host_loop_post(c->loop, &c->wake);
	c->is_requested = true;
	pthread_mutex_unlock(&c->lock);
	return awaited;
}

static void log_result(const struct start_check *c)
{
	char quoted[START_PROBLEM_BYTES + 100];
	if (c->found[0] == '\0')
		LOG_INFO(c->host, "start_would_succeed", "text=\"the problem is corrected\"");
	else
		LOG_ERROR(c->host, "start_would_fail",
			  "reason=%s text=\"this process keeps running, but could not start again: "
			  "correct the problem before the next restart\"",
			  host_log_quote(quoted, sizeof(quoted), c->found));
}

/* A check that could not run leaves the last result in place. */
static void on_checked(struct mosaic_req *req)
{
	struct start_check *c = req->data;
	bool has_result = req->status == 0;
	if (has_result && strcmp(c->found, c->status.problem) != 0)
		log_result(c);
	pthread_mutex_lock(&c->lock);
	if (has_result)
		memcpy(c->status.problem, c->found, sizeof(c->found));
	/* With another request waiting, this check may be older than the refusal. */
	if (has_result && c->found[0] == '\0' && !c->is_requested)
		c->status.has_refused_reload = false;
	c->status.n_checks++;
	c->is_running = false;
	if (c->is_requested)
		host_loop_post(c->loop, &c->wake);
	pthread_mutex_unlock(&c->lock);
	start_check_start(c);
}

static void check_on_worker(struct mosaic_work *work)
{
	struct start_check *c = work->req.data;
	c->found[0] = '\0';
	work->req.status = c->hooks->check_start(c->hooks->ctx, &c->is_stopping, c->found);
}

static void begin_check(struct mosaic_req *wake)
{
	struct start_check *c = wake->data;
	pthread_mutex_lock(&c->lock);
	c->is_requested = false;
	c->is_running = true;
	pthread_mutex_unlock(&c->lock);
	c->work = (struct mosaic_work){
		{ .done = on_checked, .data = c, .status = MOSAIC_E_UNSUPPORTED }, check_on_worker
	};
	/* The core's shared workers are few, and the store needs them. */
	if (c->is_stopping || !c->hooks || !c->hooks->check_start ||
	    workers_submit(&c->loop->workers, c, &c->work) != 0)
		on_checked(&c->work.req);
}

static void on_timer(struct mosaic_timer *timer)
{
	(void)request_check(timer->data);
}

void start_check_init(struct start_check *c, const struct node_hooks *hooks, struct host_loop *loop,
		      const struct mosaic_host *host)
{
	*c = (struct start_check){ .hooks = hooks,
				   .loop = loop,
				   .host = host,
				   .timer = { .fire = on_timer, .data = c },
				   .wake = { .done = begin_check, .data = c },
				   .lock = PTHREAD_MUTEX_INITIALIZER };
}

void start_check_start(struct start_check *c)
{
	if (!c->is_stopping)
		c->host->timer_start(c->host, &c->timer,
				     c->status.problem[0] != '\0' ? FAILING_PERIOD_NS : PERIOD_NS);
}

void start_check_note_reload(struct start_check *c, bool is_refused)
{
	pthread_mutex_lock(&c->lock);
	c->status.has_refused_reload = is_refused;
	pthread_mutex_unlock(&c->lock);
	(void)request_check(c);
}

void start_check_stop(struct start_check *c)
{
	c->is_stopping = true;
	c->host->timer_stop(c->host, &c->timer);
}

/* The caller polls, so that no request has to wait for another thread or across a role change. */
static void on_check_start(void *service, struct request *req)
{
	struct buf body = BUF_INIT;
	struct json_writer w;
	jw_init(&w, &body);
	jw_object(&w);
	if (header_bool(&req->header, "begin", false))
		jw_put_i64(&w, "awaits", (int64_t)request_check(service));
	const struct start_status status = start_check_status(service);
	jw_put_i64(&w, "checks", (int64_t)status.n_checks);
	jw_put_bool(&w, "hasRefusedReload", status.has_refused_reload);
	jw_put_cstr(&w, "problem", status.problem);
	jw_object_end(&w);
	reply_body(&req->ticket, RES_SUCCESS, buf_slice(&body));
	buf_free(&body);
}

const struct request_row start_check_rows[] = {
	REQUEST_ROW(MOSAIC_CHECK_START, on_check_start, ADMINISTRATES, 0, NULL, NULL,
		    ON_CLUSTER(MAY_GET)),
};
const uint32_t start_check_n_rows = ARRAY_LEN(start_check_rows);
