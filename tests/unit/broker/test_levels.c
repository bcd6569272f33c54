/*
 * Delay levels over restarts and clocks that are set: each message is delivered once, and after the
 * time that was asked for. A kill is a clean stop after which config/delayOffset.json is an older
 * one again.
 */
#include "rig.h"
#include "delay/levels_priv.h" /* tests look inside */
#include "records/checkpoint_file.h"
#include "wire/light.h"
#include <mosaic/draft/disk.h>

#define SENT_MOST 400
#define STEP_MS 100
#define QUEUES_MOST 4
#define DOC "config/delayOffset.json"

enum {
	KEPT,
	DELETED,
	N_TOPICS
}; /* DELETED goes now and then, and is made again */
static const char *const names[N_TOPICS] = { "T", "D" };

static struct mosaic_disk the_disk;

static const void *extension(const char *id)
{
	static struct mosaic_ext_disk ext = { sizeof(ext), 0, &the_disk };
	return strcmp(id, MOSAIC_EXT_DISK) == 0 ? &ext : NULL;
}

struct sent {
	uint64_t at_ms; /* by the monotonic clock */
	int64_t delay_ms;
	int64_t slack_ms; /* how much later it may come */
	int topic;
	int n_seen;
};

struct world {
	struct rig r;
	struct mosaic_conn *conn;
	struct sent sent[SENT_MOST];
	int n_sent;
	int64_t next[N_TOPICS][QUEUES_MOST]; /* offsets */
	uint64_t random;
	char doc[1024]; /* an older config/delayOffset.json */
	uint64_t doc_len;
	bool has_light_queues;
	struct delay_table table;
};

static uint32_t draw(struct world *w, uint32_t below)
{
	w->random = w->random * UINT64_C(6364136223846793005) + 1442695040888963407u;
	return (uint32_t)(w->random >> 33) % below;
}

static uint64_t now_ms(const struct world *w)
{
	return w->r.host.now_ns / MS_NS;
}

static void use_table(struct rig *r, struct broker_open_req *open)
{
	(void)open;
	r->broker->config.messages.delays = CONTAINER_OF(r, struct world, r)->table;
}

static void world_open(struct world *w)
{
	struct rig_options o = { .extension = extension,
				 .prepare = use_table,
				 .has_light_queues = w->has_light_queues,
				 .now_ns = w->r.host.now_ns,
				 .wall_offset_ms = w->r.host.wall_offset_ms };
	rig_open(&w->r, &o);
	w->conn = rig_dial(&w->r);
}

static void world_begin(struct world *w, uint64_t seed)
{
	memset(w, 0, sizeof(*w));
	memset(&the_disk, 0, sizeof(the_disk));
	w->random = seed;
	world_open(w);
}

static void world_close(struct world *w)
{
	rig_close(&w->r); /* its host still knows the time */
}

static void world_end(struct world *w)
{
	world_close(w);
	the_disk.destroy(&the_disk);
}

static void put_doc(const char *name, const char *text, uint64_t len)
{
	static const struct rig_options plain = { 0 };
	struct rig r = { 0 };
	struct mosaic_store_open open = { .req = { .done = rig_done, .data = &r } };
	struct mosaic_doc doc = { .req = { .done = rig_done, .data = &r },
				  .name = name,
				  .content = (const uint8_t *)text,
				  .len = len };
	struct mosaic_req close = { .done = rig_done, .data = &r };
	fake_host_init(&r.host);
	r.host.extension = extension;
	rig_make_store(&r, &plain);
	assert_true(r.store_ops->open(r.store, &open) >= 0);
	fake_host_advance_ms(&r.host, 10);
	assert_true(r.store_ops->doc_save(r.store, &doc) >= 0);
	fake_host_advance_ms(&r.host, 10);
	assert_true(r.store_ops->close(r.store, &close) >= 0);
	fake_host_advance_ms(&r.host, 10);
	assert_true(r.done);
	r.store_ops->destroy(r.store);
	fake_host_fini(&r.host);
}

