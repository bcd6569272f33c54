/*
 * A program written for this release's libmosaic. It uses what the release added.
 *
 *     client NAMESRV PLUGINS
 */
#include <mosaic/producer.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

#define TIMEOUT_MS 30000
#define ROUNDS 8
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

static struct mosaic_producer *create_producer(struct mosaic_client *client, const char *group)
{
	const struct mosaic_producer_options options = { .struct_size = sizeof(options),
							 .group = group,
							 .timeout_ms = TIMEOUT_MS,
							 .broker_selects_queue = 1 };
	struct mosaic_producer *producer = NULL;
	CHECK(mosaic_producer_create(client, &options, &producer, &error) == 0);
	return producer;
}

/* Returns the queue that the broker has selected. */
static int32_t send_text(struct mosaic_producer *producer)
{
	const struct mosaic_message message = { .struct_size = sizeof(message),
						.topic = "Released",
						.body = { (const uint8_t *)"text", 4 } };
	CHECK(mosaic_producer_send(producer, &message, &result) == 0);
	return result.queue_id;
}

int main(int argc, char **argv)
{
	if (argc != 3)
		return 2;
	const struct mosaic_client_options options = { .struct_size = sizeof(options),
						       .namesrv = argv[1] };
	struct mosaic_client *client = NULL;
	CHECK(mosaic_client_create(&options, &client, &error) == 0);
	CHECK(mosaic_client_start(client, &error) == 0);
	struct mosaic_producer *one = create_producer(client, "one");
	struct mosaic_producer *other = create_producer(client, "other");
	/* The broker's round robin spans both producers. By itself, each would take every queue. */
	const int32_t parity = send_text(one) % 2;
	for (int i = 0; i < ROUNDS; i++) {
		CHECK(send_text(other) % 2 != parity);
		CHECK(send_text(one) % 2 == parity);
	}
	mosaic_client_destroy(&client);
	return 0;
}
