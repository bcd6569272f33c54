/*
 * Accounts for the memory that clients can hold, in total and for each connection:
 *   request_bytes   requests, from their first buffered byte until their last call completes
 *   large_bytes     the part of request_bytes that buffers large, incomplete requests
 *   running_bytes   the part of request_bytes that complete requests use; only a total
 *   polling_bytes   the part of running_bytes that receives use
 *   response_bytes  responses that wait for the peer's flow-control window. The gateway's total
 *                   also includes the unsent_bytes of all connections.
 *   unsent_bytes    output that waits in the transport for space in the socket. A transport does
 *                   not report progress, so this is an upper bound until it is counted again.
 *
 * With I/O threads, the limit on requests applies to the sum of all instances, because an equal
 * share can be smaller than one request. Wide windows and responses must fit an instance's share.
 * If another instance frees memory, a request that waits for it continues at the next housekeeping.
 */
#include "grpc.h"

#include <stdio.h>

#define SMALL_RESPONSE_BYTES (64u << 10)
#define EVICT_AFTER_NS (3 * GRPC_SECOND_NS)
#define PROGRESS_BYTES (16u << 10) /* more than the replies to a client's pings */

/* Returns the request_bytes of all instances. */
static uint64_t total_bytes(const struct mosaic_gateway *g)
{
	return g == g->first ? g->request_bytes : g->first->group_request_bytes;
}

void grpc_memory_add(struct grpc_connection *c, uint64_t n_bytes)
{
	struct mosaic_gateway *g = c->gateway;
	c->request_bytes += n_bytes;
	g->request_bytes += n_bytes;
	if (g != g->first)
		g->first->group_request_bytes += n_bytes;
}

static void warn_of_refusal(struct grpc_connection *c)
{
	struct mosaic_gateway *g = c->gateway;
	if (!grpc_may_warn(g))
		return;
	char text[256];
	snprintf(text, sizeof(text),
		 "peer=%s bytes=%llu text=\"a gRPC request was rejected, because the requests in "
		 "progress have used up the memory that the option 'maxRequestMemory' allows\"",
		 c->peer.text, (unsigned long long)total_bytes(g));
	g->host->log(g->host, MOSAIC_LOG_WARN, "grpc_memory_full", text);
}

static bool is_oldest_overdrawn(const struct grpc_connection *c)
{
	return c->gateway->overdrawn.next == &c->window.overdrawn;
}

/* Above the limit, a reserve of 25 % serves the connections that use little memory. The oldest
 * overdrawn connection gets more of it, because its buffers are larger than its input. */
bool grpc_memory_charge(struct grpc_connection *c, uint64_t n_bytes)
{
	uint64_t limit = c->gateway->options.max_request_memory;
	uint64_t used = total_bytes(c->gateway);
	uint64_t own = is_oldest_overdrawn(c) ? c->request_bytes / 2 : c->request_bytes;
	if (used + n_bytes > limit && used + n_bytes + own > limit + limit / 4) {
		warn_of_refusal(c);
		return false;
	}
	grpc_memory_add(c, n_bytes);
	return true;
}

/* Returns true if n_bytes more fit into that many quarters of both the limit and the share. */
static bool fits_quarters(const struct mosaic_gateway *g, uint64_t n_bytes, uint32_t quarters)
{
	return g->request_bytes + n_bytes <= g->memory_share / 4 * quarters &&
	       total_bytes(g) + n_bytes <= g->options.max_request_memory / 4 * quarters;
}

/* Returns true if connections with a wide window may fill n_bytes more. The last quarter is left
 * for the input of the oldest overdrawn connection. */
static bool fits_wide(const struct mosaic_gateway *g, uint64_t n_bytes)
{
	return fits_quarters(g, n_bytes, 3);
}

bool grpc_memory_is_plentiful(const struct mosaic_gateway *g)
{
	return g->memory_share / 4 >= GRPC_CONNECTION_WINDOW && fits_quarters(g, 0, 2);
}

/* Paused connections free no memory, so the oldest overdrawn connection waits only for running
 * requests. It does not wait for long polls, because clients renew them. */
static bool has_precedence(const struct grpc_connection *c)
{
	const struct mosaic_gateway *g = c->gateway;
	return is_oldest_overdrawn(c) &&
	       g->running_bytes - g->polling_bytes <= g->memory_share / 16;
}

bool grpc_memory_allows_early_input(const struct grpc_connection *c)
{
	return fits_wide(c->gateway, 0) || has_precedence(c);
}

bool grpc_memory_charge_large(struct grpc_connection *c, uint64_t n_bytes)
{
	struct mosaic_gateway *g = c->gateway;
	/* If the waiting streams themselves fill the memory, one of them must make progress. */
	bool must_proceed = (g->large_bytes == 0 && g->running_bytes <= g->memory_share / 2) ||
			    (c->large_bytes == 0 && has_precedence(c));
	bool fits = c->window.may_be_wide || !link_alone(&g->overdrawn)
			    ? fits_wide(g, n_bytes)
			    : total_bytes(g) + n_bytes <= g->options.max_request_memory;
	if (!fits && !must_proceed)
		return false;
	if (c->large_bytes > 0 && c->large_bytes + n_bytes > GRPC_CONNECTION_WINDOW)
		return false;
	c->large_bytes += n_bytes;
	g->large_bytes += n_bytes;
	grpc_memory_add(c, n_bytes);
	return true;
}

