/* talk NAMESRV: answers requests to the topic AskC, and asks each language; see two_brokers. */
#include "../../examples/c/example.h"
#include <unistd.h>

static int32_t answer(void *producer, const struct mosaic_received *requests, uint32_t count,
		      uint32_t *consumed)
{
	for (*consumed = 0; *consumed < count; ++*consumed)
		if (mosaic_producer_reply(producer, &requests[*consumed], requests[*consumed].body,
					  NULL) != 0)
			fputs("a reply has not arrived\n", stderr);
	return MOSAIC_CONSUMED;
}

static void replied(void *done, int32_t status, const struct mosaic_received *reply)
{
	must(status, "no reply");
	must(reply->body.len != 4 || memcmp(reply->body.ptr, "ping", 4) != 0, "another reply");
	sem_post(done);
}

int main(int argc, char **argv)
{
	static const char *const topics[] = { "AskC", "AskGo", "AskJava" };
	const struct mosaic_producer_options options = { .group = "c" };
	struct mosaic_client *service = example_client(argc, argv);
	struct mosaic_producer *asks = example_producer(example_client(argc, argv), options);
	sem_t done;
	sem_init(&done, 0, 0);
	example_consume(service, "AskC", NULL, (struct mosaic_consumer_options){ .group = "c",
		.listener = answer, .listener_data = example_producer(service, options) });
	for (int i = 0; i < 30; i++) {
		struct mosaic_message request = example_message(topics[i / 10], "ping");
		must(mosaic_producer_request(asks, &request, 90000, replied, &done), "not sent");
		sem_wait(&done);
	}
	fputs("all replies have come\n", stderr);
	return pause();
}
