/* What was deleted stays deleted, and nothing else goes with it. */
#include "log_fixture.h"

static void happened(struct deletions *d, struct map *to, const char *name, uint64_t log_end)
{
	deletions_add(d, to, slice_str(name), log_end);
}

static void a_slave_learns_which_deletions_are_guesses(void **state)
{
	(void)state;
	struct deletions slave = { 0 };
	json_t *answer = json_pack("{s{si} s{si} si}", DELETIONS_TOPIC_BEGINS, "A", 300,
				   DELETIONS_WAITING_FROM, "A", 100, DELETIONS_APACHE_END, 50);
	happened(&slave, &slave.topics, "A", 300);
	happened(&slave, &slave.topics, "B", 400);
	deletions_take_guesses(&slave, answer);
	assert_int_equal(deletions_waiting_from(&slave, slice_str("A"), true), 100);
	assert_int_equal(deletions_waiting_from(&slave, slice_str("B"), true), 0);
	assert_int_equal(deletions_waiting_from(&slave, slice_str("B"), false), 50);
	assert_true(deletions_fit(&slave, 20));
	assert_int_equal(deletions_waiting_from(&slave, slice_str("A"), false), 20);
	json_decref(answer);
	deletions_free(&slave);
}

static void document_says_what_was_deleted(void **state)
{
	(void)state;
	struct deletions d = { 0 }, again = { 0 };
	struct buf text = BUF_INIT;
	struct json_writer w;
	struct mosaic_error err = ERR_INIT;
	happened(&d, &d.topics, "A", 100);
	happened(&d, &d.groups, "G", 100);
	happened(&d, &d.topics, "A", 300);
	jw_init(&w, &text);
	jw_object(&w);
	deletions_write(&d, &w);
	jw_object_end(&w);
	json_t *document = json_read(buf_slice(&text), &err);
	assert_int_equal(deletions_read(&again, document, &err), 0);
	assert_int_equal(again.n, 3);
	assert_int_equal(deletions_topic_begin(&again, slice_str("A")), 300);
	assert_int_equal(deletions_topic_begin(&again, slice_str("B")), 0);
	json_decref(document);
	document = json_read(slice_str("{\"topics\":{\"A\":{\"logEnd\":\"x\"}}}"), &err);
	assert_int_equal(deletions_read(&again, document, &err), MOSAIC_E_CORRUPT);
	assert_non_null(strstr(err.text, "\"A\""));
	json_decref(document);
	buf_free(&text);
	deletions_free(&d);
	deletions_free(&again);
}

/* A topic that was made has its begin in topics.json, and that may be all that is left of it. */
static void topics_say_where_they_begin_in_their_own_log_only(void **state)
{
	(void)state;
	struct deletions d = { .log = 7 };
	struct buf text = BUF_INIT;
	struct json_writer w;
	struct mosaic_error err = ERR_INIT;
	happened(&d, &d.topics, "A", 100);
	happened(&d, &d.topics, "B", 200);
	jw_init(&w, &text);
	jw_object(&w);
	deletions_write_log(&d, &w);
	jw_key(&w, "topicConfigTable");
	jw_object(&w);
	for (const char *name = "A\0B\0C\0"; *name; name += 2) {
		jw_key(&w, name);
		jw_object(&w);
		deletions_write_topic(&d, slice_str(name), &w);
		jw_object_end(&w);
	}
	jw_object_end(&w);
	jw_object_end(&w);
	json_t *document = json_read(buf_slice(&text), &err);
	struct deletions here = { .log = 7 }, elsewhere = { .log = 8 }, unnamed = { 0 };
	happened(&here, &here.topics, "B", 50);
	deletions_count(&here, 5);
	happened(&here, &here.topics, "A", 300); /* later */
	deletions_take_topics(&here, document);
	assert_int_equal(deletions_topic_begin(&here, slice_str("A")), 300);
	assert_int_equal(deletions_topic_begin(&here, slice_str("B")), 200);
	assert_int_equal(deletions_topic_begin(&here, slice_str("C")), 0);
	assert_int_equal(here.n, 6);
	deletions_take_topics(&elsewhere, document);
	deletions_take_topics(&unnamed, document);
	assert_int_equal(map_count(&elsewhere.topics) + map_count(&unnamed.topics), 0);
	json_decref(document);
	buf_free(&text);
	deletions_free(&d);
	deletions_free(&here);
}

static bool hits(const struct deletions *d, const char *topic, const char *group, uint64_t n)
{
	return deletions_hit_offsets(d, slice_str(topic), slice_str(group), n);
}

