/* The life of a peer. What its connection brings: listener.c. */
#include "rpc/peer.h"
#include "base/log_format.h"
#include "base/mem.h"
#include "rpc/caller.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

bool peer_log_takes(struct peer_log *log, const struct mosaic_host *host)
{
	uint64_t now = host_now_ns(host);
	if (now - log->since_ns >= SECOND_NS) {
		if (log->left_out > 0)
			LOG_WARN(host, "lines_left_out", "count=%u", log->left_out);
		*log = (struct peer_log){ .since_ns = now };
	}
	if (log->lines >= PEER_LINES_PER_SECOND) {
		log->left_out++;
		return false;
	}
	log->lines++;
	return true;
}

void peer_warn(struct peer *peer, const char *event, const char *format, ...)
{
	char line[LOG_FIELDS_BYTES];
	va_list args;
	if (peer->log && !peer_log_takes(peer->log, peer->host))
		return;
	va_start(args, format);
	log_vformat(line, format, args);
	va_end(args);
	peer->host->log(peer->host, MOSAIC_LOG_WARN, event, line);
}

struct peer *peer_create(const struct mosaic_host *host, const struct mosaic_transport_ops *ops,
			 struct mosaic_conn *conn, const struct mosaic_address *address,
			 const struct peer_handler *handler)
{
	struct peer *peer = mem_alloc(sizeof(*peer));
	peer->magic = PEER_MAGIC;
	peer->refs = 1;
	peer->conn = conn;
	peer->ops = ops;
	peer->host = host;
	peer->handler = handler;
	if (address)
		peer->address = *address;
	list_init(&peer->calls);
	list_init(&peer->link);
	list_init(&peer->held);
	return peer;
}

void peer_connected(struct peer *peer, struct mosaic_conn *conn,
		    const struct mosaic_address *address)
{
	ASSERT(!peer->conn);
	peer->conn = conn;
	peer->address = *address;
}

struct peer *peer_ref(struct peer *peer)
{
	OBJECT_CHECK(peer, peer, PEER_MAGIC);
	ASSERT(peer->refs > 0);
	peer->refs++;
	return peer;
}

void peer_unref(struct peer *peer)
{
	OBJECT_CHECK(peer, peer, PEER_MAGIC);
	ASSERT(peer->refs > 0);
	if (--peer->refs > 0)
		return;
	ASSERT(!peer->conn);
	ASSERT(list_empty(&peer->calls));
	peer->magic = 0;
	if (peer->access)
		peer->access->ops->destroy(peer);
	free(peer);
}

void peer_close(struct peer *peer, bool flush, const char *why)
{
	struct mosaic_conn *conn = peer->conn;
	if (!conn)
		return;
	peer->conn = NULL;
	peer->ops->conn_close(conn, flush, why);
}