static void get_doc(struct world *w)
{
	struct mosaic_doc doc = { .name = DOC, .req = { .done = rig_done, .data = &w->r } };
	assert_true(log_doc_load(w->r.log, &doc) >= 0);
	fake_host_advance_ms(&w->r.host, 1);
	w->doc_len = 0;
	if (doc.req.status != 0)
		return;
	assert_true(doc.len < sizeof(w->doc));
	memcpy(w->doc, doc.content, doc.len);
	w->doc_len = doc.len;
	log_doc_release(w->r.log, &doc);
}

static void send_expecting(struct world *w, int topic, int queue, int level, int64_t seconds)
{
	char props[32], body[32];
	struct sent *s = &w->sent[w->n_sent];
	*s = (struct sent){ .at_ms = now_ms(w), .delay_ms = seconds * 1000, .topic = topic };
	snprintf(props, sizeof(props), "DELAY\1%d\2", level);
	snprintf(body, sizeof(body), "%d", w->n_sent++);
	assert_int_equal(rig_send(&w->r, w->conn, names[topic], queue, props, body).header.code,
			 RES_SUCCESS);
}

static void send_to(struct world *w, int topic, int queue, int level)
{
	static const int64_t seconds[] = { 0, 1, 5, 10 };
	send_expecting(w, topic, queue, level, seconds[level]);
}

static void send(struct world *w, int level)
{
	send_to(w, KEPT, 0, level);
}

static void set_queues(struct world *w, int topic, int32_t n)
{
	const struct topic_settings settings = { .read_queues = n, .write_queues = n, .perm = 6 };
	assert_non_null(topics_set(w->r.broker->tables.topics, slice_str(names[topic]), &settings));
}

static void send_anywhere(struct world *w)
{
	int topic = (int)draw(w, N_TOPICS);
	const struct topic *t = topics_find(w->r.broker->tables.topics, slice_str(names[topic]));
	int32_t n = t ? topic_queue_count(t) : 8;
	send_to(w, topic, (int)draw(w, (uint32_t)(n < QUEUES_MOST ? n : QUEUES_MOST)),
		1 + (int)draw(w, 3));
}

static void look_at(struct world *w, int topic, int queue)
{
	struct message m;
	uint32_t len;
	int64_t *next = &w->next[topic][queue];
	struct queue *q = log_queue_find(w->r.log, slice_str(names[topic]), queue);
	while (q && *next < q->visible) {
		struct fake_frame f = rig_pull(&w->r, w->conn, names[topic], queue, *next, "*");
		struct mosaic_slice rest = f.body;
		assert_int_equal(f.header.code, RES_SUCCESS);
		for (; rest.len > 0; rest = slice(rest.ptr + len, rest.len - len), ++*next) {
			assert_int_equal(record_decode(rest.ptr, rest.len, true, &m, &len),
					 RECORD_MESSAGE);
			struct sent *s = &w->sent[strtol((const char *)m.body.ptr, NULL, 10)];
			int64_t took = (int64_t)(now_ms(w) - s->at_ms);
			assert_int_equal(s->n_seen++, 0);
			assert_true(took >= s->delay_ms - 1100);
			assert_true(took <= s->delay_ms + s->slack_ms + 1300);
		}
	}
}

/* Messages that have come since: each for the first time, and when it was due. */
static void look(struct world *w)
{
	for (int topic = 0; topic < N_TOPICS; topic++) {
		const struct topic *t =
			topics_find(w->r.broker->tables.topics, slice_str(names[topic]));
		for (int q = 0; t && q < QUEUES_MOST && q < topic_queue_count(t); q++)
			look_at(w, topic, q);
	}
}

/* None of its messages may come any more. */
static void delete_topic(struct world *w)
{
	look(w);
	topics_delete(w->r.broker->tables.topics, slice_str(names[DELETED]));
	memset(w->next[DELETED], 0, sizeof(w->next[DELETED]));
	for (int i = 0; i < w->n_sent; i++)
		if (w->sent[i].topic == DELETED)
			w->sent[i].n_seen = 1;
	if (draw(w, 2) == 0)
		set_queues(w, DELETED, 1 + (int32_t)draw(w, QUEUES_MOST));
}

static void pass(struct world *w, int64_t ms)
{
	for (; ms > 0; ms -= STEP_MS) {
		fake_host_advance_ms(&w->r.host, STEP_MS);
		look(w);
	}
}

