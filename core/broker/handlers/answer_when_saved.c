#include "handlers/answer_when_saved.h"
#include "base/err.h"
#include "base/mem.h"
#include "wire/codes.h"
#include <stdlib.h>

#define NOT_REPLICATED "the change is in effect, but not replicated"

struct saved_answer {
	struct control *control;
	struct ticket ticket;
	struct buf body;
	bool is_for_nameservers;
	uint32_t n_waits;
	struct mosaic_req save;
	struct change_wait replication;
	struct told_wait told;
	enum change_outcome outcome;
};

static void reply_success(const struct saved_answer *a)
{
	struct reply r;
	if (!reply_begin(&r, &a->ticket, RES_SUCCESS, REPLY_ROOM, (uint32_t)a->body.len))
		return;
	if (a->outcome == CHANGE_NOT_REPLICATED)
		header_put_remark(&r.w, slice_str(NOT_REPLICATED " yet"));
	reply_end_copy(&r, buf_slice(&a->body));
}

static void wait_ended(struct saved_answer *a)
{
	if (--a->n_waits > 0)
		return;
	if (a->save.status != 0)
		reply_remark(&a->ticket, RES_SYSTEM_ERROR,
			     "the change is in effect but could not be saved to disk: %s (retrying "
			     "every %d s)", status_text(a->save.status), DOCUMENTS_SAVE_MS / 1000);
	else if (a->outcome == CHANGE_SLAVES_LATE)
		reply_remark(&a->ticket, RES_SYSTEM_ERROR,
			     NOT_REPLICATED ": the slaves did not acknowledge it in time");
	else
		reply_success(a);
	ticket_drop(&a->ticket);
	buf_free(&a->body);
	free(a);
}

static void nameservers_told(struct mosaic_req *req)
{
	wait_ended(req->data);
}

static void change_saved(struct mosaic_req *req)
{
	struct saved_answer *a = req->data;
	if (a->is_for_nameservers)
		registrar_told(a->control->registrar, &a->told);
	else
		wait_ended(a);
}

static void change_replicated(struct change_wait *wait, enum change_outcome outcome)
{
	struct saved_answer *a = CONTAINER_OF(wait, struct saved_answer, replication);
	a->outcome = outcome;
	wait_ended(a);
}

void answer_body_when_saved(struct control *c, const struct ticket *to, struct document *document,
			    struct mosaic_slice body)
{
	struct saved_answer *a = mem_alloc(sizeof(*a));
	a->control = c;
	a->is_for_nameservers = document == c->tables.topics->document ||
				document == c->tables.topics->mappings_document;
	a->ticket = ticket_keep(to);
	buf_append_slice(&a->body, body);
	a->n_waits = 2;
	a->save = (struct mosaic_req){ .done = change_saved, .data = a };
	a->told.req = (struct mosaic_req){ .done = nameservers_told, .data = a };
	a->replication.done = change_replicated;
	changes_wait(c->tables.changes, &a->replication);
	document_saved(document, &a->save);
}

void answer_when_saved(struct control *c, const struct request *req, struct document *document)
{
	answer_body_when_saved(c, &req->ticket, document, slice(NULL, 0));
}

bool answer_if_changes_full(const struct control *c, const struct request *req)
{
	if (!changes_are_full(c->tables.changes))
		return false;
	reply_remark(&req->ticket, RES_SYSTEM_BUSY,
		     "too many metadata changes wait for space in the commit log (maxParkedBytes); "
		     "only deletions are accepted until there is space");
	return true;
}
