/*
 *   probe once a second, to report a stranger early -> the broker requests the address -> a quick
 *   series of probes -> add the address -> renew and announce it twice a second -> release it
 *
 * Failure modes: the holder releases the address if the broker ends or falls silent, or if a
 * replica with a higher rank has it too. The rank is the term, so the later master wins. It also
 * releases the address if its link stays down, or if a stranger keeps using the address.
 */
#include "address/holder.h"
#include "base/host.h"
#include "cluster/address_holder.h"
#include "common/progress.h"
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define WATCH_NS SECOND_NS
#define RENEWAL_NS (500 * MS_NS)
#define PROBE_NS (20 * MS_NS) /* the series delays every failover */
#define PROBES 3
/* A release breaks all connections, so a short outage or a single packet must not cause one. */
#define FAULT_NS (4 * SECOND_NS)

struct holder_state {
	int broker;
	struct arp *arp;
	struct address_request request;
	struct address_status status, sent;
	uint64_t requested_ns, renewed_ns, next_ns;
	uint64_t series_ns; /* when the last series of probes began */
	uint64_t sound_ns;  /* when the held address last had no fault */
	uint32_t n_probes;  /* of the running series */
	bool is_used_here;  /* by another program */
};

static bool holds(const struct holder_state *h)
{
	return h->status.state == ADDRESS_HELD;
}

static struct arp_mark mark_of(const struct holder_state *h)
{
	bool keeps = h->request.action == ADDRESS_KEEP;
	return (struct arp_mark){ h->request.group_id,
				  keeps ? UINT64_MAX : (uint64_t)h->request.term + 1 };
}

static void enter(struct holder_state *h, enum address_state state, const char *problem)
{
	h->status = (struct address_status){ .state = state };
	snprintf(h->status.problem, sizeof(h->status.problem), "%.255s", problem);
	h->n_probes = 0;
}

static void remove_address(struct holder_state *h)
{
	interface_remove_address(&h->arp->interface);
	arp_announce(h->arp, &(struct arp_mark){ .group_id = h->request.group_id }, false);
	enter(h, ADDRESS_IDLE, "");
}

/* A reset reaches its client only while this host has the address. A client that reconnects at
 * once can still arrive here, and the second pass frees the server's end of that connection. */
static void release(struct holder_state *h)
{
	interface_reset_connections(&h->arp->interface);
	remove_address(h);
	interface_reset_connections(&h->arp->interface);
}

/* The following functions return the time until the next step. */

static uint64_t renew(struct holder_state *h)
{
	struct mosaic_error err = ERR_INIT;
	const struct arp_mark mark = mark_of(h);
	if (interface_add_address(&h->arp->interface, &err) != 0) {
		enter(h, ADDRESS_BLOCKED, err.text);
		return WATCH_NS;
	}
	h->renewed_ns = progress_now_ns();
	arp_announce(h->arp, &mark, h->request.may_announce);
	enter(h, ADDRESS_HELD, "");
	return RENEWAL_NS;
}

/* A stranger does not respond to announcements, so this probes too. */
static uint64_t keep(struct holder_state *h)
{
	struct mosaic_error err = ERR_INIT;
	if (interface_check_link(&h->arp->interface, &err) == 0 &&
	    arp_find_stranger(h->arp, h->request.group_id, false, &err) == 0)
		h->sound_ns = progress_now_ns();
	arp_probe(h->arp);
	if (progress_now_ns() - h->sound_ns <= FAULT_NS)
		return renew(h);
	release(h);
	enter(h, ADDRESS_BLOCKED, err.text);
	return WATCH_NS;
}

static uint64_t probe(struct holder_state *h)
{
	struct mosaic_error err = ERR_INIT;
	const struct arp_mark mark = mark_of(h);
	bool takes = h->request.action == ADDRESS_TAKE;
	int rc = interface_find(&h->arp->interface, &err);
	h->is_used_here = rc == MOSAIC_E_DENIED;
	if (rc == 0)
		rc = arp_find_stranger(h->arp, mark.group_id, takes, &err);
	if (rc != 0 || !takes) {
		arp_probe(h->arp);
		enter(h, rc != 0 ? ADDRESS_BLOCKED : ADDRESS_IDLE, err.text);
		return WATCH_NS;
	}
	if (h->n_probes == 0)
		h->series_ns = progress_now_ns();
	if (h->n_probes++ < PROBES) {
		arp_probe(h->arp);
		return PROBE_NS;
	}
	h->sound_ns = progress_now_ns();
	if (!arp_is_outranked(h->arp, &mark, h->series_ns))
		return renew(h);
	enter(h, ADDRESS_AWAITED, "");
	return WATCH_NS;
}

static uint64_t step(struct holder_state *h)
{
	const struct arp_mark mark = mark_of(h);
	bool has_expired = progress_now_ns() - h->renewed_ns >= INTERFACE_LIFETIME_S * SECOND_NS;
	if (holds(h) && (h->request.action == ADDRESS_RELEASE || has_expired ||
			 arp_is_outranked(h->arp, &mark, h->renewed_ns)))
		release(h);
	return holds(h) ? keep(h) : probe(h);
}

/* Takes the latest request. Returns false if the broker's process has ended. */
static bool receive_requests(struct holder_state *h)
{
	const struct address_request before = h->request;
	struct address_request next;
	ssize_t len;
	while ((len = recv(h->broker, &next, sizeof(next), MSG_DONTWAIT)) == sizeof(next)) {
		next.group_id = next.group_id != 0 ? next.group_id : h->request.group_id;
		h->request = next;
		h->requested_ns = progress_now_ns();
	}
	if (h->request.action != before.action ||
	    (holds(h) && h->request.may_announce != before.may_announce))
		h->next_ns = 0;
	return len != 0;
}

static void send_status(struct holder_state *h)
{
	if (memcmp(&h->status, &h->sent, sizeof(h->sent)) != 0 &&
	    send(h->broker, &h->status, sizeof(h->status), MSG_DONTWAIT | MSG_NOSIGNAL) > 0)
		h->sent = h->status;
}

/* The rank 0 tells a probing replica that a response with this host's MAC address is a switch's. */
static bool receive_packets(struct holder_state *h)
{
	struct arp_mark mark = mark_of(h);
	if (!holds(h))
		mark.rank = 0;
	return arp_receive(h->arp, h->is_used_here ? NULL : &mark);
}

void holder_run(int broker, struct arp *arp, uint64_t lease_ns)
{
	struct holder_state h = { .broker = broker, .arp = arp };
	struct pollfd inputs[] = { { .fd = broker, .events = POLLIN },
				   { .fd = arp->fds[ARP_STANDARD], .events = POLLIN },
				   { .fd = arp->fds[ARP_COPIES], .events = POLLIN } };
	while (receive_requests(&h)) {
		if (receive_packets(&h) && h.n_probes == 0)
			h.next_ns = 0;
		uint64_t now_ns = progress_now_ns();
		if (now_ns - h.requested_ns > lease_ns)
			h.request.action = ADDRESS_RELEASE;
		if (now_ns >= h.next_ns)
			h.next_ns = now_ns + step(&h);
		send_status(&h);
		(void)poll(inputs, ARRAY_LEN(inputs), (int)((h.next_ns - now_ns) / MS_NS) + 1);
	}
	/* Without delay: a client waits for a silent address, but a refusal uses up its retries. */
	if (holds(&h))
		remove_address(&h);
}
