/* Push and pull consumers. The cases share one broker; each has its own topic and group. */
#include "robust.h"
#include "support/shell.h"
#include <glob.h>
#include <pthread.h>
#include <rocketmq/CErrorMessage.h>
#include <rocketmq/CPullConsumer.h>
#include <rocketmq/CPushConsumer.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define AWAIT(condition)                                                                           \
	for (uint64_t due = now_ns() + UINT64_C(45000000000); !(condition); usleep(5000))          \
		assert_true(now_ns() < due)
#define assert_ok(call) assert_int_equal(call, OK)
#define assert_error(call, code, text)                                                             \
	do {                                                                                       \
		assert_int_equal(call, code);                                                      \
		assert_non_null(strstr(GetLatestErrorMessage(), text));                            \
	} while (0)

static struct child server;
static struct client sender;
static char address[64];
static CPullConsumer *puller;

/* Each body is one character. The callbacks append it to `seen`. */
static atomic_char seen[64];
static atomic_int n_seen;
static _Atomic(const char *) expected_topic;

static int count_queues(const char *topic)
{
	CMessageQueue *queues;
	int count;
	assert_ok(FetchSubscriptionMessageQueues(puller, topic, &queues, &count));
	assert_ok(ReleaseSubscriptionMessageQueue(queues));
	return count;
}

static void send_each(const char *topic, const char *bodies)
{
	for (; *bodies != '\0'; bodies++)
		assert_int_equal(client_send_wait(&sender, topic, 1, bodies, 1, NULL), 0);
	AWAIT(count_queues(topic) == 4);
}

/* Waits for as many deliveries as `bodies` has characters, compares them and clears them. */
static void expect(const char *bodies)
{
	char got[64] = "";
	AWAIT(seen[strlen(bodies) - 1] != '\0');
	for (int i = atomic_exchange(&n_seen, 0); i-- > 0;)
		got[i] = atomic_exchange(&seen[i], '\0');
	assert_string_equal(got, bodies);
}

/* Fails the first delivery of "!". A redelivery is recorded as "R", a wrong topic as "?". */
static int record(CPushConsumer *consumer, CMessageExt *message)
{
	const char *body = GetMessageReconsumeTimes(message) > 0 ? "R" : GetMessageBody(message);
	(void)consumer;
	if (strcmp(GetMessageTopic(message), expected_topic) != 0)
		body = "?";
	seen[n_seen++] = body[0];
	return strcmp(body, "!") == 0 ? E_RECONSUME_LATER : E_CONSUME_SUCCESS;
}

/* The group has the name of the topic. */
static CPushConsumer *create(const char *topic, MessageCallBack callback)
{
	CPushConsumer *c = CreatePushConsumer(topic);
	expected_topic = topic;
	assert_ok(SetPushConsumerNameServerAddress(c, address));
	assert_ok(SetPushConsumerThreadCount(c, 1));
	assert_ok(RegisterMessageCallback(c, callback));
	return c;
}

static CPushConsumer *start(CPushConsumer *c, CMessageModel model)
{
	assert_ok(SetPushConsumerMessageModel(c, model));
	assert_ok(Subscribe(c, expected_topic, "*"));
	assert_ok(StartPushConsumer(c));
	return c;
}

static void only_the_failed_message_is_retried_in_a_namespace(void **state)
{
	char with_namespace[128];
	(void)state;
	send_each("MQ_INST_1%Retry", "a!b");
	CPushConsumer *c = create("Retry", record);
	/* An entry without a port names the namespace, but is not dialed. */
	snprintf(with_namespace, sizeof(with_namespace), "MQ_INST_1.invalid;%s", address);
	assert_ok(SetPushConsumerNameServerAddress(c, with_namespace));
	assert_ok(SetPushConsumerMessageBatchMaxSize(c, 32));
	start(c, CLUSTERING);
	assert_string_equal(GetPushConsumerGroupID(c), "MQ_INST_1%Retry");
	expect("a!bR");
	assert_ok(DestroyPushConsumer(c));
}

