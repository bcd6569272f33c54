/* Requests of operators: 25 26 28 202 208 222 300 307 309 315 321 343. */
#include "base/mem.h"
#include "control_rig.h"
#include "offsets/offsets.h"
#include "settings/settings.h"
#include "slow_disk.h"
#include "topics/stats.h"

/* Topic T with two messages in queue 0, group G that has consumed one of them. */
static struct mosaic_conn *start(struct rig *r)
{
	rig_open(r, NULL);
	struct mosaic_conn *c = rig_dial(r);
	rig_set_topic(r, c, "T", "2", "");
	rig_send(r, c, "T", 0, "TAGS\1TagA\2", "one");
	rig_send(r, c, "T", 0, "", "two");
	rig_heartbeat(r, c, "id", "G", "T", "TagA", 1);
	rig_notices(r, c, "G");
	offsets_commit(r->broker->tables.offsets, slice_str("T"), slice_str("G"), 0, 1);
	return c;
}

static struct fake_frame set_config(struct rig *r, struct mosaic_conn *c, const char *lines)
{
	fake_conn_request(c, REQ_UPDATE_BROKER_CONFIG, slice_str(lines), NULL);
	return rig_wait(r, c);
}

static void config_shows_what_changes(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = start(&r);
	struct fake_frame f =
		set_config(&r, c,
			   "# comment\nautoCreateTopicEnable=false\n defaultTopicQueueNums = 5 "
			   "\nsomethingElse=1\nautoCreateSubscriptionGroup=FALSE\nbrokerId=7\n");
	assert_remark(&f, 0,
		      "these settings have no effect on this broker: somethingElse, brokerId");
	assert_false(r.broker->config.tables.auto_create_topic);
	assert_false(r.broker->config.tables.auto_create_group);
	assert_int_equal(r.broker->config.tables.default_queues, 5);
	assert_int_equal(r.broker->config.self.broker_id, 0);
	fake_conn_request(c, REQ_GET_BROKER_CONFIG, NO_BODY, NULL);
	f = rig_answer(&r, c);
	assert_int_equal(f.header.code, 0);
	assert_true(slice_has_prefix(header_str(&f.header, "version"), "{\"counter\":"));
	char *text = slice_dup(f.body);
	assert_non_null(strstr(text, "autoCreateTopicEnable=false\n"));
	assert_non_null(strstr(text, "defaultTopicQueueNums=5\n"));
	assert_non_null(strstr(text, "\nsomethingElse=1\n"));
	assert_null(strstr(text, "brokerId=7"));
	assert_non_null(strstr(text, "brokerName=broker-a\n"));
	assert_non_null(strstr(text, "brokerIP1=127.0.0.1\n"));
	assert_non_null(strstr(text, "listenPort=10911\n"));
	assert_non_null(strstr(text, "brokerRole=ASYNC_MASTER\n"));
	free(text);
	assert_int_equal(rig_send(&r, c, "NotThere", 0, "", "x").header.code, 17);
	rig_close(&r);
}

static void a_request_with_one_wrong_value_changes_nothing(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = start(&r);
	struct fake_frame f = set_config(&r, c, "defaultTopicQueueNums=5\nbrokerPermission=9\n");
	assert_remark(&f, 1,
		      "nothing was changed: \"9\" is not a valid value for brokerPermission");
	assert_int_equal(r.broker->config.tables.default_queues, 8);
	assert_int_equal(set_config(&r, c, "autoCreateTopicEnable=perhaps").header.code, 1);
	char line[4000];
	snprintf(line, sizeof(line), "mosaicTopics=%03000d", 0);
	f = set_config(&r, c, line);
	assert_remark(&f, 1, "nothing was changed: the value of 3000 bytes is too long or not "
			     "valid for mosaicTopics");
	rig_close(&r);
}

/* The document as it is on disk; the caller's. */
static char *saved_settings(struct rig *r)
{
	struct buf text = BUF_INIT;
	settings_document_row.save(r->broker->settings, &text);
	char *copy = mem_strdup(buf_cstr(&text));
	buf_free(&text);
	return copy;
}

static void count(void *n)
{
	++*(int *)n;
}

/* The settings of a broker with a replication plugin, which has this id. */
static struct settings *with_other_ids(struct rig *r, int64_t *id, int *n_reopened)
{
	struct broker_config *c = &r->broker->config;
	struct settings_config config = { .tables = &r->broker->tables,
					  .table_limits = &c->tables,
					  .message_limits = &c->messages,
					  .features = &c->features,
					  .registrar = &c->registrar,
					  .log_level = &c->log_level,
					  .broker_id = id,
					  .reopen = count,
					  .reopen_ctx = n_reopened };
	struct settings *s = settings_create(&config);
	settings_set_document(s, settings_document(r->broker->settings));
	return s;
}

