/* The hook chain in front of a broker with a virtual clock, with hook-quota and hook-audit. */
#include "hook_scene.h"

#include "codec/codec.h"
#include "support/cases.h"
#include "wire/json.h"
#include <mosaic/producer.h>
#include <sys/stat.h>
#include <unistd.h>

extern const struct mosaic_plugin mosaic_plugin_hook_audit, mosaic_plugin_hook_quota;

/* ---- the chain ---- */

static void hooks_run_in_order_and_the_first_refusal_wins(void **state)
{
	struct scene *s = scene_open(NULL);
	(void)state;
	add_spy(s, 0);
	add_spy(s, 1);
	scene_connect(s);
	assert_int_equal(send_to(s, "T", "good"), RES_SUCCESS);
	expect_calls(s, "A.before(T PG) A.message(0 t good) B.before(T PG) B.message(0 t good) "
			"B.after(T handled 0) A.after(T handled 0) ");
	struct fake_frame f = rig_send(&s->rig, s->conn, "T", 0, "TAGS\1t\2DELAY\0013\2", "bad");
	assert_int_equal(f.header.code, RES_MESSAGE_ILLEGAL);
	assert_true(slice_is(f.header.remark, "spy: bad body"));
	expect_calls(s, "A.before(T PG) A.message(0 t bad) B.after(T refused 13 alone) "
			"A.after(T refused 13) ");
	assert_int_equal(stored(s), 1);
	fake_conn_request(s->conn, REQ_GET_BROKER_CONFIG, NO_BODY, NULL);
	expect_calls(s, "");
	scene_close(s);
}

static void a_refusal_never_looks_like_success(void **state)
{
	static const int32_t codes[] = { -4, 10, 11, 12, 19, 20, 21, 65536 };
	struct scene *s = scene_with_spy(NULL);
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(codes); i++) {
		s->spies[0].verdict = codes[i];
		assert_int_equal(send_to(s, "T", "x"), RES_SYSTEM_ERROR);
	}
	assert_true(fake_host_logged(&s->rig.host, "hook_invalid_code hook=spy code=12"));
	assert_int_equal(stored(s), 0);
	scene_close(s);
}

static void every_message_of_a_batch_is_checked(void **state)
{
	struct scene *s = scene_with_spy(NULL);
	struct buf batch = BUF_INIT;
	(void)state;
	add_to_batch(&batch, "one", "TAGS\1a");
	add_to_batch(&batch, "two", "TAGS\1b\2");
	assert_int_equal(send_raw(s, buf_slice(&batch), 0, "true").header.code, RES_SUCCESS);
	expect_calls(s,
		     "A.before(T PG) A.message(0 a one) A.message(1 b two) A.after(T handled 0) ");
	add_to_batch(&batch, "bad", "");
	assert_int_equal(send_raw(s, buf_slice(&batch), 0, "TRUE").header.code,
			 RES_MESSAGE_ILLEGAL);
	assert_int_equal(stored(s), 2);
	buf_free(&batch);
	scene_close(s);
}

static void compressed_bodies_are_decompressed_within_the_limit(void **state)
{
	static const uint32_t types[] = { MOSAIC_COMPRESSION_ZLIB, MOSAIC_COMPRESSION_LZ4,
					  MOSAIC_COMPRESSION_ZSTD };
	struct scene *s = scene_with_spy(NULL);
	char plain[5001];
	(void)state;
	memset(plain, 'z', sizeof(plain));
	s->rig.broker->config.messages.max_message_bytes = sizeof(plain) - 1;
	for (size_t i = 0; i < 2 * ARRAY_LEN(types); i++) {
		bool fits = i % 2 == 0;
		uint8_t *packed;
		size_t len;
		int32_t flag;
		assert_int_equal(codec_compress(types[i / 2], 0, slice(plain, sizeof(plain) - fits),
						&packed, &len, &flag), 0);
		send_raw(s, slice(packed, len), flag, "false");
		free(packed);
		expect_calls(s, fits ? "A.before(T PG) A.message(0  zzzzzzzz) A.after(T handled 0) "
				     : "A.before(T PG) A.message(0  ) A.after(T refused 13) ");
	}
	struct fake_frame f = send_raw(s, slice_str("not zlib"), SYS_COMPRESSED, "false");
	assert_int_equal(f.header.code, RES_MESSAGE_ILLEGAL);
	assert_int_equal(stored(s), 3);
	scene_close(s);
}