static void an_orderly_failure_holds_the_queue(void **state)
{
	(void)state;
	send_each("Order", "a!bcd");
	CPushConsumer *c = create("Order", record);
	assert_ok(RegisterMessageCallbackOrderly(c, record));
	assert_ok(UnregisterMessageCallback(c));
	assert_ok(SetPushConsumerThreadCount(c, 8));
	assert_ok(SetPushConsumerMaxCacheMessageSize(c, 1));
	assert_ok(SetPushConsumerMaxCacheMessageSizeInMb(c, 1));
	start(c, CLUSTERING);
	expect("a!Rbcd");
	assert_ok(DestroyPushConsumer(c));
}

static void a_subscription_can_follow_the_start(void **state)
{
	(void)state;
	send_each("Late", "x");
	sender.props = "TAGS\1red\2";
	send_each("Late", "a");
	sender.props = NULL;
	CPushConsumer *c = create("Late", record);
	assert_ok(StartPushConsumer(c));
	assert_error(Subscribe(c, "Late", "||"), PUSHCONSUMER_START_FAILED, "no tags");
	assert_ok(Subscribe(c, "Late", "red || blue"));
	expect("a");
	assert_ok(DestroyPushConsumer(c));
}

static int shut_down_and_record(CPushConsumer *consumer, CMessageExt *message)
{
	return ShutdownPushConsumer(consumer) == OK ? record(consumer, message) : E_RECONSUME_LATER;
}

static void a_shutdown_in_a_callback_leaves_the_other_messages_untouched(void **state)
{
	(void)state;
	send_each("Stop", "abc");
	CPushConsumer *c = start(create("Stop", shut_down_and_record), CLUSTERING);
	expect("a");
	assert_ok(DestroyPushConsumer(c));
	c = start(create("Stop", record), CLUSTERING);
	expect("bc");
	assert_ok(DestroyPushConsumer(c));
}

static int unregister_and_record(CPushConsumer *consumer, CMessageExt *message)
{
	(void)UnregisterMessageCallback(consumer);
	return record(consumer, message);
}

static void messages_wait_while_there_is_no_callback(void **state)
{
	(void)state;
	send_each("Wait", "ab");
	CPushConsumer *c = start(create("Wait", unregister_and_record), CLUSTERING);
	expect("a");
	assert_ok(RegisterMessageCallback(c, record));
	expect("b");
	assert_ok(DestroyPushConsumer(c));
}

static void replace_offset_file(const char *text)
{
	char pattern[256];
	glob_t found;
	child_path(&server, ".rocketmq_offsets/*@DEFAULT/All/offsets.Json", pattern,
		   sizeof(pattern));
	assert_int_equal(glob(pattern, 0, NULL, &found), 0);
	FILE *file = fopen(found.gl_pathv[0], "w");
	assert_non_null(file);
	fputs(text, file);
	assert_int_equal(fclose(file), 0);
	globfree(&found);
}

static void broadcasting_starts_at_the_end_and_continues_from_its_file(void **state)
{
	(void)state;
	send_each("All", "xy");
	/* The start offsets are known when the start returns, so this saves them. */
	assert_ok(DestroyPushConsumer(start(create("All", record), BROADCASTING)));
	send_each("All", "a");
	CPushConsumer *c = start(create("All", record), BROADCASTING);
	expect("a");
	assert_ok(DestroyPushConsumer(c));
	send_each("All", "b");
	c = start(create("All", record), BROADCASTING);
	expect("b");
	assert_ok(DestroyPushConsumer(c));

	replace_offset_file("");
	c = create("All", record);
	assert_ok(SetPushConsumerMessageModel(c, BROADCASTING));
	assert_error(StartPushConsumer(c), PUSHCONSUMER_START_FAILED, "offsets.Json is not a");
	/* This is the layout that Apache's library writes. */
	replace_offset_file("22 serialization::archive 12 0 0 1 0 0 0 71 {\n"
			    "   \"brokerName\" : \"broker-a\",\n   \"queueId\" : 1,\n"
			    "   \"topic\" : \"All\"\n}\n 1");
	start(c, BROADCASTING);
	expect("yab");
	assert_ok(DestroyPushConsumer(c));
}

