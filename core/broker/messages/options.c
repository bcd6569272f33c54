#include "messages/limits.h"

#define AT(m) offsetof(struct message_limits, m)

static const struct mosaic_option options[] = {
	{ "maxMessage", VALUE_SIZE32, VALUE_LIVE, AT(max_message_bytes), "4MiB", "1B", "16320KiB",
	  NULL,
	  "Largest body of a message" },
	{ "checkWritePermission", MOSAIC_T_BOOL, VALUE_RELOAD, AT(checks_permission), "false", NULL,
	  NULL, NULL,
	  "Refuses a message when its topic or the broker may not be written; else that is left to "
	  "producers, who learn it from the route, as with Apache's broker" },
	{ "checkMessageType", MOSAIC_T_BOOL, VALUE_RELOAD, AT(checks_type), "false", NULL, NULL,
	  NULL,
	  "Refuses a message that is not of its topic's message.type, as Apache's proxy does" },
	{ "slaveRead", MOSAIC_T_BOOL, VALUE_RELOAD, AT(slave_read), "false", NULL, NULL, NULL,
	  "A consumer that lags by more than 40 % of the machine's memory is sent to a slave, so "
	  "that old messages are read there; both must say so (slaveReadEnable)" },
	{ "maxHeldBytes", MOSAIC_T_SIZE, VALUE_RELOAD, AT(max_held_bytes), "256MiB", "1MiB",
	  "16GiB", NULL,
	  "Memory for consumers that wait for messages, about 1 KiB for each queue that one waits "
	  "for; who comes then is told to come again, and gets messages some seconds late" },
	{ "maxHeldPulls", VALUE_INT32, VALUE_RELOAD, AT(max_held_pulls), "0", "0", "10000000", NULL,
	  "How many may wait, whatever memory they take; 0: no limit" },
	{ "maxParkedSends", VALUE_INT32, VALUE_RELOAD, AT(max_parked_sends), "10000", "1",
	  "10000000", NULL,
	  "Messages that may wait for room in the log" },
	{ "maxParkedBytes", MOSAIC_T_SIZE, VALUE_RELOAD, AT(max_parked_bytes), "64MiB", "1MiB",
	  "16GiB", NULL,
	  "Their bytes; also those of answers that wait" },
	{ "maxWaitingAcks", VALUE_INT32, VALUE_RELOAD, AT(max_waiting_acks), "100000", "1",
	  "10000000", NULL,
	  "Answers that may wait for the disk or for slaves; what comes then is refused as busy" },
};

const struct option_table message_option_table = OPTION_TABLE(options);
