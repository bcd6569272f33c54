#include "consumer/unwrap.h"
#include "base/bytes.h"
#include "codec/codec.h"
#include "consumer/received_set.h"
#include <stdlib.h>

struct unwrapped {
	uint8_t *bytes;
	size_t len, room;
};

/* Room for len bytes, or NULL. */
static uint8_t *room_for(struct unwrapped *s, size_t len)
{
	if (s->room - s->len < len) {
		size_t room = 2 * (s->len + len);
		uint8_t *bytes = realloc(s->bytes, room);
		if (!bytes)
			return NULL;
		s->bytes = bytes;
		s->room = room;
	}
	s->len += len;
	return s->bytes + s->len - len;
}

/* 0, E_NOMEM, or E_CORRUPT: it is no batch. */
static int add_messages(struct unwrapped *s, const struct message *wrapped,
			struct mosaic_slice batch)
{
	const uint8_t *at = batch.ptr, *end = batch.ptr + batch.len;
	struct message m = *wrapped;
	struct batch_item item;
	int rc;
	m.sys_flag &= ~(SYS_INNER_BATCH | SYS_NEED_UNWRAP | SYS_COMPRESSED | SYS_COMPRESSION_MASK);
	while ((rc = batch_next(&at, end, &item)) == 1) {
		m.body = item.body;
		m.props = item.props;
		m.flag = item.flag;
		uint32_t len = record_len(&m);
		uint8_t *room = len > 0 ? room_for(s, len) : NULL;
		if (!room)
			return len > 0 ? MOSAIC_E_NOMEM : MOSAIC_E_CORRUPT;
		record_encode(room, len, &m);
		m.queue_offset++;
	}
	return rc;
}

static int add_wrapped(struct unwrapped *s, const struct message *m)
{
	struct mosaic_slice batch = m->body;
	uint8_t *plain = NULL;
	int rc = 0;
	if ((m->sys_flag & SYS_COMPRESSED) != 0) {
		rc = codec_decompress(m->sys_flag, m->body, RECEIVED_BODY_MAX, &plain, &batch.len);
		batch.ptr = plain;
	}
	if (rc == 0)
		rc = add_messages(s, m, batch);
	free(plain);
	return rc;
}

int unwrap(struct mosaic_slice records, uint8_t **out, size_t *len)
{
	struct unwrapped s = { .len = 0 };
	struct message m;
	uint32_t size;
	while (records.len > 0 &&
	       record_decode(records.ptr, records.len, false, &m, &size) == RECORD_MESSAGE) {
		size_t before = s.len;
		int rc = is_wrapped(&m) ? add_wrapped(&s, &m) : MOSAIC_E_CORRUPT;
		if (rc != 0 && rc != MOSAIC_E_NOMEM) {
			s.len = before;
			uint8_t *room = room_for(&s, size);
			rc = room ? 0 : MOSAIC_E_NOMEM;
			if (room) {
				memcpy(room, records.ptr, size);
				put_be32(room + RECORD_AT_SYS_FLAG,
					 (uint32_t)(m.sys_flag &
						    ~(SYS_INNER_BATCH | SYS_NEED_UNWRAP)));
			}
		}
		if (rc != 0) {
			free(s.bytes);
			return rc;
		}
		records.ptr += size;
		records.len -= size;
	}
	*out = s.bytes;
	*len = s.len;
	return 0;
}