static void a_pull_result_outlives_its_consumer(void **state)
{
	CPullConsumer *c = CreatePullConsumer("Fields");
	CMessageQueue *queues;
	int count;
	(void)state;
	sender.props = "TAGS\1red\2KEYS\1k\2UNIQ_KEY\1ID\2color\1blue\2";
	send_each("Fields", "abcd");
	sender.props = NULL;
	assert_ok(SetPullConsumerNameServerAddress(c, address));
	assert_ok(StartPullConsumer(c));
	assert_ok(FetchSubscriptionMessageQueues(c, "Fields", &queues, &count));
	AWAIT(Pull(c, &queues[1], "*", 4, 1).maxOffset == 4);
	CPullResult r = Pull(c, &queues[1], "red", 1, 2);
	assert_ok(ReleaseSubscriptionMessageQueue(queues));
	assert_ok(DestroyPullConsumer(c));
	assert_int_equal(r.pullStatus, E_FOUND);
	assert_int_equal(r.size, 2);
	assert_int_equal(r.nextBeginOffset, 3);
	CMessageExt *m = r.msgFoundList[0];
	assert_string_equal(GetMessageBody(m), "b");
	assert_int_equal(GetMessageBodyLength(m), 1);
	assert_string_equal(GetMessageTags(m), "red");
	assert_string_equal(GetMessageKeys(m), "k");
	assert_string_equal(GetMessageId(m), "ID");
	assert_string_equal(GetMessageProperty(m, "color"), "blue");
	assert_string_equal(GetMessageProperty(m, "missing"), "");
	assert_string_equal(GetMessageBornHost(m), "127.0.0.1");
	assert_string_equal(GetMessageStoreHost(m), "127.0.0.1");
	assert_int_equal(GetMessageQueueId(m), 1);
	assert_int_equal(GetMessageQueueOffset(m), 1);
	assert_int_equal(GetMessageDelayTimeLevel(m), 0);
	assert_true(GetMessageStoreSize(m) > 0 && GetMessageStoreTimestamp(m) > 0);
	assert_int_equal(GetMessageCommitLogOffset(m) + GetMessageStoreSize(m),
			 GetMessageCommitLogOffset(r.msgFoundList[1]));
	assert_ok(ReleasePullResult(r));
}

static void an_empty_pull_reports_its_reason(void **state)
{
	CMessageQueue queue = { "Empty", "broker-a", 1 };
	(void)state;
	sender.props = "TAGS\1Aa\2"; /* the same hash code as "BB" */
	send_each("Empty", "a");
	sender.props = NULL;
	AWAIT(Pull(puller, &queue, "*", 1, 1).pullStatus == E_NO_NEW_MSG);
	assert_int_equal(Pull(puller, &queue, "red", 0, 1).pullStatus, E_NO_MATCHED_MSG);
	assert_int_equal(Pull(puller, &queue, "BB", 0, 1).pullStatus, E_NO_MATCHED_MSG);
	assert_int_equal(Pull(puller, &queue, "*", 99, 1).pullStatus, E_OFFSET_ILLEGAL);
	assert_error(Pull(puller, &queue, "*", -1, 1).pullStatus, E_BROKER_TIMEOUT, "offset");
	assert_error(Pull(puller, &queue, "*", 0, 0).pullStatus, E_BROKER_TIMEOUT, "above 0");
	assert_error(ReleasePullResult(Pull(puller, NULL, "*", 0, 1)), NULL_POINTER, "NULL");
	queue.queueId = 99;
	assert_error(Pull(puller, &queue, "*", 0, 1).pullStatus, E_BROKER_TIMEOUT, "refused");
	memset(queue.topic, 'x', sizeof(queue.topic));
	assert_error(Pull(puller, &queue, "*", 0, 1).pullStatus, E_BROKER_TIMEOUT, "too long");
	assert_int_equal(count_queues("Missing"), 0);
}

