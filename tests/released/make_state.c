/*
 * Creates the timers, transactions and pop state that README.md lists for the stores of a release.
 * make_stores builds it against that release's library.
 *
 *     make_state NAMESRV
 *
 * Prints three lines for test_stores.c: when the distant timer is due, its recall handle, and the
 * receipt handle of the unacknowledged message "4".
 */
#include <inttypes.h>
#include <mosaic/consumer.h>
#include <mosaic/producer.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define HOUR_MS INT64_C(3600000)
#define TIMEOUT_MS 30000
#define CHECK(condition) check(condition, #condition, __LINE__)

static struct mosaic_error error = { .struct_size = sizeof(error) };
static struct mosaic_send_result result = { .struct_size = sizeof(result) };

static void check(bool is_true, const char *what, int line)
{
	if (is_true)
		return;
	fprintf(stderr, "make_state.c:%d: failed: %s: %s %s\n", line, what, error.text,
		result.text);
	exit(1);
}

static struct mosaic_message message(const char *topic, const char *body)
{
	return (struct mosaic_message){ .struct_size = sizeof(struct mosaic_message),
					.topic = topic,
					.body = { (const uint8_t *)body, strlen(body) } };
}

static void send_timer(struct mosaic_producer *producer, const char *body, int64_t deliver_ms)
{
	struct mosaic_message m = message("Timers", body);
	m.deliver_ms = deliver_ms;
	CHECK(mosaic_producer_send(producer, &m, &result) == 0);
}

static void make_timers(struct mosaic_producer *producer)
{
	int64_t now_ms = (int64_t)time(NULL) * 1000, distant_ms = now_ms + HOUR_MS * 24 * 3650;
	send_timer(producer, "delivered", now_ms + 3000);
	send_timer(producer, "pending-2", now_ms + 3 * HOUR_MS);
	send_timer(producer, "pending-1", now_ms + HOUR_MS);
	send_timer(producer, "recalled", now_ms + 2 * HOUR_MS);
	CHECK(mosaic_producer_recall(producer, "Timers", result.recall_handle, &error) == 0);
	send_timer(producer, "distant", distant_ms);
	printf("%" PRId64 "\n%s\n", distant_ms, result.recall_handle);
}

static int32_t run_transaction(void *outcome, const struct mosaic_message *m,
			       const struct mosaic_send_result *half)
{
	(void)m, (void)half;
	return *(const int32_t *)outcome;
}

static int32_t check_transaction(void *data, const struct mosaic_received *half)
{
	(void)data, (void)half;
	return MOSAIC_TRANSACTION_UNKNOWN;
}

static void transact(struct mosaic_producer *producer, const char *body, int32_t outcome)
{
	const struct mosaic_message m = message("Transactions", body);
	CHECK(mosaic_producer_send_transaction(producer, &m, run_transaction, &outcome, &result) ==
	      0);
}

static void make_pops(struct mosaic_client *client, struct mosaic_producer *producer)
{
	const struct mosaic_popper_options options = { .struct_size = sizeof(options),
						       .group = "poppers",
						       .topic = "Popped",
						       .invisible_ms = HOUR_MS,
						       .from = MOSAIC_FROM_FIRST };
	struct mosaic_popper *popper = NULL;
	const struct mosaic_received *popped = NULL;
	uint32_t count = 0;
	for (char body[] = "0"; body[0] <= '5'; body[0]++) {
		const struct mosaic_message m = message("Popped", body);
		CHECK(mosaic_producer_send(producer, &m, &result) == 0);
	}
	CHECK(mosaic_popper_create(client, &options, &popper, &error) == 0);
	CHECK(mosaic_popper_receive(popper, TIMEOUT_MS, &popped, &count) == 0 && count == 6);
	for (uint32_t i = 0; i < count; i++)
		if (i == 0 || i == 2 || i == 3)
			CHECK(mosaic_popper_ack(popper, popped[i].receipt, &error) == 0);
	puts(popped[4].receipt);
	mosaic_popper_destroy(&popper);
}

int main(int argc, char **argv)
{
	if (argc != 2)
		return 2;
	const struct mosaic_client_options options = { .struct_size = sizeof(options),
						       .namesrv = argv[1] };
	const struct mosaic_producer_options sending = { .struct_size = sizeof(sending),
							 .group = "transactors",
							 .timeout_ms = TIMEOUT_MS,
							 .check = check_transaction };
	struct mosaic_client *client = NULL;
	struct mosaic_producer *producer = NULL;
	CHECK(mosaic_client_create(&options, &client, &error) == 0);
	CHECK(mosaic_client_start(client, &error) == 0);
	CHECK(mosaic_producer_create(client, &sending, &producer, &error) == 0);
	make_timers(producer);
	transact(producer, "rolled-back", MOSAIC_TRANSACTION_ROLLBACK);
	transact(producer, "open-1", MOSAIC_TRANSACTION_UNKNOWN);
	transact(producer, "committed", MOSAIC_TRANSACTION_COMMIT);
	transact(producer, "open-2", MOSAIC_TRANSACTION_UNKNOWN);
	make_pops(client, producer);
	mosaic_client_destroy(&client);
	return 0;
}
