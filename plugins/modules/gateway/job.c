#include "gateway/job.h"
#include "base/limit_watch.h"
#include "base/mem.h"
#include "wire/codes.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define SPARE_JOBS_MAX 1024
#define SLOW_RETRY_NS (500 * MS_NS) /* many long polls can wait for a master that is down */

static void on_deadline(struct mosaic_timer *timer)
{
	struct gw_job *job = timer->data;
	if (job->kind->expired)
		job->kind->expired(job);
	else
		job_time_out(job);
}

static void on_pause_over(struct mosaic_timer *timer)
{
	job_run(timer->data);
}

static struct gw_job *job_create(struct mosaic_gateway_client *client,
				 const struct job_kind *kind)
{
	struct mosaic_gateway_port *port = client->port;
	struct gw_job *job;
	if (port->n_spare_jobs > 0) {
		job = LIST_ENTRY(port->spare_jobs.prev, struct gw_job, queue);
		list_remove(&job->queue);
		port->n_spare_jobs--;
		memset(job, 0, offsetof(struct gw_job, remark) + 1);
	} else {
		job = mem_alloc(sizeof(*job));
	}
	job->kind = kind;
	job->port = port;
	job->client = client;
	job->since_ns = host_now_ns(port->host);
	job->deadline.fire = on_deadline;
	job->pause.fire = on_pause_over;
	job->deadline.data = job->pause.data = job;
	list_init(&job->queue);
	list_init(&job->in_line);
	list_init(&job->in_link);
	list_add_tail(&client->jobs, &job->in_client);
	return job;
}

void job_set_deadline(struct gw_job *job, uint64_t delay_ns)
{
	job->port->host->timer_start(job->port->host, &job->deadline, delay_ns);
}

struct gw_job *job_admit(struct mosaic_gateway_client *client, const struct job_kind *kind,
			 struct mosaic_gateway_call *call, uint64_t default_ns)
{
	OBJECT_CHECK(client, mosaic_gateway_client, GATEWAY_CLIENT_MAGIC);
	struct gw_job *job = job_create(client, kind);
	job->call = call;
	call->reserved = job;
	client->n_calls++;
	job->port->n_calls++;
	if (client->n_calls > CLIENT_CALLS_MAX || job->port->n_calls > PORT_CALLS_MAX) {
		limit_refused(job->port->host, LIMIT_GATEWAY);
		job_error(job, MOSAIC_OUTCOME_BUSY,
			  "too many calls are in progress: the limit is %d for one client and %d "
			  "for the gateway; try again later",
			  CLIENT_CALLS_MAX, PORT_CALLS_MAX);
		return NULL;
	}
	job_set_deadline(job, call->timeout_ns > 0 ? call->timeout_ns : default_ns);
	return job;
}

void job_start(struct mosaic_gateway_client *client, const struct job_kind *kind,
	       struct mosaic_gateway_call *call)
{
	struct gw_job *job = job_admit(client, kind, call, JOB_TIMEOUT_NS);
	if (job)
		job_run(job);
}

struct gw_job *job_spawn(struct session *session, const struct job_kind *kind, size_t call_bytes,
			 struct gw_job *parent)
{
	struct gw_job *job = job_create(session->client, kind);
	job->session = session;
	job->is_internal = true;
	job->call = arena_alloc(&job->memory, call_bytes);
	job->parent = parent;
	if (parent)
		parent->n_children++;
	job_set_deadline(job, JOB_TIMEOUT_NS);
	job_resume(job);
	return job;
}

static void forget_request(struct gw_job *job)
{
	list_remove(&job->in_link);
	job->link = NULL;
}

void job_hand_over_request(struct gw_job *from, struct gw_job *to)
{
	list_remove(&to->queue);
	list_add_tail(&from->in_link, &to->in_link);
	to->link = from->link;
	to->opaque = from->opaque;
	to->response_due_ns = from->response_due_ns;
	forget_request(from);
}

