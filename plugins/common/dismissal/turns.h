/* Paces the dismissal of a stopping server's clients. Thousands of TLS handshakes at once would
 * delay all clients of the other hosts, so the clients take turns. */
#ifndef DISMISSAL_TURNS_H
#define DISMISSAL_TURNS_H

#include <stdbool.h>
#include <stdint.h>

#define DISMISSAL_SECOND_NS UINT64_C(1000000000)

/* A stopping endpoint waits this long for the gateways behind it. The other times follow. */
#define DISMISSAL_DEADLINE_NS (35 * DISMISSAL_SECOND_NS)
#define DISMISSAL_MARGIN_NS DISMISSAL_SECOND_NS

/* Three times that begin at the last turn. A client may still begin a request, which has this
 * timeout by default. An endpoint then closes its remaining connections. */
#define DISMISSAL_REQUEST_NS (3 * DISMISSAL_SECOND_NS)
/* The broker then stops repeating a gateway's requests, so that they fail with a response ... */
#define DISMISSAL_RETRIES_NS (DISMISSAL_REQUEST_NS + DISMISSAL_MARGIN_NS)
/* ... before the gateway closes its remaining connections. */
#define DISMISSAL_GATEWAY_CLOSE_NS (DISMISSAL_RETRIES_NS + DISMISSAL_MARGIN_NS)

/* The time for all turns of a server that closes its connections `close_ns` after the last one. */
#define DISMISSAL_TURNS_NS(close_ns) (DISMISSAL_DEADLINE_NS - 2 * DISMISSAL_MARGIN_NS - (close_ns))
#define DISMISSAL_LONGEST_TURNS_NS DISMISSAL_TURNS_NS(DISMISSAL_REQUEST_NS)
_Static_assert(DISMISSAL_LONGEST_TURNS_NS >= 30 * DISMISSAL_SECOND_NS, "see mosaic/gateway.h");

#define DISMISSAL_FIRST_TURNS 20 /* begin at once */

struct dismissal_rate {
	uint64_t interval_ns; /* between two turns; shorter if all turns would exceed `total_ns` */
	uint64_t total_ns;
};

struct dismissal_turns {
	uint64_t interval_ns, next_ns;
	uint64_t head_start_ns; /* each turn begins this much earlier */
};

/* Plans the turns of `n_clients` clients. `n_instances` instances of the server, each with its own
 * clients and its own plan, share the rate. */
static inline struct dismissal_turns dismissal_plan(struct dismissal_rate rate, uint64_t n_clients,
						    uint32_t n_instances, uint64_t now_ns)
{
	uint64_t usual_ns = rate.interval_ns * n_instances;
	uint64_t share_ns = rate.total_ns / (n_clients + 1);
	uint64_t interval_ns = share_ns < usual_ns ? share_ns : usual_ns;
	return (struct dismissal_turns){
		.interval_ns = interval_ns,
		.next_ns = now_ns,
		.head_start_ns = DISMISSAL_FIRST_TURNS * interval_ns / n_instances,
	};
}

/* Returns true if the next turn is due, and counts that turn as taken. */
static inline bool dismissal_take_turn(struct dismissal_turns *turns, uint64_t now_ns)
{
	if (turns->next_ns >= now_ns + turns->head_start_ns)
		return false;
	turns->next_ns += turns->interval_ns;
	return true;
}

#endif
