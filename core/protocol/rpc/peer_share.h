/*
 * Shares a limit on waiting requests between connections (base/fair_share.h).
 *
 * A request is attributed to its connection only if it arrives while half of the limit is in use.
 * Normal traffic therefore costs no lookup, and a connection that fills the limit alone still has
 * more attributed to it than the reserve. A zeroed struct is ready for use, and it owns no memory
 * while no request is waiting. All [core].
 */
#ifndef RPC_PEER_SHARE_H
#define RPC_PEER_SHARE_H

#include "base/map.h"
#include "rpc/peer.h"

struct share_limit {
	uint64_t count, bytes;
	const char *name; /* for the log: the kind of the waiting requests */
};

struct peer_share {
	uint64_t count, bytes; /* of all waiting requests */
	struct map peers;      /* the address of a peer -> the amounts attributed to it */
};

/* The slow paths of the functions below. */
bool peer_share_has_reserve(struct peer_share *s, struct peer *peer, struct share_limit limit);
void peer_share_attribute(struct peer_share *s, const struct peer *peer, uint64_t bytes);
void peer_share_release(struct peer_share *s, const struct peer *peer, uint64_t bytes);

/* Returns false, and logs the connection, if its next request may not wait. */
static inline bool peer_share_admits(struct peer_share *s, struct peer *peer,
				     struct share_limit limit)
{
	return LIKELY(s->count < limit.count && s->bytes < limit.bytes) ||
	       peer_share_has_reserve(s, peer, limit);
}

/* Counts a waiting request. The caller keeps the result, and a reference to the peer, until it
 * calls peer_share_remove(). */
static inline bool peer_share_add(struct peer_share *s, const struct peer *peer, uint64_t bytes,
				  struct share_limit limit)
{
	s->count++;
	s->bytes += bytes;
	if (LIKELY(s->count <= limit.count / 2 && s->bytes <= limit.bytes / 2))
		return false;
	peer_share_attribute(s, peer, bytes);
	return true;
}

static inline void peer_share_remove(struct peer_share *s, const struct peer *peer, uint64_t bytes,
				     bool is_attributed)
{
	s->count--;
	s->bytes -= bytes;
	if (UNLIKELY(is_attributed))
		peer_share_release(s, peer, bytes);
}

#endif
