#include "rig.h"

#include <inttypes.h>
#include <malloc.h>
#include <stdio.h>

#define READ_BYTES 30000
#define PATIENCE_MS 600000

static void *counting_alloc(const struct mosaic_host *host, size_t size)
{
	struct rig *r = host->ctx;
	if (r->host.fail_alloc_in > 0 && --r->host.fail_alloc_in == 0)
		return NULL;
	void *memory = malloc(size);
	r->used_bytes += malloc_usable_size(memory);
	if (r->used_bytes > r->peak_bytes)
		r->peak_bytes = r->used_bytes;
	return memory;
}

static void counting_free(const struct mosaic_host *host, void *memory)
{
	((struct rig *)host->ctx)->used_bytes -= malloc_usable_size(memory);
	free(memory);
}

/* ---- the port ---- */

static void view(const struct mosaic_archive_port *port, struct mosaic_archive_view *out)
{
	struct rig_broker *b = port->ctx;
	*out = b->view;
	out->log_end = b->log.len;
	out->settled_ms = b->rig->host.host.wall_ms(&b->rig->host.host);
}

static void topics(const struct mosaic_archive_port *port,
		   void (*each)(void *data, const struct mosaic_archive_topic *topic), void *data)
{
	struct rig_broker *b = port->ctx;
	for (const struct rig_topic *t = b->topics; t < b->topics + b->n_topics; t++)
		if (!t->is_deleted)
			each(data,
			     &(struct mosaic_archive_topic){ .name = slice_str(t->name),
							     .incarnation = t->incarnation,
							     .retention_ms = t->retention_ms });
}

static int32_t read_log(const struct mosaic_archive_port *port,
			struct mosaic_archive_log_read *read)
{
	struct rig_broker *b = port->ctx;
	struct message m;
	uint32_t len;
	assert_true(read->end <= b->log.len);
	if (read->offset < b->view.log_begin)
		return MOSAIC_E_NOTFOUND;
	read->len = 0;
	for (read->next = read->offset; read->next < read->end && read->len < READ_BYTES;) {
		const uint8_t *at = b->log.data + read->next;
		if (record_decode(at, b->log.len - read->next, false, &m, &len) != RECORD_MESSAGE)
			return MOSAIC_E_INVAL;
		if (len > read->capacity - read->len && read->len > 0)
			break;
		if (len > read->capacity) {
			read->len = len;
			return MOSAIC_E_LIMIT;
		}
		memcpy(read->buffer + read->len, at, len);
		read->len += len;
		read->next += len;
	}
	return 0;
}

static void metadata(const struct mosaic_archive_port *port, mosaic_archive_file_fn each,
		     void *data)
{
	const struct rig_broker *b = port->ctx;
	if (b->groups.len > 0)
		each(data, "config/subscriptionGroup.json", b->groups);
	each(data, "config/consumerOffset.json", slice_str(b->offsets));
}

static int32_t save_state(const struct mosaic_archive_port *port, struct mosaic_slice state,
			  struct mosaic_req *req)
{
	struct rig_broker *b = port->ctx;
	b->state.len = 0;
	buf_append(&b->state, state.ptr, state.len);
	b->rig->host.host.complete(&b->rig->host.host, req, 0, NULL);
	return MOSAIC_PENDING;
}

/* ---- brokers ---- */

int rig_setup(void **state)
{
	struct rig *r = *state = calloc(1, sizeof(*r));
	fake_host_init(&r->host);
	r->host.host.alloc = counting_alloc;
	r->host.host.free = counting_free;
	r->bucket = (struct bucket){ .host = &r->host.host, .delay_ms = 30 };
	r->options = (struct mosaic_archive_options){ .time_ns = 86400 * SECOND_NS,
					       .interval_ns = INTERVAL_MS * MS_NS,
					       .grace_ns = 20 * SECOND_NS,
					       .batch_bytes = 4 << 20,
					       .cache_bytes = 16 << 20,
					       .uploads = 1,
					       .level = 1 };
	for (struct rig_broker *b = r->brokers; b < r->brokers + RIG_BROKERS; b++) {
		b->port = (struct mosaic_archive_port){ .struct_size = sizeof(b->port),
							.ctx = b,
							.broker_name = "broker a",
							.view = view,
							.topics = topics,
							.read_log = read_log,
							.metadata = metadata,
							.save_state = save_state };
		b->rig = r;
		b->n_topics = 1;
		for (int i = 0; i < RIG_TOPICS; i++)
			snprintf(b->topics[i].name, sizeof(b->topics[i].name), "T%d", i);
	}
	r->brokers[0].view.is_master = 1;
	return 0;
}

int rig_teardown(void **state)
{
	struct rig *r = *state;
	for (struct rig_broker *b = r->brokers; b < r->brokers + RIG_BROKERS; b++) {
		rig_close(b);
		buf_free(&b->log);
		buf_free(&b->state);
	}
	assert_int_equal(r->used_bytes, 0);
	assert_int_equal(fake_host_timers(&r->host), 0);
	bucket_free(&r->bucket);
	buf_free(&r->report);
	buf_free(&r->command_state);
	fake_host_fini(&r->host);
	free(r);
	return 0;
}

