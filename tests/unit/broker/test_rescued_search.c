/* A query by key finds rescued messages. */
#include "control_rig.h"
#include "backlogs/topic_size.h"
#include "rescue/file.h"
#include "rpc/parts.h"
#include "wire/reasons.h"

#define FOREVER INT64_MAX

static struct rig r;
static struct mosaic_conn *c;

static const char *never_forbids(void *)
{
	return NULL;
}

/* The group G has stopped at the first message of both queues of T. */
static int set_up(void **)
{
	rig_open(&r, &(struct rig_options){ .segment = 65536,
					    .store_limit = 4000000,
					    .forbids_rescue = never_forbids,
					    .retention = { .interval_ns = SECOND_NS,
							   .time_ms = UINT32_MAX,
							   .force_percent = 50,
							   .stop_percent = 60,
							   .spares_live = true } });
	c = rig_dial(&r);
	rig_set_topic(&r, c, "T", "2", "");
	assert_non_null(groups_find_or_add(r.broker->tables.groups, slice_str("G")));
	for (int i = 0; i < 2; i++) {
		fake_conn_request(c, REQ_UPDATE_CONSUMER_OFFSET, NO_BODY, "consumerGroup", "G",
				  "topic", "T", "queueId", i ? "1" : "0", "commitOffset", "0",
				  NULL);
		assert_int_equal(rig_wait(&r, c).header.code, 0);
	}
	fake_host_advance_ms(&r.host, 7000); /* until the first round */
	return 0;
}

static int tear_down(void **)
{
	rig_close(&r);
	return 0;
}

static void put(int queue_id, const char *props, const char *body)
{
	assert_int_equal(rig_send(&r, c, "T", queue_id, props, body).header.code, 0);
}

static void fill_until(uint64_t (*position)(const struct log *), uint64_t offset)
{
	static char filler[20000];
	memset(filler, 'x', sizeof(filler) - 1);
	while (position(r.log) < offset) {
		assert_int_equal(rig_send(&r, c, "F", 0, "", filler).header.code, 0);
		fake_host_advance_ms(&r.host, 500);
	}
}

static void rescue_all(void)
{
	fill_until(log_begin, log_end(r.log));
	fake_host_advance_ms(&r.host, 10000); /* empties the cache */
}

static const char *text_of(char *text, int64_t n)
{
	snprintf(text, 24, "%lld", (long long)n);
	return text;
}

#define TEXT(n) text_of((char[24]){ 0 }, n)

static void post_query(struct mosaic_conn *conn, const char *key, int max, int64_t begin_ms,
		       int64_t end_ms, int64_t before)
{
	fake_conn_request(conn, REQ_QUERY_MESSAGE, NO_BODY, "topic", "T", "key", key, "maxNum",
			  TEXT(max), "beginTimestamp", TEXT(begin_ms), "endTimestamp", TEXT(end_ms),
			  "mosaicLogBefore", TEXT(before), NULL);
}

static int64_t next_page;

static const char *find(const char *key, int max, int64_t begin_ms, int64_t end_ms, int64_t before)
{
	static char bodies[4096];
	post_query(c, key, max, begin_ms, end_ms, before);
	struct fake_frame f = rig_wait(&r, c);
	assert_null(header_find(&f.header, REASON_FIELD));
	next_page = rig_i64(&f, "mosaicLogNext");
	return f.header.code == RES_QUERY_NOT_FOUND ? "" : rig_bodies(&f, bodies, sizeof(bodies));
}

static void each_key_and_the_id_find_a_message_once(void **)
{
	put(0, "KEYS\1a b a\2UNIQ_KEY\1U1\2", "one");
	put(1, "KEYS\1b\2", "two");
	rescue_all();
	put(0, "KEYS\1b\2", "three");
	assert_string_equal(find("a", 64, 0, FOREVER, 0), "one");
	assert_string_equal(find("U1", 64, 0, FOREVER, 0), "one");
	assert_string_equal(find("b", 64, 0, FOREVER, 0), "one two three");
	assert_string_equal(find("c", 64, 0, FOREVER, 0), "");
	assert_string_equal(find("b", 0, 0, FOREVER, 0), "");
}

