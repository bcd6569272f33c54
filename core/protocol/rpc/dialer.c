/*
 * One connection per address.
 *
 * Happy path: the first caller starts the connection, others join the wait, all get the peer.
 * Failure modes:
 *   - it cannot be made: all who wait get NULL and the transport's text; whoever asks again within
 *     DIAL_PERIOD_NS of the attempt waits for the rest of it, then the next attempt starts;
 *   - a caller's time is over: it alone gets NULL, the attempt goes on;
 *   - the connection breaks: calls on it break (peer.c); the next caller dials again;
 *   - an answer stays out, or sends us away: the connection is left, the next caller dials again.
 *     If the dialer's handler has unfit(), its owner decides when the old connection closes;
 *   - close during an attempt: who waits gets NULL at once, the connection is closed when it is
 *     there.
 */
#include "base/err.h"
#include "base/mem.h"
#include "rpc/call.h"
#include "rpc/dialer_fallback.h"
#include "rpc/dialer_move.h"
#include "rpc/dialer_names.h"
#include "rpc/failure_cause.h"
#include "rpc/listener.h"
#include "rpc/name_probe.h"
#include "rpc/node_transport.h"
#include "rpc/request.h"
#include "wire/frame.h"
#include <stdlib.h>
#include <string.h>

/* As RocketMQ's clients (connectTimeoutMillis). Who waits has a limit of its own beside it. */
#define DIAL_TIMEOUT_NS (3 * SECOND_NS)
#define QUICK_DIAL_NS (500 * MS_NS)
#define LOOKUP_PERIOD_NS (20 * SECOND_NS) /* shorter than the usual period of route requests */
#define LOOKUP_LINKS_MAX 4096

#define DIAL_LINK_MAGIC OBJECT_WORD('l', 'i', 'n', 'k')

/* The steps of one attempt. Without a fallback, there is only the last. With one, the last step
 * still reaches a server that is merely slow, and provides the error text. */
enum dial_step {
	DIAL_QUICK,
	DIAL_FALLBACK,
	DIAL_USUAL
};

struct dial_link {
	uint32_t magic;
	struct dialer *dialer;
	char *address;
	char *fallback; /* may be NULL */
	enum dial_step step;
	struct mosaic_connect connect;
	struct mosaic_error err;
	struct peer_handler handler; /* ours, which passes on to the dialer's */
	struct peer *peer;           /* connecting or open; the reference is the connection's */
	struct list left;            /* struct peer.link: before it, until their last call ends */
	struct mosaic_timer retry;
	struct list waits; /* struct dial_wait */
	uint64_t attempt_ns;
	uint64_t next_lookup_ns; /* for dialer_look_up_replicas() */
	bool was_tried, was_open;
};

void dialer_init(struct dialer *d, const struct mosaic_host *host,
		 const struct mosaic_transport_ops *ops, struct mosaic_transport *transport,
		 const struct peer_handler *handler)
{
	*d = (struct dialer){
		.host = host, .ops = ops, .transport = transport, .handler = handler,
		.signer = transport_signer(ops), .period_ns = DIAL_PERIOD_NS, .max_frame = FRAME_MAX
	};
}

static void link_request(void *ctx, struct request *req)
{
	const struct peer_handler *h = ((struct dial_link *)ctx)->dialer->handler;
	if (h && h->request)
		h->request(h->ctx, req);
	else
		reply_unsupported(req);
}

static void link_burst_end(void *ctx, struct peer *peer)
{
	const struct peer_handler *h = ((struct dial_link *)ctx)->dialer->handler;
	if (h && h->burst_end)
		h->burst_end(h->ctx, peer);
}

/* Dials when the last attempt is one period old. */
static void link_redial(struct dial_link *l)
{
	const struct mosaic_host *host = l->dialer->host;
	uint64_t since = host_now_ns(host) - l->attempt_ns;
	uint64_t period_ns = l->dialer->period_ns;
	host->timer_start(host, &l->retry, since < period_ns ? period_ns - since : 0);
}

static void link_closed(void *ctx, struct peer *peer)
{
	struct dial_link *l = OBJECT_OF(ctx, dial_link, DIAL_LINK_MAGIC);
	const struct peer_handler *h = l->dialer->handler;
	if (l->peer == peer) {
		l->peer = NULL;
		if (!list_empty(&l->waits)) /* they came after peer_close */
			link_redial(l);
	}
	if (h && h->closed)
		h->closed(h->ctx, peer);
}

static void link_unfit(void *ctx, struct peer *peer)
{
	struct dial_link *l = OBJECT_OF(ctx, dial_link, DIAL_LINK_MAGIC);
	const struct peer_handler *h = l->dialer->handler;
	if (l->peer != peer)
		return; /* the owner keeps it open after an earlier timeout */
	l->peer = NULL;
	list_add_tail(&l->left, &peer->link);
	if (!list_empty(&l->waits)) /* they came after peer_close */
		link_redial(l);
	if (h && h->unfit)
		h->unfit(h->ctx, peer);
	else
		call_leave(peer);
}

