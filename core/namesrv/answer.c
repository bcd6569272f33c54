/* What most handlers need: a required field, and the answer that was written to n->out. */
#include "namesrv/namesrv_priv.h"
#include "wire/frame.h"

#define ANSWER_MAX (FRAME_MAX - 4096) /* leaves room for the header */
#define OUT_KEPT_BYTES (256u * 1024)  /* a larger buffer is given back after the answer */

void namesrv_answer_out(struct namesrv *n, struct request *req)
{
	if (n->out.len > ANSWER_MAX) {
		LOG_ERROR(n->host, "answer_too_long", "code=%d bytes=%zu", req->header.code,
			  n->out.len);
		reply_remark(&req->ticket, RES_SYSTEM_ERROR,
			     "the response of %zu bytes exceeds the maximum frame "
			     "size", n->out.len);
	} else {
		reply_body(&req->ticket, RES_SUCCESS, buf_slice(&n->out));
	}
	if (n->out.cap > OUT_KEPT_BYTES)
		buf_free(&n->out);
}

bool namesrv_need(struct request *req, const char *field, struct mosaic_slice *out)
{
	*out = header_str(&req->header, field);
	if (!out->ptr) {
		reply_missing(&req->ticket, field);
		return false;
	}
	return true;
}

bool namesrv_is_name(struct mosaic_slice s)
{
	if (s.len == 0 || s.len > NAME_MAX_BYTES)
		return false;
	for (size_t i = 0; i < s.len; i++)
		if (s.ptr[i] <= ' ' || s.ptr[i] == '"' || s.ptr[i] == 0x7F)
			return false;
	return true;
}

struct mosaic_slice or_null(struct mosaic_slice s)
{
	return s.ptr ? s : slice_str("null");
}
