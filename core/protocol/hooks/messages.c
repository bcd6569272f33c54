#include "hooks/messages.h"
#include "codec/codec.h"
#include "wire/codes.h"
#include "wire/message.h"
#include "wire/props.h"
#include <stdlib.h>

/* The newer send requests name their header fields with single letters. */
static const char *field_name(const struct header *h, const char *word, const char *letter)
{
	return h->code == REQ_SEND_MESSAGE || h->code == REQ_SEND_REPLY_MESSAGE ? word : letter;
}

static bool is_batch(const struct header *h)
{
	return header_bool(h, field_name(h, "batch", "m"), false);
}

uint64_t messages_count(const struct request *req)
{
	struct batch_item item;
	uint64_t n = 0;
	if (req->body.len == 0)
		return 0;
	if (!is_batch(&req->header))
		return 1;
	for (const uint8_t *at = req->body.ptr, *end = at + req->body.len;
	     batch_next(&at, end, &item) == 1;)
		n++;
	return n;
}

static struct mosaic_slice find_property(const struct mosaic_hook_message *message,
					 const char *name)
{
	return props_find(message->properties, name);
}

static struct mosaic_slice plain_body(const struct mosaic_hook_message *message)
{
	struct messages *m = CONTAINER_OF((uintptr_t)message, struct messages, current);
	size_t len = 0;
	if (!(m->sys_flag & SYS_COMPRESSED) || m->plain)
		return m->body;
	/* The decompressor needs one spare byte to find the end of a body that fits exactly. */
	if (m->status == 0)
		m->status = codec_decompress(m->sys_flag, m->body, m->plain_budget + 1, &m->plain,
					     &len);
	if (m->status == 0 && len > m->plain_budget)
		m->status = MOSAIC_E_LIMIT;
	if (m->status != 0)
		len = 0;
	m->plain_budget -= len;
	m->body = slice(m->plain, len);
	return m->body;
}

void messages_begin(struct messages *m, const struct request *req, size_t max_body_bytes,
		    struct buf *scratch)
{
	const struct header *h = &req->header;
	*m = (struct messages){ .at = req->body.ptr,
				.end = req->body.len > 0 ? req->body.ptr + req->body.len
							 : req->body.ptr,
				.is_batch = is_batch(h),
				.header_props = header_str(h, field_name(h, "properties", "i")),
				.scratch = scratch,
				.plain_budget = max_body_bytes };
	(void)header_i32(h, field_name(h, "sysFlag", "f"), &m->sys_flag);
}

/* Builds the properties in the order in which the broker stores them: the batch's own come last
 * and therefore win. */
static struct mosaic_slice batched_props(struct messages *m, struct mosaic_slice own)
{
	buf_clear(m->scratch);
	buf_append_slice(m->scratch, own);
	if (own.len > 0 && own.ptr[own.len - 1] != 2)
		buf_append_byte(m->scratch, 2);
	buf_append_slice(m->scratch, m->header_props);
	return buf_slice(m->scratch);
}

bool messages_next(struct messages *m)
{
	struct mosaic_slice props = m->header_props;
	struct batch_item item;
	messages_end(m);
	if (m->at == m->end)
		return false;
	if (m->is_batch) {
		if (batch_next(&m->at, m->end, &item) != 1)
			return false;
		m->body = item.body;
		props = batched_props(m, item.props);
	} else {
		m->body = slice(m->at, (size_t)(m->end - m->at));
		m->at = m->end;
	}
	m->current = (struct mosaic_hook_message){ .struct_size = sizeof(m->current),
						   .index = m->count++,
						   .properties = props,
						   .property = find_property,
						   .body = plain_body };
	return true;
}

void messages_end(struct messages *m)
{
	free(m->plain);
	m->plain = NULL;
}