static void a_repeated_field_cannot_hide_the_topic(void **state)
{
	struct scene *s = scene_with_spy(NULL);
	(void)state;
	send_and_forget(s);
	fake_conn_request(s->conn, REQ_SEND_MESSAGE_V2, slice_str("x"), "b", "U", "b", "T", "e",
			  "0", "f", "0", "g", "1", "h", "0", NULL);
	assert_int_equal(rig_answer(&s->rig, s->conn).header.code, RES_SYSTEM_ERROR);
	assert_int_equal(stored(s), 1);
	scene_close(s);
}

static void a_held_pull_is_reported_once_with_its_duration(void **state)
{
	struct scene *s = scene_with_spy(NULL);
	(void)state;
	send_and_forget(s);
	rig_post_pull(s->conn, "T", 0, 1, "*", 10000);
	fake_host_advance_ms(&s->rig.host, 700);
	expect_calls(s, "A.before(T G) ");
	rig_post(s->conn, "T", 0, "", "second");
	expect_calls(s, "A.before(T PG) A.message(0  second) A.after(T handled 0) "
			"A.after(T handled 0) ");
	assert_int_equal(s->spies[0].last.duration_ns, 700 * MS_NS);
	assert_int_equal(s->spies[0].last.n_messages, 1);
	rig_answer(&s->rig, s->conn);
	assert_int_equal(s->spies[0].last.bytes, rig_answer(&s->rig, s->conn).body.len);
	scene_close(s);
}

static void requests_without_a_response_are_abandoned(void **state)
{
	struct scene *s = scene_with_spy(NULL);
	(void)state;
	send_and_forget(s);
	rig_post_pull(s->conn, "T", 0, 1, "*", 10000);
	fake_conn_close(s->conn);
	expect_calls(s, "A.before(T G) A.after(T abandoned -1) ");
	rig_post_pull(rig_dial(&s->rig), "T", 0, 1, "*", 10000);
	hook_chain_close(s->chain);
	expect_calls(s, "A.before(T G) A.after(T abandoned -1) ");
	scene_close(s);
}

/* The send first waits until its new topic is saved, and then for the flush. */
static void a_waiting_send_is_reported_even_if_its_connection_closed(void **state)
{
	struct scene *s = scene_with_spy(&(struct rig_options){ .gates = true });
	(void)state;
	rig_post(s->conn, "T", 0, "", "x");
	fake_conn_close(s->conn);
	fake_host_advance_ms(&s->rig.host, 30);
	expect_calls(s, "A.before(T PG) A.message(0  x) ");
	rig_durable(&s->rig, s->rig.appended);
	expect_calls(s, "A.after(T handled 0) ");
	assert_int_equal(s->spies[0].last.duration_ns, 30 * MS_NS);
	scene_close(s);
}

static void one_way_and_denied_requests_are_reported(void **state)
{
	struct scene *s = scene_with_spy(NULL);
	(void)state;
	send_and_forget(s);
	for (int i = 0; i < 3; i++) {
		s->is_denying = i == 2;
		fake_conn_oneway(s->conn, REQ_SEND_MESSAGE_V2, slice_str("x"), "b", "T", "e",
				 i == 1 ? "99" : "0", "f", "0", "g", "1", "h", "0", NULL);
	}
	expect_calls(s, "A.before(T ) A.message(0  x) A.after(T handled 0) "
			"A.before(T ) A.message(0  x) A.after(T handled 29) "
			"A.after(T denied 16 alone) ");
	rig_no_answer(&s->rig, s->conn);
	scene_close(s);
}

/* An administrative request whose name starts with one of these verbs must reach an audit. */
static void changes_are_told_from_reads(void **state)
{
	static const char *const verbs[] =
		{ "UPDATE_", "DELETE_", "CLEAN_", "SET_", "AUTH_CREATE" };
	(void)state;
	const struct request_row *row;
	for (uint32_t n = 0; (row = test_request_row(n)); n++) {
		if (row->kind != REQUEST_ADMINISTRATES)
			continue;
		for (size_t i = 0; i < ARRAY_LEN(verbs); i++)
			if (slice_has_prefix(slice_str(row->name), verbs[i]))
				assert_int_equal(hook_operation(row), MOSAIC_OP_CHANGE);
		if (slice_has_prefix(slice_str(row->name), "GET_"))
			assert_int_equal(hook_operation(row), MOSAIC_OP_INSPECT);
	}
}

