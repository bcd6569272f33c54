/* A connection as the core thread sees it, and the proxy that it belongs to. [core] */
#ifndef THREADS_CONN_H
#define THREADS_CONN_H

#include "threads/socket.h"

struct transport_proxy {
	struct io_threads *threads;
	const struct mosaic_transport_ops *ops; /* the plugin's */
	struct member_host host;
	struct mosaic_transport *first;
	struct mosaic_instance_group group;
	struct transport_lane *lanes;
	uint32_t n_lanes, next_lane;
	void *lane_options; /* of the instances on the I/O threads */
	uint64_t high_pending, max_pending, max_frame_memory;
	uint64_t next_warning_ns;
	struct list listeners;
	struct mosaic_req *closing, first_close;
	uint32_t n_closing;
};

extern const struct socket_reports conn_reports;

/* Returns a connection without events. The caller passes it to one other thread at most. [any] */
struct io_conn *conn_create(struct transport_lane *lane);
/* Fills in the operations that take a connection. [any] */
void conn_ops(struct mosaic_transport_ops *ops);
void conn_close(struct mosaic_conn *conn, int32_t flush, const char *why);

#endif
