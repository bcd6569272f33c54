/* The balance plugin selects the queues of a gateway's messages, in a cluster with two masters. */
#include "sim/gateway_scene.h"
#include "wire/sharding.h"
#include <stdio.h>

static const char *wanted_zone; /* NULL: any */

static int32_t create(const struct mosaic_host *host, const void *options,
		      struct mosaic_balance **out, struct mosaic_error *error)
{
	(void)host, (void)options, (void)error;
	*out = (struct mosaic_balance *)(void *)&wanted_zone;
	return 0;
}

static void destroy(struct mosaic_balance *balance)
{
	(void)balance;
}

static int32_t choose_last(const struct mosaic_balance *balance, const struct mosaic_choice *choice,
			   uint32_t *index, struct mosaic_error *error)
{
	(void)balance;
	for (*index = choice->n_queues; (*index)-- > 0;) {
		const struct mosaic_balance_queue *queue = choice->queues[*index];
		assert_string_equal(queue->topic, TOPIC);
		assert_int_equal(queue->id, *index % QUEUES);
		if (!wanted_zone || strcmp(queue->zone, wanted_zone) == 0)
			return 0;
	}
	snprintf(error->text, sizeof(error->text), "no queue in the zone");
	return MOSAIC_E_NOTFOUND;
}

/* The key is a digit. */
static uint32_t pick_by_key(const struct mosaic_balance *balance, struct mosaic_slice key,
			    uint64_t sequence, uint32_t n_queues)
{
	(void)balance, (void)sequence;
	return (uint32_t)(key.ptr[0] - '0') % n_queues;
}

static const struct loaded_plugin lb_last = {
	.desc.name = "lb-last",
	.ops.balance = { .create = create, .destroy = destroy, .choose = choose_last } };
static const struct loaded_plugin lb_digit = {
	.desc = { .name = "lb-digit", .caps = MOSAIC_BALANCE_CAP_KEYED },
	.ops.balance = { .create = create, .destroy = destroy, .pick = pick_by_key } };

static void start_with(const struct loaded_plugin *plugin, const char *zone)
{
	balance_plugin = plugin;
	wanted_zone = zone;
	start_cluster();
}

static int64_t stored(enum who who, int queue)
{
	const char id[2] = { (char)('0' + queue) };
	assert_int_equal(
		ask(w, who, REQ_GET_MAX_OFFSET, FIELDS("topic", TOPIC, "queueId", id), ""), 0);
	return w->offset;
}

/* Returns the number of messages in each queue of A, and then of OTHER. */
static const char *counts(void)
{
	static char text[100];
	int len = 0;
	for (int i = 0; i < 2 * QUEUES; i++)
		len += snprintf(text + len, sizeof(text) - len, " %d",
				(int)stored(i < QUEUES ? A : OTHER, i % QUEUES));
	return text + 1;
}

/* Sends the message, or a batch of two such messages, as the gRPC gateway does. */
static uint32_t send_repeatable(enum who who, struct mosaic_gateway_message m, const char *id,
				uint32_t n)
{
	struct mosaic_gateway_message second = m;
	const struct mosaic_gateway_message *messages[] = { &m, &second };
	struct mosaic_publish p = { .call = call_with(on_done), .messages = messages,
				    .n_messages = n, .flags = MOSAIC_PUBLISH_MAY_REPEAT };
	m.id = slice_str(id);
	second.id = slice_str("second");
	AT(who, api->publish(client, &p));
	return await();
}

static struct mosaic_gateway_message plain(void)
{
	return message(MOSAIC_TYPE_NORMAL, NULL, "x");
}

/* Each of 26 messages arrives at three gateways. */
static void send_with_repeats(struct mosaic_gateway_message m)
{
	for (char id[2] = "a"; id[0] <= 'z'; id[0]++) {
		assert_int_equal(send_repeatable(A, m, id, 1), OK);
		assert_int_equal(send_repeatable(B, m, id, 1), OK);
		assert_int_equal(send_repeatable(OTHER, m, id, 1), OK);
	}
}

static void the_plugin_selects_among_all_masters_and_a_dead_one_is_passed_over(void **state)
{
	(void)state;
	start_with(&lb_last, NULL);
	assert_int_equal(publish_message(A, plain()), OK);
	assert_int_equal(publish_message(B, plain()), OK);
	assert_string_equal(counts(), "0 0 0 0 0 2");
	crash(w, OTHER, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 5000);
	assert_int_equal(publish_message(A, plain()), OK);
	assert_int_equal(stored(A, QUEUES - 1), 1);
}

static void with_direct_routes_the_plugin_selects_among_the_local_queues(void **state)
{
	struct mosaic_gateway_message delayed = message(MOSAIC_TYPE_DELAY, NULL, "x");
	(void)state;
	sites[A].advertised = "@a:1";
	start_with(&lb_last, NULL);
	delayed.deliver_ms = (int64_t)(SIM_WALL_MS + w->cluster.sim.now_ns / MS_NS) + 5000;
	assert_int_equal(send_repeatable(A, plain(), "single", 1), OK);
	assert_int_equal(send_repeatable(A, plain(), "batch", 2), OK);
	assert_string_equal(counts(), "0 0 3 0 0 0");
	assert_int_equal(send_repeatable(A, delayed, "delayed", 1), OK);
	pass_ms(w, 8000);
	assert_string_equal(counts(), "0 0 4 0 0 0");
}

static void a_repetition_still_finds_its_master(void **state)
{
	(void)state;
	start_with(&lb_last, NULL);
	send_with_repeats(plain());
	assert_in_range(stored(A, QUEUES - 1), 6, 20);
	assert_int_equal(stored(A, QUEUES - 1) + stored(OTHER, QUEUES - 1), 26);
}

