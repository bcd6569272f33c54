/*
 * The gateway plugin instances of one broker. Each has a transport instance of its own, so its
 * clients stay connected while the broker reopens in another role. [core] unless it says [main].
 */
#ifndef GATEWAY_GATEWAY_SET_H
#define GATEWAY_GATEWAY_SET_H

#include "config/config.h"
#include "endpoint/client_endpoint.h"
#include "gateway/port.h"
#include "node/hosts.h"
#include "plugin/guard.h"

struct gateway_set;

struct gateway_slot {
	struct gateway_set *set;
	const struct loaded_plugin *plugin;
	char key[GATEWAY_KEY_BYTES];
	const struct mosaic_host *host, *transport_host;
	struct transport_guard guard;
	const struct mosaic_transport_ops *transport_ops;
	struct mosaic_transport *transport;
	struct mosaic_gateway *instance;
	struct mosaic_gateway_port *port;
	bool is_open, is_closing;
	struct mosaic_req close, step;
};

/* Zero the struct before use. A set has at least one gateway, or an endpoint. */
struct gateway_set {
	const struct node_hosts *hosts;
	struct gateway_slot *slots;
	uint32_t count;
	struct client_endpoint *endpoint; /* may be NULL */
	struct mosaic_req endpoint_close;
	/* The value of the runtime information GATEWAY_ADDRESSES_KEY. */
	char addresses[CONFIG_GATEWAYS_MAX * (GATEWAY_KEY_BYTES + GATEWAY_ADDRESS_BYTES + 1)];
	struct mosaic_req *closing;
	uint32_t n_closing;
	struct mosaic_timer host_check;
	uint64_t other_host_until_ns; /* until then, the clients have another host to go to */
	uint64_t turns_until_ns;      /* the latest time for the last client's turn */
	struct mosaic_timer last_retry; /* postponed while clients may be waiting for their turn */
	struct mosaic_timer slow_close;
	uint32_t slow_close_s; /* duration of the close when the timer fires */
};

/* Creates the instances. `transport` is the broker's. Returns 0 or a plugin's error. Call
 * gateway_set_fini() in either case. [main] */
NODISCARD int gateway_set_init(struct gateway_set *set, const struct node_hosts *hosts,
			       struct gateway_set_config config,
			       const struct plugin_instance *transport, uint32_t max_body,
			       struct mosaic_error *err);
/* Makes the plugins listen. Returns 0 or a plugin's error. */
NODISCARD int gateway_set_open(struct gateway_set *set, struct mosaic_error *err);
/* Makes the transports read their certificates again. */
void gateway_set_reload(struct gateway_set *set);
/* Calls gateway_port_apply_rules() for every port. */
void gateway_set_apply_rules(struct gateway_set *set);
/* Closes plugins and transports. Calls req->done, possibly before returning. */
void gateway_set_close(struct gateway_set *set, struct mosaic_req *req);
/* Call it after the broker has been destroyed. [main] */
void gateway_set_fini(struct gateway_set *set);

/* These call the function of gateway/port.h for every port, and that of the endpoint. */
void gateway_set_attach(struct gateway_set *set, const struct gateway_target *broker);
void gateway_set_detach(struct gateway_set *set);
void gateway_set_release(struct gateway_set *set);

#endif
