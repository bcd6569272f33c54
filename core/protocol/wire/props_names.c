/* Which names and values a user property may have. */
#include "wire/props_names.h"
#include "wire/props.h"
#include <stdlib.h>

/* The properties that brokers and RocketMQ's client libraries interpret, in byte order. The gRPC
 * SDKs can set CHECK_IMMUNITY_TIME_IN_SECONDS only as a user property, so it is not reserved. */
static const struct reserved_name {
	const char *name;
	bool survives_copy;
} reserved_names[] = {
	{ "1ST_POP_TIME", false }, { "ARRIVE_TIME", false }, { "BORN_TIMESTAMP", true },
	{ "BUYER_ID", false }, { "CLUSTER", false }, { "CONSUME_START_TIME", false },
	{ "CORRECTION_FLAG", false }, { "CORRELATION_ID", false }, { "DELAY", false },
	{ "DLQ_ORIGIN_MESSAGE_ID", false }, { "DLQ_ORIGIN_TOPIC", false }, { "DUP_INFO", true },
	{ "EXTEND_UNIQ_INFO", false }, { "INNER_BASE", false }, { "INNER_MULTI_DISPATCH", true },
	{ "INNER_MULTI_QUEUE_OFFSET", true }, { "INNER_NUM", false }, { "INSTANCE_ID", false },
	{ "KEYS", true }, { "MAX_OFFSET", false }, { "MAX_RECONSUME_TIMES", false },
	{ "MIN_OFFSET", false }, { "MQ2_FLAG", false }, { "MSG_REGION", false },
	{ "MSG_TYPE", false }, { "ORIGIN_GROUP", true }, { "ORIGIN_MESSAGE_ID", false },
	{ "PGROUP", false }, { "POP_CK", false }, { "POP_CK_OFFSET", true },
	{ "PUSH_REPLY_TIME", false }, { "REAL_QID", false }, { "REAL_TOPIC", false },
	{ "RECONSUME_TIME", false }, { "REPLY_TO_CLIENT", false }, { "RESENT_FROM", false },
	{ "RETRY_TOPIC", false }, { "TAGS", true }, { "TIMER_DELAY_LEVEL", false },
	{ "TIMER_DELAY_MS", false }, { "TIMER_DELAY_SEC", false }, { "TIMER_DELIVER_MS", false },
	{ "TIMER_DEL_UNIQKEY", false }, { "TIMER_DEQUEUE_MS", false },
	{ "TIMER_ENQUEUE_MS", false }, { "TIMER_OUT_MS", false }, { "TIMER_ROLL_TIMES", false },
	{ "TRACE_CONTEXT", true }, { "TRACE_ON", false }, { "TRANSACTION_BEGAN_MS", false },
	{ "TRANSACTION_CHECK_TIMES", false }, { "TRANSACTION_RESUMES", false },
	{ "TRANSFER_FLAG", false }, { "TRAN_MSG", false }, { "TRAN_PREPARED_QUEUE_OFFSET", false },
	{ "TTL", false }, { "UNIQ_KEY", false }, { "WAIT", false }, { "_SYS_MSG_PRIORITY_", true },
	{ "__BORNHOST", true }, { "__CRC32#", true }, { "__LITE_TOPIC", true },
	{ "__SHARDINGKEY", true },
};

static int compare_name(const void *name, const void *entry)
{
	return slice_compare(*(const struct mosaic_slice *)name,
			     slice_str(((const struct reserved_name *)entry)->name));
}

static const struct reserved_name *find_reserved(struct mosaic_slice name)
{
	return bsearch(&name, reserved_names, ARRAY_LEN(reserved_names), sizeof(reserved_names[0]),
		       compare_name);
}

bool props_is_reserved(struct mosaic_slice name)
{
	return name.ptr[0] <= '_' && find_reserved(name);
}

bool props_survives_copy(struct mosaic_slice name)
{
	const struct reserved_name *reserved = find_reserved(name);
	if (reserved)
		return reserved->survives_copy;
	return !slice_has_prefix(name, "TIMER_") && !slice_is(name, "__transactionId__") &&
	       !slice_is(name, "CHECK_IMMUNITY_TIME_IN_SECONDS");
}

bool props_has_separator(struct mosaic_slice text)
{
	return text.len > 0 && (memchr(text.ptr, 1, text.len) || memchr(text.ptr, 2, text.len));
}

bool props_is_user_name(struct mosaic_slice name)
{
	/* Access control relies on the last name, which gateways still show to consumers. */
	return name.len > 0 && !props_has_separator(name) && !props_is_reserved(name) &&
	       !slice_is(name, PROP_RETRY_TOPIC_CLAIMED_BY);
}
