#include "hooks/view.h"
#include "hooks/messages.h"
#include "rpc/caller.h"
#include "wire/codes.h"
#include "wire/signature.h"

#define NAME_BYTES_MAX 511

static struct mosaic_slice find_field(const struct mosaic_request *view, const char *name)
{
	for (uint64_t i = 0; i < view->n_fields; i++)
		if (slice_is(view->fields[i].name, name))
			return view->fields[i].value;
	return slice(NULL, 0);
}

/* Appends a name as a C string. Returns its offset, because the buffer may still move. */
static size_t add_name(struct buf *names, struct mosaic_slice name)
{
	size_t offset = names->len, len = name.len < NAME_BYTES_MAX ? name.len : NAME_BYTES_MAX;
	uint8_t *out = buf_room(names, len + 1);
	for (size_t i = 0; i < len; i++)
		out[i] = name.ptr[i] ? name.ptr[i] : '?';
	out[len] = '\0';
	names->len += len + 1;
	return offset;
}

static struct mosaic_slice field_or_none(const struct header *h, const char *name)
{
	return name ? header_str(h, name) : slice(NULL, 0);
}

void view_describe(struct mosaic_request *view, struct buf *names, const struct request *req,
		   const struct request_row *row, uint32_t operation)
{
	buf_clear(names);
	size_t user_at = add_name(names, slice_str(ticket_user(&req->ticket)));
	size_t topic_at = add_name(names, field_or_none(&req->header, row->topic));
	size_t group_at = add_name(names, field_or_none(&req->header, row->group));
	const char *text = (const char *)names->data;
	bool is_send = operation == MOSAIC_OP_SEND;
	*view = (struct mosaic_request){ .struct_size = sizeof(*view),
					 .operation = operation,
					 .code = req->header.code,
					 .is_oneway = req->ticket.oneway,
					 .name = row->name,
					 .address = req->ticket.peer->address.text,
					 .user = text + user_at,
					 .topic = text + topic_at,
					 .group = text + group_at,
					 .n_messages = is_send ? messages_count(req) : 0,
					 .bytes = is_send ? req->body.len : 0,
					 .field = find_field };
}

void view_attach(struct mosaic_request *view, const struct request *req,
		 struct mosaic_field fields[HEADER_MAX_FIELDS])
{
	const struct header *h = &req->header;
	view->fields = fields;
	view->n_fields = 0;
	for (const struct field *f = h->fields; f < h->fields + h->n_fields; f++)
		if (f->value.ptr && !is_credential_field(f->key))
			fields[view->n_fields++] = (struct mosaic_field){ f->key, f->value };
	bool has_password = h->code == REQ_AUTH_CREATE_USER || h->code == REQ_AUTH_UPDATE_USER ||
			    h->code == REQ_MOSAIC_SYNC_USERS;
	view->body = has_password ? slice(NULL, 0) : req->body;
}

bool view_has_repeated_field(const struct header *h)
{
	for (uint32_t i = 1; i < h->n_fields; i++)
		for (uint32_t earlier = 0; earlier < i; earlier++)
			if (slice_eq(h->fields[i].key, h->fields[earlier].key))
				return true;
	return false;
}
