/*
 * A program written for this release's libmosaic. It uses the functions that the release added.
 *
 *     client NAMESRV PLUGINS
 */
#include <mosaic/consumer.h>
#include <mosaic/producer.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS 30000
#define QUEUES_MAX 16
#define CHECK(condition) check(condition, #condition, __LINE__)

static struct mosaic_error error = { .struct_size = sizeof(error) };
static struct mosaic_send_result result = { .struct_size = sizeof(result) };

static void check(bool is_true, const char *what, int line)
{
	if (is_true)
		return;
	fprintf(stderr, "client.c:%d: failed: %s; last errors: %s; %s\n", line, what, error.text,
		result.text);
	exit(1);
}

/* Sends "text" twice to the first queue of a new topic, and returns that queue. */
static struct mosaic_queue send_twice(struct mosaic_producer *producer)
{
	struct mosaic_queue queues[QUEUES_MAX];
	uint32_t count = QUEUES_MAX;
	mosaic_producer_set_timeout(producer, TIMEOUT_MS);
	CHECK(mosaic_producer_set_compression(producer, 1, 10) == MOSAIC_E_INVAL);
	CHECK(mosaic_producer_set_compression(producer, 1, 9) == 0);
	CHECK(mosaic_producer_queues(producer, "Released", queues, &count, &error) == 0 && count);
	const struct mosaic_message message = { .struct_size = sizeof(message),
						.topic = "Released",
						.body = { (const uint8_t *)"text", 4 },
						.queue = &queues[0] };
	CHECK(mosaic_producer_send_oneway_wait(producer, &message, &result) == 0);
	CHECK(mosaic_producer_send(producer, &message, &result) == 0);
	return queues[0];
}

static void pull_first(struct mosaic_client *client, const struct mosaic_queue *queue)
{
	const struct mosaic_pull_request request = {
		.struct_size = sizeof(request), .batch = 1, .group = "pullers", .queue = queue
	};
	struct mosaic_record_info record = { .struct_size = sizeof(record) };
	struct mosaic_pull_result *pulled = NULL;
	CHECK(mosaic_client_pull(client, &request, &pulled, &error) == 0);
	CHECK(pulled->status == MOSAIC_PULL_FOUND && pulled->count == 1);
	CHECK(pulled->next_offset == 1 && pulled->min_offset == 0);
	CHECK(pulled->messages->body.len == 4 && !memcmp(pulled->messages->body.ptr, "text", 4));
	mosaic_received_record(pulled->messages, &record);
	CHECK(record.record_bytes > 4 && strcmp(record.store_host, "127.0.0.1") == 0);
	mosaic_client_pull_free(pulled);
}

static int32_t decline(void *data, const struct mosaic_received *messages, uint32_t count,
		       uint32_t *n_done)
{
	(void)data, (void)messages, (void)count, (void)n_done;
	return MOSAIC_CONSUME_DECLINED;
}

static void await_queues(struct mosaic_client *client)
{
	const struct mosaic_consumer_options options = { .struct_size = sizeof(options),
							 .group = "listeners",
							 .listener = decline,
							 .max_calls = 64 };
	struct mosaic_consumer *consumer = NULL;
	CHECK(mosaic_consumer_create(client, &options, &consumer, &error) == 0);
	CHECK(mosaic_consumer_subscribe(consumer, "Released", MOSAIC_TAGS, "*", &error) == 0);
	CHECK(mosaic_consumer_start(consumer, &error) == 0);
	CHECK(mosaic_consumer_await_queues(consumer, TIMEOUT_MS) == 0);
	mosaic_consumer_destroy(&consumer);
}

int main(int argc, char **argv)
{
	if (argc != 3)
		return 2;
	const struct mosaic_client_options options = { .struct_size = sizeof(options),
						       .namesrv = argv[1] };
	const struct mosaic_producer_options sending = { .struct_size = sizeof(sending),
							 .group = "any name!",
							 .unchecked_names = 1 };
	struct mosaic_client *client = NULL;
	struct mosaic_producer *producer = NULL;
	CHECK(mosaic_client_create(&options, &client, &error) == 0);
	CHECK(mosaic_client_start(client, &error) == 0);
	CHECK(mosaic_client_set_namesrv(client, argv[1], &error) == 0);
	mosaic_client_before_fork(client);
	mosaic_client_after_fork(client, 0);
	CHECK(mosaic_producer_create(client, &sending, &producer, &error) == 0);
	const struct mosaic_queue queue = send_twice(producer);
	pull_first(client, &queue);
	await_queues(client);
	mosaic_client_destroy(&client);
	return 0;
}
