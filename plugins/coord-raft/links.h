/*
 * The TCP connections between Raft servers. Each connection carries messages in one direction, and
 * a message may be lost. A frame is one byte string of fields.h.
 *
 * The first frame is a hello that names both server ids. A server refuses a hello that is meant for
 * another id, so a server with a new disk does not receive its predecessor's messages.
 */
#ifndef COORD_RAFT_LINKS_H
#define COORD_RAFT_LINKS_H

#include "../common/resolver/name_cache.h"
#include "link_tls.h"
#include <mosaic/ext/names.h>
#include <sys/queue.h>
#include <uv.h>

#define LINK_ADDRESS_BYTES 264
#define LINK_ANY_SERVER 0 /* as a receiver's id: the server that has the address now */

struct raft_links {
	/* The owner sets these five before the loop runs, and `names` before links_open(). */
	const struct mosaic_ext_names *names; /* may be NULL */
	struct link_tls tls;
	uint64_t id;
	void (*received)(void *ctx, uint64_t from, const char *address,
			 struct mosaic_slice message);
	void *ctx;

	struct name_cache *peer_names;
	uv_tcp_t listener;
	char listen_host[LINK_ADDRESS_BYTES], listen_port[8];
	char listen_ip[INET6_ADDRSTRLEN]; /* where the listener is bound, if its host is a name */
	bool is_closed;
	char address[LINK_ADDRESS_BYTES];
	LIST_HEAD(, raft_link) all;
	uint32_t n_incoming;
};

/* Listens at `listen` and sets links->address to `address`, in which the bound port replaces port
 * 0. Call links_close() also after an error. */
int links_open(struct raft_links *links, uv_loop_t *loop, const char *listen, const char *address,
	       struct mosaic_error *error);
/* Sends a copy of the message, and connects first if necessary. */
void links_send(struct raft_links *links, uint64_t to, const char *address,
		struct mosaic_slice message);
/* Keeps the host name in `address` resolved, for a later links_send(). Call it regularly. */
void links_look_up(struct raft_links *links, const char *address);
/* Advances or closes the connections that are not open yet, follows changes of the TLS files, and
 * moves the listener if the address of its host name has changed.
 * Call it several times a second. */
void links_expire(struct raft_links *links);
/* Closes everything. The memory is freed while the loop runs. */
void links_close(struct raft_links *links);

#endif
