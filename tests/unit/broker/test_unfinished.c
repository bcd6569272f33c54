/* What Apache's broker has left in a store is named at a start. */
#include "broker/unfinished.h"
#include "base/mem.h"
#include "control_rig.h"

static const char *left[2]; /* the only document that is there, and its text */
static const struct mosaic_host *host;

static int32_t left_load(struct mosaic_store *store, struct mosaic_doc *doc)
{
	(void)store;
	bool is_it = left[0] && strcmp(doc->name, left[0]) == 0;
	doc->req.status = is_it ? 0 : MOSAIC_E_NOTFOUND;
	doc->content = is_it ? (const uint8_t *)left[1] : NULL;
	doc->len = is_it ? strlen(left[1]) : 0;
	host->post(host, &doc->req);
	return MOSAIC_PENDING;
}

static void left_release(struct mosaic_store *store, struct mosaic_doc *doc)
{
	(void)store, (void)doc;
}

static int look(struct rig *r, struct unfinished *u, bool has_topics)
{
	*u = (struct unfinished){ .req = { .done = rig_done, .data = r },
				  .err = ERR_INIT,
				  .has_topics = has_topics };
	fake_host_clear_log(&r->host);
	r->done = false;
	unfinished_look(&r->broker->tables, u);
	fake_host_run(&r->host);
	assert_true(r->done);
	return r->status;
}

static void each_kind_is_named_with_its_number(void **state)
{
	static const char *const cases[][3] = {
		{ "kvStore/CURRENT", "MANIFEST-5", "what=\"popped messages in RocksDB\"" },
		{ "config/consumerOffsets/CURRENT", "MANIFEST-5", "what=\"offsets in RocksDB\"" },
		{ "config/acls/CURRENT", "MANIFEST-5", "what=\"access control rules\"" },
	};
	struct rig r;
	struct unfinished u;
	(void)state;
	rig_open(&r, NULL);
	struct mosaic_store_ops ops = *r.store_ops;
	ops.doc_load = left_load;
	ops.doc_release = left_release;
	host = &r.host.host;
	r.log->bytes.ops = &ops;
	assert_int_equal(look(&r, &u, true), 0);
	assert_false(fake_host_logged(&r.host, "unfinished_of_apache"));
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		left[0] = cases[i][0];
		left[1] = cases[i][1];
		assert_int_equal(look(&r, &u, true), 0);
		assert_true(fake_host_logged(&r.host, cases[i][2]));
	}
	assert_non_null(log_queue(r.log, slice_str("%LMQ%a"), 0));
	assert_int_equal(look(&r, &u, true), 0);
	assert_true(fake_host_logged(&r.host, "what=\"light queues (LMQ)\" number=1 "));
	/* Topics that are nowhere else: nothing may start without them. */
	left[0] = "config/topics/CURRENT";
	assert_int_equal(look(&r, &u, true), 0);
	assert_int_equal(look(&r, &u, false), MOSAIC_E_UNSUPPORTED);
	assert_non_null(strstr(u.err.text, "rocksDBConfigToJson"));
	r.log->bytes.ops = r.store_ops;
	rig_close(&r);
}

static struct topic *batch_topic(struct rig *r, const char *name)
{
	struct topic *topic = topics_add(r->broker->tables.topics, slice_str(name), 1, 6, false);
	free(topic->attributes);
	topic->attributes = mem_strdup("{\"queue.type\":\"BatchCQ\",\"reserve.time\":\"5\"}");
	return topic;
}

/* Apache's broker does not start when a topic has queues of both kinds, or others than it says. */
static void batch_queues_stay_alone(void **state)
{
	struct rig r;
	struct unfinished u;
	(void)state;
	rig_open(&r, NULL);
	struct mosaic_store_ops ops = *r.store_ops;
	ops.doc_load = left_load;
	ops.doc_release = left_release;
	host = &r.host.host;
	r.log->bytes.ops = &ops;
	struct mosaic_conn *c = rig_dial(&r);
	rig_set_topic(&r, c, "Own", "1", "+queue.type=BatchCQ");
	assert_string_equal(topics_find(r.broker->tables.topics, slice_str("Own"))->attributes,
			    "{}");
	const struct topic *sent = batch_topic(&r, "Sent"), *empty = batch_topic(&r, "Empty");
	const struct topic *bulk = batch_topic(&r, "Bulk");
	assert_int_equal(rig_send(&r, c, "Sent", 0, "", "x").header.code, 0);
	left[0] = "batchconsumequeue/Bulk/0/00000000000000000000";
	left[1] = "units";
	assert_int_equal(look(&r, &u, true), 0);
	assert_true(fake_host_logged(&r.host, "what=\"topics with batch queues (BatchCQ)\" "
					      "number=2"));
	assert_false(sent->is_elsewhere);
	assert_string_equal(sent->attributes, "{\"reserve.time\":\"5\"}");
	assert_true(bulk->is_elsewhere && empty->is_elsewhere);
	struct fake_frame f = rig_send(&r, c, "Bulk", 0, "", "x");
	assert_int_equal(f.header.code, RES_NO_PERMISSION);
	fake_conn_request(c, REQ_DELETE_TOPIC_IN_BROKER, NO_BODY, "topic", "Bulk", NULL);
	assert_int_equal(rig_answer(&r, c).header.code, RES_NO_PERMISSION);
	f = rig_pull(&r, c, "Bulk", 0, 0, "*");
	assert_int_equal(f.header.code, RES_SYSTEM_ERROR);
	assert_null(log_queue_find(r.log, slice_str("Bulk"), 0));
	r.log->bytes.ops = r.store_ops;
	rig_close(&r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_kind_is_named_with_its_number),
		cmocka_unit_test(batch_queues_stay_alone),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
