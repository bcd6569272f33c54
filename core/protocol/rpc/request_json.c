#include "rpc/request_json.h"
#include "base/err.h"
#include "rpc/caller.h"
#include "wire/codes.h"

bool request_body_fits(const struct request *req, uint32_t most)
{
	if (req->body.len <= most)
		return true;
	reply_remark(&req->ticket, RES_SYSTEM_ERROR,
		     "the request body has %zu bytes, but request code %d allows at most %u: split "
		     "the request",
		     req->body.len, req->header.code, most);
	return false;
}

json_t *request_json(const struct request *req, uint32_t most)
{
	struct mosaic_error err = ERR_INIT;
	if (!request_body_fits(req, most))
		return NULL;
	json_t *body = json_read(req->body, &err);
	if (!body)
		reply_remark(&req->ticket, RES_SYSTEM_ERROR, "cannot parse the request body: %s",
			     err.text);
	if (body && !request_allows_body(req, body)) {
		json_decref(body);
		return NULL;
	}
	return body;
}
