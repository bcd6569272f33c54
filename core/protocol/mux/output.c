/* The output of a link: a queue of spans. Bytes that are written in place lie in *chunks*, which
 * are spans of this file. */
#include "mux/mux_priv.h"
#include <stdlib.h>
#include <string.h>

#define CHUNK_BYTES 2048u /* a small message; thousands of links may hold one each */
#define SPARE_CHUNKS_MAX 256

struct mux_chunk {
	struct mosaic_out_span span; /* `data` is the group */
	uint32_t size;
	uint8_t bytes[];
};

static struct mux_chunk *chunk_of(struct mosaic_out_span *span)
{
	return CONTAINER_OF(span, struct mux_chunk, span);
}

static void release_chunk(struct mosaic_out_span *span)
{
	struct mux_group *g = span->data;
	if (chunk_of(span)->size != CHUNK_BYTES || g->n_spare_chunks == SPARE_CHUNKS_MAX) {
		free(chunk_of(span));
		return;
	}
	span->next = g->spare_chunks;
	g->spare_chunks = span;
	g->n_spare_chunks++;
}

/* Returns NULL if memory runs out. */
static struct mux_chunk *chunk_create(struct mux_group *g, uint32_t len)
{
	uint32_t size = len > CHUNK_BYTES ? len : CHUNK_BYTES;
	struct mux_chunk *c;
	if (size == CHUNK_BYTES && g->spare_chunks) {
		c = chunk_of(g->spare_chunks);
		g->spare_chunks = c->span.next;
		g->n_spare_chunks--;
	} else {
		c = malloc(sizeof(*c) + size);
	}
	if (!c)
		return NULL;
	c->span = (struct mosaic_out_span){ .ptr = c->bytes, .release = release_chunk, .data = g };
	c->size = size;
	return c;
}

void mux_group_fini(struct mux_group *g)
{
	while (g->spare_chunks) {
		struct mux_chunk *c = chunk_of(g->spare_chunks);
		g->spare_chunks = c->span.next;
		free(c);
	}
}

static void append(struct link_output *out, struct mosaic_out_span *span)
{
	span->next = NULL;
	*(out->first ? &out->last->next : &out->first) = span;
	out->last = span;
}

static bool fits(const struct mux_link *l, uint32_t len)
{
	return l->out.pending + len <= l->mux->config.group->max_pending;
}

static bool has_room_in_last(const struct link_output *out, uint32_t len)
{
	return out->first && out->last->release == release_chunk &&
	       chunk_of(out->last)->size - out->last->len >= len;
}

uint8_t *link_output_reserve(struct mosaic_conn *conn, uint32_t len)
{
	struct mux_link *l = link_of(conn);
	if (l->state != LINK_OPEN || !fits(l, len))
		return NULL;
	if (!has_room_in_last(&l->out, len)) {
		struct mux_chunk *c = chunk_create(l->mux->config.group, len);
		if (!c)
			return NULL;
		append(&l->out, &c->span);
	}
	link_request_turn(l); /* the turn also frees a chunk that stays empty */
	return chunk_of(l->out.last)->bytes + l->out.last->len;
}

void link_output_commit(struct mosaic_conn *conn, uint32_t len)
{
	struct mux_link *l = link_of(conn);
	if (l->state != LINK_OPEN)
		return;
	ASSERT(has_room_in_last(&l->out, len));
	l->out.last->len += len;
	l->out.pending += len;
}

int32_t link_output_send_span(struct mosaic_conn *conn, struct mosaic_out_span *span)
{
	struct mux_link *l = link_of(conn);
	if (l->state != LINK_OPEN)
		return MOSAIC_E_CLOSED;
	if (!fits(l, span->len))
		return MOSAIC_E_AGAIN;
	append(&l->out, span);
	l->out.pending += span->len;
	link_request_turn(l);
	return 0;
}

void link_output_copy(const struct mux_link *l, uint8_t *to, uint32_t len)
{
	uint32_t offset = l->out.first_offset;
	for (const struct mosaic_out_span *span = l->out.first; len > 0; span = span->next) {
		uint32_t n = span->len - offset < len ? span->len - offset : len;
		if (n > 0)
			to = mempcpy(to, span->ptr + offset, n);
		len -= n;
		offset = 0;
	}
}

/* A span's release() may write further output. */
void link_output_consume(struct mux_link *l, uint64_t len)
{
	struct link_output *out = &l->out;
	struct mosaic_out_span *sent = NULL, **end = &sent;
	out->pending -= len;
	len += out->first_offset;
	for (; out->first && len >= out->first->len; out->first = out->first->next) {
		len -= out->first->len;
		*end = out->first;
		end = &out->first->next;
	}
	*end = NULL;
	out->first_offset = (uint32_t)len;
	while (sent) {
		struct mosaic_out_span *span = sent;
		sent = span->next;
		span->release(span);
	}
}