static void restart(struct world *w)
{
	bool is_kill = draw(w, 2) == 0;
	uint64_t began = now_ms(w);
	look(w);
	world_close(w);
	if (is_kill && w->doc_len > 0)
		put_doc(DOC, w->doc, w->doc_len);
	else if (draw(w, 4) == 0) /* the file is lost */
		put_doc(DOC, "{}", 2);
	w->r.host.now_ns += draw(w, 5000) * MS_NS;
	world_open(w);
	for (int i = 0; i < w->n_sent; i++)
		w->sent[i].slack_ms += (int64_t)(now_ms(w) - began);
	w->doc_len = 0;
}

static void messages_come_once_and_in_time(void **state)
{
	(void)state;
	struct world *w = malloc(sizeof(*w));
	for (uint64_t seed = 1; seed <= 40; seed++) {
		world_begin(w, seed);
		set_queues(w, KEPT, QUEUES_MOST);
		for (int i = 0; i < 80; i++) {
			uint32_t what = draw(w, 22);
			if (what < 12)
				send_anywhere(w);
			else if (what < 15) /* NTP, people, virtual machines */
				w->r.host.wall_offset_ms += (int64_t)draw(w, 7200000) - 3600000;
			else if (what == 15)
				get_doc(w);
			else if (what == 16)
				restart(w);
			else if (what == 20)
				delete_topic(w);
			else if (what == 21) {
				look(w); /* in queues that may go */
				set_queues(w, KEPT, 1 + (int32_t)draw(w, QUEUES_MOST));
			}
			pass(w, draw(w, 10) * STEP_MS);
		}
		pass(w, 30000);
		for (int i = 0; i < w->n_sent; i++)
			assert_int_equal(w->sent[i].n_seen, 1);
		world_end(w);
	}
	free(w);
}

/* After a power cut the log may lack what the file counts. What is due later comes all the same. */
static void a_cursor_beyond_the_log_skips_nothing(void **state)
{
	static const char *const newer[] = {
		"{\"offsetTable\":{2:5}}", /* Apache's, or of an older broker */
		"{\"mosaicLogOffset\":99999999,\"offsetTable\":{2:2}}",
	};
	(void)state;
	struct world *w = malloc(sizeof(*w));
	for (uint32_t i = 0; i < 2; i++) {
		world_begin(w, i);
		for (int n = 0; n < 3; n++)
			send(w, 2);
		pass(w, 1000);
		world_close(w);
		put_doc(DOC, newer[i], strlen(newer[i]));
		world_open(w);
		send(w, 2);
		/* The second start knows it still. */
		world_close(w);
		world_open(w);
		pass(w, 8000);
		for (int n = 0; n < w->n_sent; n++)
			assert_int_equal(w->sent[n].n_seen, 1);
		world_end(w);
	}
	free(w);
}

/* A record may just fit into a segment under the name of the schedule. */
static void a_copy_with_a_long_topic_fits_into_its_segment(void **state)
{
	enum {
		SEGMENT = 8192
	};
	struct rig r;
	struct rig_options o = { .segment = SEGMENT };
	char topic[121], body[SEGMENT];
	int n_kept = 0;
	(void)state;
	memset(topic, 'T', 120);
	topic[120] = 0;
	rig_open(&r, &o);
	struct mosaic_conn *c = rig_dial(&r);
	for (int len = SEGMENT - 600; len < SEGMENT - 200; len += 10) {
		memset(body, 'x', (size_t)len);
		body[len] = 0;
		int32_t code = rig_send(&r, c, topic, 0,
					"DELAY\1"
					"1\2",
					body)
				       .header.code;
		assert_true(code == RES_SUCCESS || code == RES_MESSAGE_ILLEGAL);
		n_kept += code == RES_SUCCESS;
	}
	assert_true(n_kept > 5 && n_kept < 40);
	fake_host_advance_ms(&r.host, 2000);
	assert_int_equal(log_queue_find(r.log, slice_str(topic), 0)->max_offset, n_kept);
	rig_close(&r);
}