void rig_wait(struct rig *r, uint64_t ms)
{
	fake_host_advance_ms(&r->host, ms);
}

static void set_flag(struct mosaic_req *req)
{
	*(bool *)req->data = true;
}

static void await_flag(struct rig *r, const bool *flag)
{
	fake_host_run(&r->host);
	for (int ms = 0; !*flag; ms += 10) {
		assert_true(ms < PATIENCE_MS);
		rig_wait(r, 10);
	}
}

static struct mosaic_archive *create(struct rig *r, struct connection *connection)
{
	struct mosaic_error error = { .struct_size = sizeof(error) };
	struct mosaic_archive *archive = NULL;
	assert_int_equal(mosaic_engine_create(&r->host.host, &r->options, &connection->backend,
					      &archive, &error),
			 0);
	return archive;
}

/* Closing never waits for the bucket. */
static void close_archive(struct rig *r, struct mosaic_archive *archive)
{
	bool is_closed = false;
	struct mosaic_req req = { .done = set_flag, .data = &is_closed };
	assert_int_equal(mosaic_engine_close(archive, &req), MOSAIC_PENDING);
	fake_host_run(&r->host);
	assert_true(is_closed);
	mosaic_engine_destroy(archive);
}

void rig_open(struct rig_broker *b)
{
	struct mosaic_error error = { .struct_size = sizeof(error) };
	b->connection = bucket_connect(&b->rig->bucket);
	b->archive = create(b->rig, b->connection);
	assert_int_equal(mosaic_engine_open(b->archive, &b->port, buf_slice(&b->state), &error), 0);
}

void rig_close(struct rig_broker *b)
{
	if (b->archive)
		close_archive(b->rig, b->archive);
	b->archive = NULL;
}

void rig_reopen(struct rig_broker *b)
{
	rig_close(b);
	rig_open(b);
	rig_wait(b->rig, INTERVAL_MS);
}

void rig_copy(struct rig_broker *to, const struct rig_broker *from)
{
	to->log.len = 0;
	buf_append(&to->log, from->log.data, from->log.len);
	memcpy(to->topics, from->topics, sizeof(to->topics));
	to->n_topics = from->n_topics;
}

uint64_t rig_send(struct rig_broker *b, uint32_t topic, int32_t queue, size_t body_bytes)
{
	uint8_t *body = calloc(body_bytes + 1, 1);
	uint64_t noise = ++b->rig->n_sent;
	char props[96];
	for (size_t i = b->rig->blank_bytes; i < body_bytes; i++)
		body[i] = (noise = noise * 6364136223846793005u + 1) >> 56;
	int64_t offset = b->topics[topic].next[queue]++;
	snprintf(props, sizeof(props), "KEYS\1all  k%" PRId64 "\2UNIQ_KEY\1U%" PRIu64 "\2", offset,
		 b->rig->n_sent);
	struct message m = { .topic = slice_str(b->topics[topic].name),
			     .body = { body, body_bytes },
			     .props = slice_str(props),
			     .queue_id = queue,
			     .queue_offset = offset,
			     .phys_offset = b->log.len,
			     .store_ms = b->rig->host.host.wall_ms(&b->rig->host.host),
			     .born_host.ip_len = offset % 2 ? 16 : 4,
			     .store_host.ip_len = offset % 3 ? 4 : 16 };
	uint32_t len = record_len(&m);
	uint8_t *record = malloc(len);
	record_encode(record, len, &m);
	buf_append(&b->log, record, len);
	free(record);
	free(body);
	return m.phys_offset;
}

void rig_fill(struct rig_broker *b, uint32_t topic, int32_t n_queues, uint32_t n_batches)
{
	for (uint32_t i = 0; i < n_batches; i++) {
		for (int32_t queue = 0; queue < n_queues; queue++)
			rig_send(b, topic, queue, 100);
		rig_settle(b);
	}
}

struct mosaic_archive_status rig_status(struct rig_broker *b)
{
	struct mosaic_archive_status status = { .struct_size = sizeof(status) };
	mosaic_engine_status(b->archive, &status);
	return status;
}

void rig_settle(struct rig_broker *b)
{
	for (int ms = 0; rig_status(b).archived_end != b->log.len; ms += 10) {
		assert_true(ms < PATIENCE_MS);
		rig_wait(b->rig, 10);
	}
	rig_wait(b->rig, 2 * b->rig->bucket.delay_ms); /* for the read-back */
}

/* ---- requests ---- */

struct mosaic_archive_request rig_request(struct rig_broker *b, uint32_t topic, int32_t queue)
{
	return (struct mosaic_archive_request){
		.struct_size = sizeof(struct mosaic_archive_request),
		.queue = { slice_str(b->topics[topic].name), b->topics[topic].incarnation, queue,
			   0 },
		.max_records = 32,
		.log_offset = UINT64_MAX,
		.end_ms = INT64_MAX,
	};
}

