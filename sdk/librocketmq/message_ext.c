/* The getters of a received message. As in Apache's library, a missing string is "", and a numeric
 * getter returns NULL_POINTER for a null message. */
#include "message_ext.h"
#include "error.h"
#include <stdlib.h>
#include <string.h>

static const char *or_empty(const char *text)
{
	return text ? text : "";
}

static struct mosaic_record_info record_of(const CMessageExt *message)
{
	struct mosaic_record_info info = { .struct_size = sizeof(info) };
	if (message->is_stored)
		mosaic_received_record(message->received, &info);
	return info;
}

static const CMessageExt *with_hosts(CMessageExt *message)
{
	if (message->store_host[0] == '\0') {
		struct mosaic_record_info info = record_of(message);
		memcpy(message->born_host, info.born_host, sizeof(info.born_host));
		memcpy(message->store_host, info.store_host, sizeof(info.store_host));
	}
	return message;
}

const char *GetMessageProperty(CMessageExt *message, const char *key)
{
	if (!message || !key)
		return ERROR_NULL_TEXT();
	return or_empty(mosaic_received_property(message->received, key));
}

int GetMessageBodyLength(CMessageExt *message)
{
	if (message)
		return (int)message->received->body.len;
	ERROR_NULL();
	return 0;
}

const char *GetMessageTopic(CMessageExt *message)
{
	return message ? or_empty(message->topic) : ERROR_NULL_TEXT();
}

const char *GetMessageTags(CMessageExt *message)
{
	return message ? or_empty(message->received->tag) : ERROR_NULL_TEXT();
}

const char *GetMessageKeys(CMessageExt *message)
{
	return message ? or_empty(message->received->keys) : ERROR_NULL_TEXT();
}

const char *GetMessageBody(CMessageExt *message)
{
	return message ? or_empty((const char *)message->received->body.ptr) : ERROR_NULL_TEXT();
}

const char *GetMessageId(CMessageExt *message)
{
	return message ? or_empty(message->received->message_id) : ERROR_NULL_TEXT();
}

const char *GetMessageBornHost(CMessageExt *message)
{
	return message ? with_hosts(message)->born_host : ERROR_NULL_TEXT();
}

const char *GetMessageStoreHost(CMessageExt *message)
{
	return message ? with_hosts(message)->store_host : ERROR_NULL_TEXT();
}

int GetMessageDelayTimeLevel(CMessageExt *message)
{
	return message ? (int)strtol(GetMessageProperty(message, "DELAY"), NULL, 10) : ERROR_NULL();
}

int GetMessageQueueId(CMessageExt *message)
{
	return message ? message->received->queue_id : ERROR_NULL();
}

int GetMessageReconsumeTimes(CMessageExt *message)
{
	return message ? message->received->reconsume_times : ERROR_NULL();
}

int GetMessageStoreSize(CMessageExt *message)
{
	return message ? (int)record_of(message).record_bytes : ERROR_NULL();
}

long long GetMessageBornTimestamp(CMessageExt *message)
{
	return message ? message->received->born_ms : ERROR_NULL();
}

long long GetMessageStoreTimestamp(CMessageExt *message)
{
	return message ? message->received->store_ms : ERROR_NULL();
}

long long GetMessageQueueOffset(CMessageExt *message)
{
	return message ? message->received->queue_offset : ERROR_NULL();
}

long long GetMessageCommitLogOffset(CMessageExt *message)
{
	return message ? record_of(message).log_offset : ERROR_NULL();
}

long long GetMessagePreparedTransactionOffset(CMessageExt *message)
{
	return message ? record_of(message).prepared_offset : ERROR_NULL();
}