static void pulls_use_the_group_set_before_the_start(void **state)
{
	CMessageQueue queue = { "Renamed", "broker-a", 1 };
	CPullConsumer *c = CreatePullConsumer("Renamed");
	const char *invalid = "the broker rejects this name!";
	(void)state;
	send_each("Renamed", "a");
	assert_ok(SetPullConsumerNameServerAddress(c, address));
	assert_ok(StartPullConsumer(c));
	assert_error(SetPullConsumerGroupID(c, invalid), OK, "stays in group Renamed");
	assert_ok(SetPullConsumerGroupID(c, "Renamed"));
	assert_string_equal(GetPullConsumerGroupID(c), "Renamed");
	assert_ok(StartPullConsumer(c));
	AWAIT(Pull(c, &queue, "*", 1, 1).pullStatus == E_NO_NEW_MSG);
	assert_ok(DestroyPullConsumer(c));
}

static void misuse_of_a_push_consumer_is_reported(void **state)
{
	CPushConsumer *c = create("", record);
	(void)state;
	assert_null(CreatePushConsumer(NULL));
	assert_null(GetMessageBody(NULL));
	assert_error(Subscribe(c, NULL, "*"), NULL_POINTER, "Subscribe");
	assert_error(SetPushConsumerThreadCount(c, 0), NULL_POINTER, "above 0");
	assert_ok(ShutdownPushConsumer(c));
	assert_error(StartPushConsumer(c), PUSHCONSUMER_START_FAILED, "1 to 255 bytes");
	assert_ok(SetPushConsumerGroupID(c, "Misuse"));
	assert_ok(UnregisterMessageCallback(c));
	assert_error(StartPushConsumer(c), PUSHCONSUMER_START_FAILED, "no message callback");
	assert_ok(RegisterMessageCallback(c, record));
	assert_ok(StartPushConsumer(c));
	assert_ok(StartPushConsumer(c));
	assert_error(SetPushConsumerGroupID(c, "Other"), OK, "stays in group Misuse");
	assert_ok(ShutdownPushConsumer(c));
	assert_ok(ShutdownPushConsumer(c));
	assert_error(StartPushConsumer(c), PUSHCONSUMER_START_FAILED, "shut down");
	assert_error(Subscribe(c, "T", "*"), PUSHCONSUMER_START_FAILED, "shut down");
	assert_ok(DestroyPushConsumer(c));
}

static void misuse_of_a_pull_consumer_is_reported(void **state)
{
	CPullConsumer *c = CreatePullConsumer("Misuse");
	CMessageQueue queue = { "T", "broker-a", 0 }, *queues;
	char closed[64];
	int count;
	(void)state;
	snprintf(closed, sizeof(closed), "127.0.0.1:%u", reserve_port());
	assert_ok(SetPullConsumerNameServerAddress(c, closed));
	assert_error(Pull(c, &queue, "*", 0, 1).pullStatus, E_BROKER_TIMEOUT, "not started");
	assert_ok(StartPullConsumer(c));
	assert_ok(StartPullConsumer(c));
	assert_error(FetchSubscriptionMessageQueues(c, "T", &queues, &count),
		     PULLCONSUMER_FETCH_MQ_FAILED, closed);
	assert_ok(ShutdownPullConsumer(c));
	assert_error(StartPullConsumer(c), PULLCONSUMER_START_FAILED, "shut down");
	assert_ok(DestroyPullConsumer(c));
}

/* ---- two consumers of one group ---- */

#define assert_refused(call, difference)                                                           \
	assert_error(call, PUSHCONSUMER_START_FAILED, "Twins in this process " difference)

static CPushConsumer *twin(const char *topic, const char *tags)
{
	CPushConsumer *c = create("Twins", record);
	if (topic)
		assert_ok(Subscribe(c, topic, tags));
	return c;
}

