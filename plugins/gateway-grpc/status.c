#include "status.h"
#include "fields.h"

#include <rocketmq.pb-c.h>

static const enum grpc_code code_of_outcome[] = {
	[MOSAIC_OUTCOME_OK] = GRPC_OK,
	[MOSAIC_OUTCOME_FAILED] = GRPC_FAILED,
	[MOSAIC_OUTCOME_CANCELED] = GRPC_FAILED,
	[MOSAIC_OUTCOME_UNAUTHENTICATED] = GRPC_UNAUTHENTICATED,
	[MOSAIC_OUTCOME_FORBIDDEN] = GRPC_FORBIDDEN,
	[MOSAIC_OUTCOME_BUSY] = GRPC_BUSY,
	[MOSAIC_OUTCOME_UNAVAILABLE] = GRPC_TIMEOUT,
	[MOSAIC_OUTCOME_UNSUPPORTED] = GRPC_UNSUPPORTED,
	[MOSAIC_OUTCOME_NO_TOPIC] = GRPC_NO_TOPIC,
	[MOSAIC_OUTCOME_NO_GROUP] = GRPC_NO_GROUP,
	[MOSAIC_OUTCOME_BAD_TOPIC] = GRPC_BAD_TOPIC,
	[MOSAIC_OUTCOME_BAD_GROUP] = GRPC_BAD_GROUP,
	[MOSAIC_OUTCOME_BAD_MESSAGE] = GRPC_BAD_MESSAGE,
	[MOSAIC_OUTCOME_BAD_PROPERTY] = GRPC_BAD_PROPERTY,
	[MOSAIC_OUTCOME_BAD_FILTER] = GRPC_BAD_FILTER,
	[MOSAIC_OUTCOME_BAD_INVISIBLE_TIME] = GRPC_BAD_INVISIBLE_TIME,
	[MOSAIC_OUTCOME_BAD_DELIVERY_TIME] = GRPC_BAD_DELIVERY_TIME,
	[MOSAIC_OUTCOME_BAD_HANDLE] = GRPC_BAD_RECEIPT,
	[MOSAIC_OUTCOME_BAD_LITE_TOPIC] = GRPC_BAD_LITE_TOPIC,
	[MOSAIC_OUTCOME_WRONG_TYPE] = GRPC_WRONG_TYPE,
	[MOSAIC_OUTCOME_TOO_LARGE] = GRPC_BODY_TOO_LARGE,
	[MOSAIC_OUTCOME_LITE_TOPIC_QUOTA] = GRPC_LITE_TOPIC_QUOTA,
	[MOSAIC_OUTCOME_SUBSCRIPTION_QUOTA] = GRPC_SUBSCRIPTION_QUOTA,
	[MOSAIC_OUTCOME_FLUSH_TIMEOUT] = GRPC_FLUSH_TIMEOUT,
	[MOSAIC_OUTCOME_REPLICA_TIMEOUT] = GRPC_REPLICA_TIMEOUT,
	[MOSAIC_OUTCOME_NO_REPLICA] = GRPC_NO_REPLICA,
};

void grpc_status_set(Mq__Status *status, enum grpc_code code, const char *text)
{
	*status = (Mq__Status)MQ__STATUS__INIT;
	GRPC_SET(status, code, (int32_t)code);
	GRPC_SET_TEXT(status, text, grpc_text(text));
}

void grpc_status_of_call(Mq__Status *status, const struct mosaic_gateway_call *call)
{
	bool is_known = call->outcome < sizeof(code_of_outcome) / sizeof(code_of_outcome[0]);
	enum grpc_code code = is_known ? code_of_outcome[call->outcome] : GRPC_FAILED;
	grpc_status_set(status, code, code == GRPC_OK ? "OK" : "the broker rejected the request");
	if (code != GRPC_OK && call->remark.len > 0)
		GRPC_SET_TEXT(status, text, call->remark);
}

void grpc_respond(struct grpc_request *r, ProtobufCMessage *message)
{
	grpc_write(r->stream, &r->arena, message);
	grpc_finish(r->stream, GRPC_TRAILER_OK, NULL);
}

static void respond_with(struct grpc_request *r, Mq__Status *status)
{
	Mq__Reply reply = MQ__REPLY__INIT;
	reply.status = status;
	grpc_respond(r, &reply.base);
}

bool grpc_respond_status(struct grpc_request *r, enum grpc_code code, const char *text)
{
	Mq__Status status;
	grpc_status_set(&status, code, text);
	respond_with(r, &status);
	return false;
}

void grpc_respond_outcome(struct grpc_request *r, struct mosaic_gateway_call *call)
{
	Mq__Status status;
	grpc_status_of_call(&status, call);
	respond_with(r, &status);
}

void grpc_refuse_login(struct grpc_request *r, const struct mosaic_gateway_call *call)
{
	Mq__Status status;
	Mq__Reply reply = MQ__REPLY__INIT; /* a Command has its status in the same field */
	grpc_status_of_call(&status, call);
	reply.status = &status;
	grpc_write(r->stream, &r->arena, &reply.base);
	if (!r->stream->method->is_streaming)
		grpc_finish(r->stream, GRPC_TRAILER_OK, NULL);
	else if (call->outcome == MOSAIC_OUTCOME_UNAUTHENTICATED)
		grpc_finish(r->stream, GRPC_TRAILER_UNAUTHENTICATED,
			    "the credentials are missing or wrong");
	else
		grpc_finish(r->stream, GRPC_TRAILER_UNAVAILABLE,
			    "the broker cannot accept the credentials now");
}
