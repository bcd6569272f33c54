#include "tables/table_fetch.h"
#include "cluster/registrar.h"
#include "wire/codes.h"
#include <stdio.h>

#define ANSWER_NS (3 * SECOND_NS)
#define SNAPSHOT_ANSWER_NS (5 * SECOND_NS) /* the master may have to serialize large tables */
#define COPY_BYTES_MOST (INT64_C(16) << 30)

static void put_fields(struct question *q, struct call_writer *cw)
{
	const struct table_fetch *f = q->data;
	if (f->bytes.len == 0) {
		registration_identify(cw, f->self);
		table_request_write(&f->request, &cw->w);
		return;
	}
	header_put_i64(&cw->w, "copyId", f->id);
	header_put_i64(&cw->w, "from", (int64_t)f->bytes.len);
}

static void fail(struct table_fetch *f, struct mosaic_slice why)
{
	snprintf(f->why, sizeof(f->why), "%.*s", SLICE_ARG(why));
	f->done(f, TABLE_FETCH_FAILED);
}

static void complete(struct table_fetch *f)
{
	struct mosaic_slice *offsets = &f->copy.texts[TEXT_OFFSETS];
	if (f->copy.offsets_hash != f->offsets_hash) {
		f->offsets_hash = f->copy.offsets_hash;
		buf_clear(&f->offsets);
		buf_append_slice(&f->offsets, *offsets);
	} else if (f->offsets_hash != 0) {
		*offsets = buf_slice(&f->offsets);
	}
	f->done(f, TABLE_FETCH_DONE);
}

static void take_page(struct table_fetch *f, const struct call *call)
{
	int64_t total;
	if (header_i64(call->response, "copyId", &f->id) != 0 ||
	    header_i64(call->response, "total", &total) != 0 || total > COPY_BYTES_MOST ||
	    call->body.len == 0) {
		fail(f, slice_str("the response to the request for topics, groups and offsets is "
				  "malformed or too large"));
		return;
	}
	buf_append_slice(&f->bytes, call->body);
	if ((int64_t)f->bytes.len < total)
		question_ask(&f->question, SNAPSHOT_ANSWER_NS);
	else if (table_copy_read(&f->copy, buf_slice(&f->bytes)))
		complete(f);
	else
		fail(f, slice_str("the topics, groups and offsets received from the master cannot "
				  "be parsed"));
}

static void page_answered(struct question *q, enum question_outcome outcome)
{
	struct table_fetch *f = q->data;
	if (outcome != QUESTION_ANSWERED)
		fail(f, slice_str(outcome == QUESTION_DOWN ? "connection refused" : "no response"));
	else if (q->call.response->code == RES_REQUEST_CODE_NOT_SUPPORTED)
		f->done(f, TABLE_FETCH_UNSUPPORTED);
	else if (q->call.response->code != RES_SUCCESS)
		fail(f, q->call.response->remark.ptr ? q->call.response->remark
						     : slice_str("refused"));
	else
		take_page(f, &q->call);
}

void table_fetch_begin(struct table_fetch *f, const char *address)
{
	table_fetch_end(f);
	f->request.offsets_hash = f->offsets_hash;
	f->question = (struct question){ .dialer = f->dialer,
					 .address = address,
					 .code = REQ_MOSAIC_GET_TABLE_COPY,
					 .room = 3 * CALL_ROOM + registration_room(f->self),
					 .put_fields = put_fields,
					 .done = page_answered,
					 .data = f };
	question_ask(&f->question, f->request.tables_epoch == 0 ? SNAPSHOT_ANSWER_NS : ANSWER_NS);
}

void table_fetch_end(struct table_fetch *f)
{
	question_cancel(&f->question);
	json_decref(f->copy.head);
	f->copy = (struct table_copy){ 0 };
	buf_free(&f->bytes);
}

void table_fetch_free(struct table_fetch *f)
{
	buf_free(&f->offsets);
}