static void older_offsets_are_void_until_nobody_has_them(void **state)
{
	(void)state;
	struct deletions d = { 0 };
	happened(&d, &d.topics, "A", 100);
	happened(&d, &d.groups, "G", 200);
	assert_true(hits(&d, "A", "H", 0));
	assert_false(hits(&d, "A", "H", 1));
	assert_true(hits(&d, "B", "G", 1));
	assert_false(hits(&d, "B", "G", 2));
	assert_false(hits(&d, "B", "H", 0));
	deletions_forget(&d, 99, 1); /* records of A are in the log still */
	assert_true(hits(&d, "A", "H", 0));
	assert_true(hits(&d, "B", "G", 1));
	deletions_forget(&d, 100, 1);
	assert_false(hits(&d, "A", "H", 0));
	assert_true(hits(&d, "B", "G", 1));
	deletions_forget(&d, 100, 2);
	assert_int_equal(map_count(&d.topics) + map_count(&d.groups), 0);
	deletions_free(&d);
}

static void a_log_that_lost_its_end_moves_them(void **state)
{
	(void)state;
	struct deletions d = { 0 };
	happened(&d, &d.topics, "A", 100);
	happened(&d, &d.topics, "B", 200);
	assert_false(deletions_fit(&d, 200));
	assert_true(deletions_fit(&d, 150));
	assert_int_equal(deletions_topic_begin(&d, slice_str("A")), 100);
	assert_int_equal(deletions_topic_begin(&d, slice_str("B")), 150);
	deletions_free(&d);
}

/* ---- when the log opens ---- */

static void send_n(struct fixture *f, const char *topic, int32_t queue_id, int n, const char *body)
{
	for (int i = 0; i < n; i++)
		assert_int_equal(fixture_send(f, topic, queue_id, body, NULL), 0);
}

static int64_t n_in(struct fixture *f, const char *topic, int32_t queue_id)
{
	const struct queue *q = fixture_queue(f, topic, queue_id);
	return q ? q->max_offset : 0;
}

/* The topic was made again, and one of its queues has fewer messages than before. */
static void queues_that_are_made_again_have_no_deleted_messages(void **state)
{
	(void)state;
	for (int i = 0; i < 16; i++) {
		struct fixture f;
		fixture_init(&f);
		f.topics = "AB";
		f.disk.pends = i & 1;
		assert_int_equal(fixture_open(&f), 0);
		send_n(&f, "A", 0, 10, "old");
		send_n(&f, "A", 1, 5, "old");
		send_n(&f, "B", 0, 4, "kept");
		send_n(&f, "C", 0, 4, "of a topic that nobody knows");
		fixture_delete_topic(&f, "A");
		send_n(&f, "A", 0, 2, "new");
		if (i & 2)
			fake_host_advance_ms(&f.h, 20000); /* the checkpoint knows of all */
		fixture_stop(&f, i & 4 ? CRASH : CLEAN);
		for (uint32_t s = 0; s < f.disk.n_streams; s++)
			if (f.disk.streams[s].kind == MOSAIC_CONSUME_QUEUE)
				f.disk.streams[s].is_dropped = true;
		f.disk.is_clean = i & 8;
		assert_int_equal(fixture_open(&f), 0);
		assert_int_equal(n_in(&f, "A", 0), 2);
		fixture_expect(&f, "A", 0, 0, "new");
		fixture_expect(&f, "A", 0, 1, "new");
		assert_int_equal(n_in(&f, "A", 1), 0);
		assert_int_equal(n_in(&f, "B", 0), 4);
		assert_null(fixture_queue(&f, "C", 0));
		fixture_fini(&f);
	}
}

/* The process was killed, or the power went, before its files were gone for good. */
static void files_of_a_deleted_topic_go_at_the_next_start(void **state)
{
	(void)state;
	for (int i = 0; i < 8; i++) {
		struct fixture f;
		fixture_init(&f);
		f.disk.pends = i & 1;
		assert_int_equal(fixture_open(&f), 0);
		send_n(&f, "A", 0, 250, "old"); /* in three files */
		send_n(&f, "B", 0, 4, "kept");
		if (i & 4)
			fake_host_advance_ms(&f.h, 20000);
		deletions_add(&f.deletions, &f.deletions.topics, slice_str("A"), f.log->bytes.end);
		send_n(&f, "B", 0, 4, "kept");
		f.topics = i & 2 ? "AB" : "B";
		fixture_stop(&f, CRASH);
		assert_int_equal(fixture_open(&f), 0);
		assert_int_equal(n_in(&f, "A", 0), 0);
		assert_int_equal(n_in(&f, "B", 0), 8);
		f.topics = "AB";
		send_n(&f, "A", 0, 1, "new");
		fixture_expect(&f, "A", 0, 0, "new");
		fixture_stop(&f, CRASH);
		assert_int_equal(fixture_open(&f), 0);
		assert_int_equal(n_in(&f, "A", 0), 1);
		fixture_expect(&f, "A", 0, 0, "new");
		fixture_fini(&f);
	}
}

