/*
 * The order of handshake steps. If more connections arrive than the workers can serve, the order of
 * arrival would give each client its turn just as it gives up, and no handshake would finish.
 */
#include "tls.h"

/* Leaves most of a client's 3 s for the rest of its handshake and for its request. */
#define LONG_WAIT_NS UINT64_C(500000000)
/* A client that keeps this many connections opening would starve its own first ones. */
#define FEW_WAITING 32

static struct tls_session *session_at(struct link *l)
{
	return CONTAINER(l, struct tls_session, link);
}

void tls_queue_init(struct tls *tls)
{
	for (uint32_t i = 0; i < TLS_PEER_KINDS; i++) {
		link_init(&tls->queues[i].started);
		link_init(&tls->queues[i].fresh);
	}
}

void tls_queue_add(struct tls_session *s)
{
	const struct mosaic_host *host = s->tls->transport->host;
	struct tls_queue *q = &s->tls->queues[s->peer_kind];
	s->queued_ns = host->now_ns(host);
	link_move(tls_is_started(s) ? &q->started : &q->fresh, &s->link);
}

static bool has_many(const struct link *queue)
{
	uint32_t n = 0;
	for (const struct link *l = queue->next; l != queue && n <= FEW_WAITING; l = l->next)
		n++;
	return n > FEW_WAITING;
}

struct tls_session *tls_queue_next(struct tls *tls)
{
	const struct mosaic_host *host = tls->transport->host;
	for (struct tls_queue *q = tls->queues; q < tls->queues + TLS_PEER_KINDS; q++) {
		if (!link_alone(&q->started))
			return session_at(q->started.next);
		if (link_alone(&q->fresh))
			continue;
		bool is_long = host->now_ns(host) - session_at(q->fresh.next)->queued_ns >
			       LONG_WAIT_NS;
		return session_at(is_long && has_many(&q->fresh) ? q->fresh.prev : q->fresh.next);
	}
	return NULL;
}
