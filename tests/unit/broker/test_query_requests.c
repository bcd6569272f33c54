/* Messages by key and by offset: 12 33. */
#include "control_rig.h"
#include "pop_rig.h"
#include "slow_disk.h"
#include "wire/reasons.h"

static struct fake_frame by_key(struct rig *r, struct mosaic_conn *c, const char *topic,
				const char *key, const char *max, const char *begin,
				const char *end, const char *is_unique)
{
	fake_conn_request(c, REQ_QUERY_MESSAGE, NO_BODY, "topic", topic, "key", key, "maxNum", max,
			  "beginTimestamp", begin, "endTimestamp", end, "_UNIQUE_KEY_QUERY",
			  is_unique, NULL);
	return rig_answer(r, c);
}

static const char *all(struct rig *r, struct mosaic_conn *c, const char *key, char *out)
{
	struct fake_frame f = by_key(r, c, "T", key, "64", "0", "9223372036854775807", "false");
	return f.header.code == RES_QUERY_NOT_FOUND ? "" : rig_bodies(&f, out, 4096);
}

static struct mosaic_conn *start(struct rig *r)
{
	rig_open(r, NULL);
	return rig_dial(r);
}

static void message_is_found_by_each_key_and_by_its_unique_key(void **state)
{
	struct rig r;
	char out[4096];
	(void)state;
	struct mosaic_conn *c = start(&r);
	rig_send(&r, c, "T", 0, "KEYS\1a  b\2UNIQ_KEY\1U1\2", "one");
	rig_send(&r, c, "T", 1, "UNIQ_KEY\1U2\2KEYS\1b\2", "two");
	assert_string_equal(all(&r, c, "a", out), "one");
	assert_string_equal(all(&r, c, "b", out), "one two");
	assert_string_equal(all(&r, c, "U1", out), "one");
	assert_string_equal(all(&r, c, "U2", out), "two");
	assert_string_equal(all(&r, c, "c", out), "");
	rig_close(&r);
}

/* Returns the IDs that a client sees in the result of a query. */
static const char *ids_for(struct rig *r, struct mosaic_conn *c, const char *key,
			   const char *is_unique, struct buf *out)
{
	struct fake_frame f = by_key(r, c, "T", key, "64", "0", "9223372036854775807", is_unique);
	struct message m;
	buf_clear(out);
	for (uint32_t at = 0, len; at < f.body.len; at += len) {
		assert_int_equal(record_decode(f.body.ptr + at, f.body.len - at, true, &m, &len),
				 RECORD_MESSAGE);
		buf_printf(out, "%.*s ", SLICE_ARG(props_find(m.props, PROP_UNIQ_KEY)));
	}
	return buf_cstr(out);
}

static void a_batched_message_keeps_its_id_and_is_also_found_by_that_of_its_batch(void **state)
{
	static const char *const props[] = { "UNIQ_KEY\1one\2", "KEYS\1k\2UNIQ_KEY\1two", "",
					     "UNIQ_KEY\1all" };
	struct rig r;
	struct buf out = BUF_INIT;
	uint8_t body[512] = { 0 }, *end = body;
	(void)state;
	struct mosaic_conn *c = start(&r);
	for (size_t i = 0; i < ARRAY_LEN(props); i++) {
		struct mosaic_slice own = slice_str(props[i]);
		end[3] = (uint8_t)(23 + own.len); /* the lengths of entry, body and properties */
		end[19] = 1;
		end[22] = (uint8_t)own.len;
		memcpy(end + 23, own.ptr, own.len);
		end += end[3];
	}
	fake_conn_request(c, REQ_SEND_BATCH_MESSAGE, slice(body, (size_t)(end - body)), "b", "T",
			  "c", "TBW102", "d", "4", "e", "0", "f", "0", "g", "1", "h", "0", "i",
			  "UNIQ_KEY\1all", "m", "true", NULL);
	assert_int_equal(rig_wait(&r, c).header.code, RES_SUCCESS);
	assert_string_equal(ids_for(&r, c, "one", "true", &out), "one ");
	assert_string_equal(ids_for(&r, c, "k", "false", &out), "two ");
	assert_string_equal(ids_for(&r, c, "all", "true", &out), "all all all all ");
	assert_string_equal(ids_for(&r, c, "all", "false", &out), "one two all all ");
	buf_free(&out);
	rig_close(&r);
}