static void a_client_that_finds_an_id_in_the_log_waits_for_no_scan(void **)
{
	char bodies[64];
	put(0, "UNIQ_KEY\1U1\2", "old");
	rescue_all();
	put(0, "UNIQ_KEY\1U1\2", "new");
	fake_conn_request(c, REQ_QUERY_MESSAGE, NO_BODY, "topic", "T", "key", "U1", "maxNum", "32",
			  "beginTimestamp", "0", "endTimestamp", TEXT(FOREVER), "_UNIQUE_KEY_QUERY",
			  "true", NULL);
	struct fake_frame f = rig_wait(&r, c);
	assert_string_equal(rig_bodies(&f, bodies, sizeof(bodies)), "new");
}

static void pages_have_the_newest_matches_of_the_log_and_all_files(void **)
{
	for (int i = 0; i < 6; i++) {
		put(i % 2, "KEYS\1k\2", TEXT(i));
		if (i % 2 != 0)
			rescue_all();
	}
	put(0, "KEYS\1k\2", "6");
	assert_string_equal(find("k", 1, 0, FOREVER, 0), "6");
	assert_string_equal(find("k", 2, 0, FOREVER, 0), "5 6");
	assert_string_equal(find("k", 3, 0, FOREVER, next_page), "2 3 4");
	assert_string_equal(find("k", 3, 0, FOREVER, next_page), "0 1");
	assert_int_equal(next_page, 0);
}

static void the_time_range_applies_to_each_message(void **)
{
	int64_t ms[3];
	for (int i = 0; i < 3; i++) {
		fake_host_advance_ms(&r.host, 2000);
		ms[i] = (int64_t)host_wall_ms(&r.host.host);
		put(0, "KEYS\1k\2", TEXT(i));
	}
	rescue_all();
	assert_string_equal(find("k", 64, ms[1], ms[1] + 1000, 0), "1");
	assert_string_equal(find("k", 1, 0, ms[2] - 1, 0), "1");
	assert_string_equal(find("k", 64, ms[2] + 1000, FOREVER, 0), "");
}

static void a_deleted_topic_has_no_matches(void **)
{
	put(0, "KEYS\1k\2", "old");
	rescue_all();
	fake_conn_request(c, REQ_DELETE_TOPIC_IN_BROKER, NO_BODY, "topic", "T", NULL);
	assert_int_equal(rig_wait(&r, c).header.code, 0);
	rig_set_topic(&r, c, "T", "2", "");
	put(0, "KEYS\1k\2", "new");
	assert_string_equal(find("k", 64, 0, FOREVER, 0), "new");
}

/* ---- with a slow disk ---- */

#define FILES 12
#define LOAD_MS 1000

static struct mosaic_timer loads[4];

static void load_now(struct mosaic_timer *timer)
{
	assert_true(r.store_ops->doc_load(r.store, timer->data) >= 0);
}

static int32_t load_late(struct mosaic_store *, struct mosaic_doc *doc)
{
	struct mosaic_timer *timer = loads;
	while (timer->due_ns != 0)
		assert_true(++timer < loads + ARRAY_LEN(loads));
	*timer = (struct mosaic_timer){ .fire = load_now, .data = doc };
	r.host.host.timer_start(&r.host.host, timer, LOAD_MS * MS_NS);
	return MOSAIC_PENDING;
}

/* Each message gets a file of its own, and ms[] has their times. */
static void rescue_to_slow_disk(int64_t *ms)
{
	static struct mosaic_store_ops ops;
	for (int i = 0; i < FILES; i++) {
		ms[i] = (int64_t)host_wall_ms(&r.host.host);
		put(0, i == 0 ? "KEYS\1first\2" : "KEYS\1k\2", TEXT(i));
		fill_until(log_end, log_end(r.log) + 65536);
	}
	rescue_all();
	log_retention(r.log)->config.interval_ns = 3600 * SECOND_NS; /* a round verifies a file */
	fake_host_advance_ms(&r.host, 10000);
	ops = *log_bytes(r.log)->ops;
	ops.doc_load = load_late;
	log_bytes(r.log)->ops = &ops;
}