/* ---- hook-quota ---- */

static int passing_sends(struct scene *s, const char *topic, int n, const char *body)
{
	int passed = 0;
	for (int i = 0; i < n; i++) {
		int32_t code = send_to(s, topic, body);
		assert_true(code == RES_SUCCESS || code == RES_SYSTEM_BUSY);
		passed += code == RES_SUCCESS;
	}
	return passed;
}

static void quota_limits_each_matching_topic_to_its_rate(void **state)
{
	struct scene *s = scene_open(NULL);
	(void)state;
	add_plugin(s, &mosaic_plugin_hook_quota, "per", "topic", "match", "T*", "messages", "10",
		   NULL);
	scene_connect(s);
	assert_int_equal(passing_sends(s, "T", 30, "x"), 10);
	assert_int_equal(passing_sends(s, "T2", 30, "x"), 10);
	assert_int_equal(passing_sends(s, "Other", 30, "x"), 30);
	fake_host_advance_ms(&s->rig.host, 500);
	assert_int_equal(passing_sends(s, "T", 30, "x"), 5);
	fake_host_advance_ms(&s->rig.host, 60000);
	assert_int_equal(passing_sends(s, "T", 30, "x"), 10);
	assert_true(fake_host_logged(&s->rig.host, "quota_exceeded per=topic direction=send "
						   "refused=65 name=\"T\""));
	scene_close(s);
}

static void quota_counts_bytes_and_refunds_failed_sends(void **state)
{
	struct scene *s = scene_open(NULL);
	(void)state;
	add_plugin(s, &mosaic_plugin_hook_quota, "per", "address", "bytes", "10", NULL);
	add_spy(s, 0);
	scene_connect(s);
	for (int i = 0; i < 20; i++)
		assert_int_equal(send_to(s, "T", "bad"), RES_MESSAGE_ILLEGAL);
	assert_int_equal(passing_sends(s, "T", 5, "larger than the quota"), 1);
	s->conn = rig_dial(&s->rig); /* another port of the same address */
	fake_host_advance_ms(&s->rig.host, 1000);
	assert_int_equal(passing_sends(s, "T", 1, "x"), 0);
	fake_host_advance_ms(&s->rig.host, 1100);
	assert_int_equal(passing_sends(s, "T", 5, "12345"), 2);
	scene_close(s);
}

static int32_t pop_all(struct scene *s)
{
	fake_conn_request(s->conn, REQ_POP_MESSAGE, NO_BODY, "consumerGroup", "G", "topic", "T",
			  "queueId", "0", "maxMsgNums", "32", "invisibleTime", "60000", "pollTime",
			  "0", "bornTime", "1700000001000", "initMode", "0", NULL);
	return rig_answer(&s->rig, s->conn).header.code;
}

static void quota_charges_pulls_and_pops_for_what_they_delivered(void **state)
{
	struct scene *s = scene_open(NULL);
	(void)state;
	add_plugin(s, &mosaic_plugin_hook_quota, "per", "group", "direction", "receive", "messages",
		   "10", NULL);
	scene_connect(s);
	assert_int_equal(passing_sends(s, "T", 25, "x"), 25);
	for (int i = 0; i < 20; i++)
		assert_int_equal(rig_pull(&s->rig, s->conn, "T", 0, 25, "*").header.code,
				 RES_PULL_NOT_FOUND);
	assert_int_equal(pop_all(s), RES_SUCCESS);
	assert_int_equal(rig_pull(&s->rig, s->conn, "T", 0, 0, "*").header.code, RES_FLOW_CONTROL);
	fake_host_advance_ms(&s->rig.host, 1501);
	assert_int_equal(rig_pull(&s->rig, s->conn, "T", 0, 0, "*").header.code, RES_SUCCESS);
	assert_int_equal(pop_all(s), RES_FLOW_CONTROL);
	scene_close(s);
}