static void stop_waiting(struct gw_job *job)
{
	list_remove(&job->queue);
	if (job->pause.due_ns != 0)
		job->port->host->timer_stop(job->port->host, &job->pause);
}

void job_run(struct gw_job *job)
{
	stop_waiting(job);
	if (job->link || job->n_children > 0)
		return; /* the response or the last child resumes the job */
	if (job->has_no_caller)
		job_cancel(job);
	else if (job->port->is_attached)
		job->kind->run(job);
	else if (job->port->is_stopping)
		job_error(job, MOSAIC_OUTCOME_UNAVAILABLE, "the broker is stopping: try again");
	else
		job_park(job, &job->port->attach_waiters);
}

void job_park(struct gw_job *job, struct list *waiters)
{
	list_remove(&job->queue);
	list_add_tail(waiters, &job->queue);
}

void job_pause(struct gw_job *job, uint64_t delay_ns)
{
	job->port->host->timer_start(job->port->host, &job->pause, delay_ns);
}

void job_resume(struct gw_job *job)
{
	if (job->is_finished)
		return;
	job_park(job, &job->port->runnable);
	port_wake(job->port);
}

void job_resume_all(struct list *waiters)
{
	while (!list_empty(waiters))
		job_resume(LIST_ENTRY(waiters->next, struct gw_job, queue));
}

void job_retry(struct gw_job *job, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	vsnprintf(job->remark, sizeof(job->remark), format, args);
	va_end(args);
	/* The parent may time out first. */
	if (job->parent && job->parent->child_outcome == MOSAIC_OUTCOME_OK)
		memcpy(job->parent->remark, job->remark, sizeof(job->remark));
	job->since_ns = host_now_ns(job->port->host);
	if (!job->has_failed)
		job->failing_since_ns = job->since_ns;
	job->has_failed = true;
	bool is_lasting = job->since_ns - job->failing_since_ns > JOB_TIMEOUT_NS;
	list_remove(&job->queue);
	if (job->port->is_stopping)
		job_finish(job, MOSAIC_OUTCOME_UNAVAILABLE);
	else
		job_pause(job, is_lasting ? SLOW_RETRY_NS : JOB_RETRY_NS);
}

static void report_to_parent(struct gw_job *job)
{
	struct gw_job *parent = job->parent;
	if (job->call->outcome != MOSAIC_OUTCOME_OK) {
		parent->child_outcome = job->call->outcome;
		memcpy(parent->remark, job->remark, sizeof(parent->remark));
	}
	if (--parent->n_children == 0)
		job_resume(parent);
}

static void disown_children(struct gw_job *job)
{
	LIST_FOR (it, &job->client->jobs) {
		struct gw_job *child = LIST_ENTRY(it, struct gw_job, in_client);
		if (child->parent == job)
			child->parent = NULL;
	}
}

void job_finish(struct gw_job *job, uint32_t outcome)
{
	struct mosaic_gateway_port *port = job->port;
	ASSERT(!job->is_finished);
	job->is_finished = true;
	job->call->outcome = outcome;
	if (outcome != MOSAIC_OUTCOME_OK)
		job->call->remark = slice_str(job->remark);
	stop_waiting(job);
	forget_request(job);
	port->host->timer_stop(port->host, &job->deadline);
	if (job->n_children > 0)
		disown_children(job);
	if (job->parent)
		report_to_parent(job);
	if (job->kind->finished)
		job->kind->finished(job);
	list_add_tail(&port->finished, &job->queue);
	port_wake(port);
}

void job_error(struct gw_job *job, uint32_t outcome, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	vsnprintf(job->remark, sizeof(job->remark), format, args);
	va_end(args);
	job_finish(job, outcome);
}

