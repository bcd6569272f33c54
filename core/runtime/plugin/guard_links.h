/*
 * Connections that are carried inside a connection of a guarded transport. Each becomes a guarded
 * connection of that transport, so its user needs no other operations. All [core].
 */
#ifndef PLUGIN_GUARD_LINKS_H
#define PLUGIN_GUARD_LINKS_H

#include <mosaic/transport.h>
#include <stdbool.h>

struct guard_link {
	const struct mosaic_transport_ops *ops; /* that implement `conn` */
	struct mosaic_conn *conn;
	/* Out: where the implementation must report the link's events. */
	const struct mosaic_conn_events *events;
	void *user;
};

/* Returns the guarded connection for a link that this side has opened. */
struct mosaic_conn *guard_link_open(struct mosaic_conn *carrier, struct guard_link *link,
				    const struct mosaic_conn_events *events, void *user);
/* Passes the link to the listener that has accepted the carrier. Returns 0 or that listener's
 * refusal, or MOSAIC_E_AGAIN if the listener has closed or the carrier precedes a reload. */
int32_t guard_link_accept(struct mosaic_conn *carrier, struct guard_link *link,
			  const struct mosaic_address *peer);

/* Returns true if a listener of the transport itself has accepted the connection. */
bool guard_conn_is_accepted(const struct mosaic_conn *conn);
/* Returns true if the transport has reloaded its files, or has been told to, since the connection
 * was made. */
bool guard_conn_precedes_reload(const struct mosaic_conn *conn);
void guard_conn_set_receiver(struct mosaic_conn *conn, const struct mosaic_conn_events *events,
			     void *user);

#endif