static void another_id_is_taken_when_the_broker_opens_anew(void **state)
{
	struct rig r;
	struct mosaic_error err = ERR_INIT;
	struct settings_change change;
	struct mosaic_slice name = slice_str("brokerId");
	struct buf text = BUF_INIT;
	int64_t id = 0;
	int n_reopened = 0;
	(void)state;
	start(&r);
	struct settings *s = with_other_ids(&r, &id, &n_reopened);
	settings_begin(s, &change);
	assert_int_equal(settings_set(&change, name, slice_str("-1")), MOSAIC_E_INVAL);
	settings_take_id(s);
	assert_int_equal(n_reopened, 0);
	assert_int_equal(settings_set(&change, name, slice_str("7")), 0);
	settings_apply(s, &change);
	settings_end(&change);
	assert_int_equal(id, 0);
	settings_take_id(s);
	assert_int_equal(n_reopened, 1);
	settings_document_row.save(s, &text);
	settings_destroy(s);

	s = with_other_ids(&r, &id, &n_reopened);
	assert_int_equal(settings_document_row.load(s, buf_slice(&text), &err), 0);
	assert_int_equal(id, 7);
	settings_destroy(s);
	buf_free(&text);
	rig_close(&r);
}

static void what_was_set_survives_a_restart(void **state)
{
	struct rig r;
	struct mosaic_error err = ERR_INIT;
	(void)state;
	struct mosaic_conn *c = start(&r);
	assert_int_equal(set_config(&r, c, "defaultTopicQueueNums=5\nfileReservedTime=48\n"
					   "brokerPermission=4\nmosaicLogLevel=debug")
				 .header.code, 0);
	assert_int_equal(set_config(&r, c, "brokerPermission=6").header.code, 0);
	char *text = saved_settings(&r);
	assert_null(strstr(text, "brokerPermission")); /* as the configuration file has it */
	rig_close(&r);

	start(&r);
	r.broker->tables.log->retention.config.time_ms = 3600000; /* the file was changed since */
	assert_int_equal(settings_document_row.load(r.broker->settings, slice_str(text), &err), 0);
	assert_int_equal(r.broker->config.tables.default_queues, 5);
	assert_int_equal(r.broker->config.log_level, MOSAIC_LOG_DEBUG);
	assert_int_equal(r.broker->tables.log->retention.config.time_ms, 3600000);
	assert_true(fake_host_logged(&r.host, "setting_dropped name=fileReservedTime"));
	free(text);
	text = saved_settings(&r);
	assert_non_null(strstr(text, "defaultTopicQueueNums"));
	assert_null(strstr(text, "fileReservedTime"));
	free(text);
	rig_close(&r);
}

/* 30 minutes are neither "never" nor nothing that could be changed to it. */
static void less_than_an_hour_is_not_never(void **state)
{
	struct rig r;
	struct mosaic_error err = ERR_INIT;
	struct buf shown = BUF_INIT;
	(void)state;
	struct mosaic_conn *c = start(&r);
	r.log->retention.config.time_ms = 1800000;
	settings_print(r.broker->settings, &shown);
	assert_non_null(strstr(buf_cstr(&shown), "\nfileReservedTime=1\n"));
	buf_free(&shown);
	assert_int_equal(set_config(&r, c, "fileReservedTime=0").header.code, 0);
	char *text = saved_settings(&r);
	rig_close(&r);
	start(&r);
	r.log->retention.config.time_ms = 1800000;
	assert_int_equal(settings_document_row.load(r.broker->settings, slice_str(text), &err), 0);
	assert_int_equal(r.log->retention.config.time_ms, 0);
	free(text);
	rig_close(&r);
}

/* Some write a large number for "never". */
static void the_longest_times_survive_a_restart(void **state)
{
	struct rig r;
	struct mosaic_error err = ERR_INIT;
	struct buf shown = BUF_INIT;
	(void)state;
	struct mosaic_conn *c = start(&r);
	assert_int_equal(set_config(&r, c, "fileReservedTime=5200000").header.code, 1);
	assert_int_equal(set_config(&r, c, "fileReservedTime=3000000").header.code, 0);
	char *text = saved_settings(&r);
	rig_close(&r);
	start(&r);
	assert_int_equal(settings_document_row.load(r.broker->settings, slice_str(text), &err), 0);
	settings_print(r.broker->settings, &shown);
	assert_non_null(strstr(buf_cstr(&shown), "\nfileReservedTime=3000000\n"));
	buf_free(&shown);
	free(text);
	rig_close(&r);
}

static void no_message_may_be_longer_than_the_store_can_take(void **state)
{
	struct rig r;
	char text[64];
	(void)state;
	rig_open(&r, &(struct rig_options){ .segment = 8 << 20 });
	struct mosaic_conn *c = rig_dial(&r);
	unsigned most = (unsigned)log_segment_bytes(r.log);
	snprintf(text, sizeof(text), "maxMessageSize=%u", most);
	assert_int_equal(set_config(&r, c, text).header.code, 0);
	snprintf(text, sizeof(text), "maxMessageSize=%u", most + 1);
	assert_int_equal(set_config(&r, c, text).header.code, 1);
	assert_int_equal(r.broker->config.messages.max_message_bytes, most);
	r.broker->config.messages.max_message_bytes = most + 2; /* by the file: others can be set */
	assert_int_equal(set_config(&r, c, "defaultTopicQueueNums=5").header.code, 0);
	rig_close(&r);
}