/* A kill may come at any time: what it must know is noticed and saved before. */
static void jumps_are_noticed_while_messages_wait(void **state)
{
	(void)state;
	struct world *w = malloc(sizeof(*w));
	world_begin(w, 1);
	send(w, 3);
	w->r.host.wall_offset_ms = 3600000;
	pass(w, 1200);
	assert_int_equal(w->r.log->clock.n_jumps, 1);
	pass(w, 10000);
	assert_int_equal(w->sent[0].n_seen, 1);
	world_end(w);
	free(w);
}

/* topics.json is of a backup: producers make the topic again before the message is due. */
static void a_message_waits_for_its_topic(void **state)
{
	static const char before[] = "{\"topicConfigTable\":{}}";
	(void)state;
	struct world *w = malloc(sizeof(*w));
	world_begin(w, 1);
	rig_send(&w->r, w->conn, names[KEPT], 0, "", "0");
	w->next[KEPT][0] = 1;
	send(w, 3);
	world_close(w);
	put_doc("config/topics.json", before, sizeof(before) - 1);
	world_open(w);
	fake_host_advance_ms(&w->r.host, 2000);
	assert_null(topics_find(w->r.broker->tables.topics, slice_str(names[KEPT])));
	set_queues(w, KEPT, 1);
	pass(w, 10000);
	assert_int_equal(w->sent[0].n_seen, 1);
	world_end(w);
	free(w);
}

static void a_copy_in_light_queues_is_found_after_a_kill(void **state)
{
	static const char before[] = "{\"offsetTable\":{}}";
	static const char props[] =
		"DELAY\0011\2" PROP_LIGHT_OFFSETS "\0017\2" PROP_LIGHT_QUEUES
		"\1%LMQ%a,%LMQ%b,a long name that is none of a light queue";
	char text[64];
	(void)state;
	struct world *w = calloc(1, sizeof(*w));
	memset(&the_disk, 0, sizeof(the_disk));
	w->has_light_queues = true;
	world_open(w);
	rig_send(&w->r, w->conn, names[KEPT], 0, props, "delivered");
	fake_host_advance_ms(&w->r.host, 2000);
	rig_send(&w->r, w->conn, names[KEPT], 0, props, "remaining");
	world_close(w);
	put_doc(DOC, before, sizeof(before) - 1);
	world_open(w);
	fake_host_advance_ms(&w->r.host, 2000);
	struct fake_frame f = rig_pull(&w->r, w->conn, "%LMQ%a", 0, 0, "*");
	assert_string_equal(rig_bodies(&f, text, sizeof(text)), "delivered remaining");
	world_end(w);
	free(w);
}

/* The second one is met only when it is due. */
/* Both topics have a message that waits behind others, and topics.json has neither. */
static struct world *lose_topics_of_waiting_messages(void)
{
	static const char table[] = "{\"topicConfigTable\":{}}";
	struct world *w = malloc(sizeof(*w));
	world_begin(w, 1);
	rig_send(&w->r, w->conn, "Other", 0, "DELAY\0013", "first");
	for (int topic = 0; topic < N_TOPICS; topic++)
		send_to(w, topic, 0, 3);
	world_close(w);
	put_doc("config/topics.json", table, sizeof(table) - 1);
	return w;
}

/* One of the two is made by a send before they are due. */
static void assert_they_come(struct world *w, int times)
{
	world_open(w);
	send(w, 1);
	world_close(w);
	world_open(w);
	pass(w, 11000);
	for (int i = 0; i < N_TOPICS; i++)
		assert_int_equal(w->sent[i].n_seen, times);
	assert_int_equal(w->sent[N_TOPICS].n_seen, 1);
	assert_int_equal(!topics_find(w->r.broker->tables.topics, slice_str("D")), times == 0);
	world_end(w);
	free(w);
}

static void a_send_that_makes_a_lost_topic_deletes_nothing(void **state)
{
	(void)state;
	assert_they_come(lose_topics_of_waiting_messages(), 1);
}

static void a_topic_that_apache_has_deleted_stays_deleted(void **state)
{
	uint8_t checkpoint[CHECKPOINT_BYTES] = { 0 }; /* a time, and nothing of ours */
	struct world *w = lose_topics_of_waiting_messages();
	(void)state;
	put_be64(checkpoint, UINT64_C(1700000000000));
	put_doc("checkpoint", (const char *)checkpoint, sizeof(checkpoint));
	assert_they_come(w, 0);
}

