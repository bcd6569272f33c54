/*
 * Carries the calls of a gateway's instances to the broker, on the core thread. The plugin gets a
 * *handle* for each client that it opens. Handles of different instances share one client of the
 * broker if their identity is the same, so a client may use connections on several threads.
 */
#ifndef THREADS_CLIENTS_H
#define THREADS_CLIENTS_H

#include "base/map.h"
#include "threads/io_threads.h"
#include "threads/results.h"

#define CLIENT_ID_BYTES_MAX 255
#define LOGIN_NAME_BYTES_MAX 255
#define LANE_CALL_BUCKETS 1021 /* a prime, because the keys are aligned addresses */

/* The core thread's state for all instances of a gateway. */
struct client_table {
	const struct mosaic_broker_api *api; /* the broker's */
	struct map clients;                  /* identity -> struct shared_client */
};

struct gateway_lane {
	struct mosaic_broker_api api; /* the I/O thread's; its `port` points to the lane */
	struct io_lane lane;
	struct client_table *table;
	_Atomic size_t result_bytes; /* relaxed: of the results and notifications in lane.to_io */
	/* The core thread's: sends in progress, by the address of the plugin's call. Unlike a
	 * handle's list, they include the sends of closed handles. */
	struct list calls[LANE_CALL_BUCKETS];
};

/* The I/O thread fills in a handle, and frees it when the core thread has confirmed its close. */
struct client_handle {
	struct gateway_lane *lane;
	struct {
		struct mosaic_address address;
		struct mosaic_conn_info conn_info;
		char id[CLIENT_ID_BYTES_MAX + 1], language[32], version[32];
		char login_name[LOGIN_NAME_BYTES_MAX + 1];
	} identity;
	struct {
		struct mosaic_gateway_client_events events; /* zeroed when the handle closes */
		void *user;
	} io;
	struct {
		struct shared_client *client;
		struct list in_client, calls;
		bool is_producer; /* it has joined a topic */
	} core;
};

struct call_request {
	enum call_kind kind;
	struct mosaic_gateway_call *call; /* the plugin's */
};

/* Commands from an I/O thread, each addressed to a struct client_handle. */
io_command_fn client_open;
io_command_fn client_call;   /* struct call_request */
io_command_fn client_cancel; /* struct call_request, whose call may have been freed */
io_command_fn client_end_burst;
io_command_fn client_close; /* int32_t: give_back */
/* Addressed to a struct gateway_lane. The body is the address of a call, which may be freed. */
io_command_fn client_abandon;

#endif
