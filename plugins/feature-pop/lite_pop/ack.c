/*
 * ACK_MESSAGE and CHANGE_MESSAGE_INVISIBLETIME with the field "liteTopic". As in pop/ack.c, a
 * receipt that fits no lease changes nothing: its ack succeeds, and its change gets NO_MESSAGE.
 */
#include "lite_pop/checks.h"
#include "lite_pop/progress.h"
#include "wire/codes.h"
#include "wire/gateway_fields.h"
#include <inttypes.h>

static struct mosaic_slice lite_name_of(const struct request *req)
{
	return header_str(&req->header, "liteTopic");
}

static bool check_place(const struct request *req, const struct lite_topic *t, int64_t offset,
			const struct receipt *receipt)
{
	int64_t end = t ? t->next : 0;
	/* As in Apache RocketMQ, only an ack may name the end. */
	int64_t last = req->header.code == REQ_ACK_MESSAGE ? end : end - 1;
	int32_t queue_id = -1;
	(void)header_i32(&req->header, "queueId", &queue_id);
	if (offset < 0 || offset > last)
		reply_remark(&req->ticket, RES_NO_MESSAGE,
			     REMARK_NOT_IN_LITE_TOPIC "%.*s\" has no message at offset %" PRId64
			     ", because the lite topic ends at offset %" PRId64,
			     SLICE_ARG(lite_name_of(req)), offset, end);
	else if (queue_id != 0 || receipt->revive_queue != POP_ORDERED_REVIVE_QUEUE)
		reply_remark(&req->ticket, RES_INVALID_PARAMETER,
			     "the receipt handle is not from a lite topic: the queue id must be 0, "
			     "and the revive queue id must be %d", POP_ORDERED_REVIVE_QUEUE);
	else
		return true;
	return false;
}

/* The lease that a receipt fits, and its lane. */
struct fit {
	const struct lease *lease;
	const struct lane *lane;
};

/* Sets *change to the ack of the message. If the receipt fits no lease, the set is empty and the
 * members of *fit are NULL. Returns false after a refusal. */
static bool read_receipt(struct lite_pops *p, const struct request *req, struct lite_change *change,
			 struct receipt *receipt, struct fit *fit)
{
	struct mosaic_slice parent = header_str(&req->header, "topic");
	struct mosaic_slice name = header_str(&req->header, "consumerGroup");
	int64_t offset;
	if (!parent.ptr || !name.ptr || header_i64(&req->header, "offset", &offset) != 0) {
		reply_missing(&req->ticket,
			      !parent.ptr ? "topic" : !name.ptr ? "consumerGroup" : "offset");
		return false;
	}
	const struct lite_topic *t = lite_find(p->lite, parent, lite_name_of(req));
	const struct lite_group *g = lite_group_find(p, parent, name);
	const struct lite_cursor *c = lite_cursor_find(p, t, g);
	if (!pop_read_receipt(req, receipt))
		return false;
	const struct lease *held = c && c->has_flight ? lane_find(&c->flight->lane, offset) : NULL;
	bool fits = strcmp(receipt->broker, p->tables.self->name) == 0 &&
		    lease_fits(held, receipt->pop_ms);
	*fit = fits ? (struct fit){ held, &c->flight->lane } : (struct fit){ 0 };
	/* The group was bound to the parent when it received the lease. */
	if ((!fits && !lite_check_binding(p, req, parent, name)) ||
	    !check_place(req, t, offset, receipt))
		return false;
	if (fits)
		lite_change_init(change, g, t, ENTRY_ACK, offset);
	change->entry.set = fits;
	return pop_check_conditions(&p->tables, req, receipt, fit->lease);
}

void lite_pop_on_ack(void *service, struct request *req)
{
	struct lite_pops *p = OBJECT_OF(service, lite_pops, LITE_POPS_MAGIC);
	struct lite_change change;
	struct receipt receipt;
	struct fit fit;
	if (!lite_check_service(p, req) || !read_receipt(p, req, &change, &receipt, &fit))
		return;
	if (!fit.lease) {
		pop_answer_when_kept(&p->journal, req);
		return;
	}
	journal_add(&p->journal, &change.entry);
	pop_answer_ordered_ack(p->pops, &p->journal, req, fit.lane);
}

void lite_pop_on_change(void *service, struct request *req)
{
	struct lite_pops *p = OBJECT_OF(service, lite_pops, LITE_POPS_MAGIC);
	struct lite_change change;
	struct receipt receipt;
	struct fit fit;
	int64_t invisible_ms;
	if (lite_check_service(p, req) && pop_read_invisible(req, &invisible_ms) &&
	    read_receipt(p, req, &change, &receipt, &fit))
		pop_change_lease(p->pops, &p->journal, req, &change.entry, &receipt, fit.lease,
				 invisible_ms);
}