/* Starts and destroys the consumer. Returns the result of the start. */
static int try_start(CPushConsumer *c)
{
	int rc = StartPushConsumer(c);
	assert_ok(DestroyPushConsumer(c));
	return rc;
}

static CPushConsumer *with_address(CPushConsumer *c, const char *prefix, unsigned port)
{
	char list[128];
	snprintf(list, sizeof(list), "%s:%u", prefix, port);
	assert_ok(SetPushConsumerNameServerAddress(c, list));
	return c;
}

static CPushConsumer *broadcasting(CPushConsumer *c)
{
	assert_ok(SetPushConsumerMessageModel(c, BROADCASTING));
	return c;
}

static void consumers_of_a_group_must_agree(void **state)
{
	(void)state;
	CPushConsumer *first = twin("B", "x||y"), *c = twin("B", "y||x");
	assert_ok(StartPushConsumer(first));
	assert_refused(try_start(twin("A", "*")), "does not subscribe to topic \"A\"");
	assert_refused(try_start(twin("C", "*")), "subscribes to topic \"B\", but this one");
	assert_refused(try_start(twin("B", "x")),
		       "subscribes to topic \"B\" with the tags \"x||y\" instead of \"x\"");
	assert_refused(try_start(broadcasting(twin("B", "x||y"))), "uses the message model CLUST");
	assert_refused(try_start(with_address(twin("A", "*"), "localhost", server.namesrv)), "");
	assert_ok(SetPushConsumerInstanceName(c, "other"));
	assert_ok(Subscribe(c, "C", "*"));
	assert_refused(StartPushConsumer(c), "does not subscribe to topic \"C\"");
	assert_ok(ShutdownPushConsumer(first));
	assert_ok(try_start(c));
	assert_ok(DestroyPushConsumer(first));
}

static void consumers_that_lose_no_messages_may_have_one_group_name(void **state)
{
	(void)state;
	CPushConsumer *first = twin("A", ""), *second = twin("B", " y ||x||||y");
	CPullConsumer *pulling = CreatePullConsumer("Twins");
	assert_ok(Subscribe(first, "B", "x||y"));
	assert_ok(Subscribe(second, "A", " * "));
	assert_ok(RegisterMessageCallbackOrderly(second, record));
	assert_ok(StartPushConsumer(first));
	assert_ok(try_start(second));
	assert_ok(try_start(with_address(twin("C", "*"), "127.0.0.1", reserve_port())));
	assert_ok(try_start(with_address(twin("C", "*"), "MQ_INST_1.invalid;127.0.0.1",
					 server.namesrv)));
	assert_ok(SetPullConsumerNameServerAddress(pulling, address));
	assert_ok(StartPullConsumer(pulling));
	assert_ok(DestroyPullConsumer(pulling));
	assert_ok(DestroyPushConsumer(first));

	send_each("Twins", "x");
	first = start(twin(NULL, NULL), BROADCASTING);
	second = broadcasting(twin("A", "*"));
	assert_ok(StartPushConsumer(second));
	send_each("Twins", "a");
	expect("a");
	assert_ok(DestroyPushConsumer(first));
	assert_ok(DestroyPushConsumer(second));
}

static void a_late_subscription_must_agree_too(void **state)
{
	(void)state;
	CPushConsumer *first = twin(NULL, NULL), *second = twin(NULL, NULL);
	assert_ok(StartPushConsumer(first));
	assert_ok(StartPushConsumer(second));
	assert_ok(Subscribe(first, "A", "x"));
	assert_error(Subscribe(first, "A", "||"), PUSHCONSUMER_START_FAILED, "no tags");
	assert_refused(Subscribe(second, "B", "*"), "does not subscribe to topic \"B\"");
	assert_refused(Subscribe(second, "A", "y"), "subscribes to topic \"A\" with the tags");
	assert_ok(Subscribe(second, "A", "x"));
	assert_ok(Subscribe(first, "C", "*"));
	assert_refused(Subscribe(second, "B", "*"), "subscribes to topic \"C\"");
	assert_ok(Subscribe(second, "A", " x"));
	assert_ok(DestroyPushConsumer(second));
	assert_ok(Subscribe(first, "B", "*"));
	assert_ok(DestroyPushConsumer(first));
}