static void a_lost_topic_without_queues_is_made_again(void **state)
{
	static const char before[] = "{\"topicConfigTable\":{}}";
	(void)state;
	struct world *w = malloc(sizeof(*w));
	world_begin(w, 1);
	for (int topic = 0; topic < N_TOPICS; topic++)
		send_to(w, topic, 0, 2);
	world_close(w);
	put_doc("config/topics.json", before, sizeof(before) - 1);
	world_open(w);
	pass(w, 6000);
	for (int i = 0; i < N_TOPICS; i++)
		assert_int_equal(w->sent[i].n_seen, 1);

	send_to(w, DELETED, 0, 1);
	topics_delete(w->r.broker->tables.topics, slice_str(names[DELETED]));
	pass(w, 2000);
	assert_null(topics_find(w->r.broker->tables.topics, slice_str(names[DELETED])));
	world_end(w);
	free(w);
}

/* Its moment lies an hour ahead; each start has only a part of its delay. */
static void a_clock_that_was_ahead_delays_once(void **state)
{
	(void)state;
	struct world *w = malloc(sizeof(*w));
	world_begin(w, 1);
	w->r.host.wall_offset_ms = 3600000;
	send(w, 3);
	w->sent[0].slack_ms = 3000;
	for (int i = 0; i < 4; i++) {
		world_close(w);
		w->r.host.wall_offset_ms = 0;
		world_open(w);
		pass(w, 3000);
	}
	assert_int_equal(w->sent[0].n_seen, 1);
	world_end(w);
	free(w);
}

/* A disk that cannot read for a moment costs time, no message. */
static const struct mosaic_store_ops *real_ops;
static const struct mosaic_stream *fail_stream;
static int n_fail_reads;

static int32_t read_or_fail(struct mosaic_stream *stream, uint64_t offset, uint32_t len,
			    struct mosaic_read *read)
{
	if (stream == fail_stream && n_fail_reads > 0 && n_fail_reads-- > 0)
		return MOSAIC_E_NOMEM;
	return real_ops->read(stream, offset, len, read);
}

static void a_read_that_fails_is_tried_again(void **state)
{
	(void)state;
	struct world *w = malloc(sizeof(*w));
	struct mosaic_store_ops ops;
	for (int n = 2; n <= 5; n++) {
		world_begin(w, 1);
		real_ops = w->r.log->bytes.ops;
		ops = *real_ops;
		ops.read = read_or_fail;
		send(w, 1);
		send(w, 1);
		w->r.log->bytes.ops = &ops;
		fake_host_advance_ms(&w->r.host, 900);
		struct queue *q = log_queue_find(w->r.log, slice_str(TOPIC_SCHEDULE), 0);
		fail_stream = n % 2 == 0 ? w->r.log->bytes.stream : q->stream;
		n_fail_reads = n / 2;
		fake_host_advance_ms(&w->r.host, 1000);
		assert_int_equal(n_fail_reads, 0);
		look(w);
		for (int i = 0; i < w->n_sent; i++)
			assert_int_equal(w->sent[i].n_seen, 1);
		w->r.log->bytes.ops = real_ops;
		world_end(w);
	}
	free(w);
}

#define TWENTY_LEVELS "30s 3s 0s 1d 1d 1d 1d 1d 1d 1d 1d 1d 1d 1d 1d 1d 1d 1d 8s 20s"

/* If `doc` is not NULL, it replaces the saved cursors. */
static void restart_with(struct world *w, const char *levels, const char *doc)
{
	world_close(w);
	if (doc)
		put_doc(DOC, doc, strlen(doc));
	assert_null(delay_table_parse(&w->table, levels));
	world_open(w);
}

static void expect_all_within(struct world *w, int64_t ms)
{
	pass(w, ms);
	for (int i = 0; i < w->n_sent; i++)
		assert_int_equal(w->sent[i].n_seen, 1);
	world_end(w);
	free(w);
}