static void values_are_compared_by_what_they_mean(void **state)
{
	static const struct {
		const char *name, *a, *b;
		bool same;
	} cases[] = {
		{ "autoCreateTopicEnable", "FALSE", "false", true },
		{ "autoCreateTopicEnable", "true", "false", false },
		{ "deleteWhen", "4", "04", true },
		{ "deleteWhen", "4;5", "04", false },
		{ "fileReservedTime", "048", "48", true },
		{ "fileReservedTime", "48", "72", false },
		{ "fileReservedTime", "x", "x", false },
		{ "mosaicLogLevel", "WARN", "warn", true },
		{ "listenPort", "10911", "10912", false },
		{ "ofAnotherBroker", "True", "true", true },
		{ "ofAnotherBroker", "07", "7", true },
		{ "ofAnotherBroker", "a", "b", false },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		if (settings_mean_same(slice_str(cases[i].name), slice_str(cases[i].a),
				       cases[i].b) != cases[i].same)
			fail_msg("%s: %s and %s", cases[i].name, cases[i].a, cases[i].b);
}

static void the_port_of_a_neighbour_is_remembered(void **state)
{
	struct rig r;
	struct mosaic_error err = ERR_INIT;
	(void)state;
	start(&r);
	assert_int_equal(settings_neighbour(r.broker->settings), 0);
	settings_note_neighbour(r.broker->settings, 10911);
	char *text = saved_settings(&r);
	rig_close(&r);
	start(&r);
	assert_int_equal(settings_document_row.load(r.broker->settings, slice_str(text), &err), 0);
	assert_int_equal(settings_neighbour(r.broker->settings), 10911);
	free(text);
	rig_close(&r);
}

static void retention_has_rocketmqs_properties(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = start(&r);
	struct retention_config *config = &r.log->retention.config;
	fake_conn_request(c, REQ_UPDATE_BROKER_CONFIG,
			  slice_str("fileReservedTime=48\ndeleteWhen=03;14\n"
				    "diskMaxUsedSpaceRatio=60\ndiskSpaceWarningLevelRatio=80\n"
				    "deleteCommitLogFilesInterval=50\n"),
			  NULL);
	assert_int_equal(rig_wait(&r, c).header.code, 0);
	assert_int_equal(config->time_ms, UINT64_C(48) * 3600000);
	assert_int_equal(config->hours, 1u << 3 | 1u << 14);
	assert_int_equal(config->clean_percent, 60);
	assert_int_equal(config->stop_percent, 80);
	assert_int_equal(config->pause_ns, 50 * MS_NS);
	assert_int_equal(set_config(&r, c, "deleteWhen=24").header.code, 1);
	fake_conn_request(c, REQ_GET_BROKER_CONFIG, NO_BODY, NULL);
	struct fake_frame f = rig_answer(&r, c);
	char *text = slice_dup(f.body);
	assert_non_null(strstr(text, "fileReservedTime=48\n"));
	assert_non_null(strstr(text, "deleteWhen=03;14\n"));
	free(text);
	assert_int_equal(set_config(&r, c, "fileReservedTime=0").header.code, 0);
	assert_int_equal(config->time_ms, 0); /* nothing goes for its age */
	fake_conn_request(c, REQ_DELETE_EXPIRED_COMMITLOG, NO_BODY, NULL);
	assert_int_equal(rig_answer(&r, c).header.code, 0);
	assert_true(r.log->retention.manual > 0);
	rig_close(&r);
}

static void a_full_disk_is_refused_in_apaches_words(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = start(&r);
	r.log->retention.is_full = true;
	r.log->retention.used_percent = 91;
	struct fake_frame f = rig_send(&r, c, "TBW102", 0, "", "x");
	assert_remark(&f, 14, "service not available now. It may be caused by one of the following "
		      "reasons: the broker's disk is full [CL:  0.91 CQ:  0.91 INDEX:  0.91], "
		      "messages are put to the slave, message store has been shut down, etc.");
	r.log->retention.is_full = false;
	rig_close(&r);
}

static void config_refuses_the_black_list_and_bad_values(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = start(&r);
	fake_conn_request(c, REQ_UPDATE_BROKER_CONFIG,
			  slice_str("defaultTopicQueueNums=3\nrocketmqHome=x\n"), NULL);
	struct fake_frame f = rig_answer(&r, c);
	assert_remark(&f, 16, "Can not update config in black list.");
	assert_int_equal(r.broker->config.tables.default_queues, 8);
	fake_conn_request(c, REQ_UPDATE_BROKER_CONFIG, slice_str("defaultTopicQueueNums=many"),
			NULL);
	assert_int_equal(rig_answer(&r, c).header.code, 1);
	fake_conn_request(c, REQ_UPDATE_BROKER_CONFIG, slice_str("mosaicLogLevel=loud"), NULL);
	assert_int_equal(rig_answer(&r, c).header.code, 1);
	rig_close(&r);
}

static void runtime_info_has_what_tools_read(void **state)
{
	static const char *const keys[] = {
		"brokerVersionDesc", "putTps", "getTransferredTps", "getTransferedTps",
		"sendThreadPoolQueueSize", "pullThreadPoolQueueSize", "ackThreadPoolQueueSize",
		"sendThreadPoolQueueHeadWaitTimeMills", "msgPutTotalTodayNow", "bootTimestamp",
		"msgPutTotalTodayMorning", "msgPutTotalYesterdayMorning", "msgGetTotalTodayNow",
		"pageCacheLockTimeMills", "earliestMessageTimeStamp", "timerReadBehind",
		"timerOffsetBehind", "timerCongestNum", "timerEnqueueTps", "timerDequeueTps",
		"brokerActive", "commitLogMaxOffset", "commitLogMinOffset", "runtime",
		/* and what Apache's exporter for Prometheus cannot do without */
		"brokerVersion", "commitLogDirCapacity", "commitLogDiskRatio",
		"consumeQueueDiskRatio", "dispatchBehindBytes", "dispatchMaxBuffer", "getFoundTps",
		"getMessageEntireTimeMax", "getMissTps", "getTotalTps",
		"msgGetTotalTodayMorning", "msgGetTotalYesterdayMorning", "putLatency99",
		"putLatency999", "putMessageDistributeTime", "putMessageAverageSize",
		"putMessageEntireTimeMax", "putMessageSizeTotal", "putMessageTimesTotal",
		"pullThreadPoolQueueCapacity", "pullThreadPoolQueueHeadWaitTimeMills",
		"queryThreadPoolQueueCapacity", "queryThreadPoolQueueHeadWaitTimeMills",
		"queryThreadPoolQueueSize", "remainHowManyDataToFlush",
		"remainTransientStoreBufferNumbs", "sendThreadPoolQueueCapacity",
		"startAcceptSendRequestTimeStamp",
	};
	struct rig r;
	struct fake_frame f;
	(void)state;
	struct mosaic_conn *c = start(&r);
	fake_host_advance_ms(&r.host, 20000);
	for (int i = 0; i < 10; i++)
		rig_send(&r, c, "T", 0, "", "x");
	fake_host_advance_ms(&r.host, 1000);
	fake_conn_request(c, REQ_GET_BROKER_RUNTIME_INFO, NO_BODY, NULL);
	f = rig_wait(&r, c);
	json_t *body = rig_json(&f), *table = json_object_get(body, "table");
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		if (!json_is_string(json_object_get(table, keys[i])))
			fail_msg("there is no %s", keys[i]);
	assert_true(slice_has_prefix(json_get_str(table, "putTps"), "1.0000 "));
	assert_true(slice_is(json_get_str(table, "msgPutTotalTodayNow"), "12"));
	assert_true(slice_is(json_get_str(table, "brokerVersionDesc"), "V5_3_3"));
	json_decref(body);
	rig_close(&r);
}

/* A value of GET_BROKER_RUNTIME_INFO; the caller's. */
static char *runtime_value(struct rig *r, struct mosaic_conn *c, const char *key)
{
	fake_conn_request(c, REQ_GET_BROKER_RUNTIME_INFO, NO_BODY, NULL);
	struct fake_frame f = rig_wait(r, c);
	json_t *body = rig_json(&f);
	char *value = slice_dup(json_get_str(json_object_get(body, "table"), key));
	json_decref(body);
	return value;
}

static void assert_runtime(struct rig *r, struct mosaic_conn *c, const char *key, const char *want)
{
	char *value = runtime_value(r, c, key);
	if (strcmp(value, want) != 0)
		fail_msg("%s is \"%s\"", key, value);
	free(value);
}

static void disk_is_shown_as_the_exporter_reads_it(void **state)
{
	struct rig r;
	char total[16], total_unit[8], free_size[16], free_unit[8];
	(void)state;
	struct mosaic_conn *c = start(&r);
	char *text = runtime_value(&r, c, "commitLogDirCapacity");
	assert_int_equal(sscanf(text, "Total : %15s %7[^,], Free : %15s %7[^.].", total, total_unit,
				free_size, free_unit), 4);
	assert_string_equal(total, "1.0");
	assert_string_equal(total_unit, "GiB");
	assert_true(atof(free_size) > 0);
	free(text);
	rig_close(&r);
}

static void waiting_for_the_disk_is_measured(void **state)
{
	struct rig r;
	(void)state;
	rig_open(&r, &(struct rig_options){ .gates = true });
	struct mosaic_conn *c = rig_dial(&r);
	rig_post(c, "TBW102", 0, "", "slow");
	fake_host_advance_ms(&r.host, 120);
	rig_post(c, "TBW102", 0, "", "less slow");
	fake_host_advance_ms(&r.host, 30);
	rig_durable(&r, r.appended);
	rig_answer(&r, c);
	rig_answer(&r, c);
	assert_runtime(&r, c, "putMessageDistributeTime",
		       "[<=0ms]:0 [0~10ms]:0 [10~50ms]:1 [50~100ms]:0 [100~200ms]:1 [200~500ms]:0 "
		       "[500ms~1s]:0 [1~2s]:0 [2~3s]:0 [3~4s]:0 [4~5s]:0 [5~10s]:0 [10s~]:0 ");
	assert_runtime(&r, c, "putMessageEntireTimeMax", "150");
	assert_runtime(&r, c, "putLatency99", "198.00");
	fake_host_advance_ms(&r.host, 62000);
	assert_runtime(&r, c, "putLatency99", "0.00"); /* of the last minute */
	rig_close(&r);
}

static void a_day_begins_at_midnight(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = start(&r); /* two messages */
	for (int hour = 0; hour < 24; hour++)
		fake_host_advance_ms(&r.host, 3600000);
	c = rig_dial(&r); /* the first one was silent for too long */
	assert_runtime(&r, c, "msgPutTotalTodayMorning", "2");
	assert_runtime(&r, c, "msgPutTotalYesterdayMorning", "0");
	rig_send(&r, c, "T", 0, "", "three");
	for (int hour = 0; hour < 24; hour++)
		fake_host_advance_ms(&r.host, 3600000);
	c = rig_dial(&r);
	assert_runtime(&r, c, "msgPutTotalTodayMorning", "3");
	assert_runtime(&r, c, "msgPutTotalYesterdayMorning", "2");
	rig_close(&r);
}

static void assert_read_only(struct rig *r, struct mosaic_conn *c, const char *why)
{
	fake_conn_request(c, REQ_GET_BROKER_RUNTIME_INFO, NO_BODY, NULL);
	struct fake_frame f = rig_wait(r, c);
	json_t *body = rig_json(&f);
	struct mosaic_slice said =
		json_get_str(json_object_get(body, "table"), "mosaicReadOnly");
	assert_non_null(said.ptr);
	if (!slice_is(said, why))
		fail_msg("it says \"%.*s\"", SLICE_ARG(said));
	json_decref(body);
}

static void runtime_info_says_why_sends_are_refused(void **state)
{
	struct rig r;
	struct mosaic_error err = ERR_INIT;
	(void)state;
	struct mosaic_conn *c = start(&r);
	assert_read_only(&r, c, "");
	r.log->bytes.is_out_of_space = true;
	assert_read_only(&r, c, "the last write failed because the disk is full");
	rig_send(&r, c, "T", 0, "", "x");
	assert_read_only(&r, c, "");
	r.log->retention.is_full = true;
	assert_read_only(&r, c, "disk usage is above the limit 'retention.diskStop'");
	r.log->retention.is_full = false;
	err_set(&err, MOSAIC_E_IO, "fsync of the log failed: EIO");
	log_fail(r.log, &err);
	assert_read_only(&r, c, "fsync of the log failed: EIO");
	rig_close(&r);
}

static void topic_stats_have_offsets_and_times_of_every_queue(void **state)
{
	struct rig r;
	char expected[512];
	(void)state;
	struct mosaic_conn *c = start(&r);
	fake_conn_request(c, REQ_GET_TOPIC_STATS_INFO, NO_BODY, "topic", "T", NULL);
	struct fake_frame f = rig_wait(&r, c);
	char *text = slice_dup(f.body);
	snprintf(expected, sizeof(expected),
		 "{\"offsetTable\":{{\"brokerName\":\"broker-a\",\"queueId\":0,\"topic\":\"T\"}:"
		 "{\"lastUpdateTimestamp\":%lld,\"maxOffset\":2,\"minOffset\":0},"
		 "{\"brokerName\":\"broker-a\",\"queueId\":1,\"topic\":\"T\"}:"
		 "{\"lastUpdateTimestamp\":0,\"maxOffset\":0,\"minOffset\":0}},\"topicPutTps\":",
		 (long long)r.log->bytes.last_store_ms);
	assert_true(slice_has_prefix(slice_str(text), expected));
	free(text);
	fake_conn_request(c, REQ_GET_TOPIC_STATS_INFO, NO_BODY, "topic", "Nope", NULL);
	f = rig_wait(&r, c);
	assert_remark(&f, 17, "topic[Nope] not exist");
	rig_close(&r);
}

static void consume_stats_show_the_lag(void **state)
{
	struct rig r;
	char expected[512];
	(void)state;
	struct mosaic_conn *c = start(&r);
	fake_conn_request(c, REQ_GET_CONSUME_STATS, NO_BODY, "consumerGroup", "G", NULL);
	struct fake_frame f = rig_wait(&r, c);
	char *text = slice_dup(f.body);
	snprintf(expected, sizeof(expected),
		 "\"offsetTable\":{{\"brokerName\":\"broker-a\",\"queueId\":0,\"topic\":\"T\"}:"
		 "{\"brokerOffset\":2,\"consumerOffset\":1,\"lastTimestamp\":%lld,"
		 "\"pullOffset\":1},"
		 "{\"brokerName\":\"broker-a\",\"queueId\":1,\"topic\":\"T\"}:"
		 "{\"brokerOffset\":0,\"consumerOffset\":0,\"lastTimestamp\":0,\"pullOffset\":0}}}",
		 (long long)r.log->bytes.last_store_ms);
	if (!strstr(text, expected))
		fail_msg("%s", text);
	free(text);
	fake_conn_request(c, REQ_GET_CONSUME_STATS, NO_BODY, "consumerGroup", "G", "topicList",
			  "Nope;T;", NULL);
	f = rig_wait(&r, c);
	json_t *body = rig_json(&f);
	assert_int_equal(json_object_size(json_object_get(body, "offsetTable")), 2);
	json_decref(body);
	fake_conn_request(c, REQ_GET_CONSUME_STATS, NO_BODY, "consumerGroup", "Other", NULL);
	f = rig_wait(&r, c);
	assert_body(&f, "{\"consumeTps\":0.0000,\"offsetTable\":{}}");
	rig_close(&r);
}

static void who_consumes_what(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = start(&r);
	offsets_commit(r.broker->tables.offsets, slice_str("T"), slice_str("Old"), 0, 1);
	fake_conn_request(c, REQ_QUERY_TOPIC_CONSUME_BY_WHO, NO_BODY, "topic", "T", NULL);
	struct fake_frame f = rig_answer(&r, c);
	assert_body(&f, "{\"groupList\":[\"G\",\"Old\"]}");
	fake_conn_request(c, REQ_QUERY_TOPICS_BY_CONSUMER, NO_BODY, "group", "Old", NULL);
	f = rig_answer(&r, c);
	assert_body(&f, "{\"brokerAddr\":\"127.0.0.1:10911\",\"topicList\":[\"T\"]}");
	rig_close(&r);
}

static int64_t stats_sum(struct rig *r, struct mosaic_conn *c, const char *name, const char *key)
{
	fake_conn_request(c, REQ_VIEW_BROKER_STATS_DATA, NO_BODY, "statsName", name, "statsKey",
			  key, NULL);
	struct fake_frame f = rig_answer(r, c);
	if (f.header.code != 0)
		return -f.header.code;
	json_t *body = rig_json(&f);
	int64_t sum = json_get_i64(json_object_get(body, "statsMinute"), "sum", -99);
	json_decref(body);
	return sum;
}

static void counters_of_the_whole_broker(void **state)
{
	struct rig r;
	char offset[24];
	(void)state;
	struct mosaic_conn *c = start(&r);
	rig_pull(&r, c, "T", 0, 0, "*");
	assert_int_equal(stats_sum(&r, c, "BROKER_PUT_NUMS", "DefaultCluster"), 2);
	assert_int_equal(stats_sum(&r, c, "BROKER_GET_NUMS", "DefaultCluster"), 2);
	assert_int_equal(stats_sum(&r, c, "BROKER_PUT_NUMS", "OtherCluster"), -1);
	assert_int_equal(stats_sum(&r, c, "SNDBCK_PUT_NUMS", "T@G"), -1);
	snprintf(offset, sizeof(offset), "%llu", (unsigned long long)r.log->bytes.begin);
	fake_conn_request(c, REQ_CONSUMER_SEND_MSG_BACK, NO_BODY, "group", "G", "offset", offset,
			  "delayLevel", "0", "originTopic", "T", NULL);
	assert_int_equal(rig_wait(&r, c).header.code, 0);
	assert_int_equal(stats_sum(&r, c, "SNDBCK_PUT_NUMS", "T@G"), 1);
	assert_runtime(&r, c, "scheduleMessageOffset_3", "0,1");
	rig_close(&r);
}

static void counters_of_a_topic_and_units_of_a_queue(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = start(&r);
	fake_conn_request(c, REQ_VIEW_BROKER_STATS_DATA, NO_BODY, "statsName", "TOPIC_PUT_NUMS",
			  "statsKey", "T", NULL);
	struct fake_frame f = rig_answer(&r, c);
	json_t *body = rig_json(&f);
	assert_int_equal(json_get_i64(json_object_get(body, "statsMinute"), "sum", -1), 2);
	json_decref(body);
	fake_conn_request(c, REQ_VIEW_BROKER_STATS_DATA, NO_BODY, "statsName", "TOPIC_PUT_NUMS",
			  "statsKey", "Nope", NULL);
	f = rig_answer(&r, c);
	assert_remark(&f, 1, "The stats <TOPIC_PUT_NUMS> <Nope> not exist");
	fake_conn_request(c, REQ_QUERY_CONSUME_QUEUE, NO_BODY, "topic", "T", "queueId", "0",
			"index",
			  "0", "count", "5", "consumerGroup", "G", NULL);
	f = rig_wait(&r, c);
	body = rig_json(&f);
	json_t *units = json_object_get(body, "queueData");
	assert_int_equal(json_array_size(units), 2);
	assert_true(json_is_true(json_object_get(json_array_get(units, 0), "eval")));
	assert_true(json_is_false(json_object_get(json_array_get(units, 1), "eval")));
	assert_int_equal(json_get_i64(json_array_get(units, 0), "tagsCode", 0), 2598919);
	json_decref(body);
	rig_close(&r);
}

static void offsets_are_reset_by_time_and_by_number(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = start(&r);
	fake_conn_request(c, REQ_INVOKE_BROKER_TO_RESET_OFFSET, NO_BODY, "topic", "T", "group", "G",
			  "queueId", "-1", "offset", "-1", "timestamp", "-1", "isForce", "true",
			NULL);
	struct fake_frame f = rig_wait(&r, c);
	assert_body(&f,
			"{\"offsetTable\":{{\"brokerName\":\"broker-a\",\"queueId\":0,"
			"\"topic\":\"T\"}:2,"
			"{\"brokerName\":\"broker-a\",\"queueId\":1,\"topic\":\"T\"}:0}}");
	assert_int_equal(
		offsets_take_reset(r.broker->tables.offsets, slice_str("T"), slice_str("G"), 0), 2);
	fake_conn_request(c, REQ_INVOKE_BROKER_TO_RESET_OFFSET, NO_BODY, "topic", "T", "group", "G",
			  "queueId", "-1", "timestamp", "0", NULL);
	f = rig_wait(&r, c);
	assert_int_equal(f.header.code, 0);
	assert_int_equal(
		offsets_take_reset(r.broker->tables.offsets, slice_str("T"), slice_str("G"), 0), 0);
	fake_conn_request(c, REQ_INVOKE_BROKER_TO_RESET_OFFSET, NO_BODY, "topic", "T", "group", "G",
			  "queueId", "0", "offset", "1", "timestamp", "-1", NULL);
	assert_int_equal(rig_wait(&r, c).header.code, 0);
	assert_int_equal(offsets_get(r.broker->tables.offsets, slice_str("T"), slice_str("G"), 0),
			 1);
	fake_conn_request(c, REQ_INVOKE_BROKER_TO_RESET_OFFSET, NO_BODY, "topic", "T", "group", "G",
			  "queueId", "0", "offset", "99", "timestamp", "-1", NULL);
	f = rig_wait(&r, c);
	assert_remark(&f, 1, "Target offset 99 not in consume queue range [0-2]");
	fake_conn_request(c, REQ_INVOKE_BROKER_TO_RESET_OFFSET, NO_BODY, "topic", "T", "group",
			"No",
			  "timestamp", "-1", NULL);
	f = rig_wait(&r, c);
	assert_remark(&f, 26, "Group No does not exist");
	rig_close(&r);
}

static int32_t ask_running_info(struct mosaic_conn *c, const char *client)
{
	return fake_conn_request(c, REQ_GET_CONSUMER_RUNNING_INFO, NO_BODY, "consumerGroup", "G",
				 "clientId", client, "jstackEnable", "false", NULL);
}

static void running_info_is_asked_of_the_consumer(void **state)
{
	struct rig r;
	struct fake_frame f;
	(void)state;
	struct mosaic_conn *consumer = start(&r), *tool = rig_dial(&r);
	ask_running_info(tool, "id");
	rig_no_answer(&r, tool);
	assert_true(fake_conn_next(consumer, &f));
	assert_int_equal(f.header.code, REQ_GET_CONSUMER_RUNNING_INFO);
	assert_true(slice_is(header_str(&f.header, "clientId"), "id"));
	assert_true(slice_is(header_str(&f.header, "jstackEnable"), "false"));
	fake_conn_respond(consumer, f.header.opaque, 0, slice_str("{\"a\":1}"), NULL);
	f = rig_answer(&r, tool);
	assert_body(&f, "{\"a\":1}");
	ask_running_info(tool, "other");
	f = rig_answer(&r, tool);
	assert_remark(&f, 1, "The Consumer <G> <other> not online");
	ask_running_info(tool, "id");
	fake_host_advance_ms(&r.host, 10001);
	f = rig_answer(&r, tool);
	assert_remark(&f, 207, "consumer <G> <id> Timeout");
	ask_running_info(tool, "id");
	fake_conn_close(consumer);
	assert_int_equal(rig_answer(&r, tool).header.code, 1);
	rig_close(&r);
}

static int32_t ask_directly(struct mosaic_conn *c, const char *client, const char *id)
{
	return fake_conn_request(c, REQ_CONSUME_MESSAGE_DIRECTLY, NO_BODY, "consumerGroup", "G",
				 "clientId", client, "topic", "T", "msgId", id, NULL);
}

static void message_is_given_to_a_consumer_directly(void **state)
{
	struct rig r;
	struct fake_frame f;
	char id[MESSAGE_ID_MAX + 1] = "", out[256];
	(void)state;
	struct mosaic_conn *consumer = start(&r), *tool = rig_dial(&r);
	uint64_t at = r.log->bytes.end;
	rig_send(&r, tool, "T", 0, "", "direct");
	message_offset_id((uint8_t *)id, &r.broker->config.self.store_host, (int64_t)at);
	ask_directly(tool, "id", id);
	rig_no_answer(&r, tool);
	assert_true(fake_conn_next(consumer, &f));
	assert_int_equal(f.header.code, REQ_CONSUME_MESSAGE_DIRECTLY);
	assert_true(slice_is(header_str(&f.header, "brokerName"), "broker-a"));
	assert_true(slice_is(header_str(&f.header, "msgId"), id));
	assert_string_equal(rig_bodies(&f, out, sizeof(out)), "direct");
	fake_conn_respond(consumer, f.header.opaque, 0, slice_str("{\"a\":1}"), NULL);
	f = rig_answer(&r, tool);
	assert_body(&f, "{\"a\":1}");
	ask_directly(tool, "other", id);
	f = rig_answer(&r, tool);
	assert_remark(&f, 1, "The Consumer <G> <other> not online");
	ask_directly(tool, "id", "7F000001000000010000000000000003");
	f = rig_answer(&r, tool);
	assert_remark(&f, 1, "there is no message with the id 7F000001000000010000000000000003");
	ask_directly(tool, "id", "none");
	f = rig_answer(&r, tool);
	assert_remark(&f, 1, "there is no message with the id none");
	rig_close(&r);
}

static int32_t read_nothing(struct mosaic_stream *stream, uint64_t offset, uint32_t len,
			    struct mosaic_read *read)
{
	(void)stream, (void)offset, (void)len, (void)read;
	return MOSAIC_E_IO;
}

static void a_broken_disk_is_not_taken_for_nothing_there(void **state)
{
	struct rig r;
	char id[MESSAGE_ID_MAX + 1] = "";
	(void)state;
	start(&r);
	struct mosaic_conn *tool = rig_dial(&r);
	message_offset_id((uint8_t *)id, &r.broker->config.self.store_host, 0);
	break_disk(&r, MOSAIC_E_IO, 0, r.log->bytes.end);
	ask_directly(tool, "id", id);
	struct fake_frame f = rig_wait(&r, tool);
	assert_int_equal(f.header.code, RES_SYSTEM_ERROR);
	assert_non_null(memmem(f.header.remark.ptr, f.header.remark.len, "cannot be read", 14));
	fake_conn_request(tool, REQ_QUERY_CONSUME_QUEUE, NO_BODY, "topic", "T", "queueId", "0",
			  "index", "99", "count", "5", "consumerGroup", "G", NULL);
	assert_int_equal(rig_wait(&r, tool).header.code, RES_SUCCESS); /* it ends before */
	slow_disk.ops.read = read_nothing;
	fake_conn_request(tool, REQ_QUERY_CONSUME_QUEUE, NO_BODY, "topic", "T", "queueId", "0",
			  "index", "0", "count", "5", "consumerGroup", "G", NULL);
	f = rig_wait(&r, tool);
	assert_remark(&f, RES_SYSTEM_ERROR,
		      "the queue cannot be read: an input or output operation failed");
	rig_close(&r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(config_shows_what_changes),
		cmocka_unit_test(a_request_with_one_wrong_value_changes_nothing),
		cmocka_unit_test(what_was_set_survives_a_restart),
		cmocka_unit_test(another_id_is_taken_when_the_broker_opens_anew),
		cmocka_unit_test(config_refuses_the_black_list_and_bad_values),
		cmocka_unit_test(less_than_an_hour_is_not_never),
		cmocka_unit_test(the_longest_times_survive_a_restart),
		cmocka_unit_test(no_message_may_be_longer_than_the_store_can_take),
		cmocka_unit_test(values_are_compared_by_what_they_mean),
		cmocka_unit_test(the_port_of_a_neighbour_is_remembered),
		cmocka_unit_test(retention_has_rocketmqs_properties),
		cmocka_unit_test(a_full_disk_is_refused_in_apaches_words),
		cmocka_unit_test(runtime_info_has_what_tools_read),
		cmocka_unit_test(runtime_info_says_why_sends_are_refused),
		cmocka_unit_test(topic_stats_have_offsets_and_times_of_every_queue),
		cmocka_unit_test(consume_stats_show_the_lag),
		cmocka_unit_test(who_consumes_what),
		cmocka_unit_test(counters_of_a_topic_and_units_of_a_queue),
		cmocka_unit_test(counters_of_the_whole_broker),
		cmocka_unit_test(disk_is_shown_as_the_exporter_reads_it),
		cmocka_unit_test(waiting_for_the_disk_is_measured),
		cmocka_unit_test(a_day_begins_at_midnight),
		cmocka_unit_test(offsets_are_reset_by_time_and_by_number),
		cmocka_unit_test(running_info_is_asked_of_the_consumer),
		cmocka_unit_test(message_is_given_to_a_consumer_directly),
		cmocka_unit_test(a_broken_disk_is_not_taken_for_nothing_there),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
