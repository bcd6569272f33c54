/*
 * The body holds the parent's records unchanged. A client makes each receipt from the pop time and
 * the property INNER_MULTI_QUEUE_OFFSET. The header field orderCountInfo lists, for each message,
 * how often the message was delivered before, for example "0;0;2".
 */
#include "lite_pop/answer.h"
#include "base/mem.h"
#include "base/num.h"
#include "lite_pop/progress.h"
#include "wire/codes.h"

#define COUNTS_MAX (POP_COUNT_MAX * 11 + 20) /* num_format_i64() needs space for 20 bytes */

struct lite_reply {
	struct owed owed;
	int64_t pop_ms, invisible_ms;
	struct buf records;
	struct outbox_charge charge;
	uint32_t counts_len;
	uint8_t counts[COUNTS_MAX];
};

static bool begin(struct reply *r, const struct ticket *to, int32_t code,
		  const struct lite_reply *a)
{
	if (!reply_begin(r, to, code, REPLY_ROOM + a->counts_len, 0))
		return false;
	header_put_i64(&r->w, "popTime", a->pop_ms);
	header_put_i64(&r->w, "invisibleTime", a->invisible_ms);
	header_put_i64(&r->w, "reviveQid", POP_ORDERED_REVIVE_QUEUE);
	header_put(&r->w, "orderCountInfo", slice(a->counts, a->counts_len));
	header_put_remark(&r->w, slice_str(code == RES_SUCCESS ? "FOUND" : "NO_MESSAGE_IN_QUEUE"));
	return true;
}

void lite_answer_nothing(const struct lite_pops *p, const struct request *req, int32_t code)
{
	struct lite_reply a = { .pop_ms = (int64_t)host_wall_ms(p->tables.host) };
	struct reply r;
	(void)header_i64(&req->header, "invisibleTime", &a.invisible_ms);
	if (begin(&r, &req->ticket, code, &a))
		reply_end(&r);
}

/* A late flush or slave is no error here, because a lost lease only causes an early redelivery. */
static void send_records(struct owed *owed, int32_t code)
{
	struct lite_reply *a = CONTAINER_OF(owed, struct lite_reply, owed);
	struct reply r;
	(void)code;
	if (begin(&r, &owed->to, RES_SUCCESS, a))
		outbox_reply(&r, &a->records, &a->charge);
}

static void release(struct owed *owed)
{
	struct lite_reply *a = CONTAINER_OF(owed, struct lite_reply, owed);
	buf_free(&a->records);
	outbox_release(&a->charge);
}

static void add_leases(const struct lite_pop *pop)
{
	struct lite_change change;
	for (const struct lite_batch *b = pop->batches; b < pop->batches + pop->n_batches; b++) {
		lite_change_init(&change, pop->client->group, b->cursor->topic, b->kind, b->offset);
		change.entry.set = b->set;
		change.entry.pop_ms = pop->pop_ms;
		change.entry.invisible_ms = (uint32_t)pop->invisible_ms;
		journal_add(&pop->service->journal, &change.entry);
	}
}

/* Notes the lite topics of this pop, in case the client repeats the pop. */
static void remember(const struct lite_pop *pop)
{
	struct lite_client *client = pop->client;
	client->attempt_id = pop->attempt_id;
	client->popped_ms = client->seen_ms;
	while (!list_empty(&client->last_pop))
		list_remove(client->last_pop.next);
	for (const struct lite_batch *b = pop->batches; b < pop->batches + pop->n_batches; b++) {
		struct lite_flight *flight = lite_cursor_flight(b->cursor);
		list_remove(&flight->in_last_pop);
		list_add_tail(&client->last_pop, &flight->in_last_pop);
	}
}

void lite_answer(struct lite_pop *pop)
{
	struct lite_pops *p = pop->service;
	const struct lite_group *g = pop->client->group;
	const struct ticket *to = &pop->req->ticket;
	struct lite_reply *a = mem_alloc(sizeof(*a));
	a->owed = (struct owed){ .answer = send_records, .release = release };
	a->pop_ms = pop->pop_ms;
	a->invisible_ms = pop->invisible_ms;
	for (uint32_t i = 0; i < pop->n_messages; i++) {
		if (i > 0)
			a->counts[a->counts_len++] = ';';
		a->counts_len += num_format_i64(a->counts + a->counts_len, pop->attempts[i]);
	}
	a->records = pop->records;
	pop->records = (struct buf)BUF_INIT;
	a->charge = outbox_charge(pops_outbox(p->pops), to->peer, a->records.len);
	stats_got(p->tables.stats, g->parent, g->name, pop->n_messages, a->records.len,
		  &(uint32_t){ 0 });
	ticket_delivers(to, pop->n_messages, a->records.len);
	add_leases(pop);
	remember(pop);
	journal_owe(&p->journal, to, &a->owed);
	journal_write(&p->journal);
}