static void running_consumers_can_change_one_after_the_other(void **state)
{
	(void)state;
	CPushConsumer *twins[] = { twin("A", "x"), twin("A", "x"), twin("A", "x") };
	SetPushConsumerLogPath(twins[0], server.dir);
	assert_ok(StartPushConsumer(twins[0]));
	assert_ok(StartPushConsumer(twins[1]));
	for (int i = 0; i < 3; i++) {
		assert_ok(StartPushConsumer(twins[i]));
		assert_ok(Subscribe(twins[i], "A", "y"));
		assert_ok(Subscribe(twins[i], "B", "*"));
	}
	assert_true(shell_run("grep -q 'warn.*subscriptions_differ.*Twins.*subscribe to topic .B' "
			      "%s/rocketmq_client.log", server.dir));
	assert_refused(try_start(twin("B", "*")), "subscribes to topic \"A\", but this one");
	for (int i = 0; i < 3; i++)
		assert_ok(DestroyPushConsumer(twins[i]));
}

static void *start_on_thread(void *consumer)
{
	return StartPushConsumer(consumer) == OK ? consumer : NULL;
}

static void one_of_two_concurrent_starts_is_refused(void **state)
{
	(void)state;
	CPushConsumer *first = twin("A", "*"), *second = twin("B", "*");
	pthread_t thread;
	void *started;
	assert_int_equal(pthread_create(&thread, NULL, start_on_thread, first), 0);
	bool has_second = start_on_thread(second) != NULL;
	assert_int_equal(pthread_join(thread, &started), 0);
	assert_int_equal((started != NULL) + has_second, 1);
	assert_ok(DestroyPushConsumer(first));
	assert_ok(DestroyPushConsumer(second));
}

static int start_server(void **state)
{
	(void)state;
	child_init(&server);
	child_config(&server, "", "flush-async", "", ", \"delayLevels\": \"1s 1s 1s\"");
	child_start(&server);
	setenv("HOME", server.dir, 1);
	snprintf(address, sizeof(address), "127.0.0.1:%u", server.namesrv);
	client_open(&sender, server.broker[0]);
	puller = CreatePullConsumer("Puller");
	assert_ok(SetPullConsumerNameServerAddress(puller, address));
	return StartPullConsumer(puller);
}

static int stop_server(void **state)
{
	(void)state;
	assert_ok(DestroyPullConsumer(puller));
	client_close(&sender);
	child_fini(&server);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_pull_result_outlives_its_consumer),
		cmocka_unit_test(an_empty_pull_reports_its_reason),
		cmocka_unit_test(pulls_use_the_group_set_before_the_start),
		cmocka_unit_test(only_the_failed_message_is_retried_in_a_namespace),
		cmocka_unit_test(an_orderly_failure_holds_the_queue),
		cmocka_unit_test(a_subscription_can_follow_the_start),
		cmocka_unit_test(a_shutdown_in_a_callback_leaves_the_other_messages_untouched),
		cmocka_unit_test(messages_wait_while_there_is_no_callback),
		cmocka_unit_test(broadcasting_starts_at_the_end_and_continues_from_its_file),
		cmocka_unit_test(misuse_of_a_push_consumer_is_reported),
		cmocka_unit_test(misuse_of_a_pull_consumer_is_reported),
		cmocka_unit_test(consumers_of_a_group_must_agree),
		cmocka_unit_test(consumers_that_lose_no_messages_may_have_one_group_name),
		cmocka_unit_test(a_late_subscription_must_agree_too),
		cmocka_unit_test(running_consumers_can_change_one_after_the_other),
		cmocka_unit_test(one_of_two_concurrent_starts_is_refused),
	};
	return cmocka_run_group_tests(tests, start_server, stop_server);
}
