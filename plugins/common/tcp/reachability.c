/*
 * Ends an outgoing connection whose packets no longer arrive, so that its owner connects again and
 * resolves the name again. After a machine has failed or has changed its address, nothing resets
 * its connections, and the kernel retransmits for 15 minutes. Each new request also restarts the
 * idle timeout.
 *
 * TCP_USER_TIMEOUT is not used, because it also ends a connection whose peer is merely not reading.
 */
#include "tcp.h"

#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/ioctl.h>

#define TICK_NS UINT64_C(1000000000)
#define SILENCE_MS 5000
#define LOST_PACKETS 3

/* A peer with a full receive buffer acknowledges each probe, which resets the count. Probes also
 * replace retransmissions if the connection's local address no longer exists. */
static bool is_peer_silent(int fd)
{
	struct tcp_info info = { 0 };
	socklen_t size = sizeof(info);
	return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
	       info.tcpi_last_ack_recv >= SILENCE_MS &&
	       (info.tcpi_retransmits >= LOST_PACKETS || info.tcpi_probes >= LOST_PACKETS);
}

/* Costs no system call for a connection that has received input, or has written nothing new. */
static void examine(struct mosaic_conn *c, uint64_t now_ms)
{
	struct tcp_reachability *r = &c->reachability;
	bool has_input = r->turn != c->turn;
	int fd, unacknowledged;
	r->turn = c->turn;
	if (has_input || c->active_ms < r->clear_ms ||
	    uv_fileno((uv_handle_t *)&c->tcp, &fd) != 0 ||
	    ioctl(fd, SIOCOUTQ, &unacknowledged) != 0) {
		r->waits_since_ms = 0;
	} else if (unacknowledged == 0) {
		r->waits_since_ms = 0;
		r->clear_ms = now_ms;
	} else if (r->waits_since_ms == 0) {
		r->waits_since_ms = now_ms;
	} else if (now_ms - r->waits_since_ms >= SILENCE_MS && is_peer_silent(fd)) {
		tcp_conn_end(c, MOSAIC_E_TIMEOUT, "the peer's machine does not respond");
	}
}

/* A cached address may belong to another host by now, so the connection lasts only if the next
 * response of DNS still lists its address. */
static void confirm_address(struct mosaic_conn *c)
{
	struct tcp_unconfirmed *u = c->reachability.unconfirmed;
	struct name_result found;
	bool is_listed = false;
	name_cache_get(c->transport->names, u->name, 0, &found);
	bool is_deleted = found.error == EAI_NONAME && found.n == 0;
	if (found.version <= u->version || (found.error != 0 && !is_deleted))
		return;
	for (uint32_t i = 0; i < found.n; i++) {
		struct mosaic_address a;
		tcp_address_set(&a, &found.addresses[i].any);
		is_listed |= a.ip_len == c->peer.ip_len && memcmp(a.ip, c->peer.ip, a.ip_len) == 0;
	}
	tcp_free(c->transport, u);
	c->reachability.unconfirmed = NULL;
	if (!is_listed)
		tcp_conn_end(c, MOSAIC_E_CLOSED, "the host name no longer has this address");
}

static void on_tick(struct mosaic_timer *timer)
{
	struct mosaic_transport *t = timer->data;
	for (struct link *l = t->outgoing.next, *next; l != &t->outgoing; l = next) {
		struct mosaic_conn *c = CONTAINER(l, struct mosaic_conn, reachability.link);
		next = l->next;
		examine(c, uv_now(t->loop));
		if (c->reachability.unconfirmed && c->state != TCP_ENDED)
			confirm_address(c);
	}
	if (!link_alone(&t->outgoing))
		t->host->timer_start(t->host, timer, TICK_NS);
}

void tcp_watch_reachability(struct mosaic_conn *c)
{
	struct mosaic_transport *t = c->transport;
	link_move(&t->outgoing, &c->reachability.link);
	if (t->reachability_timer.due_ns != 0)
		return;
	t->reachability_timer = (struct mosaic_timer){ .fire = on_tick, .data = t };
	t->host->timer_start(t->host, &t->reachability_timer, TICK_NS);
}
