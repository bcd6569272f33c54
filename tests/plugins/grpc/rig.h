/* gateway-grpc between an in-memory HTTP/2 client and a mock broker. Failures are ASSERTs. */
#ifndef TEST_GRPC_RIG_H
#define TEST_GRPC_RIG_H

#include "support/fake_host.h"

#include <mosaic/gateway.h>
#include <nghttp2/nghttp2.h>

#define RIG_MAX_BODY (4u << 20)

enum rig_kind {
	RIG_DESCRIBE_TOPIC,
	RIG_DESCRIBE_GROUP,
	RIG_JOIN,
	RIG_PUBLISH,
	RIG_END_TRANSACTION,
	RIG_RECALL,
	RIG_RECEIVE,
	RIG_SETTLE,
	RIG_SUBSCRIBE,
	RIG_AUTHENTICATE
};

struct mosaic_gateway_client {
	struct rig *rig;
	struct mosaic_gateway_client *next;
	const struct mosaic_gateway_client_events *events;
	void *user;
	bool is_closed, is_bursting;
	int32_t gave_back;
};

/* A call that the broker has not completed yet. */
struct rig_call {
	struct rig_call *next;
	enum rig_kind kind;
	struct mosaic_gateway_call *call;
	struct mosaic_gateway_client *client;
	bool is_canceled, is_abandoned;
};

struct rig_rpc {
	struct rig_rpc *next;
	struct mosaic_conn *conn;
	int32_t id;
	struct buf request, response; /* with gRPC's length prefixes */
	size_t sent;
	bool is_open_ended; /* the client keeps its half of the stream open */
	bool is_closed;
	uint32_t reset_code;
	int http_status, trailer; /* -1 until received */
};

struct mosaic_conn {
	struct rig *rig;
	struct mosaic_conn *next;
	const struct mosaic_conn_events *events;
	void *user;
	struct buf output; /* of the gateway */
	bool is_closing, is_closed;
	bool is_blocked;      /* reserve() refuses */
	bool is_unread;       /* the output stays in the transport */
	bool is_paused;       /* the gateway does not want input */
	uint32_t piece_bytes; /* the size of the transport's reads */

	nghttp2_session *session; /* NULL for a connection that sends raw bytes */
	struct buf input;         /* from the session; the gateway has read `input_read` bytes */
	size_t input_read;
	bool is_slow; /* each exchange passes only one read to the gateway */
	struct rig_rpc *rpcs;
	const char *const *headers; /* name, value, ..., NULL: replace or add request headers */
	bool withholds_window;      /* the client does not renew its windows */
	bool has_goaway;
	uint32_t n_ping_replies;
};

struct rig {
	struct fake_host host;
	int64_t n_allocations; /* by the plugin, and not freed yet */
	void *(*alloc)(const struct mosaic_host *host, size_t size);
	void *options;
	struct mosaic_gateway *gateway;
	struct mosaic_broker_api api;
	struct mosaic_listen *listener;
	char alpn[16], bound[64];
	struct mosaic_conn *conns;
	struct mosaic_gateway_client *clients; /* the newest first */
	uint32_t n_open_clients;
	struct rig_call *calls; /* the oldest first */
	struct mosaic_req close_req;
	bool is_stopping, is_stopped;
	/* Results of rig_complete(), which a test may change. */
	struct mosaic_gateway_message message;
	uint32_t n_messages, topic_types, is_fifo;
};

/* ---- rig.c ---- */

/* `options` is NULL or name, value, ..., NULL. */
struct rig *rig_start(const char *const *options);
/* Gives the broker access control. Call it before the first connection. */
void rig_require_login(struct rig *rig);
void rig_begin_stop(struct rig *rig);
/* Completes all calls, closes the gateway, checks that it has released everything, and frees. */
void rig_stop(struct rig *rig);
/* Returns NULL if the gateway refuses the connection. */
struct mosaic_conn *rig_accept(struct rig *rig, uint8_t last_ip_byte);
void rig_input(struct mosaic_conn *conn, const void *bytes, size_t len);
/* Exchanges bytes, closes connections and completes canceled calls until nothing is left to do. */
void rig_run(struct rig *rig);
void rig_advance_ms(struct rig *rig, uint64_t ms);
/* Returns the oldest pending call, which must have this kind. */
void *rig_pending(struct rig *rig, enum rig_kind kind);
/* Completes the oldest pending call, with the rig's results if the outcome is OK. */
void rig_complete(struct rig *rig, uint32_t outcome);
void rig_complete_all(struct rig *rig);

/* ---- client.c ---- */

struct mosaic_conn *rig_connect(struct rig *rig, uint8_t last_ip_byte);
/* Returns true if bytes were exchanged. */
bool rig_exchange(struct mosaic_conn *conn);
void rig_free_client(struct mosaic_conn *conn);
/* Opens a stream that stays open, and sends nothing on it yet. */
struct rig_rpc *rig_open(struct mosaic_conn *conn, const char *method);
void rig_send_raw(struct rig_rpc *rpc, const void *bytes, size_t len);
void rig_send_prefix(struct rig_rpc *rpc, uint32_t len);
/* `message` is in the notation of proto_encode(). */
void rig_send(struct rig_rpc *rpc, const char *message);
void rig_end(struct rig_rpc *rpc);
/* Queues a whole call, which leaves with the next exchange. */
struct rig_rpc *rig_queue_call(struct mosaic_conn *conn, const char *method,
			       struct mosaic_slice bytes);
struct rig_rpc *rig_call_raw(struct mosaic_conn *conn, const char *method,
			     struct mosaic_slice bytes);
struct rig_rpc *rig_call(struct mosaic_conn *conn, const char *method, const char *message);
void rig_cancel(struct rig_rpc *rpc);
/* Returns a message of the response. Its pointer is NULL if the response has fewer messages. */
struct mosaic_slice rig_response(const struct rig_rpc *rpc, size_t index);

/* ---- proto.c ---- */

/* Appends fields: 1=42 is a varint, 1'text' is bytes, 1*42 is 42 times the letter x, and 1{...} is
 * a message. Spaces separate fields. */
void proto_encode(struct buf *out, const char *notation);
/* Both find a field by a path such as "2#1.4.1": #1 selects the second occurrence of field 2. They
 * return a NULL pointer or -999 for an absent field. */
struct mosaic_slice proto_bytes(struct mosaic_slice message, const char *path);
int64_t proto_number(struct mosaic_slice message, const char *path);

/* ---- feed.c ---- */

/* Runs a gateway on one input. The first byte selects a method, for which the rest is the request
 * message, or it selects raw HTTP/2 frames. The second byte selects outcomes and read sizes. */
void rig_feed(const uint8_t *data, size_t size);

#endif