static void many_names_do_not_reset_a_quota(void **state)
{
	struct scene *s = scene_open(NULL);
	char topic[16];
	int passed = 0;
	(void)state;
	add_plugin(s, &mosaic_plugin_hook_quota, "per", "topic", "messages", "1", "maxNames", "1",
		   NULL);
	scene_connect(s);
	assert_int_equal(passing_sends(s, "T", 2, "x"), 1);
	for (int i = 0; i < 50; i++) {
		snprintf(topic, sizeof(topic), "N%d", i);
		passed += passing_sends(s, topic, 1, "x");
	}
	assert_int_equal(passed, 4); /* three more slots, and the shared account */
	assert_int_equal(passing_sends(s, "T", 1, "x"), 0);
	scene_close(s);
}

/* ---- hook-audit ---- */

static int32_t create_topic(struct scene *s, const char *topic)
{
	fake_conn_request(s->conn, REQ_UPDATE_AND_CREATE_TOPIC, NO_BODY, "topic", topic,
			  "defaultTopic", "TBW102", "readQueueNums", "4", "writeQueueNums", "4",
			  "perm", "6", "topicFilterType", "SINGLE_TAG", "order", "false",
			  "Signature", "hunter2", "secretKey", "hunter2", NULL);
	return rig_answer(&s->rig, s->conn).header.code;
}

/* Returns the records of the audit file, after checking that no line has a secret or an escape. */
static json_t *read_records(struct scene *s)
{
	json_t *records = json_array();
	char line[4096];
	fake_host_run(&s->rig.host);
	FILE *f = fopen(s->file, "re");
	assert_non_null(f);
	while (fgets(line, sizeof(line), f)) {
		assert_null(strstr(line, "hunter2"));
		assert_null(strpbrk(line, "\033\302\342"));
		assert_int_equal(json_array_append_new(records, json_loads(line, 0, NULL)), 0);
	}
	fclose(f);
	return records;
}

static const char *text_of(const json_t *records, size_t index, const char *key)
{
	const char *text = json_string_value(json_object_get(json_array_get(records, index), key));
	return text ? text : "(none)";
}

static json_int_t number_of(const json_t *records, size_t index, const char *key)
{
	return json_integer_value(json_object_get(json_array_get(records, index), key));
}

static struct scene *scene_with_audit(const char *when_full)
{
	struct scene *s = scene_open(NULL);
	add_plugin(s, &mosaic_plugin_hook_audit, "file", s->file, "buffer", "4KiB", "whenFull",
		   when_full, NULL);
	scene_connect(s);
	return s;
}

static void audit_records_changes_as_text_without_secrets(void **state)
{
	static const char odd[] = "a\"}\n{\033[2J\302\233\342\200\256\344\270\255";
	struct scene *s = scene_with_audit("refuse");
	(void)state;
	assert_int_equal(create_topic(s, "Orders"), RES_SUCCESS);
	assert_int_equal(send_to(s, "Orders", "not recorded"), RES_SUCCESS);
	assert_int_not_equal(create_topic(s, odd), RES_SUCCESS);
	s->is_denying = true;
	fake_conn_request(s->conn, REQ_GET_BROKER_CONFIG, NO_BODY, NULL);
	fake_conn_request(s->conn, REQ_UPDATE_BROKER_CONFIG,
			  slice_str("a=\377\ntlsPassword=x\\\r\n hunter2\n"
				    "b={\"secretKey\":\"hunter2\"}"),
			  NULL);
	json_t *records = read_records(s);
	assert_int_equal(json_array_size(records), 3);
	assert_string_equal(text_of(records, 0, "request"), "UPDATE_AND_CREATE_TOPIC");
	assert_string_equal(text_of(records, 0, "topic"), "Orders");
	assert_string_equal(text_of(records, 0, "outcome"), "handled");
	assert_string_not_equal(text_of(records, 0, "address"), "(none)");
	assert_string_equal(text_of(records, 1, "topic"), odd);
	assert_int_not_equal(number_of(records, 1, "code"), 0);
	assert_string_equal(text_of(records, 2, "outcome"), "denied");
	assert_string_equal(text_of(records, 2, "body"),
			    "a=\357\277\275\ntlsPassword=***\nb=***\n");
	json_decref(records);
	scene_close(s);
}

