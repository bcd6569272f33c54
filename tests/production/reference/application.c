/*
 * application ROLE [NAME=VALUE...]: one libmosaic client of the reference cluster. It leaves its
 * group when its input ends. A body is "TAG-NUMBER". The output has these lines:
 *
 *   acked BODY NAME=VALUE...   the result of a send; "failed" also has the reason
 *   received BODY              a delivery
 *   early BODY                 the timer message was not due yet
 *   confirmed BODY             the broker accepted a pop's acknowledgement within the invisible time
 */
#include <mosaic/consumer.h>
#include <mosaic/producer.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define BATCH_MAX 8
#define QUEUES_MAX 16
#define RARE_EVERY 360         /* messages */
#define SEND_TIMEOUT_MS 120000 /* so that a slow machine fails no send */
#define COMMIT_MS 1000
#define INVISIBLE_MS 5000
#define CLOCK_TOLERANCE_MS 20 /* a broker may read a coarser clock */

struct application {
	char **settings;
	struct mosaic_client *client;
	struct mosaic_error error;
};

static const char *text(const struct application *a, const char *name)
{
	size_t len = strlen(name);
	for (char **word = a->settings; *word; word++)
		if (strncmp(*word, name, len) == 0 && (*word)[len] == '=')
			return *word + len + 1;
	return NULL;
}

static uint32_t number(const struct application *a, const char *name, uint32_t otherwise)
{
	const char *value = text(a, name);
	return value ? (uint32_t)strtoul(value, NULL, 10) : otherwise;
}

static void require(const struct application *a, int32_t status)
{
	if (status == 0)
		return;
	(void)fprintf(stderr, "%s: %s\n", mosaic_status_text(status), a->error.text);
	_Exit(1);
}

/* Waits for `ms`. Returns false as soon as the input has ended. */
static bool runs_after(uint32_t ms)
{
	return poll(&(struct pollfd){ .fd = 0, .events = POLLIN }, 1, (int)ms) <= 0;
}

