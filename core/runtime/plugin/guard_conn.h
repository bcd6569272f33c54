/* A connection of a watched transport: the core has ours, the plugin its own. Part of guard.h. */
#ifndef PLUGIN_GUARD_CONN_H
#define PLUGIN_GUARD_CONN_H

#include "plugin/errand.h"

struct guard_conn {
	struct mosaic_layer layer; /* first: the handle of a wrapper points to it */
	struct list link; /* transport_guard.conns or .ended */
	struct transport_guard *owner;
	const struct mosaic_transport_ops *ops;  /* the plugin's */
	struct mosaic_conn *real;                /* NULL: closed, or not connected yet */
	const struct mosaic_conn_events *events; /* the core's */
	void *user;
	struct guard_listener *listener; /* that has accepted it; NULL for a dial or a link */
	uint32_t max_frame;
	uint32_t reload_mark; /* changes with each reload of the transport */
	bool is_dialing, is_closed;
	bool is_aborted; /* by guard_disconnect() */
	struct mosaic_req late; /* brings a closed() that came at a wrong moment */
};

/* What the plugin gets, with the struct guard_conn as their user. */
extern const struct mosaic_conn_events guard_conn_events;

struct guard_conn *guard_conn_make(struct transport_guard *g, uint32_t max_frame);
/* The core has it no more. Its memory stays for events that come too late. */
void guard_conn_end(struct guard_conn *c);
/* Fills in the functions that take a connection. */
void guard_conn_ops(struct mosaic_transport_ops *ops);
/* The same, including the optional functions that are NULL in `ops`. */
void guard_conn_all_ops(struct mosaic_transport_ops *ops);

static inline struct mosaic_conn *guard_conn_handle(struct guard_conn *c)
{
	return (struct mosaic_conn *)(void *)c;
}

#endif
