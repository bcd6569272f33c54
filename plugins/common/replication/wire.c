#include "wire.h"
#include <string.h>

static uint8_t *put32(uint8_t *to, uint32_t n)
{
	for (int i = 3; i >= 0; i--, n >>= 8)
		to[i] = (uint8_t)n;
	return to + 4;
}

static uint8_t *put64(uint8_t *to, uint64_t n)
{
	return put32(put32(to, (uint32_t)(n >> 32)), (uint32_t)n);
}

static uint32_t get32(const uint8_t **from)
{
	const uint8_t *p = *from;
	*from += 4;
	return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

static uint64_t get64(const uint8_t **from)
{
	uint64_t high = get32(from);
	return high << 32 | get32(from);
}

/* The head is written last, when the length is known. */
static uint32_t put_head(uint8_t *out, enum repl_kind kind, const uint8_t *end)
{
	uint32_t len = (uint32_t)(end - out);
	put32(put32(out, kind), len - REPL_HEAD);
	return len;
}

void repl_get_head(const uint8_t *bytes, uint32_t *kind, uint32_t *len)
{
	*kind = get32(&bytes);
	*len = get32(&bytes);
}

/* ---- greeting ---- */

uint32_t repl_put_hello(uint8_t *out, const struct repl_hello *h)
{
	uint32_t name = (uint32_t)strnlen(h->group, REPL_GROUP_MOST);
	uint8_t *p = put64(put64(put64(out + REPL_HEAD, h->replica), h->incarnation),
			   h->segment_bytes);
	p = put32(put32(p, h->epoch), name);
	memcpy(p, h->group, name);
	return put_head(out, REPL_HELLO, p + name);
}

int repl_get_hello(const uint8_t *bytes, uint32_t len, struct repl_hello *out)
{
	const uint8_t *p = bytes + REPL_HEAD;
	if (len < REPL_HEAD + 32)
		return 0;
	out->replica = get64(&p);
	out->incarnation = get64(&p);
	out->segment_bytes = get64(&p);
	out->epoch = get32(&p);
	uint32_t name = get32(&p);
	if (name > REPL_GROUP_MOST || len != REPL_HEAD + 32 + name || memchr(p, 0, name))
		return 0;
	memcpy(out->group, p, name);
	out->group[name] = 0;
	return 1;
}

uint32_t repl_put_welcome(uint8_t *out, const struct repl_welcome *w)
{
	uint32_t first = w->n_epochs > REPL_EPOCHS_MOST ? w->n_epochs - REPL_EPOCHS_MOST : 0;
	uint8_t *p = put64(put64(put64(out + REPL_HEAD, w->replica), w->incarnation),
			   w->segment_bytes);
	p = put32(put32(put64(put64(p, w->begin), w->end), w->epoch), w->flags);
	p = put32(p, w->n_epochs - first);
	for (uint32_t i = first; i < w->n_epochs; i++)
		p = put64(put32(p, w->epochs[i].number), w->epochs[i].start);
	return put_head(out, REPL_WELCOME, p);
}

int repl_get_welcome(const uint8_t *bytes, uint32_t len, struct repl_welcome *out,
		     struct mosaic_epoch *epochs)
{
	const uint8_t *p = bytes + REPL_HEAD;
	if (len < REPL_HEAD + 52)
		return 0;
	out->replica = get64(&p);
	out->incarnation = get64(&p);
	out->segment_bytes = get64(&p);
	out->begin = get64(&p);
	out->end = get64(&p);
	out->epoch = get32(&p);
	out->flags = get32(&p);
	out->n_epochs = get32(&p);
	out->epochs = epochs;
	if (out->n_epochs > REPL_EPOCHS_MOST || len != REPL_HEAD + 52 + out->n_epochs * 12 ||
	    out->begin > out->end)
		return 0;
	for (uint32_t i = 0; i < out->n_epochs; i++) {
		epochs[i] = (struct mosaic_epoch){ .number = get32(&p) };
		epochs[i].start = get64(&p);
		if (epochs[i].start > out->end ||
		    (i > 0 && (epochs[i].number <= epochs[i - 1].number ||
			       epochs[i].start < epochs[i - 1].start)))
			return 0;
	}
	return 1;
}

uint32_t repl_put_refused(uint8_t *out, const char *why)
{
	uint32_t len = (uint32_t)strnlen(why, REPL_WHY_MOST);
	memcpy(out + REPL_HEAD, why, len);
	return put_head(out, REPL_REFUSED, out + REPL_HEAD + len);
}

void repl_get_refused(const uint8_t *bytes, uint32_t len, char why[REPL_WHY_MOST + 1])
{
	uint32_t n = len - REPL_HEAD < REPL_WHY_MOST ? len - REPL_HEAD : REPL_WHY_MOST;
	for (uint32_t i = 0; i < n; i++) {
		uint8_t c = bytes[REPL_HEAD + i];
		why[i] = c >= ' ' && c < 127 ? (char)c : '?';
	}
	why[n] = 0;
}

/* ---- copying ---- */

uint32_t repl_put_have(uint8_t *out, const struct repl_have *h)
{
	uint8_t *p = put64(put64(out + REPL_HEAD, h->received), h->durable);
	return put_head(out, REPL_HAVE, put32(put32(p, h->epoch), h->flags));
}

int repl_get_have(const uint8_t *bytes, struct repl_have *out)
{
	const uint8_t *p = bytes + REPL_HEAD;
	out->received = get64(&p);
	out->durable = get64(&p);
	out->epoch = get32(&p);
	out->flags = get32(&p);
	return out->durable <= out->received;
}

uint32_t repl_put_bytes(uint8_t *out, const struct repl_bytes *b)
{
	uint8_t *p = put64(put64(out + REPL_HEAD, b->offset), b->epoch_start);
	p = put32(put32(put64(put64(p, b->end), b->visible), b->epoch), b->master_epoch);
	put32(put32(out, REPL_BYTES), (uint32_t)(p - out) - REPL_HEAD + b->len);
	return REPL_BYTES_HEAD;
}

int repl_get_bytes(const uint8_t *bytes, struct repl_bytes *out)
{
	const uint8_t *p = bytes + 4;
	uint32_t len = get32(&p);
	out->offset = get64(&p);
	out->epoch_start = get64(&p);
	out->end = get64(&p);
	out->visible = get64(&p);
	out->epoch = get32(&p);
	out->master_epoch = get32(&p);
	out->len = len - (REPL_BYTES_HEAD - REPL_HEAD);
	return len >= REPL_BYTES_HEAD - REPL_HEAD && out->len <= REPL_FRAME_MOST &&
	       out->offset <= out->end && out->end - out->offset >= out->len &&
	       out->epoch_start <= out->offset;
}

/* ---- RocketMQ's ---- */

int repl_is_classic(const uint8_t *bytes)
{
	return bytes[0] == 0;
}

uint32_t repl_put_classic_have(uint8_t *out, uint64_t end)
{
	put64(out, end);
	return REPL_CLASSIC_HAVE;
}

uint64_t repl_get_classic_have(const uint8_t *bytes)
{
	return get64(&bytes);
}

uint32_t repl_put_classic_bytes(uint8_t *out, const struct repl_bytes *b)
{
	put32(put64(out, b->offset), b->len);
	return REPL_CLASSIC_HEAD;
}

int repl_get_classic_bytes(const uint8_t *bytes, struct repl_bytes *out)
{
	uint64_t offset = get64(&bytes);
	uint32_t len = get32(&bytes);
	*out = (struct repl_bytes){ .offset = offset, .len = len, .end = offset + len,
				    .visible = offset + len };
	return offset <= INT64_MAX && len <= INT32_MAX;
}