static void answer_without_a_message_is_that_of_apache(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = start(&r);
	rig_send(&r, c, "T", 0, "KEYS\1a\2", "one");
	struct fake_frame f = by_key(&r, c, "T", "no", "32", "0", "9223372036854775807", "false");
	assert_remark(&f, 22, "can not find message, maybe time range not correct");
	assert_int_equal(rig_i64(&f, "indexLastUpdateTimestamp"), 0);
	assert_int_equal(rig_i64(&f, "indexLastUpdatePhyoffset"), 0);
	f = by_key(&r, c, "Other", "a", "32", "0", "9223372036854775807", "false");
	assert_int_equal(f.header.code, 22);
	rig_close(&r);
}

static void found_messages_are_oldest_first_and_at_most_as_many_as_asked(void **state)
{
	struct rig r;
	char out[4096], body[8];
	(void)state;
	struct mosaic_conn *c = start(&r);
	for (int i = 0; i < 300; i++) { /* over two files of the index */
		snprintf(body, sizeof(body), "%d", i);
		rig_send(&r, c, "T", i % 4, "KEYS\1k\2", body);
		fake_host_advance_ms(&r.host, 1000);
	}
	struct fake_frame f = by_key(&r, c, "T", "k", "3", "0", "9223372036854775807", "false");
	assert_string_equal(rig_bodies(&f, out, sizeof(out)), "297 298 299");
	assert_int_equal(rig_i64(&f, "indexLastUpdatePhyoffset") > 0, 1);
	/* Asked for by unique key: 32, whatever maxNum says. */
	f = by_key(&r, c, "T", "k", "1", "0", "9223372036854775807", "true");
	rig_bodies(&f, out, sizeof(out));
	assert_memory_equal(out, "268 269 ", 8);
	f = by_key(&r, c, "T", "k", "1000", "0", "9223372036854775807", "false");
	rig_bodies(&f, out, sizeof(out));
	assert_memory_equal(out, "236 237 ", 8);
	/* In a range of time. */
	char begin[24], end[24];
	int64_t last = rig_i64(&f, "indexLastUpdateTimestamp");
	snprintf(begin, sizeof(begin), "%lld", (long long)last - 290500);
	snprintf(end, sizeof(end), "%lld", (long long)last - 287500);
	f = by_key(&r, c, "T", "k", "32", begin, end, "false");
	/* Times are kept in seconds: the border may belong to it or not. */
	rig_bodies(&f, out, sizeof(out));
	assert_non_null(strstr(out, "10 11"));
	assert_null(strstr(out, "13"));
	rig_close(&r);
}

static void what_was_deleted_with_its_topic_is_not_found(void **state)
{
	struct rig r;
	char out[4096];
	(void)state;
	struct mosaic_conn *c = start(&r);
	rig_send(&r, c, "T", 0, "KEYS\1a\2", "old");
	deletions_add(&r.broker->tables.deleted->list, &r.broker->tables.deleted->list.topics,
		      slice_str("T"), r.log->bytes.end);
	assert_string_equal(all(&r, c, "a", out), "");
	rig_send(&r, c, "T", 0, "KEYS\1a\2", "new");
	assert_string_equal(all(&r, c, "a", out), "new");
	rig_close(&r);
}

