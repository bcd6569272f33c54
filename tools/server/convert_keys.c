#include "server/convert_keys.h"
#include "base/compiler.h"
#include <inttypes.h>
#include <stdio.h>

#define TEXT(name, to)                                                                             \
	{                                                                                          \
		name, NULL, CONVERT_TEXT, to, NULL, 0, NULL                                        \
	}
#define FLAG(name, to)                                                                             \
	{                                                                                          \
		name, NULL, CONVERT_FLAG, to, NULL, 0, NULL                                        \
	}
#define NUMBER(name, to)                                                                           \
	{                                                                                          \
		name, NULL, CONVERT_NUMBER, to, "", 0, NULL                                        \
	}
#define UNIT(name, to, times, unit)                                                                \
	{                                                                                          \
		name, NULL, CONVERT_NUMBER, to, unit, times, NULL                                  \
	}
#define VALUE(name, value, to, json, advice)                                                       \
	{                                                                                          \
		name, value, CONVERT_LITERAL, to, json, 0, advice                                  \
	}
#define PLACE(name, path)                                                                          \
	{                                                                                          \
		name, NULL, CONVERT_PLACE, "store.dir", path, 0, NULL                              \
	}
#define NOTHING(name, advice)                                                                      \
	{                                                                                          \
		name, NULL, CONVERT_NOTHING, NULL, NULL, 0, advice                                 \
	}

#define NO_ELECTION "nobody elects a master: give each broker a role, and see mosaic promote"
#define NO_ACCESS "there is no access control yet: let only trusted machines reach the ports"
#define NO_THREADS "not needed: a broker has one thread for requests and no queues before it"
#define NO_REVIVE "not needed: pops and acks are kept in the log, and nothing scans them"

