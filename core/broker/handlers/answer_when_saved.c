#include "handlers/answer_when_saved.h"
#include "base/err.h"
#include "base/mem.h"
#include "wire/codes.h"
#include <stdlib.h>

struct saved_answer {
	struct control *control;
	struct ticket ticket;
	bool is_for_nameservers;
	struct mosaic_req save;
	struct told_wait told;
	int32_t status;
};

static void nameservers_told(struct mosaic_req *req)
{
	struct saved_answer *a = req->data;
	if (a->status == 0)
		reply_code(&a->ticket, RES_SUCCESS);
	else
		reply_remark(&a->ticket, RES_SYSTEM_ERROR,
			     "the change is in effect but could not be saved to disk: %s (retrying "
			     "every %d s)", status_text(a->status), DOCUMENTS_SAVE_MS / 1000);
	ticket_drop(&a->ticket);
	free(a);
}

static void change_saved(struct mosaic_req *req)
{
	struct saved_answer *a = req->data;
	a->status = req->status;
	if (a->is_for_nameservers)
		registrar_told(a->control->registrar, &a->told);
	else
		nameservers_told(&a->told.req);
}

void answer_when_saved(struct control *c, const struct request *req, struct document *document)
{
	struct saved_answer *a = mem_alloc(sizeof(*a));
	a->control = c;
	a->is_for_nameservers = document == c->tables.topics->document ||
				document == c->tables.topics->mappings_document;
	a->ticket = ticket_keep(&req->ticket);
	a->save.done = change_saved;
	a->save.data = a;
	a->told.req.done = nameservers_told;
	a->told.req.data = a;
	document_saved(document, &a->save);
}
