/*
 * The lifecycle and settings of a producer. A shutdown refuses new sends, and waits for the send
 * functions in progress, then for the responses, then for the callbacks. A callback cannot wait for
 * itself, so it leaves a shutdown or destruction to a new thread.
 */
#include "producer.h"
#include "error.h"
#include "message_ext.h"
#include <stdio.h>
#include <stdlib.h>

#define BODY_MAX (15 << 20) /* libmosaic's limit */

static _Thread_local struct send_call *innermost_call;

static void reset_run(CProducer *p)
{
	pthread_condattr_t monotonic;
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&p->changed, &monotonic);
	pthread_condattr_destroy(&monotonic);
	pthread_cond_init(&p->has_work, NULL);
	p->run = (struct producer_run){ .sender = NULL };
}

static void after_fork(struct rmq_session *session)
{
	CProducer *p = (CProducer *)session;
	reset_run(p);
	innermost_call = NULL;
	if (p->state == PRODUCER_STOPPING)
		p->state = PRODUCER_STOPPED;
}

CProducer *CreateProducer(const char *group)
{
	CProducer *p = group ? calloc(1, sizeof(*p)) : NULL;
	if (!p) {
		(void)(group ? ERROR_NO_MEMORY() : ERROR_NULL());
		return NULL;
	}
	reset_run(p);
	session_init(&p->session, after_fork);
	p->session.max_message = BODY_MAX;
	p->timeout_ms = 3000;
	p->max_body = 128 << 10;
	p->compress_above = 4096;
	p->compress_level = 5;
	SetProducerGroupName(p, group);
	return p;
}

CProducer *CreateOrderlyProducer(const char *group)
{
	return CreateProducer(group);
}

CProducer *CreateTransactionProducer(const char *group, CLocalTransactionCheckerCallback checker,
				     void *data)
{
	CProducer *p = CreateProducer(group);
	if (p) {
		p->is_transactional = true;
		p->checker = checker;
		p->checker_data = data;
	}
	return p;
}

/* ---- settings ---- */

static void apply_settings(CProducer *p)
{
	uint32_t above = p->compress_above > 0 ? (uint32_t)p->compress_above : 1;
	uint32_t level = p->compress_level > 0 ? (uint32_t)p->compress_level : 0;
	mosaic_producer_set_timeout(p->run.sender, (uint32_t)p->timeout_ms);
	(void)mosaic_producer_set_compression(p->run.sender,
					      p->compress_level == 0 ? UINT32_MAX : above, level);
}

/* Changes a setting that also applies to a running producer. */
static int set_number(CProducer *p, int *setting, int value)
{
	pthread_mutex_lock(&p->session.lock);
	*setting = value;
	if (p->state == PRODUCER_RUNNING && p->run.sender)
		apply_settings(p);
	pthread_mutex_unlock(&p->session.lock);
	return OK;
}

int SetProducerSendMsgTimeout(CProducer *p, int timeout_ms)
{
	return p ? set_number(p, &p->timeout_ms, timeout_ms > 0 ? timeout_ms : 3000) : ERROR_NULL();
}

int SetProducerMaxMessageSize(CProducer *p, int bytes)
{
	return p ? set_number(p, &p->max_body, bytes < BODY_MAX ? bytes : BODY_MAX) : ERROR_NULL();
}

int SetProducerCompressMsgBodyOverHowmuch(CProducer *p, int bytes)
{
	return p ? set_number(p, &p->compress_above, bytes) : ERROR_NULL();
}

int SetProducerCompressLevel(CProducer *p, int level)
{
	if (!p)
		return ERROR_NULL();
	if (level < -1 || level > 9)
		return error_set(PRODUCER_START_FAILED,
				 "invalid compression level %d: use -1 (default) to 9", level);
	return set_number(p, &p->compress_level, level);
}

int SetProducerGroupName(CProducer *p, const char *group)
{
	if (!p || !group)
		return ERROR_NULL();
	pthread_mutex_lock(&p->session.lock);
	snprintf(p->group, sizeof(p->group), "%s", group[0] != '\0' ? group : "DEFAULT_PRODUCER");
	pthread_mutex_unlock(&p->session.lock);
	return OK;
}

int SetProducerMessageTrace(CProducer *p, CTraceModel trace)
{
	if (!p)
		return ERROR_NULL();
	pthread_mutex_lock(&p->session.lock);
	p->is_traced = trace == OPEN;
	pthread_mutex_unlock(&p->session.lock);
	return OK;
}

/* ---- transaction checks ---- */

int32_t transaction_outcome(CTransactionStatus status)
{
	return status == E_COMMIT_TRANSACTION     ? MOSAIC_TRANSACTION_COMMIT
	       : status == E_ROLLBACK_TRANSACTION ? MOSAIC_TRANSACTION_ROLLBACK
						  : MOSAIC_TRANSACTION_UNKNOWN;
}

struct checker_call {
	CProducer *producer;
	CMessageExt message;
	int32_t outcome;
};

static void call_checker(void *data)
{
	struct checker_call *call = data;
	CProducer *p = call->producer;
	call->outcome = transaction_outcome(p->checker(p, &call->message, p->checker_data));
}

static int32_t check_transaction(void *data, const struct mosaic_received *half)
{
	CProducer *p = data;
	struct checker_call call = {
		.producer = p,
		.message = { .received = half, .is_stored = true,
			     .topic = session_strip_namespace(&p->session, half->topic) },
		.outcome = MOSAIC_TRANSACTION_UNKNOWN,
	};
	if (p->checker)
		session_callback(&p->session, call_checker, &call);
	return call.outcome;
}

/* ---- running ---- */