static int64_t wall_ms(void)
{
	struct timespec now;
	(void)timespec_get(&now, TIME_UTC);
	return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void print_event(const char *kind, const struct mosaic_received *message)
{
	printf("%s %.*s\n", kind, (int)message->body.len, (const char *)message->body.ptr);
}

static void print_received(const struct mosaic_received *messages, uint32_t count)
{
	for (const struct mosaic_received *m = messages; count > 0; m++, count--) {
		const char *due_ms = mosaic_received_property(m, "due_ms");
		print_event("received", m);
		if (due_ms && wall_ms() + CLOCK_TOLERANCE_MS < strtoll(due_ms, NULL, 10))
			print_event("early", m);
	}
}

/* `index` is the message's place in its batch. */
static void print_sent(const struct mosaic_message *message, uint32_t index,
		       const struct mosaic_send_result *result, bool is_acked, int64_t waited_ms)
{
	printf("%s %s attempts=%u waited_ms=%lld ", is_acked ? "acked" : "failed",
	       (const char *)message->body.ptr, result->attempts, (long long)waited_ms);
	if (!is_acked)
		printf("code=%d %s\n", result->broker_code, result->text);
	else if (message->deliver_ms != 0) /* it gets its position when it is due */
		printf("\n");
	else
		printf("broker=%s queue=%d offset=%lld\n", result->broker, result->queue_id,
		       (long long)result->queue_offset + index);
}

static void send_from(const struct application *a, struct mosaic_producer *producer, uint32_t first,
		      uint32_t count)
{
	struct mosaic_message messages[BATCH_MAX] = { 0 };
	struct mosaic_send_result result = { .struct_size = sizeof(result) };
	char bodies[BATCH_MAX][32], due_text[24];
	int64_t began_ms = wall_ms();
	int64_t due_ms = text(a, "delay_ms") ? began_ms + number(a, "delay_ms", 0) : 0;
	const struct mosaic_property due = { "due_ms", due_text };
	(void)snprintf(due_text, sizeof(due_text), "%lld", (long long)due_ms);
	for (uint32_t i = 0; i < count; i++) {
		const char *tag = (first + i) % RARE_EVERY == 0 ? "refunded" : "paid";
		(void)snprintf(bodies[i], sizeof(bodies[i]), "%s-%u", tag, first + i);
		messages[i] = (struct mosaic_message){
			.struct_size = sizeof(messages[i]),
			.topic = text(a, "topic"),
			.tag = tag,
			.sharding_key = text(a, "sharding_key"),
			.body = { (const uint8_t *)bodies[i], strlen(bodies[i]) },
			.deliver_ms = due_ms,
			.properties = &due,
			.n_properties = due_ms != 0,
		};
	}
	int32_t rc = count == 1 ? mosaic_producer_send(producer, messages, &result)
				: mosaic_producer_send_batch(producer, messages, count, &result);
	for (uint32_t i = 0; i < count; i++)
		print_sent(&messages[i], i, &result, rc == 0 && result.stored == MOSAIC_STORED,
			   wall_ms() - began_ms);
}

static void produce(struct application *a)
{
	struct mosaic_producer *producer;
	uint32_t batch = number(a, "batch", 1), next = 0;
	require(a, batch <= BATCH_MAX ? 0 : MOSAIC_E_LIMIT);
	const struct mosaic_producer_options options = { .struct_size = sizeof(options),
							 .timeout_ms = SEND_TIMEOUT_MS,
							 .group = text(a, "group") };
	require(a, mosaic_producer_create(a->client, &options, &producer, &a->error));
	do {
		send_from(a, producer, next, batch);
		next += batch;
	} while (runs_after(number(a, "interval_ms", 500)));
}

static int32_t on_messages(void *application, const struct mosaic_received *messages,
			   uint32_t count, uint32_t *consumed)
{
	print_received(messages, count);
	(void)runs_after(number(application, "job_ms", 0));
	*consumed = count;
	return MOSAIC_CONSUMED;
}

static void push(struct application *a)
{
	struct mosaic_consumer *consumer;
	const char *topics[] = { text(a, "topic"), text(a, "second_topic"), NULL };
	const struct mosaic_consumer_options options = {
		.struct_size = sizeof(options),
		.group = text(a, "group"),
		.model = text(a, "offset_dir") ? MOSAIC_BROADCASTING : MOSAIC_CLUSTERING,
		.offset_dir = text(a, "offset_dir"),
		.listener = on_messages,
		.listener_data = a,
		.is_orderly = number(a, "orderly", 0),
		.threads = text(a, "job_ms") ? 64 : 1,
		.commit_ms = COMMIT_MS,
		.from = MOSAIC_FROM_FIRST,
	};
	require(a, mosaic_consumer_create(a->client, &options, &consumer, &a->error));
	for (const char **topic = topics; *topic; topic++)
		require(a, mosaic_consumer_subscribe(consumer, *topic, MOSAIC_TAGS, text(a, "tags"),
						     &a->error));
	require(a, mosaic_consumer_start(consumer, &a->error));
	(void)getchar();
}

static void assign_all_queues(struct application *a, struct mosaic_puller *puller)
{
	struct mosaic_queue queues[QUEUES_MAX];
	uint32_t count = QUEUES_MAX;
	while (mosaic_client_queues(a->client, text(a, "topic"), 0, queues, &count, NULL) != 0) {
		require(a, runs_after(500) ? 0 : MOSAIC_E_CANCELED);
		count = QUEUES_MAX;
	}
	require(a, count <= QUEUES_MAX ? 0 : MOSAIC_E_LIMIT);
	require(a, mosaic_puller_assign(puller, queues, count, &a->error));
}

/* Like Java's lite pull consumer, does not commit the messages that the filter has skipped. */
static void commit_after(struct mosaic_puller *puller, const struct mosaic_received *message)
{
	struct mosaic_queue queue = { .id = message->queue_id };
	(void)snprintf(queue.topic, sizeof(queue.topic), "%s", message->topic);
	(void)snprintf(queue.broker, sizeof(queue.broker), "%s", message->broker);
	(void)mosaic_puller_commit_offset(puller, &queue, message->queue_offset + 1, NULL);
}

static void pull(struct application *a)
{
	struct mosaic_puller *puller;
	const struct mosaic_puller_options options = {
		.struct_size = sizeof(options),
		.group = text(a, "group"),
		.from = MOSAIC_FROM_FIRST,
		.is_manual = text(a, "never_commits") || text(a, "commits_each"),
		.commit_ms = number(a, "commit_ms", COMMIT_MS),
	};
	require(a, mosaic_puller_create(a->client, &options, &puller, &a->error));
	if (text(a, "assigned"))
		assign_all_queues(a, puller);
	else
		require(a, mosaic_puller_subscribe(puller, text(a, "topic"), MOSAIC_TAGS,
						   text(a, "tags"), &a->error));
	require(a, mosaic_puller_start(puller, &a->error));
	while (runs_after(0)) {
		const struct mosaic_received *messages;
		uint32_t count;
		require(a, mosaic_puller_poll(puller, 1000, &messages, &count));
		print_received(messages, count);
		for (uint32_t i = 0; i < count && text(a, "commits_each"); i++)
			commit_after(puller, &messages[i]);
	}
}

static void pop(struct application *a)
{
	struct mosaic_popper *popper;
	const struct mosaic_popper_options options = {
		.struct_size = sizeof(options),
		.group = text(a, "group"),
		.topic = text(a, "topic"),
		.from = MOSAIC_FROM_FIRST,
		.invisible_ms = INVISIBLE_MS,
	};
	require(a, mosaic_popper_create(a->client, &options, &popper, &a->error));
	for (uint32_t count = 0; runs_after(count > 0 ? 0 : 100);) {
		const struct mosaic_received *messages = NULL;
		if (mosaic_popper_receive(popper, 1000, &messages, &count) != 0)
			count = 0;
		int64_t visible_ms = wall_ms() + INVISIBLE_MS / 4; /* the library's guarantee */
		print_received(messages, count);
		for (uint32_t i = 0; i < count; i++)
			if (mosaic_popper_ack(popper, messages[i].receipt, NULL) == 0 &&
			    wall_ms() < visible_ms)
				print_event("confirmed", &messages[i]);
	}
}

static void log_line(void *data, int32_t level, const char *line)
{
	(void)data;
	(void)level;
	(void)fprintf(stderr, "%s\n", line);
}

static void start_client(struct application *a)
{
	const struct mosaic_client_options options = {
		.struct_size = sizeof(options),
		.namesrv = text(a, "namesrv"),
		.route_refresh_ms = number(a, "route_ms", 2000), /* keeps the steps short */
		.heartbeat_ms = 5000,
		.log = log_line,
		.log_level = MOSAIC_CLIENT_LOG_INFO,
		.plugin_path = text(a, "plugins"),
	};
	const struct mosaic_tls_options tls = { .struct_size = sizeof(tls),
						.trust = text(a, "trust") };
	const struct mosaic_credentials user = { .struct_size = sizeof(user),
						 .access_key = text(a, "user"),
						 .secret_key = text(a, "secret") };
	require(a, mosaic_client_create(&options, &a->client, &a->error));
	require(a, mosaic_client_use_tls(a->client, &tls, &a->error));
	require(a, mosaic_client_use_credentials(a->client, &user, &a->error));
	require(a, mosaic_client_start(a->client, &a->error));
}

int main(int argc, char **argv)
{
	static const struct {
		const char *name;
		void (*run)(struct application *a);
	} roles[] = { { "produce", produce }, { "push", push }, { "pull", pull }, { "pop", pop } };
	struct application a = { .settings = argv, .error = { .struct_size = sizeof(a.error) } };
	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	for (size_t i = 0; argc > 1 && i < sizeof(roles) / sizeof(roles[0]); i++) {
		if (strcmp(argv[1], roles[i].name) != 0)
			continue;
		start_client(&a);
		roles[i].run(&a);
		mosaic_client_destroy(&a.client);
		return 0;
	}
	(void)fprintf(stderr, "usage: application produce|push|pull|pop [NAME=VALUE...]\n");
	return 2;
}
