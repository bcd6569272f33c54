/*
 * POP_LITE_MESSAGE:
 *
 *   pop_open      checks the fields, the parent topic and the group, and finds the client
 *   lite_take     selects and reads messages (take.c)
 *   lite_answer   writes their leases to the log, and then responds (answer.c)
 *
 * A pop without messages waits in the line of its client. When a lite topic of that client becomes
 * ready, the first pop in the line runs again from its start.
 */
#include "lite_pop/pop.h"
#include "base/num.h"
#include "lite_pop/answer.h"
#include "lite_pop/checks.h"
#include "lite_pop/members.h"
#include "messages/read_waiters.h"
#include "wire/codes.h"
#include "wire/gateway_fields.h"

#define UNFINISHED_MS 1000 /* a pop without a poll time waits this long for messages on disk */
#define POP_TIME_LEAD_MS 1000 /* how far resets may push the pop time ahead of the clock */
#define TRY_NS 4000 /* estimates for the scheduler */
#define MESSAGE_NS 2000

static bool read_name(const struct request *req, const char *field, struct mosaic_slice *name)
{
	*name = header_str(&req->header, field);
	if (!name->ptr)
		reply_missing(&req->ticket, field);
	return name->ptr != NULL;
}

/* Returns false if the request has been refused, or cannot be answered. */
static bool pop_open(struct lite_pop *pop, struct lite_pops *p, const struct request *req)
{
	struct mosaic_slice id, name, parent, attempt = header_str(&req->header, "attemptId");
	int64_t now_ms = (int64_t)host_wall_ms(p->tables.host);
	*pop = (struct lite_pop){
		.service = p,
		.req = req,
		.attempt_id = attempt.len > 0 ? hash_bytes(attempt.ptr, attempt.len) | 1 : 0,
		.pop_ms = num_max(now_ms, num_min(p->least_pop_ms, now_ms + POP_TIME_LEAD_MS)),
		.only_notifies = header_bool(&req->header, FIELD_ONLY_NOTIFY, false),
		.retry_ns = -1,
	};
	if (!req->ticket.peer->conn || req->ticket.oneway || !lite_check_service(p, req) ||
	    !read_name(req, "clientId", &id) || !read_name(req, "consumerGroup", &name) ||
	    !read_name(req, "topic", &parent) ||
	    (!pop->only_notifies && (!pop_read_count(req, "maxMsgNum", &pop->max_count) ||
				     !pop_read_invisible(req, &pop->invisible_ms))) ||
	    !pop_read_poll_time(req, now_ms, &pop->left_ms))
		return false;
	struct lite_group *g = lite_check_group(p, req, parent, name);
	pop->client = g ? lite_client_get(p, g, id, &req->ticket) : NULL;
	pop->source = g && g->is_wildcard ? g->common : pop->client;
	return pop->client != NULL;
}

static bool postpone(struct lite_pop *pop, int64_t delay_ns)
{
	pop->retry_ns = delay_ns;
	pop->is_unfinished = true;
	return false;
}

static bool notify_if_ready(const struct lite_pop *pop)
{
	if (list_empty(&pop->source->ready))
		return false;
	reply_code(&pop->req->ticket, RES_SUCCESS);
	return true;
}

/* Returns true if the pop has been answered, or its answer waits for the log. */
static bool pop_try(struct lite_pop *pop)
{
	struct lite_pops *p = pop->service;
	const struct ticket *to = &pop->req->ticket;
	/* The fence may close while a pop waits. */
	if (identity_is_fenced(p->tables.self) || journal_is_stalled(&p->journal))
		return postpone(pop, POP_FENCED_RETRY_NS);
	if (pop->only_notifies)
		return notify_if_ready(pop);
	enum outbox_verdict verdict = outbox_check(pops_outbox(p->pops), to->peer);
	if (verdict == OUTBOX_FULL && pop->left_ms > 0)
		return postpone(pop, POP_OUTBOX_RETRY_NS);
	if (verdict != OUTBOX_OPEN) {
		outbox_refuse(to);
		return true;
	}
	int rc = journal_write(&p->journal); /* the acks that arrived before this pop count */
	if (rc == MOSAIC_E_AGAIN)
		return postpone(pop, POP_NO_SPACE_RETRY_NS);
	if (rc != 0) {
		journal_refuse(&p->journal, to, rc);
		return true;
	}
	rc = lite_take(pop);
	scheduler_charge(p->tables.scheduler,
			 TRY_NS + MESSAGE_NS * (uint64_t)pop->n_messages + pop->records.len);
	if (pop->n_messages > 0)
		lite_answer(pop);
	else if (rc != 0)
		reply_read_error(to, rc, "the store cannot read the message");
	else if (journal_write(&p->journal) != 0)
		pop->retry_ns = POP_FENCED_RETRY_NS; /* the log refuses to skip lost messages */
	buf_free(&pop->records);
	return pop->n_messages > 0 || rc != 0;
}