void grpc_memory_release(struct mosaic_gateway *g, struct grpc_connection *c, uint64_t n_bytes)
{
	if (c)
		c->request_bytes -= n_bytes;
	g->request_bytes -= n_bytes;
	if (g != g->first)
		g->first->group_request_bytes -= n_bytes;
	if (!link_alone(&g->waiting) || !link_alone(&g->overdrawn))
		grpc_wake(g);
}

void grpc_memory_free_input(struct grpc_stream *s)
{
	struct mosaic_gateway *g = s->gateway;
	struct grpc_input *in = &s->input;
	in->prefix_len = 0;
	if (in->capacity == 0)
		return;
	link_remove(&in->waiting);
	if (in->is_early)
		s->connection->window.n_early--;
	if (in->is_large) {
		s->connection->large_bytes -= in->capacity;
		g->large_bytes -= in->capacity;
	}
	grpc_memory_release(g, s->connection, in->capacity);
	g->host->free(g->host, in->bytes);
	in->bytes = NULL;
	in->len = in->capacity = in->watched_len = 0;
	in->is_large = in->is_early = false;
}

/* ---- responses ---- */

void grpc_memory_set_unsent(struct grpc_connection *c, uint64_t n_bytes)
{
	c->gateway->response_bytes = c->gateway->response_bytes - c->unsent_bytes + n_bytes;
	c->unsent_bytes = n_bytes;
	if (n_bytes == 0)
		link_remove(&c->sending);
	else if (link_alone(&c->sending))
		link_move(&c->gateway->sending, &c->sending);
}

/* Returns true if the unread responses take less than `limit`. Queries the transport only if the
 * upper bound is not enough to decide. */
static bool responses_fit(struct mosaic_gateway *g, uint64_t limit)
{
	if (g->response_bytes < limit)
		return true;
	for (struct link *l = g->sending.next, *next; l != &g->sending; l = next) {
		struct grpc_connection *c = CONTAINER(l, struct grpc_connection, sending);
		uint64_t pending = g->api->transport_ops->pending(c->conn);
		next = l->next;
		if (pending < c->unsent_bytes) /* TLS records can make it larger */
			grpc_memory_set_unsent(c, pending);
	}
	return g->response_bytes < limit;
}

/* A connection that has read its responses is always served. The output of the current event-loop
 * iteration is still in the transport, so a little of it does not count as unread. */
bool grpc_memory_allows_response(struct grpc_connection *c)
{
	return responses_fit(c->gateway, c->gateway->memory_share) ||
	       (c->response_bytes == 0 && c->unsent_bytes <= SMALL_RESPONSE_BYTES);
}

/* Without the second limit, a client could leave one large response unread on each of any number of
 * connections. */
bool grpc_memory_allows_messages(struct grpc_connection *c, const struct mosaic_receive *receive)
{
	uint64_t n_bytes = 0;
	for (uint32_t i = 0; i < receive->n_messages; i++)
		n_bytes += receive->messages[i]->body.len;
	return grpc_memory_allows_response(c) &&
	       (n_bytes <= SMALL_RESPONSE_BYTES ||
		responses_fit(c->gateway, 2 * c->gateway->memory_share));
}

/* Returns the time for which the connection has left its responses unread. */
static uint64_t stalled_ns(struct grpc_connection *c, uint64_t now_ns)
{
	uint64_t sent_bytes = c->committed_bytes - c->unsent_bytes;
	if (c->marked_ns == 0 || sent_bytes - c->marked_bytes >= PROGRESS_BYTES ||
	    c->response_bytes + c->unsent_bytes <= SMALL_RESPONSE_BYTES) {
		c->marked_bytes = sent_bytes;
		c->marked_ns = now_ns;
	}
	return now_ns - c->marked_ns;
}

static void evict(struct grpc_connection *c)
{
	struct mosaic_gateway *g = c->gateway;
	char text[320];
	c->is_closing = true;
	g->api->transport_ops->conn_close(c->conn, 0, "the client is not reading its responses");
	if (!grpc_may_warn(g))
		return;
	snprintf(text, sizeof(text),
		 "peer=%s bytes=%llu text=\"connection closed: the client does not read its "
		 "responses, and unread responses have used up the memory that the option "
		 "'maxRequestMemory' allows\"",
		 c->peer.text, (unsigned long long)c->response_bytes + c->unsent_bytes);
	g->host->log(g->host, MOSAIC_LOG_WARN, "grpc_responses_unread", text);
}

void grpc_memory_evict_stalled(struct mosaic_gateway *g)
{
	if (responses_fit(g, g->memory_share))
		return;
	bool is_full = g->response_bytes >= 2 * g->memory_share;
	uint64_t patience_ns = is_full ? EVICT_AFTER_NS : g->options.stall_ns;
	uint64_t now_ns = grpc_now_ns(g);
	for (struct link *l = g->connections.next; l != &g->connections; l = l->next) {
		struct grpc_connection *c = CONTAINER(l, struct grpc_connection, link);
		if (stalled_ns(c, now_ns) >= patience_ns && !c->is_closing)
			evict(c);
	}
}
