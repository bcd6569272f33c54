#include "producer/short_handle.h"
#include "base/hash.h"
#include "engine/engine.h"
#include <stdio.h>

#define CHECKSUM_SIZE sizeof("#01234567")

static struct mosaic_slice write_checksum(struct mosaic_slice topic, char out[CHECKSUM_SIZE])
{
	snprintf(out, CHECKSUM_SIZE, "#%08x", (unsigned)hash_crc32(topic.ptr, topic.len));
	return slice_str(out);
}

void short_handle_store(struct mosaic_slice handle, char *out, size_t size)
{
	if (handle.len < size) {
		text_copy(out, size, handle);
		return;
	}
	struct buf decoded = BUF_INIT, shortened = BUF_INIT;
	struct recall_handle h;
	char checksum[CHECKSUM_SIZE];
	if (recall_handle_read(handle, &decoded, &h)) {
		h.topic = write_checksum(h.topic, checksum);
		recall_handle_write(&h, &shortened);
	}
	text_copy(out, size, shortened.len < size ? buf_slice(&shortened) : slice(NULL, 0));
	buf_free(&decoded);
	buf_free(&shortened);
}

bool short_handle_restore(struct recall_handle *h, const char *topic)
{
	char checksum[CHECKSUM_SIZE];
	if (!slice_eq(h->topic, write_checksum(slice_str(topic), checksum)))
		return false;
	h->topic = slice_str(topic);
	return true;
}