/* Makes 30 changes while the file cannot be written, and then repairs the file. Returns the number
 * of changes that ran. */
static size_t change_during_outage(struct scene *s)
{
	size_t n_changes = 0;
	assert_int_equal(mkdir(s->file, 0700), 0);
	for (int i = 0; i < 30; i++)
		n_changes += create_topic(s, "T") == RES_SUCCESS;
	assert_int_equal(send_to(s, "T", "x"), RES_SUCCESS);
	fake_host_advance_ms(&s->rig.host, 5000);
	assert_true(fake_host_logged(&s->rig.host, "audit_write_failed"));
	assert_int_equal(rmdir(s->file), 0);
	fake_host_advance_ms(&s->rig.host, 1000);
	assert_true(fake_host_logged(&s->rig.host, "audit_records_missing"));
	return n_changes;
}

static void audit_accounts_for_every_change_during_an_outage(void **state)
{
	(void)state;
	for (int is_dropping = 0; is_dropping < 2; is_dropping++) {
		struct scene *s = scene_with_audit(is_dropping ? "drop" : "refuse");
		size_t n_changes = change_during_outage(s);
		json_t *records = read_records(s);
		size_t n_recorded = json_array_size(records) - 1;
		assert_in_range(n_recorded, 1, 29);
		assert_int_equal(n_changes, is_dropping ? 30 : n_recorded);
		assert_int_equal(number_of(records, n_recorded, "missingRecords"), 30 - n_recorded);
		assert_int_equal(create_topic(s, "T"), RES_SUCCESS);
		json_decref(records);
		scene_close(s);
	}
}

static void audit_limits_records_of_refusals_and_reports_the_rest(void **state)
{
	struct scene *s = scene_with_audit("refuse");
	(void)state;
	s->is_denying = true;
	for (int i = 0; i < 50; i++)
		assert_int_equal(create_topic(s, "T"), RES_NO_PERMISSION);
	close_hooks(s);
	json_t *records = read_records(s);
	assert_int_equal(json_array_size(records), 21);
	assert_int_equal(number_of(records, 20, "missingRecords"), 30);
	json_decref(records);
	scene_close(s);
}

static void audit_logs_the_records_that_a_stop_loses(void **state)
{
	struct scene *s = scene_with_audit("refuse");
	(void)state;
	assert_int_equal(mkdir(s->file, 0700), 0);
	assert_int_equal(create_topic(s, "T"), RES_SUCCESS);
	assert_int_equal(create_topic(s, "U"), RES_SUCCESS);
	close_hooks(s);
	assert_true(fake_host_logged(&s->rig.host, "audit_records_missing count=2"));
	scene_close(s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(hooks_run_in_order_and_the_first_refusal_wins),
		cmocka_unit_test(a_refusal_never_looks_like_success),
		cmocka_unit_test(every_message_of_a_batch_is_checked),
		cmocka_unit_test(compressed_bodies_are_decompressed_within_the_limit),
		cmocka_unit_test(a_repeated_field_cannot_hide_the_topic),
		cmocka_unit_test(a_held_pull_is_reported_once_with_its_duration),
		cmocka_unit_test(requests_without_a_response_are_abandoned),
		cmocka_unit_test(a_waiting_send_is_reported_even_if_its_connection_closed),
		cmocka_unit_test(one_way_and_denied_requests_are_reported),
		cmocka_unit_test(changes_are_told_from_reads),
		cmocka_unit_test(quota_limits_each_matching_topic_to_its_rate),
		cmocka_unit_test(quota_counts_bytes_and_refunds_failed_sends),
		cmocka_unit_test(quota_charges_pulls_and_pops_for_what_they_delivered),
		cmocka_unit_test(many_names_do_not_reset_a_quota),
		cmocka_unit_test(audit_records_changes_as_text_without_secrets),
		cmocka_unit_test(audit_accounts_for_every_change_during_an_outage),
		cmocka_unit_test(audit_limits_records_of_refusals_and_reports_the_rest),
		cmocka_unit_test(audit_logs_the_records_that_a_stop_loses),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