static const struct convert_key broker_keys[] = {
	TEXT("brokerClusterName", "cluster"),
	TEXT("brokerName", "name"),
	NUMBER("brokerId", "id"),
	VALUE("brokerRole", "ASYNC_MASTER", "role", "\"master\"", NULL),
	VALUE("brokerRole", "ASYNC_MASTER", "replication.plugin", "\"repl-async\"", NULL),
	VALUE("brokerRole", "SYNC_MASTER", "role", "\"master\"", NULL),
	VALUE("brokerRole", "SYNC_MASTER", "replication.plugin", "\"repl-sync\"",
	      "it waits for a slave, as RocketMQ 5 does only with inSyncReplicas above 1"),
	VALUE("brokerRole", "SLAVE", "role", "\"slave\"", NULL),
	VALUE("brokerRole", "SLAVE", "replication.plugin", "\"repl-async\"",
	      "if its master has repl-sync, give it the same \"replication\""),
	{ "namesrvAddr", NULL, CONVERT_LIST, "namesrv", NULL, 0, NULL },
	TEXT("brokerIP1", "address"),
	{ "bindAddress", NULL, CONVERT_HOST, "transport.listen", NULL, 0, NULL },
	{ "listenPort", NULL, CONVERT_PORT, "transport.listen", NULL, 0, NULL },
	UNIT("serverChannelMaxIdleTimeSeconds", "transport.idle", 0, "s"),
	TEXT("storePathRootDir", "store.dir"),
	TEXT("storePathCommitLog", "store.commitLog"),
	NOTHING("readOnlyCommitLogStorePaths",
		"add these folders to store.commitLog, where they get new files too"),
	PLACE("storePathConsumeQueue", "consumequeue"),
	PLACE("storePathIndex", "index"),
	PLACE("storeCheckpoint", "checkpoint"),
	PLACE("abortFile", "abort"),
	NUMBER("mappedFileSizeCommitLog", "store.segment"),
	NUMBER("mappedFileSizeConsumeQueue", "store.queueSegment"),
	VALUE("flushDiskType", "ASYNC_FLUSH", "flush.plugin", "\"flush-async\"", NULL),
	VALUE("flushDiskType", "SYNC_FLUSH", "flush.plugin", "\"flush-sync\"", NULL),
	UNIT("flushIntervalCommitLog", "flush.interval", 0, "ms"),
	UNIT("flushCommitLogLeastPages", "flush.minBytes", 4, "KiB"),
	UNIT("flushCommitLogThoroughInterval", "flush.thorough", 0, "ms"),
	UNIT("fileReservedTime", "retention.time", 0, "h"),
	TEXT("deleteWhen", "retention.at"),
	NUMBER("diskMaxUsedSpaceRatio", "retention.diskClean"),
	NUMBER("diskSpaceCleanForciblyRatio", "retention.diskForce"),
	VALUE("cleanFileForciblyEnable", "false", "retention.diskForce", "0", NULL),
	VALUE("cleanFileForciblyEnable", "true", NULL, NULL, NULL),
	NUMBER("diskSpaceWarningLevelRatio", "retention.diskStop"),
	UNIT("cleanResourceInterval", "retention.interval", 0, "ms"),
	UNIT("deleteCommitLogFilesInterval", "retention.pause", 0, "ms"),
	NUMBER("maxMessageSize", "maxMessage"),
	FLAG("slaveReadEnable", "slaveRead"),
	FLAG("autoCreateTopicEnable", "autoCreateTopic"),
	FLAG("autoCreateSubscriptionGroup", "autoCreateGroup"),
	FLAG("traceTopicEnable", "traceTopic"),
	FLAG("enableLmq", "lightQueues"),
	VALUE("enableMultiDispatch", "true", NULL, NULL, NULL),
	VALUE("enableMultiDispatch", "false", NULL, NULL, NULL),
	NUMBER("defaultTopicQueueNums", "topicQueues"),
	NUMBER("brokerPermission", "permission"),
	VALUE("rejectTransactionMessage", "true", "transactions.enabled", "false", NULL),
	VALUE("rejectTransactionMessage", "false", NULL, NULL, NULL),
	UNIT("transactionTimeOut", "transactions.firstCheck", 0, "ms"),
	UNIT("transactionCheckInterval", "transactions.checkInterval", 0, "ms"),
	NUMBER("transactionCheckMax", "transactions.maxChecks"),
	FLAG("messageIndexEnable", "index"),
	NUMBER("maxHashSlotNum", "indexSlots"),
	NUMBER("maxIndexNum", "indexEntries"),
	NUMBER("haListenPort", "haPort"),
	{ "inSyncReplicas", NULL, CONVERT_OTHERS, "replication.acks", "", 0, NULL },
	UNIT("slaveTimeout", "replication.timeout", 0, "ms"),
	NUMBER("haMaxGapNotInSync", "replication.lag"),
	NOTHING("enableAutoInSyncReplicas", "see withoutSlaves of repl-sync"),
	NOTHING("enableSlaveActingMaster", "not needed: a slave always stands in"),
	NOTHING("haMasterAddress", "not needed: NameServers tell a slave where its master is"),
	NOTHING("brokerIP2", "slaves copy from the address that clients dial"),
	NOTHING("enableDLegerCommitLog", NO_ELECTION),
	NOTHING("enableControllerMode", NO_ELECTION),
	NOTHING("aclEnable", NO_ACCESS),
	NOTHING("authenticationEnabled", NO_ACCESS),
	NOTHING("authorizationEnabled", NO_ACCESS),
	VALUE("enablePropertyFilter", "true", NULL, NULL, NULL),
	VALUE("enablePropertyFilter", "false", "filters", "[{\"plugin\":\"filter-tag\"}]", NULL),
	VALUE("popConsumerKVServiceEnable", "false", NULL, NULL, NULL),
	VALUE("popConsumerKVServiceEnable", "true", NULL, NULL,
	      "pops that RocksDB keeps are not read: run mqadmin exportPopRecord first"),
	NOTHING("enablePopBufferMerge", NO_REVIVE),
	NOTHING("reviveQueueNum", NO_REVIVE),
	NOTHING("enablePopBatchAck", "not needed: batches of acks are always taken"),
	NOTHING("popInflightMessageThreshold", "see pop.maxUnackedPerGroup"),
	NOTHING("maxPopPollingSize", "pops wait as pulls do: see maxHeldPulls"),
	VALUE("defaultMessageRequestMode", "PULL", NULL, NULL, NULL),
	VALUE("defaultMessageRequestMode", "POP", "pop.byDefault", "true", NULL),
	FLAG("timerWheelEnable", "timers.enabled"),
	UNIT("timerPrecisionMs", "timers.precision", 0, "ms"),
	UNIT("timerMaxDelaySec", "timers.maxDelay", 0, "s"),
	FLAG("recallMessageEnable", "timers.recall"),
	NOTHING("timerCongestNumEachSlot", "one limit for all slots: timers.maxPending"),
	NOTHING("timerRollWindowSlot", "not needed: timers move when their segment goes"),
	VALUE("storeType", "default", NULL, NULL, NULL),
	VALUE("storeType", "defaultRocksDB", NULL, NULL,
	      "queues that RocksDB keeps are not read: consume what is there first"),
	NOTHING("messageDelayLevel",
		"the levels are RocketMQ's own, from 1s to 2h, and cannot be changed"),
	NOTHING("transientStorePoolEnable",
		"not needed: see \"Which store\" in docs/deployment.md"),
	NOTHING("warmMapedFileEnable", "not needed: pages are prepared ahead of the writer"),
	NOTHING("*ThreadPoolNums", NO_THREADS),
	NOTHING("*QueueCapacity", NO_THREADS),
};