static void wait_end(struct dialer *d, struct dial_wait *wait, struct peer *peer, const char *why)
{
	list_remove(&wait->link);
	d->host->timer_stop(d->host, &wait->timer);
	wait->done(wait, peer, why);
}

/* Ends all who wait now; who is added meanwhile by a done() waits for the next attempt. */
static void waits_end(struct dial_link *l, struct peer *peer, enum mosaic_connect_cause cause,
		      const char *why)
{
	struct list now;
	list_init(&now);
	while (!list_empty(&l->waits)) {
		struct list *node = l->waits.next;
		list_remove(node);
		list_add_tail(&now, node);
		LIST_ENTRY(node, struct dial_wait, link)->cause = cause;
	}
	while (!list_empty(&now))
		wait_end(l->dialer, LIST_ENTRY(now.next, struct dial_wait, link),
			 peer && peer_is_open(peer) ? peer : NULL, why);
}

static void link_dial_step(struct dial_link *l, enum dial_step step);

static void link_connected(struct mosaic_req *req)
{
	struct dial_link *l = OBJECT_OF(req->data, dial_link, DIAL_LINK_MAGIC);
	struct dialer *d = l->dialer;
	struct peer *peer = l->peer;
	if (req->status != 0) {
		char text[256];
		l->peer = NULL;
		peer_unref(peer);
		LOG_DEBUG(d->host, "connect_failed", "address=%s why=%s", l->address,
			  host_log_quote(text, sizeof(text), l->err.text));
		if (l->step == DIAL_USUAL || d->is_closing)
			waits_end(l, NULL, failure_cause(&l->connect),
				  l->err.text[0] ? l->err.text : "cannot connect");
		else
			link_dial_step(l, l->step == DIAL_QUICK ? DIAL_FALLBACK : DIAL_USUAL);
		return;
	}
	if (l->step == DIAL_FALLBACK)
		LOG_INFO(d->host, "fallback_address_used", "unreachable=%s used=%s", l->address,
			 l->fallback);
	peer_connected(peer, l->connect.conn, &l->connect.peer);
	peer->remade_ns = l->was_open ? host_now_ns(d->host) : 0;
	l->was_open = true;
	if (d->is_closing)
		peer_close(peer, false, "closing");
	else
		waits_end(l, peer, MOSAIC_CAUSE_UNKNOWN, "");
}

static void link_dial_step(struct dial_link *l, enum dial_step step)
{
	struct dialer *d = l->dialer;
	const char *address = step == DIAL_FALLBACK ? l->fallback : l->address;
	uint64_t timeout_ns = step == DIAL_QUICK ? QUICK_DIAL_NS : DIAL_TIMEOUT_NS;
	l->step = step;
	l->peer = peer_create(d->host, d->ops, NULL, NULL, &l->handler);
	l->peer->signer = d->signer;
	l->was_tried = true;
	l->attempt_ns = host_now_ns(d->host);
	l->err = (struct mosaic_error){ .struct_size = sizeof(l->err) };
	l->connect = (struct mosaic_connect){ .req = { .done = link_connected, .data = l },
					      .address = address,
					      .max_frame = d->max_frame,
					      .timeout_ns = timeout_ns,
					      .events = &peer_conn_events,
					      .user = l->peer,
					      .error = &l->err };
	int rc = d->ops->connect(d->transport, &l->connect);
	if (rc < 0) {
		peer_unref(l->peer);
		l->peer = NULL;
		waits_end(l, NULL, failure_cause(&l->connect), status_text(rc));
	}
}

static void link_dial(struct dial_link *l)
{
	link_dial_step(l, l->fallback ? DIAL_QUICK : DIAL_USUAL);
}

static void link_retry(struct mosaic_timer *timer)
{
	struct dial_link *l = OBJECT_OF(timer->data, dial_link, DIAL_LINK_MAGIC);
	if (!l->peer && !list_empty(&l->waits))
		link_dial(l);
}

static void wait_timed_out(struct mosaic_timer *timer)
{
	struct dial_wait *wait = timer->data;
	list_remove(&wait->link);
	wait->done(wait, NULL, "timed out while connecting");
}

static struct dial_link *dialer_link(struct dialer *d, const char *address)
{
	struct dial_link *l = map_get(&d->links, slice_str(address));
	if (l)
		return l;
	l = mem_alloc(sizeof(*l));
	l->magic = DIAL_LINK_MAGIC;
	l->dialer = d;
	l->address = mem_strdup(address);
	l->handler = (struct peer_handler){ .ctx = l,
					    .request = link_request,
					    .burst_end = link_burst_end,
					    .closed = link_closed,
					    .unfit = link_unfit };
	l->retry.fire = link_retry;
	l->retry.data = l;
	list_init(&l->waits);
	list_init(&l->left);
	map_put(&d->links, slice_str(address), l);
	return l;
}