static struct fake_frame response_within(struct mosaic_conn *conn, int limit_ms)
{
	struct fake_frame f;
	for (int ms = 0; !fake_conn_next(conn, &f); ms += 10) {
		assert_true(ms < limit_ms);
		fake_host_advance_ms(&r.host, 10);
	}
	return f;
}

static void many_searches_delay_no_consumer(void **)
{
	int64_t ms[FILES];
	char body[16];
	struct mosaic_conn *last = NULL;
	rescue_to_slow_disk(ms);
	for (int i = 1; i < FILES; i++)
		post_query(last = rig_dial(&r), "k", 64, ms[i], ms[i] + 100, 0);
	fake_host_advance_ms(&r.host, 10);
	fake_conn_request(c, REQ_PULL_MESSAGE, NO_BODY, "consumerGroup", "G", "topic", "T",
			  "queueId", "0", "queueOffset", "0", "maxMsgNums", "1", "sysFlag", "4",
			  "commitOffset", "0", "suspendTimeoutMillis", "0", "subVersion", "0",
			  "subscription", "*", NULL);
	struct fake_frame f = response_within(c, 2 * LOAD_MS);
	assert_string_equal(rig_bodies(&f, body, sizeof(body)), "0");
	(void)response_within(last, 2 * FILES * LOAD_MS);
}

static void a_search_that_takes_too_long_does_not_deny_the_message(void **)
{
	int64_t ms[FILES];
	rescue_to_slow_disk(ms);
	post_query(c, "first", 64, 0, FOREVER, 0);
	assert_int_equal(response_within(c, 60000).header.code, RES_SYSTEM_ERROR);
	fake_host_advance_ms(&r.host, 10000);
	post_query(c, "k", 64, 0, FOREVER, 0);
	struct fake_frame f = response_within(c, 60000);
	assert_true(f.body.len > 0);
	assert_true(slice_is(header_str(&f.header, REASON_FIELD), REASON_RESCUED));

	fake_host_advance_ms(&r.host, 10000);
	fake_conn_set_flag(c, PARTS_ACCEPTED);
	post_query(c, "first", 64, 0, FOREVER, 0);
	do
		f = response_within(c, 3 * LOAD_MS);
	while (f.header.flag & PARTS_MORE);
	assert_true(f.header.code == RES_SUCCESS && f.body.len > 0);
}

static void a_search_of_a_damaged_file_does_not_deny_the_message(void **)
{
	put(0, "KEYS\1k\2", "one");
	rescue_all();
	struct mosaic_doc doc = { .req = { .done = rig_done, .data = &r }, .name = "rescued/0",
				  .content = (const uint8_t *)"damaged", .len = 7 };
	assert_true(r.store_ops->doc_save(r.store, &doc) >= 0);
	fake_host_advance_ms(&r.host, 10000);
	post_query(c, "k", 64, 0, FOREVER, 0);
	struct fake_frame f = rig_wait(&r, c);
	assert_int_equal(f.header.code, RES_QUERY_NOT_FOUND);
	assert_true(slice_is(header_str(&f.header, REASON_FIELD), REASON_DAMAGED));
}

static void a_topic_keeps_its_size_when_it_is_rescued(void **)
{
	uint64_t before = log_end(r.log);
	put(0, "", "one");
	put(1, "", "another");
	uint64_t bytes = log_end(r.log) - before + UINT64_C(2) * RESCUE_CHECK_BYTES;
	rescue_all();
	const struct topic *topic = topics_find(r.broker->tables.topics, slice_str("T"));
	assert_int_equal(topic_size_of(r.broker->control, topic).bytes, bytes);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(each_key_and_the_id_find_a_message_once),
		CASE(a_client_that_finds_an_id_in_the_log_waits_for_no_scan),
		CASE(pages_have_the_newest_matches_of_the_log_and_all_files),
		CASE(the_time_range_applies_to_each_message),
		CASE(a_deleted_topic_has_no_matches),
		CASE(a_topic_keeps_its_size_when_it_is_rescued),
		CASE(many_searches_delay_no_consumer),
		CASE(a_search_that_takes_too_long_does_not_deny_the_message),
		CASE(a_search_of_a_damaged_file_does_not_deny_the_message),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