static const struct convert_key namesrv_keys[] = {
	{ "bindAddress", NULL, CONVERT_HOST, "listen", NULL, 0, NULL },
	{ "listenPort", NULL, CONVERT_PORT, "listen", NULL, 0, NULL },
	TEXT("kvConfigPath", "kvConfig"),
	UNIT("scanNotActiveBrokerInterval", "scanInterval", 0, "ms"),
	UNIT("serverChannelMaxIdleTimeSeconds", "transport.idle", 0, "s"),
	NOTHING("*ThreadPoolNums", NO_THREADS),
	NOTHING("*QueueCapacity", NO_THREADS),
};

const struct convert_role convert_broker = { "broker", "10911", broker_keys,
					     ARRAY_LEN(broker_keys) };
const struct convert_role convert_namesrv = { "namesrv", "9876", namesrv_keys,
					      ARRAY_LEN(namesrv_keys) };

/* ---- the table for people ---- */

static void print_meaning(const struct convert_role *role, const struct convert_key *key)
{
	if (key->to)
		printf("`%s.%s`", role->name, key->to);
	if (key->as == CONVERT_LITERAL && key->to)
		printf(": `%s`", key->with);
	else if (key->as == CONVERT_NUMBER && *key->with)
		printf(", 1 is `\"%" PRId64 "%s\"`", key->times ? key->times : 1, key->with);
	else if (key->as == CONVERT_OTHERS)
		printf(", less 1 for the master");
	else if (key->as == CONVERT_LIST)
		printf(", a list");
	else if (key->as == CONVERT_HOST)
		printf(", the host");
	else if (key->as == CONVERT_PORT)
		printf(", the port");
	else if (key->as == CONVERT_PLACE)
		printf(": always `%s` in that folder", key->with);
	if (key->advice)
		printf("%s%s", key->to ? "; " : "none: ", key->advice);
}

void convert_print_keys(const struct convert_role *role)
{
	printf("| `%s.conf` | Mosaic |\n|---|---|\n", role->name);
	for (uint32_t i = 0; i < role->n; i++) {
		const struct convert_key *key = &role->keys[i];
		if (!key->to && !key->advice)
			continue;
		printf("| `%s%s%s` | ", key->name, key->value ? "=" : "",
		       key->value ? key->value : "");
		print_meaning(role, key);
		printf(" |\n");
	}
}