static void schedule_retry(const struct lite_pop *pop)
{
	if (pop->retry_ns >= 0)
		lite_schedule(pop->service, &pop->source->wake, pop->retry_ns);
}

static void poll_ended(void *service, const struct request *req, bool asks_again)
{
	(void)asks_again;
	lite_answer_nothing(service, req, RES_POLLING_TIMEOUT);
}

static void pop_wait(const struct lite_pop *pop)
{
	struct lite_pops *p = pop->service;
	int64_t wait_ms = pop->left_ms <= 0 && pop->is_unfinished ? UNFINISHED_MS : pop->left_ms;
	struct hold hold = {
		.line = &pop->source->line, .timeout_ms = wait_ms, .run = poll_ended, .ctx = p
	};
	if (wait_ms > 0 && holds_add(p->holds, pop->req, &hold))
		schedule_retry(pop);
	else
		lite_answer_nothing(p, pop->req,
				    pop->left_ms > 0 ? RES_POLLING_FULL : RES_POLLING_TIMEOUT);
}

static void pop_take_turn(void *service, const struct request *req, bool asks_again)
{
	struct lite_pop pop;
	if (asks_again)
		poll_ended(service, req, true);
	else if (pop_open(&pop, service, req) && !pop_try(&pop))
		pop_wait(&pop);
}

void lite_pop_on_message(void *service, struct request *req)
{
	struct lite_pops *p = OBJECT_OF(service, lite_pops, LITE_POPS_MAGIC);
	struct lite_pop pop;
	if (!pop_open(&pop, p, req))
		return;
	if (pop.left_ms < -POP_LATE_MS)
		pop_refuse_late(p->pops, req, pop.left_ms);
	else if (!holds_defer(p->holds, req, pop_take_turn, p) && !pop_try(&pop))
		pop_wait(&pop);
}

/* ---- waiting pops ---- */

static bool poll_retry(struct hold_line *line, const struct request *req)
{
	struct lite_client *owner = CONTAINER_OF(line, struct lite_client, line);
	struct lite_pop pop;
	if (!owner->ends_polls) {
		if (!scheduler_has_time(owner->service->tables.scheduler)) {
			lite_client_wake(owner->service, owner);
			return false;
		}
		if (!pop_open(&pop, owner->service, req) || pop_try(&pop))
			return true;
		if (pop.source == owner && (pop.left_ms > 0 || pop.is_unfinished)) {
			schedule_retry(&pop);
			return false;
		}
	}
	lite_answer_nothing(owner->service, req, RES_POLLING_TIMEOUT);
	return true;
}

static void serve_first(struct lite_pops *p)
{
	struct lite_client *c = LIST_ENTRY(p->awake.next, struct lite_client, awake);
	list_remove(&c->awake);
	hold_line_serve(&c->line, poll_retry);
}

void lite_polls_run(struct lite_pops *p)
{
	if (list_empty(&p->awake))
		return;
	while (!list_empty(&p->awake) && scheduler_has_time(p->tables.scheduler))
		serve_first(p);
	if (list_empty(&p->awake))
		scheduler_remove(p->tables.scheduler, &p->serve);
	else
		scheduler_add(p->tables.scheduler, &p->serve);
}

void lite_polls_end(struct lite_pops *p)
{
	for (uint32_t i = 0; i < p->n_numbers; i++) {
		struct lite_client *c = p->clients[i];
		if (!c)
			continue;
		c->ends_polls = c->line.count > 0;
		hold_line_serve(&c->line, poll_retry);
		list_remove(&c->awake);
		if (c->wake.due_ns != 0)
			p->tables.host->timer_stop(p->tables.host, &c->wake);
	}
}