static void a_message_group_keeps_its_queue(void **state)
{
	(void)state;
	start_with(&lb_last, "nowhere");
	uint32_t queue = sharding_queue(slice_str("k"), 2 * QUEUES);
	assert_int_equal(send_repeatable(B, message(MOSAIC_TYPE_FIFO, "k", "x"), "id", 1), OK);
	assert_int_equal(stored(queue < QUEUES ? A : OTHER, queue % QUEUES), 1);
}

static void a_keyed_plugin_keeps_a_key_in_one_queue_of_the_cluster(void **state)
{
	struct mosaic_gateway_message m = plain();
	(void)state;
	sites[A].advertised = "@a:1";
	start_with(&lb_digit, NULL);
	m.keys = slice_str("4");
	send_with_repeats(m);
	assert_string_equal(counts(), "0 0 0 0 26 0");
}

static void a_dedup_key_selects_the_master_whatever_the_keys_are(void **state)
{
	const struct mosaic_gateway_property key = { slice_str(PROP_DEDUP_KEY), slice_str("k") };
	struct mosaic_gateway_message m = plain();
	(void)state;
	start_with(&lb_digit, NULL);
	m.properties = &key;
	m.n_properties = 1;
	m.keys = slice_str("1");
	assert_int_equal(send_repeatable(B, m, "first", 1), OK);
	m.keys = slice_str("4");
	assert_int_equal(send_repeatable(B, m, "second", 1), OK);
	assert_int_equal(num_max(stored(A, 1), stored(OTHER, 1)), 2);
}

static void the_plugin_sees_zones_and_may_refuse(void **state)
{
	(void)state;
	start_with(&lb_last, "near");
	send_with_repeats(plain());
	assert_string_equal(counts(), "0 0 26 0 0 0");
	assert_int_equal(send_one(w, OTHER, ""), RES_SUCCESS); /* names its queue */
	wanted_zone = "nowhere";
	assert_int_equal(send_repeatable(A, plain(), "new", 1), MOSAIC_OUTCOME_FORBIDDEN);
	assert_int_equal(publish_message(A, plain()), MOSAIC_OUTCOME_FORBIDDEN);
	const char *const *any_queue = FIELDS("a", "G", "b", TOPIC, "c", TOPIC, "d", "1", "e", "-1",
					      "f", "0", "g", "1", "h", "0");
	assert_int_equal(ask(w, A, REQ_SEND_MESSAGE_V2, any_queue, "x"), RES_NO_PERMISSION);
	wanted_zone = "near";
	assert_int_equal(ask(w, A, REQ_SEND_MESSAGE_V2, any_queue, "x"), RES_SUCCESS);
	assert_int_equal(stored(A, QUEUES - 1), 27);
}

static void a_transaction_commits_to_the_selected_queue(void **state)
{
	(void)state;
	start_with(&lb_last, NULL);
	assert_int_equal(publish_message(B, message(MOSAIC_TYPE_TRANSACTION, NULL, "t")), OK);
	const struct result half = last;
	assert_string_equal(counts(), "0 0 0 0 0 0");
	struct mosaic_end_transaction e = { .call = call_with(on_done), .topic = slice_str(TOPIC),
					    .transaction_id = slice_str(half.text),
					    .resolution = MOSAIC_RESOLUTION_COMMIT };
	AT(A, api->end_transaction(client, &e));
	assert_int_equal(await(), OK);
	pass_ms(w, 1000);
	assert_string_equal(counts(), "0 0 0 0 0 1");
}

/* The slave B forwards a delayed message of queue 2 to OTHER, which has only two queues. */
static void forward_to_fewer_queues(const char *zone)
{
	start_with(&lb_last, zone);
	assert_int_equal(ask(w, OTHER, REQ_UPDATE_AND_CREATE_TOPIC,
			     FIELDS("topic", TOPIC, "readQueueNums", "3", "writeQueueNums", "2",
				    "perm", "6", "topicFilterType", "SINGLE_TAG", "order", "false"),
			     ""), RES_SUCCESS);
	assert_int_equal(ask(w, A, REQ_SEND_MESSAGE_V2,
			     FIELDS("a", "G", "b", TOPIC, "c", TOPIC, "d", "1", "e", "2", "f", "0",
				    "g", "1", "h", "0", "i", "DELAY\1" "4\2"), "x"), RES_SUCCESS);
	pass_ms(w, 5000);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	pass_ms(w, 35000);
}

static void the_plugin_selects_for_a_forwarded_message_without_a_queue(void **state)
{
	(void)state;
	forward_to_fewer_queues(NULL);
	assert_int_equal(stored(OTHER, 0), 0);
	assert_int_equal(stored(OTHER, 1), 1);
}

static void a_refusal_does_not_hold_back_a_forwarded_message(void **state)
{
	(void)state;
	forward_to_fewer_queues("near");
	assert_int_equal(stored(OTHER, 0), 1);
	assert_int_equal(stored(OTHER, 1), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(the_plugin_selects_among_all_masters_and_a_dead_one_is_passed_over),
		CASE(with_direct_routes_the_plugin_selects_among_the_local_queues),
		CASE(a_repetition_still_finds_its_master),
		CASE(a_message_group_keeps_its_queue),
		CASE(a_keyed_plugin_keeps_a_key_in_one_queue_of_the_cluster),
		CASE(a_dedup_key_selects_the_master_whatever_the_keys_are),
		CASE(the_plugin_sees_zones_and_may_refuse),
		CASE(a_transaction_commits_to_the_selected_queue),
		CASE(the_plugin_selects_for_a_forwarded_message_without_a_queue),
		CASE(a_refusal_does_not_hold_back_a_forwarded_message),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