static void queues_of_unknown_topics_stay_as_they_are(void **state)
{
	(void)state;
	for (int i = 0; i < 4; i++) {
		struct fixture f;
		fixture_init(&f);
		f.disk.pends = i & 1;
		assert_int_equal(fixture_open(&f), 0);
		send_n(&f, "A", 0, 10, "a");
		send_n(&f, "L", 0, 10, "whatever it is");
		send_n(&f, "A", 0, 10, "a");
		if (i & 2)
			fake_host_advance_ms(&f.h, 20000);
		fixture_stop(&f, CRASH);
		f.topics = "A";
		assert_int_equal(fixture_open(&f), 0);
		assert_int_equal(n_in(&f, "A", 0), 20);
		assert_int_equal(n_in(&f, "L", 0), 10);
		fixture_expect(&f, "L", 0, 9, "whatever it is");
		fixture_fini(&f);
	}
}

/* topics.json is an older one: what was sent to a topic since is not given up, and its offsets
 * are not given to others. */
static void unknown_topics_with_a_queue_get_the_units_that_a_crash_cost(void **state)
{
	(void)state;
	for (int i = 0; i < 8; i++) {
		struct fixture f;
		fixture_init(&f);
		f.disk.pends = i & 1;
		assert_int_equal(fixture_open(&f), 0);
		send_n(&f, "N", 0, 10, "n");
		if (i & 2)
			fake_host_advance_ms(&f.h, 20000);
		send_n(&f, "N", 0, 10, "n");
		send_n(&f, "N", 1, 3, "in a queue that has lost its file");
		send_n(&f, "D", 0, 5, "deleted by another broker");
		fixture_stop(&f, CRASH);
		struct mosaic_stream *n = fixture_disk_queue(&f, "N", 0);
		memset(n->bytes + 15 * QUEUE_UNIT_BYTES, 0, 5 * QUEUE_UNIT_BYTES);
		fixture_disk_queue(&f, "N", 1)->is_dropped = true;
		fixture_disk_queue(&f, "D", 0)->is_dropped = true;
		f.topics = "A";
		if (i & 4) { /* twice: what was made stays */
			assert_int_equal(fixture_open(&f), 0);
			fixture_stop(&f, CRASH);
		}
		assert_int_equal(fixture_open(&f), 0);
		assert_int_equal(n_in(&f, "N", 0), 20);
		fixture_expect(&f, "N", 0, 19, "n");
		assert_int_equal(n_in(&f, "N", 1), 3);
		assert_null(fixture_queue(&f, "D", 0));
		fixture_fini(&f);
	}
}

static void topics_that_cannot_be_loaded_end_the_start_and_change_nothing(void **state)
{
	(void)state;
	struct fixture f;
	fixture_init(&f);
	assert_int_equal(fixture_open(&f), 0);
	send_n(&f, "A", 0, 10, "a");
	fixture_stop(&f, CRASH);
	uint32_t n_saves = f.disk.n_saves;
	f.topics_status = MOSAIC_E_CORRUPT;
	assert_int_equal(fixture_open(&f), MOSAIC_E_CORRUPT);
	assert_string_equal(f.open.err.text, "no topics");
	assert_int_equal(f.disk.n_saves, n_saves);
	fixture_destroy_log(&f);
	f.topics_status = 0;
	assert_int_equal(fixture_open(&f), 0);
	assert_int_equal(n_in(&f, "A", 0), 10);
	fixture_fini(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_slave_learns_which_deletions_are_guesses),
		cmocka_unit_test(document_says_what_was_deleted),
		cmocka_unit_test(topics_say_where_they_begin_in_their_own_log_only),
		cmocka_unit_test(older_offsets_are_void_until_nobody_has_them),
		cmocka_unit_test(a_log_that_lost_its_end_moves_them),
		cmocka_unit_test(queues_that_are_made_again_have_no_deleted_messages),
		cmocka_unit_test(files_of_a_deleted_topic_go_at_the_next_start),
		cmocka_unit_test(queues_of_unknown_topics_stay_as_they_are),
		cmocka_unit_test(unknown_topics_with_a_queue_get_the_units_that_a_crash_cost),
		cmocka_unit_test(topics_that_cannot_be_loaded_end_the_start_and_change_nothing),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