static void fields_are_needed(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = start(&r);
	fake_conn_request(c, REQ_QUERY_MESSAGE, NO_BODY, "topic", "T", "key", "k", NULL);
	struct fake_frame f = rig_answer(&r, c);
	assert_remark(&f, 1, "the request field maxNum is missing or invalid");
	fake_conn_request(c, REQ_VIEW_MESSAGE_BY_ID, NO_BODY, "topic", "T", NULL);
	f = rig_answer(&r, c);
	assert_remark(&f, 1, "the request field offset is missing or invalid");
	rig_close(&r);
}

static void record_is_found_by_its_offset(void **state)
{
	struct rig r;
	char out[4096], offset[24];
	(void)state;
	struct mosaic_conn *c = start(&r);
	rig_send(&r, c, "T", 0, "", "one");
	snprintf(offset, sizeof(offset), "%llu", (unsigned long long)r.log->bytes.end);
	rig_send(&r, c, "T", 0, "", "two");
	fake_conn_request(c, REQ_VIEW_MESSAGE_BY_ID, NO_BODY, "topic", "T", "offset", offset, NULL);
	struct fake_frame f = rig_answer(&r, c);
	assert_int_equal(f.header.code, 0);
	assert_string_equal(rig_bodies(&f, out, sizeof(out)), "two");
	rig_close(&r);
}

static void offset_without_a_record_is_refused(void **state)
{
	static const char *const offsets[] = { "3", "-1", "99999999", "9223372036854775807" };
	struct rig r;
	(void)state;
	struct mosaic_conn *c = start(&r);
	rig_send(&r, c, "T", 0, "", "one");
	for (size_t i = 0; i < 4; i++) {
		char remark[128];
		fake_conn_request(c, REQ_VIEW_MESSAGE_BY_ID, NO_BODY, "offset", offsets[i], NULL);
		struct fake_frame f = rig_answer(&r, c);
		snprintf(remark, sizeof(remark), "can not find message by the offset, %s",
			 offsets[i]);
		assert_remark(&f, 1, remark);
	}
	rig_close(&r);
}

/* A single message is always compared with its checksum, wherever it comes from. */
static void a_damaged_message_is_not_handed_out(void **state)
{
	struct rig r;
	char out[4096], text[24];
	(void)state;
	struct mosaic_conn *c = start(&r);
	rig_send(&r, c, "T", 0, "KEYS\1k\2", "one");
	uint64_t second = r.log->bytes.end;
	rig_send(&r, c, "T", 0, "KEYS\1k\2", "two");
	rig_send(&r, c, "T", 0, "KEYS\1k\2", "three");
	struct mosaic_read read = { 0 };
	assert_int_equal(commit_log_read(&r.log->bytes, second + 88, 1, &read), 0);
	*(uint8_t *)(uintptr_t)read.ptr ^= 2;
	commit_log_unpin(&r.log->bytes, &read);
	assert_string_equal(all(&r, c, "k", out), "one three");
	snprintf(text, sizeof(text), "%llu", (unsigned long long)second);
	fake_conn_request(c, REQ_VIEW_MESSAGE_BY_ID, NO_BODY, "offset", text, NULL);
	struct fake_frame f = rig_answer(&r, c);
	assert_int_equal(f.header.code, RES_SYSTEM_ERROR);
	assert_int_equal(r.log->bytes.damage.n, 2);
	assert_true(fake_host_logged(&r.host, "message_damaged"));
	f = by_key(&r, c, "T", "k", "64", "0", "9223372036854775807", "false");
	assert_true(slice_is(header_str(&f.header, REASON_FIELD), REASON_DAMAGED));
	f = by_key(&r, c, "T", "other", "64", "0", "9223372036854775807", "false");
	assert_null(header_find(&f.header, REASON_FIELD));
	rig_close(&r);
}