/* The caller holds the lock. */
static int open_sender(CProducer *p, int failure)
{
	char group[SESSION_NAME_BYTES];
	struct mosaic_error error = { .struct_size = sizeof(error) };
	int rc = session_open(&p->session, failure);
	if (rc != OK)
		return rc;
	const struct mosaic_producer_options options = {
		.struct_size = sizeof(options),
		.group = session_add_namespace(&p->session, p->group, group),
		.attempts = 5,
		/* send_async.c has its own limits, and all other sends block their caller. */
		.max_in_flight = UINT32_MAX,
		.max_in_flight_bytes = UINT64_MAX,
		.trace = p->is_traced,
		.check = p->is_transactional ? check_transaction : NULL,
		.check_data = p,
		.unchecked_names = 1,
	};
	if (mosaic_producer_create(p->session.client, &options, &p->run.sender, &error) != 0) {
		session_close(&p->session);
		return error_set(failure, "%s", error.text);
	}
	apply_settings(p);
	p->state = PRODUCER_RUNNING;
	return OK;
}

int StartProducer(CProducer *p)
{
	int rc = OK;
	if (!p)
		return ERROR_NULL();
	pthread_mutex_lock(&p->session.lock);
	if (p->state == PRODUCER_STOPPING)
		rc = error_set(PRODUCER_START_FAILED, "the producer is still shutting down");
	else if (!p->run.sender)
		rc = open_sender(p, PRODUCER_START_FAILED);
	pthread_mutex_unlock(&p->session.lock);
	return rc;
}

int producer_enter(CProducer *p, struct send_call *call)
{
	int rc = session_check_usable(&p->session, call->failure);
	if (rc != OK)
		return rc;
	pthread_mutex_lock(&p->session.lock);
	if (p->state != PRODUCER_RUNNING)
		rc = error_set(call->failure, "the producer is not started, or has been shut down");
	else if (!p->run.sender)
		rc = open_sender(p, call->failure);
	if (rc == OK) {
		p->run.n_calls++;
		call->producer = p;
		call->sender = p->run.sender;
		call->max_body = p->max_body;
		call->outer = innermost_call;
		innermost_call = call;
	}
	pthread_mutex_unlock(&p->session.lock);
	return rc;
}

void topic_queues_release(struct topic_queues *list)
{
	if (list && --list->n_references == 0)
		free(list);
}

void producer_leave(struct send_call *call)
{
	CProducer *p = call->producer;
	if (innermost_call != call) /* it was never entered, or only before a fork */
		return;
	innermost_call = call->outer;
	pthread_mutex_lock(&p->session.lock);
	topic_queues_release(call->queues);
	if (--p->run.n_calls == 0)
		pthread_cond_broadcast(&p->changed);
	pthread_mutex_unlock(&p->session.lock);
}

/* ---- stopping ---- */

static bool is_in_callback(const CProducer *p)
{
	for (const struct send_call *call = innermost_call; call; call = call->outer)
		if (call->producer == p)
			return true;
	return session_is_in_callback(&p->session);
}

static void *finish_shutdown(void *producer)
{
	CProducer *p = producer;
	pthread_mutex_lock(&p->session.lock);
	pthread_cond_broadcast(&p->changed);
	while (p->run.n_calls > 0 || p->run.n_in_flight > 0) /* each send has a timeout */
		pthread_cond_wait(&p->changed, &p->session.lock);
	pthread_cond_broadcast(&p->has_work);
	pthread_mutex_unlock(&p->session.lock);
	for (uint32_t i = 0; i < p->run.n_threads; i++)
		pthread_join(p->run.threads[i], NULL);
	session_close(&p->session);
	pthread_mutex_lock(&p->session.lock);
	for (uint32_t i = 0; i < CACHED_TOPICS; i++)
		topic_queues_release(p->run.queues[i]);
	p->run = (struct producer_run){ .sender = NULL };
	p->state = PRODUCER_STOPPED;
	pthread_cond_broadcast(&p->changed);
	pthread_mutex_unlock(&p->session.lock);
	return NULL;
}

static int run_detached(void *(*run)(void *producer), CProducer *p)
{
	pthread_t thread;
	if (session_start_thread(&thread, run, p) != 0)
		return error_set(MALLOC_FAILED, "cannot start a thread to shut down the producer");
	pthread_detach(thread);
	return OK;
}

int ShutdownProducer(CProducer *p)
{
	if (!p)
		return ERROR_NULL();
	if (session_is_abandoned(&p->session))
		return OK;
	bool may_wait = !is_in_callback(p);
	pthread_mutex_lock(&p->session.lock);
	while (may_wait && p->state == PRODUCER_STOPPING)
		pthread_cond_wait(&p->changed, &p->session.lock);
	bool was_running = p->state == PRODUCER_RUNNING;
	int rc = was_running && !may_wait ? run_detached(finish_shutdown, p) : OK;
	if (was_running && rc == OK)
		p->state = PRODUCER_STOPPING;
	pthread_mutex_unlock(&p->session.lock);
	if (was_running && may_wait)
		finish_shutdown(p);
	return rc;
}

static void *destroy(void *producer)
{
	CProducer *p = producer;
	ShutdownProducer(p);
	if (session_is_abandoned(&p->session))
		return NULL;
	session_free(&p->session);
	pthread_cond_destroy(&p->changed);
	pthread_cond_destroy(&p->has_work);
	free(p);
	return NULL;
}

int DestroyProducer(CProducer *p)
{
	if (!p)
		return ERROR_NULL();
	if (is_in_callback(p))
		return run_detached(destroy, p);
	destroy(p);
	return OK;
}
