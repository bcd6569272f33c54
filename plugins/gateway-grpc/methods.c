/* The methods of apache.rocketmq.v2.MessagingService that the SDKs call. */
#include "rpc.h"

#include <rocketmq.pb-c.h>

/* The most frequent methods come first. */
static const struct grpc_method methods[] = {
	{ "SendMessage", &mq__send_request__descriptor, grpc_send_message, false, false },
	{ "AckMessage", &mq__ack_request__descriptor, grpc_ack_message, false, false },
	{ "ReceiveMessage", &mq__receive_request__descriptor, grpc_receive_message, false, false },
	{ "ChangeInvisibleDuration", &mq__change_request__descriptor, grpc_change_invisible_time,
	  false, false },
	{ "EndTransaction", &mq__end_request__descriptor, grpc_end_transaction, false, false },
	{ "QueryAssignment", &mq__assignment_request__descriptor, grpc_query_assignment,
	  false, false },
	{ "Heartbeat", &mq__client_request__descriptor, grpc_heartbeat, false, true },
	{ "QueryRoute", &mq__route_request__descriptor, grpc_query_route, false, false },
	{ "SyncLiteSubscription", &mq__lite_request__descriptor, grpc_sync_lite_subscription,
	  false, true },
	{ "RecallMessage", &mq__recall_request__descriptor, grpc_recall_message, false, false },
	{ "ForwardMessageToDeadLetterQueue", &mq__dead_letter_request__descriptor,
	  grpc_forward_dead_letter, false, false },
	{ "NotifyClientTermination", &mq__client_request__descriptor, grpc_notify_termination,
	  false, true },
	{ "Telemetry", &mq__command__descriptor, grpc_telemetry, true, true },
};

const struct grpc_method *grpc_method_find(struct mosaic_slice path)
{
	if (!grpc_skip(&path, "/apache.rocketmq.v2.MessagingService/"))
		return NULL;
	for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++)
		if (grpc_equal(path, grpc_text(methods[i].name)))
			return &methods[i];
	return NULL;
}
