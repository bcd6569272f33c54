#include "wire/recall_handle.h"
#include "base/base64.h"

#define RECALL_TEXT_MAX 1024

void recall_handle_write(const struct recall_handle *h, struct buf *out)
{
	const struct mosaic_slice words[] = { slice_str("v1"), h->topic, h->broker, h->time,
					      h->key };
	uint8_t text[RECALL_TEXT_MAX];
	size_t len = 0;
	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		if (words[i].len == 0 || len + words[i].len >= sizeof(text))
			return;
		memcpy(text + len, words[i].ptr, words[i].len);
		len += words[i].len;
		text[len++] = ' ';
	}
	base64_encode(slice(text, len - 1), out);
}

bool recall_handle_read(struct mosaic_slice base64, struct buf *room, struct recall_handle *h)
{
	buf_clear(room);
	if (base64.len > 2 * RECALL_TEXT_MAX || !base64_decode(base64, room) || room->len == 0)
		return false;
	struct mosaic_slice rest = buf_slice(room), version;
	struct mosaic_slice *words[] = { &version, &h->topic, &h->broker, &h->time };
	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		const uint8_t *blank = memchr(rest.ptr, ' ', rest.len);
		if (!blank)
			return false;
		*words[i] = slice(rest.ptr, (size_t)(blank - rest.ptr));
		rest = slice(blank + 1, rest.len - words[i]->len - 1);
	}
	h->key = rest;
	/* A key was the value of a property, so it has not the byte that ends one. */
	return slice_is(version, "v1") && rest.len > 0 && !memchr(rest.ptr, 2, rest.len);
}