static void messages_keep_their_delay_when_the_table_changes(void **state)
{
	static const char *const next[] = { TWENTY_LEVELS, DELAY_DEFAULT_TEXT, "1s", "1d 1d 1d" };
	(void)state;
	for (size_t i = 0; i < 2 * ARRAY_LEN(next); i++) {
		struct world *w = malloc(sizeof(*w));
		world_begin(w, 1);
		send_expecting(w, KEPT, 0, 4, 30);
		restart_with(w, TWENTY_LEVELS, NULL);
		send_expecting(w, KEPT, 0, 1, 30);
		send_expecting(w, KEPT, 0, 2, 3);
		send_expecting(w, KEPT, 0, 3, 0);
		send_expecting(w, KEPT, 0, 19, 8);
		send_expecting(w, KEPT, 0, 1000, 20);
		pass(w, 10000);
		send_expecting(w, KEPT, 0, 19, 8);
		restart_with(w, next[i / 2], i % 2 ? "{}" : NULL);
		expect_all_within(w, 22000);
	}
}

/* Apache RocketMQ and earlier releases write such records. */
static void a_record_without_its_delay_is_due_when_its_entry_says(void **state)
{
	struct world *w = malloc(sizeof(*w));
	struct message m = { .topic = slice_str(TOPIC_SCHEDULE),
			     .queue_id = 19,
			     .born_host.ip_len = 4,
			     .body = slice_str("0"),
			     .props = slice_str("REAL_TOPIC\1T\2REAL_QID\0010\2") };
	uint64_t end;
	(void)state;
	world_begin(w, 1);
	restart_with(w, TWENTY_LEVELS, NULL);
	set_queues(w, KEPT, 1);
	w->sent[w->n_sent++] = (struct sent){ .at_ms = now_ms(w), .delay_ms = 20000 };
	assert_int_equal(sends_append(w->r.broker->sends, &m, &end), 0);
	restart_with(w, "1s", NULL);
	expect_all_within(w, 22000);
}

/* The cursors come from a master with longer delays, whose last delivery this log lacks. */
static void a_cursor_goes_back_by_the_longest_delay_of_its_level(void **state)
{
	struct world *w = malloc(sizeof(*w));
	(void)state;
	world_begin(w, 1);
	restart_with(w, "20m 0s", NULL);
	send_expecting(w, KEPT, 0, 1, 1200);
	fake_host_advance_ms(&w->r.host, 1195000);
	w->conn = rig_dial(&w->r);
	send_expecting(w, KEPT, 0, 2, 0);
	pass(w, 1000);
	restart_with(w, "1s",
		     "{mosaicLogOffset:99999999,offsetTable:{1:1},mosaicLongestDelays:[1200000]}");
	pass(w, 12000);
	get_doc(w);
	assert_non_null(memmem(w->doc, w->doc_len, "[1200000]", 9));
	expect_all_within(w, 0);
}

static void a_full_disk_refuses_delayed_messages(void **state)
{
	struct rig r;
	(void)state;
	rig_open(&r, NULL);
	struct mosaic_conn *c = rig_dial(&r);
	assert_int_equal(rig_send(&r, c, "T", 0, "DELAY\0011", "x").header.code, RES_SUCCESS);
	r.log->retention.is_full = true;
	assert_int_equal(rig_send(&r, c, "T", 0, "DELAY\0011", "x").header.code,
			 RES_SERVICE_NOT_AVAILABLE);
	rig_close(&r);
}

static void tables_are_parsed_strictly(void **state)
{
	static const char *const bad[] = { "", " ", "5", "s", "1ms", "1s,2s", "-1s", "1.5h",
					   "3651d", "99999999999999999999s" };
	struct delay_table t;
	struct buf text = BUF_INIT;
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		assert_non_null(delay_table_parse(&t, bad[i]));
	assert_null(delay_table_parse(&t, DELAY_DEFAULT_TEXT));
	for (int32_t level = 1; level <= DELAY_DEFAULT_LEVELS; level++)
		assert_int_equal(delay_table_ms(&t, level), delay_level_ms(level));
	for (int i = 0; i < DELAY_LEVELS; i++)
		buf_append_str(&text, " 3650D\t");
	assert_null(delay_table_parse(&t, buf_cstr(&text)));
	assert_int_equal(delay_table_ms(&t, DELAY_LEVELS), DELAY_MAX_MS);
	buf_append_str(&text, "1s");
	assert_non_null(delay_table_parse(&t, buf_cstr(&text)));
	buf_free(&text);
}

