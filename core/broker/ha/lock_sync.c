#include "ha/lock_sync.h"
#include "base/list.h"
#include "base/mem.h"
#include "wire/codes.h"
#include <stdlib.h>

#define COPY_TIMEOUT_NS (500 * MS_NS) /* the Java client waits 1 s for a lock */
#define WAITING_BYTES_MAX (16u << 20)

struct lock_sync {
	struct roll_call *rc;
	char replicas[ROSTER_MOST][ROSTER_ADDRESS]; /* that responded to the last complete poll */
	uint32_t n_replicas;
	struct list grants;
	size_t bytes; /* of those grants */
	bool is_stopped;
};

struct grant_copy {
	struct question question;
	char address[ROSTER_ADDRESS];
};

/* A response that waits for the other replicas. */
struct grant {
	struct list link;
	struct lock_sync *sync;
	struct ticket to;
	struct buf group, client_id, body;
	bool is_release;
	size_t bytes;
	uint32_t n_copies, n_waiting;
	struct grant_copy copies[];
};

struct lock_sync *lock_sync_create(struct roll_call *roll_call)
{
	struct lock_sync *s = mem_alloc(sizeof(*s));
	s->rc = roll_call;
	list_init(&s->grants);
	return s;
}

void lock_sync_update(struct lock_sync *s)
{
	const struct roll *roll = &s->rc->roll;
	s->n_replicas = 0;
	for (uint32_t i = 0; i < roll->n; i++)
		if (roll->others[i].outcome == QUESTION_ANSWERED)
			memcpy(s->replicas[s->n_replicas++], roll->others[i].address,
			       ROSTER_ADDRESS);
}

bool lock_sync_may_grant(const struct lock_sync *s)
{
	const struct roll_call *rc = s->rc;
	if (s->is_stopped)
		return false;
	if (rc->tables->self->is_slave)
		return rc->is_lowest_id && roll_call_is_master_gone(rc);
	/* A master that waits for its slaves is fenced, but it serves consumers. */
	return rc->awaits_slaves || !identity_is_fenced(rc->tables->self);
}

/* ---- copying a grant ---- */

static void grant_free(struct grant *g)
{
	g->sync->bytes -= g->bytes;
	list_remove(&g->link);
	ticket_drop(&g->to);
	buf_free(&g->group);
	buf_free(&g->client_id);
	buf_free(&g->body);
	free(g);
}

static void grant_count_down(struct grant *g)
{
	if (--g->n_waiting > 0)
		return;
	if (g->is_release)
		reply_code(&g->to, RES_SUCCESS);
	else
		reply_body(&g->to, RES_SUCCESS, buf_slice(&g->body));
	grant_free(g);
}

static void put_client(struct question *q, struct call_writer *cw)
{
	const struct grant *g = q->data;
	header_put(&cw->w, LOCK_SYNC_GROUP, buf_slice(&g->group));
	header_put(&cw->w, LOCK_SYNC_CLIENT, buf_slice(&g->client_id));
}

static void copied(struct question *q, enum question_outcome outcome)
{
	(void)outcome;
	grant_count_down(q->data);
}

static void grant_send(struct grant *g)
{
	struct lock_sync *s = g->sync;
	size_t header_bytes = CALL_ROOM + HEADER_FIELD_ROOM(64, g->group.len + g->client_id.len);
	g->n_waiting = g->n_copies + 1; /* a copy may end inside question_ask() */
	for (uint32_t i = 0; i < g->n_copies; i++) {
		struct grant_copy *copy = &g->copies[i];
		memcpy(copy->address, s->replicas[i], ROSTER_ADDRESS);
		copy->question = (struct question){ .dialer = &s->rc->dialer,
						    .address = copy->address,
						    .code = REQ_LOCK_BATCH_MQ,
						    .room = (uint32_t)header_bytes,
						    .body = buf_slice(&g->body),
						    .put_fields = put_client,
						    .done = copied,
						    .data = g };
		question_ask(&copy->question, COPY_TIMEOUT_NS);
	}
	grant_count_down(g);
}

static void grant_begin(struct lock_sync *s, const struct ticket *to, struct mosaic_slice group,
			struct mosaic_slice client_id, struct mosaic_slice body, bool is_release)
{
	size_t struct_bytes = sizeof(struct grant) + s->n_replicas * sizeof(struct grant_copy);
	if (s->bytes >= WAITING_BYTES_MAX) {
		reply_remark(to, RES_SYSTEM_BUSY,
			     "too many queue locks are waiting to be replicated to the slaves: try "
			     "again");
		return;
	}
	struct grant *g = mem_alloc(struct_bytes);
	g->sync = s;
	g->is_release = is_release;
	g->to = ticket_keep(to);
	g->n_copies = s->n_replicas;
	g->bytes = struct_bytes + group.len + client_id.len + body.len;
	buf_append_slice(&g->group, group);
	buf_append_slice(&g->client_id, client_id);
	buf_append_slice(&g->body, body);
	s->bytes += g->bytes;
	list_add_tail(&s->grants, &g->link);
	grant_send(g);
}

void lock_sync_respond(struct lock_sync *s, const struct ticket *to, struct mosaic_slice group,
		       struct mosaic_slice client_id, struct mosaic_slice body)
{
	grant_begin(s, to, group, client_id, body, false);
}

void lock_sync_release(struct lock_sync *s, const struct ticket *to, struct mosaic_slice group,
		       struct mosaic_slice client_id, struct mosaic_slice body)
{
	if (s->is_stopped || s->n_replicas == 0)
		reply_code(to, RES_SUCCESS);
	else
		grant_begin(s, to, group, client_id, body, true);
}

void lock_sync_stop(struct lock_sync *s)
{
	s->is_stopped = true;
	LIST_FOR_SAFE(it, &s->grants)
	{
		struct grant *g = LIST_ENTRY(it, struct grant, link);
		for (uint32_t i = 0; i < g->n_copies; i++)
			question_cancel(&g->copies[i].question);
		reply_remark(&g->to, RES_SERVICE_NOT_AVAILABLE,
			     "service not available now: the broker is stopping");
		grant_free(g);
	}
}

void lock_sync_destroy(struct lock_sync *s)
{
	free(s);
}
