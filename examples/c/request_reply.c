/* Request and reply: two clients, which as a rule are two programs. One asks, the other answers. */
#include "example.h"

static sem_t done; /* each of the two says so */

static int32_t answer(void *producer, const struct mosaic_received *requests, uint32_t count,
		      uint32_t *consumed)
{
	const struct mosaic_slice body = { (const uint8_t *)"pong", 4 };
	/* A reply that fails is not tried later: who asked has stopped waiting by then. */
	for (*consumed = 0; *consumed < count; ++*consumed)
		if (mosaic_producer_reply(producer, &requests[*consumed], body, NULL) != 0)
			fputs("a reply could not be delivered\n", stderr);
	sem_post(&done);
	return MOSAIC_CONSUMED;
}

/* Runs on the client's thread, and must not block. */
static void replied(void *data, int32_t status, const struct mosaic_received *reply)
{
	(void)data;
	must(status, "no reply");
	printf("reply: %.*s\n", BODY(reply));
	sem_post(&done);
}

int main(int argc, char **argv)
{
	struct mosaic_client *caller = example_client(argc, argv);
	struct mosaic_client *service = example_client(argc, argv);
	struct mosaic_producer *asks =
		example_producer(caller, (struct mosaic_producer_options){ .group = "callers" });
	struct mosaic_producer *answers =
		example_producer(service, (struct mosaic_producer_options){ .group = "service" });
	struct mosaic_message request = example_message("Questions", "ping");

	sem_init(&done, 0, 0);
	must(mosaic_producer_request(asks, &request, 60000, replied, NULL), "not sent");
	example_consume(service, "Questions", NULL, (struct mosaic_consumer_options){
		.group = "service", .listener = answer, .listener_data = answers });
	sem_wait(&done);
	sem_wait(&done);
	mosaic_client_destroy(&service);
	mosaic_client_destroy(&caller);
	return 0;
}