static void a_damaged_delay_is_not_used(void **state)
{
	(void)state;
	for (int bit = 0; bit < 63; bit++) {
		struct message m = { .store_ms = 1000,
				     .prepared_offset = delay_mark(7) ^ INT64_C(1) << bit };
		assert_int_equal(delay_of_record_ms(NULL, &m, 8000), 7000);
	}
}

/* Neither the record nor an entry states the delay. The message may have been sent under another
 * table, so it waits for its level's default delay or the last level's, whichever is longer. */
static void an_unknown_delay_beyond_the_table_is_not_shortened(void **state)
{
	const struct message level_5 = { .queue_id = 4 }; /* 1m by default */
	struct delay_table t;
	(void)state;
	assert_null(delay_table_parse(&t, "1s 2s"));
	assert_int_equal(delay_of_record_ms(&t, &level_5, 0), 60000);
	assert_null(delay_table_parse(&t, "1s 1h"));
	assert_int_equal(delay_of_record_ms(&t, &level_5, 0), 3600000);
	assert_null(delay_table_parse(&t, "1s 2s 3s 4s 5s"));
	assert_int_equal(delay_of_record_ms(&t, &level_5, 0), 5000);
}

/* Returns true if the levels' file is saved after they have taken this copy from a master. */
static bool saves_copy(struct world *w, int position, int cursor)
{
	char text[128];
	struct mosaic_error err = ERR_INIT;
	struct levels *levels = w->r.broker->levels;
	uint64_t version = document_version(levels->document);
	snprintf(text, sizeof(text), "{\"mosaicLogOffset\":%d,\"offsetTable\":{3:%d}}", position,
		 cursor);
	assert_int_equal(levels_take_copy(levels, slice_str(text), &err), 0);
	return document_version(levels->document) != version;
}

static void a_copied_position_is_saved_only_if_it_matters(void **state)
{
	(void)state;
	struct world *w = malloc(sizeof(*w));
	world_begin(w, 1);
	assert_true(saves_copy(w, 1, 0)); /* the file is missing */
	pass(w, 6000);
	assert_false(saves_copy(w, 2, 0));
	send(w, 3);
	assert_true(saves_copy(w, 3, 0)); /* a message waits */
	assert_true(saves_copy(w, 4, 1)); /* the cursor has moved */
	assert_false(saves_copy(w, 5, 1));
	assert_true(saves_copy(w, 4, 1)); /* the search for copies must begin earlier */
	world_end(w);
	free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(messages_come_once_and_in_time),
		cmocka_unit_test(a_cursor_beyond_the_log_skips_nothing),
		cmocka_unit_test(jumps_are_noticed_while_messages_wait),
		cmocka_unit_test(a_message_waits_for_its_topic),
		cmocka_unit_test(a_copy_in_light_queues_is_found_after_a_kill),
		cmocka_unit_test(a_send_that_makes_a_lost_topic_deletes_nothing),
		cmocka_unit_test(a_topic_that_apache_has_deleted_stays_deleted),
		cmocka_unit_test(a_lost_topic_without_queues_is_made_again),
		cmocka_unit_test(a_clock_that_was_ahead_delays_once),
		cmocka_unit_test(a_read_that_fails_is_tried_again),
		cmocka_unit_test(a_copy_with_a_long_topic_fits_into_its_segment),
		cmocka_unit_test(messages_keep_their_delay_when_the_table_changes),
		cmocka_unit_test(a_record_without_its_delay_is_due_when_its_entry_says),
		cmocka_unit_test(a_cursor_goes_back_by_the_longest_delay_of_its_level),
		cmocka_unit_test(a_full_disk_refuses_delayed_messages),
		cmocka_unit_test(a_copied_position_is_saved_only_if_it_matters),
		cmocka_unit_test(tables_are_parsed_strictly),
		cmocka_unit_test(a_damaged_delay_is_not_used),
		cmocka_unit_test(an_unknown_delay_beyond_the_table_is_not_shortened),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
