#include "log/epoch_file.h"

#include "base/err.h"
#include "base/host.h"
#include "log/log.h"
#include <inttypes.h>

void epoch_file_init(struct epoch_file *f, struct log *log)
{
	*f = (struct epoch_file){ .log = log, .err = ERR_INIT };
}

void epoch_file_fini(struct epoch_file *f)
{
	epochs_free(&f->epochs);
	epochs_free(&f->next);
	buf_free(&f->text);
}

static const struct mosaic_host *host_of(const struct epoch_file *f)
{
	return log_config(f->log)->host;
}

static void ended(struct epoch_file *f, int status)
{
	struct mosaic_req *req = f->req;
	f->req = NULL;
	req->status = status;
	req->done(req);
}

/* ---- loading ---- */

static void load(struct epoch_file *f);
static void save(struct epoch_file *f);

/* Epochs of bytes that a power cut or a cut took from the log go before others take their place. */
static void fit(struct epoch_file *f)
{
	(void)epochs_trim(&f->epochs, log_begin(f->log));
	epochs_free(&f->next);
	epochs_copy(&f->next, &f->epochs);
	/* An empty log has no epochs, even if it begins at an offset above 0. */
	bool is_empty = log_begin(f->log) == log_end(f->log);
	if (epochs_cut(&f->next, is_empty ? 0 : log_end(f->log)))
		save(f);
	else
		ended(f, 0);
}

static void epochs_loaded(struct mosaic_req *req)
{
	struct epoch_file *f = req->data;
	int rc = req->status;
	if (rc == 0) {
		rc = epochs_parse(&f->epochs, slice(f->doc.content, f->doc.len), &f->err);
		log_doc_release(f->log, &f->doc);
	} else if (rc == MOSAIC_E_NOTFOUND && f->is_backup) {
		rc = f->err.code; /* of the document itself */
	} else if (rc != MOSAIC_E_NOTFOUND) {
		err_set(&f->err, rc, "cannot be read: %s", status_text(rc));
	}
	if (rc == MOSAIC_E_CORRUPT && !f->is_backup) {
		LOG_WARN(host_of(f), "document_damaged", "name=" EPOCH_DOC
			 " reason=\"%s\" text=\"the epoch file cannot be used, so the broker uses "
			 "its backup\"", f->err.text);
		f->is_backup = true;
		load(f);
		return;
	}
	bool has_none = (rc == 0 || rc == MOSAIC_E_NOTFOUND) && f->epochs.n == 0;
	if (has_none && f->next.n > 0 && log_begin(f->log) < log_end(f->log)) {
		(void)epochs_cut(&f->next, log_end(f->log)); /* from epoch_file_adopt() */
		save(f);
		return;
	}
	if (rc == 0)
		fit(f);
	else
		ended(f, rc == MOSAIC_E_NOTFOUND ? 0 : rc);
}

static void load(struct epoch_file *f)
{
	f->doc = (struct mosaic_doc){ .req = { .done = epochs_loaded, .data = f },
				      .name = f->is_backup ? EPOCH_DOC ".bak" : EPOCH_DOC };
	int rc = log_doc_load(f->log, &f->doc);
	if (rc < 0) {
		f->doc.req.status = rc;
		epochs_loaded(&f->doc.req);
	}
}

void epoch_file_adopt(struct epoch_file *f, const struct mosaic_epoch *list, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		int rc = epochs_add(&f->next, list[i].number, list[i].start);
		ASSERT(rc == 0);
	}
}

void epoch_file_load(struct epoch_file *f, struct mosaic_req *req)
{
	ASSERT(!f->req);
	f->req = req;
	f->is_backup = false;
	epochs_free(&f->epochs);
	load(f);
}

/* ---- saving ---- */

static void write(struct epoch_file *f);

static void saved(struct mosaic_req *req)
{
	struct epoch_file *f = req->data;
	if (req->status == 0 && !f->is_saved) {
		f->is_saved = true;
		write(f);
		return;
	}
	if (req->status == 0) {
		epochs_free(&f->epochs);
		f->epochs = f->next;
		f->next = (struct epochs){ 0 };
	} else {
		err_set(&f->err, req->status, "cannot save " EPOCH_DOC ": %s",
			status_text(req->status));
	}
	ended(f, req->status);
}

/* Twice: the first time the backup stays, as the document before may be damaged; then it becomes a
 * second copy of the new one. Only the second save must be durable, because no byte of a new epoch
 * is written before it has ended. */
static void write(struct epoch_file *f)
{
	f->doc = (struct mosaic_doc){ .req = { .done = saved, .data = f },
				      .name = EPOCH_DOC,
				      .content = f->text.data,
				      .len = f->text.len,
				      .flags = f->is_saved ? MOSAIC_DOC_BACKUP : MOSAIC_DOC_LAZY };
	int rc = log_doc_save(f->log, &f->doc);
	if (rc < 0) {
		f->doc.req.status = rc;
		saved(&f->doc.req);
	}
}

static void save(struct epoch_file *f)
{
	buf_clear(&f->text);
	epochs_write(&f->next, &f->text);
	f->is_saved = false;
	write(f);
}

void epoch_file_add(struct epoch_file *f, uint32_t number, uint64_t start, struct mosaic_req *req)
{
	ASSERT(!f->req);
	f->req = req;
	epochs_free(&f->next);
	epochs_copy(&f->next, &f->epochs);
	(void)epochs_trim(&f->next, log_begin(f->log));
	int rc = epochs_add(&f->next, number, start);
	if (rc != 0) {
		ended(f, err_set(&f->err, rc,
				 "cannot record the change of master (replication epoch %u) at "
				 "commit log offset %" PRIu64 ": the epoch number or the offset is "
				 "out of order",
				 number, start));
		return;
	}
	save(f);
}