/* The deadline can interrupt a retry, so the remark keeps the reason for that retry. */
void job_fail_unanswered(struct gw_job *job)
{
	char earlier[JOB_REMARK_BYTES];
	snprintf(earlier, sizeof(earlier), "%s", job->has_failed ? job->remark : "");
	job_error(job, MOSAIC_OUTCOME_UNAVAILABLE,
		  "the broker did not respond in time, so the request may or may not have taken "
		  "effect%s%s",
		  earlier[0] != '\0' ? "; the previous attempt failed: " : "", earlier);
}

void job_time_out(struct gw_job *job)
{
	if (job->link)
		job_fail_unanswered(job);
	else if (job->remark[0] == '\0' && !job->port->is_attached)
		job_error(job, MOSAIC_OUTCOME_UNAVAILABLE,
			  "the broker is starting or changing its role: try again");
	else if (job->remark[0] == '\0')
		job_error(job, MOSAIC_OUTCOME_UNAVAILABLE,
			  "no broker became available before the request timed out: try again");
	else
		job_finish(job, MOSAIC_OUTCOME_UNAVAILABLE);
}

void job_cancel(struct gw_job *job)
{
	job_error(job, MOSAIC_OUTCOME_CANCELED, "the call was canceled");
}

/* A job that waits for a response or for children is canceled when it would run again. */
void job_abandon_send(struct mosaic_gateway_port *port, struct mosaic_gateway_call *call)
{
	struct gw_job *job = call->reserved;
	(void)port;
	if (!job || job->is_finished)
		return;
	job->has_no_caller = true;
	if (!job->link && job->n_children == 0)
		job_cancel(job);
}

/* Returns the code with which a broker refuses a remoting client for the same cause. */
static int32_t refusal_code(uint32_t outcome)
{
	switch (outcome) {
	case MOSAIC_OUTCOME_UNAUTHENTICATED:
	case MOSAIC_OUTCOME_FORBIDDEN:
		return RES_NO_PERMISSION;
	case MOSAIC_OUTCOME_UNSUPPORTED:
	case MOSAIC_OUTCOME_BAD_TOPIC:
	case MOSAIC_OUTCOME_BAD_GROUP:
	case MOSAIC_OUTCOME_BAD_INVISIBLE_TIME:
		return RES_REQUEST_CODE_NOT_SUPPORTED;
	case MOSAIC_OUTCOME_NO_GROUP:
		return RES_SUBSCRIPTION_GROUP_NOT_EXIST;
	case MOSAIC_OUTCOME_NO_TOPIC:
		return RES_TOPIC_NOT_EXIST;
	case MOSAIC_OUTCOME_BAD_FILTER:
		return RES_SUBSCRIPTION_PARSE_FAILED;
	default:
		return RES_SUCCESS;
	}
}

void job_report_refusal(const struct gw_job *job, struct mosaic_slice group,
			struct mosaic_slice topic)
{
	int32_t code = refusal_code(job->call->outcome);
	const char *user = job->session ? job->session->user : "";
	if (code != RES_SUCCESS && job->port->is_attached)
		clients_report_refusal(job->port->broker.tables.clients,
				       &(struct consumer_event){ NULL, job->client->id, group,
								 topic, code, job->call->remark,
								 user });
}

void job_complete(struct gw_job *job)
{
	struct mosaic_gateway_port *port = job->port;
	list_remove(&job->queue);
	if (!job->is_internal) {
		job->client->n_calls--;
		port->n_calls--;
		port->status.n_calls[job->call->outcome]++;
		job->call->reserved = NULL;
		job->call->done(job->call);
	}
	list_remove(&job->in_client);
	arena_free(&job->memory);
	if (port->n_spare_jobs == SPARE_JOBS_MAX) {
		free(job);
		return;
	}
	list_add_tail(&port->spare_jobs, &job->queue);
	port->n_spare_jobs++;
}

void job_free_spares(struct mosaic_gateway_port *port)
{
	LIST_FOR_SAFE (it, &port->spare_jobs)
		free(LIST_ENTRY(it, struct gw_job, queue));
}
