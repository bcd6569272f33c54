#include "threads/broker_api.h"
#include "base/mem.h"
#include <stdlib.h>
#include <string.h>

/* What a gateway keeps for a waiting call, beside its input. For gateway-grpc, that is the decoded
 * request, the stream with its headers, and nghttp2's state. */
#define CALL_BYTES 4096

static struct io_command *request(struct mosaic_gateway_client *client, io_command_fn *run,
				  const void *body, uint32_t len)
{
	struct client_handle *h = (struct client_handle *)(void *)client;
	return mailbox_send(&h->lane->lane.to_core, run, h, body, len);
}

/* The first instance has reported the listener. */
static void listening(struct mosaic_gateway_port *port, const char *bound, const char *advertised)
{
	(void)port, (void)bound, (void)advertised;
}

/* Truncates the text to fit a zeroed array. */
static void copy_text(char *to, size_t size, struct mosaic_slice text)
{
	if (text.len > 0)
		memcpy(to, text.ptr, text.len < size ? text.len : size - 1);
}

/* If the broker has too many clients, it refuses the handle's calls instead. */
static int32_t open_handle(struct mosaic_gateway_port *port,
			   const struct mosaic_gateway_client_info *info,
			   struct mosaic_gateway_client **out)
{
	if (info->id.len == 0 || info->id.len > CLIENT_ID_BYTES_MAX ||
	    memchr(info->id.ptr, 0, info->id.len) || !info->address || !info->conn)
		return MOSAIC_E_INVAL;
	struct client_handle *h = mem_alloc(sizeof(*h));
	h->lane = (struct gateway_lane *)(void *)port;
	h->identity.address = *info->address;
	h->identity.conn_info.struct_size = sizeof(h->identity.conn_info);
	h->lane->api.transport_ops->conn_info(info->conn, &h->identity.conn_info);
	copy_text(h->identity.id, sizeof(h->identity.id), info->id);
	copy_text(h->identity.language, sizeof(h->identity.language), info->language);
	copy_text(h->identity.version, sizeof(h->identity.version), info->version);
	if (MOSAIC_HAS(struct mosaic_gateway_client_info, info, login_name))
		copy_text(h->identity.login_name, sizeof(h->identity.login_name), info->login_name);
	if (info->events)
		memcpy(&h->io.events, info->events,
		       info->events->struct_size < sizeof(h->io.events) ? info->events->struct_size
									: sizeof(h->io.events));
	h->io.user = info->user;
	*out = (struct mosaic_gateway_client *)(void *)h;
	mailbox_charge(&h->lane->lane.to_core, sizeof(*h));
	request(*out, client_open, NULL, 0);
	return 0;
}

static void close_handle(struct mosaic_gateway_client *client, int32_t give_back)
{
	struct client_handle *h = (struct client_handle *)(void *)client;
	h->io.events = (struct mosaic_gateway_client_events){ 0 };
	request(client, client_close, &give_back, sizeof(give_back));
}

static void burst_end(struct mosaic_gateway_client *client)
{
	request(client, client_end_burst, NULL, 0);
}

static void cancel(struct mosaic_gateway_client *client, struct mosaic_receive *call)
{
	const struct call_request r = { CALL_RECEIVE, &call->call };
	request(client, client_cancel, &r, sizeof(r));
}

static void abandon(struct mosaic_gateway_port *port, struct mosaic_gateway_call *call)
{
	struct gateway_lane *lane = (struct gateway_lane *)(void *)port;
	const uintptr_t address = (uintptr_t)call;
	mailbox_send(&lane->lane.to_core, client_abandon, lane, &address, sizeof(address));
}

/* The core thread reads the call in place (GATE-04). */
static void forward(struct mosaic_gateway_client *client, enum call_kind kind,
		    struct mosaic_gateway_call *call)
{
	const struct call_request r = { kind, call };
	mailbox_charge(&((struct client_handle *)(void *)client)->lane->lane.to_core, CALL_BYTES);
	request(client, client_call, &r, sizeof(r))->continues = true;
}

#define DEFINE_CALL(name, kind)                                                                    \
	static void forward_##name(struct mosaic_gateway_client *client, struct mosaic_##name *c)  \
	{                                                                                          \
		forward(client, kind, &c->call);                                                   \
	}

DEFINE_CALL(describe_topic, CALL_DESCRIBE_TOPIC)
DEFINE_CALL(describe_group, CALL_DESCRIBE_GROUP)
DEFINE_CALL(join, CALL_JOIN)
DEFINE_CALL(publish, CALL_PUBLISH)
DEFINE_CALL(end_transaction, CALL_END_TRANSACTION)
DEFINE_CALL(recall, CALL_RECALL)
DEFINE_CALL(receive, CALL_RECEIVE)
DEFINE_CALL(settle, CALL_SETTLE)
DEFINE_CALL(subscribe, CALL_SUBSCRIBE)

static void forward_authenticate(struct mosaic_gateway_client *client,
				 struct mosaic_gateway_call *call)
{
	forward(client, CALL_AUTHENTICATE, call);
}

void broker_api_init(struct gateway_lane *lane)
{
	lane->api = (struct mosaic_broker_api){
		.struct_size = sizeof(lane->api),
		.port = (struct mosaic_gateway_port *)(void *)lane,
		.listening = listening,
		.client_open = open_handle,
		.client_close = close_handle,
		.burst_end = burst_end,
		.cancel = cancel,
		.describe_topic = forward_describe_topic,
		.describe_group = forward_describe_group,
		.join = forward_join,
		.publish = forward_publish,
		.end_transaction = forward_end_transaction,
		.recall = forward_recall,
		.receive = forward_receive,
		.settle = forward_settle,
		.subscribe = forward_subscribe,
		.authenticate = forward_authenticate,
		.abandon = abandon,
	};
	for (size_t i = 0; i < LANE_CALL_BUCKETS; i++)
		list_init(&lane->calls[i]);
}
