/* The status that every response carries in its first field. The SDKs act on its code. */
#ifndef GRPC_STATUS_H
#define GRPC_STATUS_H

#include "grpc.h"

enum grpc_code {
	GRPC_OK = 20000,
	GRPC_MULTIPLE_RESULTS = 30000,
	GRPC_BAD_REQUEST = 40000,
	GRPC_BAD_ACCESS_POINT = 40001,
	GRPC_BAD_TOPIC = 40002,
	GRPC_BAD_GROUP = 40003,
	GRPC_BAD_TAG = 40004,
	GRPC_BAD_KEY = 40005,
	GRPC_BAD_ORDER_KEY = 40006,
	GRPC_BAD_PROPERTY = 40007,
	GRPC_BAD_TRANSACTION_ID = 40008,
	GRPC_BAD_MESSAGE_ID = 40009,
	GRPC_BAD_FILTER = 40010,
	GRPC_BAD_INVISIBLE_TIME = 40011,
	GRPC_BAD_DELIVERY_TIME = 40012,
	GRPC_BAD_RECEIPT = 40013, /* the only code that stops an SDK from repeating an ack */
	GRPC_WRONG_TYPE = 40014,
	GRPC_BAD_CLIENT_TYPE = 40015,
	GRPC_BAD_MESSAGE = 40016,
	GRPC_NO_CLIENT_ID = 40017,
	GRPC_BAD_LITE_TOPIC = 40020,
	GRPC_UNAUTHENTICATED = 40100,
	GRPC_FORBIDDEN = 40300,
	GRPC_NO_MESSAGE = 40401,
	GRPC_NO_TOPIC = 40402,
	GRPC_NO_GROUP = 40403,
	GRPC_BODY_TOO_LARGE = 41301,
	GRPC_BODY_EMPTY = 41302,
	GRPC_BUSY = 42900,
	GRPC_LITE_TOPIC_QUOTA = 42901,
	GRPC_SUBSCRIPTION_QUOTA = 42902,
	GRPC_PROPERTIES_TOO_LARGE = 43101,
	GRPC_FAILED = 50001,
	GRPC_NO_REPLICA = 50002,
	GRPC_UNSUPPORTED = 50100,
	GRPC_TIMEOUT = 50400,
	GRPC_FLUSH_TIMEOUT = 50401,
	GRPC_REPLICA_TIMEOUT = 50402
};

struct Mq__Status;

/* Fills in a status. `text` is borrowed. */
void grpc_status_set(struct Mq__Status *status, enum grpc_code code, const char *text);
/* Fills in the status for a completed call. The text is valid as long as the call's remark. */
void grpc_status_of_call(struct Mq__Status *status, const struct mosaic_gateway_call *call);

/* Sends the last message of the response and ends the RPC. */
void grpc_respond(struct grpc_request *r, ProtobufCMessage *message);
/* Responds with only a status. Always returns false, for use in checks. */
bool grpc_respond_status(struct grpc_request *r, enum grpc_code code, const char *text);
/* Responds with only the outcome of a call. Can be used as a grpc_done_fn. */
void grpc_respond_outcome(struct grpc_request *r, struct mosaic_gateway_call *call);
/* Responds with the outcome of a failed authenticate(). Ends a streaming RPC with an error, so that
 * the SDK opens it again. */
void grpc_refuse_login(struct grpc_request *r, const struct mosaic_gateway_call *call);

#endif