void dialer_set_fallback(struct dialer *d, const char *address, const char *fallback)
{
	struct dial_link *l = dialer_link(d, address);
	if (l->peer && l->step == DIAL_FALLBACK)
		return; /* the transport may still read the old text */
	free(l->fallback);
	l->fallback = mem_strdup(fallback);
}

void dialer_look_up(struct dialer *d, const char *address)
{
	if (!address || d->is_closing || map_count(&d->links) >= LOOKUP_LINKS_MAX)
		return;
	const struct dial_link *l = map_get(&d->links, slice_str(address));
	if (l && (l->peer || host_now_ns(d->host) < l->next_lookup_ns))
		return;
	if (name_probe_start(d->ops, d->transport, address))
		dialer_link(d, address)->next_lookup_ns = host_now_ns(d->host) + LOOKUP_PERIOD_NS;
}

void dialer_look_up_replicas(struct dialer *d, const json_t *broker_data)
{
	json_t *addresses = json_object_get(broker_data, "brokerAddrs"), *address;
	const char *id;
	if (json_object_size(addresses) > 1)
		json_object_foreach (addresses, id, address)
			dialer_look_up(d, json_string_value(address));
}

void dialer_get(struct dialer *d, const char *address, uint64_t timeout_ns, struct dial_wait *wait)
{
	struct dial_link *l = dialer_link(d, address);
	list_init(&wait->link);
	wait->cause = MOSAIC_CAUSE_UNKNOWN;
	if (d->is_closing) {
		wait->done(wait, NULL, "closing");
		return;
	}
	if (l->peer && peer_is_open(l->peer)) {
		wait->done(wait, l->peer, "");
		return;
	}
	list_add_tail(&l->waits, &wait->link);
	wait->timer.fire = wait_timed_out;
	wait->timer.data = wait;
	d->host->timer_start(d->host, &wait->timer, timeout_ns);
	if (l->peer)
		return; /* connecting, or its closed() is still to come */
	if (l->was_tried)
		link_redial(l);
	else
		link_dial(l);
}

void dialer_cancel(struct dialer *d, struct dial_wait *wait)
{
	if (!wait->link.next || list_empty(&wait->link))
		return;
	list_remove(&wait->link);
	d->host->timer_stop(d->host, &wait->timer);
}

struct peer *dialer_peek(struct dialer *d, const char *address)
{
	struct dial_link *l = map_get(&d->links, slice_str(address));
	return l && l->peer && peer_is_open(l->peer) ? l->peer : NULL;
}

bool dialer_is_connecting(const struct dialer *d, struct mosaic_slice address)
{
	const struct dial_link *l = map_get(&d->links, address);
	return l && l->peer && !peer_is_open(l->peer);
}

void dialer_close_older(struct dialer *d, struct mosaic_slice address, uint64_t age_ns)
{
	const struct dial_link *l = map_get(&d->links, address);
	if (l && l->peer && peer_is_open(l->peer) && host_now_ns(d->host) - l->attempt_ns > age_ns)
		peer_close(l->peer, false, "the peer has restarted");
}

/* The peer keeps its request numbers, so a late response cannot match a call of the next user. */
void dialer_move(struct dialer *from, struct dialer *to, const char *address)
{
	struct peer *peer = from && to ? dialer_peek(from, address) : NULL;
	if (!peer || !list_empty(&peer->calls) || dialer_link(to, address)->peer)
		return;
	struct dial_link *l = dialer_link(to, address);
	dialer_link(from, address)->peer = NULL;
	l->peer = peer;
	l->was_open = true;
	peer->handler = &l->handler;
}

bool dialer_has_conn(const struct dialer *d, const struct mosaic_conn *conn)
{
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&d->links, &pos));) {
		const struct dial_link *l = e->value;
		if (l->peer && l->peer->conn == conn)
			return true;
	}
	return false;
}

void dialer_close(struct dialer *d)
{
	struct map_entry *e;
	d->is_closing = true;
	for (uint32_t pos = 0; (e = map_next(&d->links, &pos));) {
		struct dial_link *l = e->value;
		d->host->timer_stop(d->host, &l->retry);
		if (l->peer)
			peer_close(l->peer, true, "closing");
		LIST_FOR(it, &l->left)
			peer_close(LIST_ENTRY(it, struct peer, link), true, "closing");
		waits_end(l, NULL, MOSAIC_CAUSE_UNKNOWN, "closing");
	}
}

void dialer_free(struct dialer *d)
{
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&d->links, &pos));) {
		struct dial_link *l = e->value;
		ASSERT(!l->peer);
		ASSERT(list_empty(&l->left));
		ASSERT(list_empty(&l->waits));
		l->magic = 0;
		free(l->address);
		free(l->fallback);
		free(l);
	}
	map_free(&d->links);
}
