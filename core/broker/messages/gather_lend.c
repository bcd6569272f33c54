/* The bytes that the store lends to a gather, and the wait for those that are cold. */
#include "messages/gather_priv.h"
#include "base/mem.h"
#include "records/damage.h"
#include <stdlib.h>
#include <string.h>

_Static_assert(GATHER_PIECES_MAX <= 64, "`borrowed` has a bit for each piece");

void gather_release_pieces(struct gather *g)
{
	if (UNLIKELY(g->copy)) {
		free(g->copy);
		g->copy = NULL;
		g->n_pieces = 0;
	}
	for (uint32_t i = 0; i < g->n_pieces; i++)
		if (LIKELY(!(g->borrowed >> i & 1)))
			commit_log_unpin(g->want.log, &g->pieces[i]);
	g->n_pieces = 0;
	g->borrowed = 0;
}

static void gather_drop_batch(struct gather *g)
{
	if (g->batch)
		read_batch_unref(g->batch);
	g->batch = NULL;
	g->batch_end = 0;
}

void gather_release(struct gather *g)
{
	gather_release_pieces(g);
	if (UNLIKELY(g->batch))
		gather_drop_batch(g);
}

void gather_nothing(struct gather *g, int32_t code, const char *remark, int64_t next)
{
	gather_release(g);
	g->n_records = g->n_bytes = 0;
	g->code = code;
	g->remark = remark;
	g->next = next;
}

/* ---- cold reads ---- */

void gather_pend(struct gather *g, struct queue *queue)
{
	gather_release_pieces(g);
	if (!queue || g->batch_end == 0) /* a wait for units must not lose a completed batch */
		gather_drop_batch(g);
	g->cold_queue = queue;
	g->began_ns = host_now_ns(g->want.log->host);
	g->limited_before_ns = g->want.log->cold.store.limited_ns;
	(void)queue_await(g->want.queue, MOSAIC_PENDING);
}

void gather_resume(struct gather *g, int32_t status)
{
	struct cold_reads *cold = &g->want.log->cold;
	g->waited_ns = host_now_ns(g->want.log->host) - g->began_ns;
	g->limited_ns = g->cold_queue ? 0 : cold->store.limited_ns - g->limited_before_ns;
	cold->waited_ns += g->waited_ns;
	struct read_batch *b = g->batch;
	g->batch = NULL;
	g->batch_end = 0;
	cold->completed = b && read_batch_is_current(b) ? b : NULL;
	g->warmed(g, status);
	cold->completed = NULL;
	if (b)
		read_batch_unref(b);
}

static void gather_warmed(struct mosaic_req *req)
{
	struct gather *g = req->data;
	struct mosaic_read *read = CONTAINER_OF(req, struct mosaic_read, req);
	int32_t status = req->status;
	if (status == 0 && g->cold_queue)
		queue_unpin(g->cold_queue, read);
	else if (status == 0)
		commit_log_unpin(g->want.log, read);
	if (status == MOSAIC_E_LOST && !g->cold_queue) {
		damage_lost(g->want.log, read); /* the records in it are skipped */
		status = 0;
	}
	gather_resume(g, read_was_trimmed(status) ? 0 : status);
}

void gather_read_init(struct gather *g, struct mosaic_read *read)
{
	read->req.done = gather_warmed;
	read->req.data = g;
}

/* ---- lending ---- */

int gather_lend_run(struct gather *g, uint64_t at, uint64_t end, uint64_t wish)
{
	while (at < end) {
		if (g->n_pieces == GATHER_PIECES_MAX)
			return MOSAIC_E_LIMIT;
		struct mosaic_read *read = &g->pieces[g->n_pieces];
		if (UNLIKELY(g->batch) && read_batch_borrow(g->batch, at, wish, read)) {
			g->borrowed |= UINT64_C(1) << g->n_pieces++;
			at += read->len;
			continue;
		}
		gather_read_init(g, read);
		int rc = commit_log_read(g->want.log, at, (uint32_t)(wish - at), read);
		if (rc == MOSAIC_PENDING)
			gather_pend(g, NULL);
		if (rc != 0)
			return rc;
		at += read->len;
		g->n_pieces++;
	}
	return 0;
}

int gather_lend(struct gather *g)
{
	for (uint32_t i = 0; i < g->n_records;) {
		uint64_t at = g->records[i].unit.phys_offset, end = at;
		for (; i < g->n_records && g->records[i].unit.phys_offset == end; i++)
			end += g->records[i].unit.size;
		int rc = gather_lend_run(g, at, end, end);
		if (rc != 0)
			return rc;
	}
	return 0;
}

const uint8_t *gather_bytes(const struct gather *g, struct gather_place *place, uint32_t len,
			    uint8_t **copy)
{
	const struct mosaic_read *read = &g->pieces[place->piece];
	const uint8_t *bytes = read->ptr + place->at;
	*copy = NULL;
	if (len < read->len - place->at) {
		place->at += len;
		return bytes;
	}
	if (len > read->len - place->at)
		*copy = mem_alloc(len);
	for (uint32_t got = 0; got < len;) {
		read = &g->pieces[place->piece];
		uint32_t here = read->len - place->at;
		uint32_t n = len - got < here ? len - got : here;
		if (*copy)
			memcpy(*copy + got, read->ptr + place->at, n);
		got += n;
		place->at += n;
		if (place->at == read->len)
			*place = (struct gather_place){ .piece = place->piece + 1 };
	}
	return *copy ? *copy : bytes;
}