/* A message that must be fetched is there; one that cannot be read is not "not found". */
static void a_slow_disk_is_waited_for_and_a_broken_one_named(void **state)
{
	struct rig r;
	char out[4096];
	(void)state;
	struct mosaic_conn *c = start(&r);
	rig_send(&r, c, "T", 0, "KEYS\1a\2", "one");
	for (int is_broken = 0; is_broken < 2; is_broken++) {
		int32_t code = is_broken ? RES_SYSTEM_ERROR : RES_SUCCESS;
		if (is_broken)
			break_disk(&r, MOSAIC_E_IO, 0, r.log->bytes.end);
		else
			cool_disk(&r);
		struct fake_frame f =
			by_key(&r, c, "T", "a", "64", "0", "9223372036854775807", "false");
		assert_int_equal(f.header.code, code);
		assert_true(slice_is(header_str(&f.header, REASON_FIELD),
				     is_broken ? REASON_UNREADABLE : ""));
		if (!is_broken)
			assert_string_equal(rig_bodies(&f, out, sizeof(out)), "one");
		fake_conn_request(c, REQ_VIEW_MESSAGE_BY_ID, NO_BODY, "offset", "0", NULL);
		f = rig_answer(&r, c);
		assert_int_equal(f.header.code, code);
		if (is_broken)
			assert_non_null(memmem(f.header.remark.ptr, f.header.remark.len,
					       "cannot be read", 14));
		fake_conn_request(c, REQ_GET_EARLIEST_MSG_STORETIME, NO_BODY, "topic", "T",
				  "queueId", "0", NULL);
		assert_int_equal(rig_answer(&r, c).header.code, code);
	}
	rig_close(&r);
}

static void expect_search(struct pop_rig *x, const char *key, int32_t code, const char *reason)
{
	struct fake_frame f =
		by_key(&x->r, x->c, "T", key, "64", "0", "9223372036854775807", "false");
	assert_int_equal(f.header.code, code);
	assert_true(slice_is(header_str(&f.header, REASON_FIELD), reason));
}

static void a_search_is_incomplete_until_the_index_is_rebuilt(void **state)
{
	static struct pop_rig x;
	(void)state;
	pop_rig_begin(&x, 1);
	rig_send(&x.r, x.c, "T", 0, "KEYS\1first\2", "x");
	for (int i = 0; i < 30000; i++)
		rig_send(&x.r, x.c, "T", 0, "", "x");
	rig_send(&x.r, x.c, "T", 0, "KEYS\1last\2", "x");
	expect_search(&x, "last", RES_SUCCESS, "");
	pop_rig_crash(&x, MOSAIC_CRASH_PROCESS, 1);
	fake_host_advance_ms(&x.r.host, 2);
	expect_search(&x, "first", RES_SUCCESS, REASON_INDEX_BEHIND);
	expect_search(&x, "last", RES_QUERY_NOT_FOUND, REASON_INDEX_BEHIND);
	for (int i = 0; i < 100; i++)
		fake_host_advance_ms(&x.r.host, 10);
	expect_search(&x, "last", RES_SUCCESS, "");
	expect_search(&x, "none", RES_QUERY_NOT_FOUND, "");
	pop_rig_end(&x);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(message_is_found_by_each_key_and_by_its_unique_key),
		cmocka_unit_test(
			a_batched_message_keeps_its_id_and_is_also_found_by_that_of_its_batch),
		cmocka_unit_test(answer_without_a_message_is_that_of_apache),
		cmocka_unit_test(found_messages_are_oldest_first_and_at_most_as_many_as_asked),
		cmocka_unit_test(what_was_deleted_with_its_topic_is_not_found),
		cmocka_unit_test(a_search_is_incomplete_until_the_index_is_rebuilt),
		cmocka_unit_test(fields_are_needed),
		cmocka_unit_test(record_is_found_by_its_offset),
		cmocka_unit_test(offset_without_a_record_is_refused),
		cmocka_unit_test(a_damaged_message_is_not_handed_out),
		cmocka_unit_test(a_slow_disk_is_waited_for_and_a_broken_one_named),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