int32_t rig_call(struct rig_broker *b, struct mosaic_archive_request *request,
		 int32_t (*op)(struct mosaic_archive *, struct mosaic_archive_request *))
{
	bool is_done = false;
	request->req = (struct mosaic_req){ .done = set_flag, .data = &is_done };
	int32_t rc = op(b->archive, request);
	if (rc == MOSAIC_PENDING) {
		await_flag(b->rig, &is_done);
		rc = request->req.status;
	}
	request->req.data = NULL;
	return rc;
}

int64_t rig_first(struct rig_broker *b, uint32_t topic, int32_t queue)
{
	struct mosaic_archive_request request = rig_request(b, topic, queue);
	return mosaic_engine_first_offset(b->archive, &request.queue);
}

int32_t rig_read(struct rig_broker *b, uint32_t topic, int32_t queue, int64_t *offset, int64_t *n)
{
	for (;;) {
		struct mosaic_archive_request request = rig_request(b, topic, queue);
		struct message m;
		uint32_t len;
		request.offset = *offset;
		int32_t rc = rig_call(b, &request, mosaic_engine_read);
		if (rc != 0)
			return rc;
		assert_true(request.records.len > 0);
		for (size_t at = 0; at < request.records.len; at += len, ++*n) {
			const uint8_t *record = request.records.ptr + at;
			assert_int_equal(
				record_decode(record, request.records.len - at, false, &m, &len),
				RECORD_MESSAGE);
			assert_true(slice_eq(m.topic, request.queue.topic) && m.queue_id == queue);
			assert_true(at == 0 ? m.queue_offset >= *offset
					    : m.queue_offset == *offset);
			assert_true((size_t)m.phys_offset + len <= b->log.len);
			assert_true(memcmp(record, b->log.data + m.phys_offset, len) == 0);
			*offset = m.queue_offset + 1;
		}
		mosaic_engine_release(b->archive, &request);
	}
}

void rig_assert_queue(struct rig_broker *b, uint32_t topic, int32_t queue, int64_t first)
{
	int64_t offset = 0, n = 0, end = b->topics[topic].next[queue];
	assert_int_equal(rig_read(b, topic, queue, &offset, &n), MOSAIC_E_NOTFOUND);
	assert_int_equal(n, end - first);
	assert_int_equal(offset, n > 0 ? end : 0);
	assert_int_equal(rig_first(b, topic, queue), n > 0 ? first : INT64_MAX);
}

/* ---- commands ---- */

static void on_progress(void *data, const char *step, uint64_t done, uint64_t total)
{
	if (done == total)
		buf_printf(&((struct rig *)data)->report, "%s %" PRIu64 "\n", step, done);
}

static void on_problem(void *data, const char *text)
{
	buf_printf(&((struct rig *)data)->report, "%s\n", text);
}

static void on_file(void *data, const char *name, struct mosaic_slice bytes)
{
	struct rig *r = data;
	if (strcmp(name, MOSAIC_ARCHIVE_STATE_FILE) == 0)
		buf_append(&r->command_state, bytes.ptr, bytes.len);
	else
		buf_printf(&r->report, "%s=%.*s\n", name, (int)bytes.len, (const char *)bytes.ptr);
}

static void on_queue_end(void *data, const struct mosaic_archive_queue *queue, int64_t end)
{
	buf_printf(&((struct rig *)data)->report, "%.*s/%d=%" PRId64 "\n", (int)queue->topic.len,
		   (const char *)queue->topic.ptr, queue->queue_id, end);
}

int32_t rig_command(struct rig *r, uint32_t action)
{
	bool is_done = false;
	struct connection *connection = bucket_connect(&r->bucket);
	struct mosaic_archive *archive = create(r, connection);
	r->report.len = r->command_state.len = 0;
	r->command = (struct mosaic_archive_command){ .req = { .done = set_flag, .data = &is_done },
						      .struct_size = sizeof(r->command),
						      .action = action,
						      .broker_name = "broker a",
						      .data = r,
						      .progress = on_progress,
						      .problem = on_problem,
						      .file = on_file,
						      .queue_end = on_queue_end };
	if (action >= MOSAIC_ARCHIVE_ROLLBACK)
		memcpy(r->command.restore_point, r->restore_point, sizeof(r->restore_point));
	assert_int_equal(mosaic_engine_command(archive, &r->command), MOSAIC_PENDING);
	if (r->slow_name) {
		connection->paused_name = r->slow_name;
		connection->paused_op = MOSAIC_OBJECT_GET;
		rig_wait(r, r->slow_ms);
		assert_false(is_done);
		connection->paused_name = NULL;
	}
	await_flag(r, &is_done);
	r->command.req.data = NULL;
	close_archive(r, archive);
	buf_append(&r->report, "", 1);
	return r->command.req.status;
}
