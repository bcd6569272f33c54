/* Objects that share a connection. The simulator lacks the library's threads and descriptors. */
#include "connection_rig.h"
#include "wire/codes.h"
#include <glob.h>
#include <rocketmq/CPullConsumer.h>
#include <rocketmq/CPushConsumer.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>

#define MANY 150
#define assert_ok(call) assert_int_equal(call, OK)

static atomic_int n_calls;
static sem_t released;

static size_t count(const char *pattern)
{
	glob_t files;
	assert_int_equal(glob(pattern, GLOB_NOSORT, NULL, &files), 0);
	size_t n = files.gl_pathc;
	globfree(&files);
	return n;
}
#define DESCRIPTORS count("/proc/self/fd/*")
#define THREADS count("/proc/self/task/*")

static const char *numbered(const char *prefix, int i)
{
	static char name[32];
	snprintf(name, sizeof(name), "%s-%d", prefix, i);
	return name;
}

static CProducer *started(CProducer *producer)
{
	assert_ok(SetProducerSendMsgTimeout(producer, WAIT_MS));
	assert_ok(StartProducer(producer));
	return producer;
}

static void count_success(CSendResult result)
{
	(void)result;
	n_calls++;
}

static void count_and_block(CSendResult result)
{
	count_success(result);
	sem_wait(&released);
}

static void never_fail(CMQException error)
{
	fail_msg("%s", error.msg);
}

static void send_async(CProducer *producer, CSendSuccessCallback callback)
{
	CMessage *message = CreateMessage("Orders");
	SetMessageBody(message, "body");
	assert_ok(SendMessageAsync(producer, message, callback, never_fail));
	DestroyMessage(message);
}

/* `data` is the outcome. */
static CTransactionStatus check(CProducer *producer, CMessageExt *half, void *data)
{
	(void)producer, (void)half;
	return *(CTransactionStatus *)data;
}

static CTransactionStatus undecided = E_UNKNOWN_TRANSACTION, commit = E_COMMIT_TRANSACTION,
			  roll_back = E_ROLLBACK_TRANSACTION;

static void further_producers_cost_no_thread_and_no_descriptor(void **state)
{
	(void)state;
	CProducer *first = started(create_producer(false)), *producers[MANY];
	assert_ok(send_to(first, "Orders", NULL));
	size_t descriptors = DESCRIPTORS, threads = THREADS;
	for (int i = 0; i < MANY; i++) {
		const char *group = numbered("task", i);
		producers[i] = i % 2 ? CreateTransactionProducer(group, check, &commit)
				     : CreateOrderlyProducer(group);
		assert_ok(SetProducerCompressLevel(producers[i], i % 10));
		assert_ok(SetProducerMessageTrace(producers[i], i % 50 == 0 ? OPEN : CLOSE));
		assert_ok(send_to(started(producers[i]), "Orders", NULL));
		assert_ok(use_once(create_producer(false)));
	}
	AWAIT(DESCRIPTORS <= descriptors && THREADS <= threads);
	assert_ok(DestroyProducer(first));
	n_calls = 0;
	for (int i = 0; i < MANY; i++) {
		send_async(producers[i], count_success);
		AWAIT(n_calls == i + 1);
	}
	assert_true(THREADS <= threads + 20); /* a callback may be slow to return */
	for (int i = 0; i < MANY; i++)
		assert_ok(DestroyProducer(producers[i]));
	AWAIT(DESCRIPTORS < descriptors && THREADS < threads);
}

static void blocked_callbacks_do_not_stall_another_producer(void **state)
{
	(void)state;
	CProducer *blocked = started(create_producer(false));
	CProducer *other = started(create_producer(false));
	n_calls = 0;
	for (int i = 0; i < 6; i++)
		send_async(blocked, count_and_block);
	AWAIT(n_calls == 4);
	send_async(other, count_success);
	assert_ok(DestroyProducer(other));
	assert_int_equal(n_calls, 5);
	for (int i = 0; i < 6; i++)
		sem_post(&released);
	assert_ok(DestroyProducer(blocked));
	assert_int_equal(n_calls, 7);
}

static void credentials_and_renewed_tls_files_are_not_shared(void **state)
{
	(void)state;
	assert_true(shell_run("cp node.pem trust.pem"));
	write_text("tls.properties", "tls.client.trustCertPath=trust.pem");
	CProducer *first = started(create_producer(true)), *second = create_producer(true);
	assert_ok(send_to(first, "Orders", NULL));
	assert_ok(SetProducerSessionCredentials(second, "admin", "wrong", ""));
	assert_int_equal(use_once(second), PRODUCER_SEND_SYNC_FAILED);
	assert_true(shell_run("mv other.pem trust.pem"));
	assert_int_equal(use_once(create_producer(true)), PRODUCER_SEND_SYNC_FAILED);
	assert_ok(DestroyProducer(first));
}

static int64_t count_stored(struct client *broker, const char *topic)
{
	int64_t n = 0;
	for (int queue = 0; queue < 4; queue++)
		n += client_pull_all(broker, topic, queue, NULL, NULL);
	return n;
}

static void a_shutdown_delivers_buffered_oneway_messages(void **state)
{
	(void)state;
	static char body[100000];
	struct client broker;
	CProducer *producer = started(create_producer(false));
	CMessage *message = CreateMessage("Bulk");
	assert_ok(SetMessageBody(message, memset(body, 'x', sizeof(body) - 1)));
	assert_ok(SetProducerCompressLevel(producer, 0));
	assert_ok(send_to(producer, "Bulk", NULL));
	assert_int_equal(kill(server.pid, SIGSTOP), 0);
	int n_sent = 1;
	for (int i = 0; i < MANY; i++) /* more than the kernel buffers */
		n_sent += SendMessageOneway(producer, message) == OK;
	assert_int_equal(kill(server.pid, SIGCONT), 0);
	assert_int_equal(n_sent, MANY + 1);
	assert_ok(DestroyProducer(producer));
	DestroyMessage(message);
	client_open(&broker, server.broker[0]);
	AWAIT(count_stored(&broker, "Bulk") == n_sent);
	client_close(&broker);
}

static void send_oneway(CProducer *producer, const char *topic)
{
	CMessage *message = CreateMessage(topic);
	SetMessageBody(message, "body");
	assert_ok(SendMessageOneway(producer, message));
	DestroyMessage(message);
}

static void producers_that_can_queue_much_output_have_their_own_socket(void **state)
{
	(void)state;
	CProducer *quiet = started(create_producer(false));
	CProducer *oneway = started(create_producer(false));
	assert_ok(send_to(quiet, "Orders", NULL));
	size_t descriptors = DESCRIPTORS;
	send_oneway(oneway, "Orders");
	AWAIT(DESCRIPTORS == descriptors + 1);
	for (int i = 0; i < 3; i++) { /* the next producer reuses the socket */
		CProducer *async = started(create_producer(false));
		send_async(async, count_success);
		assert_ok(DestroyProducer(async));
		AWAIT(DESCRIPTORS == descriptors + 2);
	}
	assert_ok(DestroyProducer(oneway));
	assert_ok(DestroyProducer(quiet));
}

static void timeouts_of_a_neighbor_or_a_shutdown_discard_no_oneway_message(void **state)
{
	(void)state;
	static char body[100000];
	struct client broker;
	CProducer *quiet = started(create_producer(false)), *loud = started(create_producer(false));
	CMessage *message = CreateMessage("Burst");
	assert_ok(SetMessageBody(message, memset(body, 'x', sizeof(body) - 1)));
	assert_ok(SetProducerCompressLevel(loud, 0));
	assert_ok(send_to(quiet, "Orders", NULL));
	assert_ok(send_to(loud, "Burst", NULL));
	send_oneway(loud, "Burst");
	assert_int_equal(kill(server.pid, SIGSTOP), 0);
	int n_sent = 2;
	for (int i = 0; i < MANY; i++) /* more than the kernel buffers */
		n_sent += SendMessageOneway(loud, message) == OK;
	SetProducerSendMsgTimeout(quiet, 50);
	SetProducerSendMsgTimeout(loud, 50);
	int quiet_result = send_to(quiet, "Orders", NULL);
	DestroyProducer(loud);
	assert_int_equal(kill(server.pid, SIGCONT), 0);
	assert_int_equal(quiet_result, PRODUCER_SEND_SYNC_FAILED);
	assert_int_equal(n_sent, MANY + 2);
	client_open(&broker, server.broker[0]);
	AWAIT(count_stored(&broker, "Burst") == n_sent);
	client_close(&broker);
	DestroyMessage(message);
	assert_ok(DestroyProducer(quiet));
}

/* ---- transactions ---- */

static CTransactionStatus execute(CProducer *producer, CMessage *half, void *data)
{
	(void)producer, (void)half, (void)data;
	return E_UNKNOWN_TRANSACTION;
}

static void leave_undecided(CProducer *producer, const char *topic)
{
	CSendResult result;
	CMessage *message = CreateMessage(topic);
	SetMessageBody(message, "body");
	assert_ok(SendMessageTransaction(producer, message, execute, NULL, &result));
	DestroyMessage(message);
}

static bool is_registered(struct client *broker, const char *group)
{
	struct answer a;
	int32_t code = client_call(broker, &a, REQ_GET_PRODUCER_CONNECTION_LIST, NULL, 0,
				   "producerGroup", group, NULL);
	answer_free(&a);
	return code == 0;
}

static void checks_reach_each_running_producer_of_their_group(void **state)
{
	(void)state;
	struct client broker;
	client_open(&broker, server.broker[0]);
	CProducer *stranger = started(CreateTransactionProducer("other", check, &roll_back));
	assert_ok(send_to(stranger, "Orders", NULL));
	CProducer *gone = started(CreateTransactionProducer("bank", check, &roll_back));
	CProducer *unaware = started(CreateTransactionProducer("bank", check, &undecided));
	CProducer *owner = started(CreateTransactionProducer("bank", check, &commit));
	assert_ok(send_to(unaware, "Orders", NULL)); /* so that it knows the broker */
	assert_ok(DestroyProducer(gone));
	leave_undecided(owner, "Payments");
	AWAIT(count_stored(&broker, "Payments") > 0);
	assert_ok(DestroyProducer(owner));
	assert_true(is_registered(&broker, "bank"));
	assert_ok(DestroyProducer(unaware));
	AWAIT(!is_registered(&broker, "bank"));
	assert_true(is_registered(&broker, "other"));
	assert_ok(DestroyProducer(stranger));
	client_close(&broker);
}

/* `data` is the only topic whose transactions the producer knows. */
static CTransactionStatus check_own(CProducer *producer, CMessageExt *half, void *data)
{
	(void)producer;
	return strcmp(GetMessageTopic(half), data) == 0 ? commit : undecided;
}

static void each_producer_of_a_group_is_asked_about_its_own_transaction(void **state)
{
	(void)state;
	static char loans[] = "Loans", fees[] = "Fees";
	struct client broker;
	client_open(&broker, server.broker[0]);
	CProducer *first = started(CreateTransactionProducer("branches", check_own, loans));
	size_t descriptors = DESCRIPTORS;
	CProducer *second = started(CreateTransactionProducer("branches", check_own, fees));
	assert_true(DESCRIPTORS > descriptors);
	leave_undecided(second, fees);
	leave_undecided(first, loans);
	AWAIT(count_stored(&broker, loans) > 0 && count_stored(&broker, fees) > 0);
	assert_ok(DestroyProducer(first));
	assert_ok(DestroyProducer(second));
	client_close(&broker);
}

/* ---- consumers ---- */

static int count_message(CPushConsumer *consumer, CMessageExt *message)
{
	(void)consumer, (void)message;
	n_calls++;
	return E_CONSUME_SUCCESS;
}

static CPushConsumer *start_consumer(const char *group, const char *topic, const char *secret)
{
	CPushConsumer *c = CreatePushConsumer(group);
	assert_ok(SetPushConsumerSessionCredentials(c, "shop", secret, ""));
	assert_ok(Subscribe(c, topic, "*"));
	assert_ok(RegisterMessageCallback(c, count_message));
	assert_ok(StartPushConsumer(c));
	return c;
}

/* Stores one message in a new topic. */
static void create_topic(const char *topic)
{
	CProducer *producer = started(create_producer(false));
	assert_ok(send_to(producer, topic, NULL));
	assert_ok(DestroyProducer(producer));
	n_calls = 0;
}

static void many_consumers_need_few_descriptors(void **state)
{
	(void)state;
	CPushConsumer *pushers[MANY];
	CPullConsumer *pullers[MANY];
	const CMessageQueue queue = { "Orders", "broker-a", 0 };
	create_topic("News");
	size_t descriptors = DESCRIPTORS;
	for (int i = 0; i < MANY; i++) {
		pushers[i] = start_consumer(numbered("push", i), "News", "");
		pullers[i] = CreatePullConsumer(numbered("pull", i));
		assert_ok(StartPullConsumer(pullers[i]));
	}
	AWAIT(n_calls == MANY);
	assert_true(DESCRIPTORS <= descriptors + 60);
	for (int i = 0; i < MANY; i++) {
		assert_int_equal(Pull(pullers[i], &queue, "*", 1 << 30, 1).pullStatus,
				 E_OFFSET_ILLEGAL);
		assert_ok(DestroyPullConsumer(pullers[i]));
		assert_ok(DestroyPushConsumer(pushers[i]));
	}
}

static void a_denied_consumer_does_not_keep_another_from_its_group(void **state)
{
	(void)state;
	create_topic("Offers");
	CPushConsumer *denied = start_consumer("forbidden", "Missing", "the-shop-secret");
	CPushConsumer *allowed = start_consumer("shop", "Offers", "the-shop-secret");
	AWAIT(n_calls == 1);
	assert_true(shell_run("grep -q 'request_denied.*code=%d' logs/*/*.log", REQ_HEART_BEAT));
	assert_ok(DestroyPushConsumer(denied));
	assert_ok(DestroyPushConsumer(allowed));
}

/* Another access key gives it another connection. */
static CPullConsumer *start_puller(const char *access_key)
{
	CPullConsumer *c = CreatePullConsumer("pullers");
	assert_ok(SetPullConsumerSessionCredentials(c, access_key, "", ""));
	assert_ok(StartPullConsumer(c));
	return c;
}

static int count_queues(CPullConsumer *c, const char *topic)
{
	CMessageQueue *queues;
	int n;
	assert_ok(FetchSubscriptionMessageQueues(c, topic, &queues, &n));
	assert_ok(ReleaseSubscriptionMessageQueue(queues));
	return n;
}

static int count_queues_once(const char *access_key, const char *topic)
{
	CPullConsumer *c = start_puller(access_key);
	int n = count_queues(c, topic);
	assert_ok(DestroyPullConsumer(c));
	return n;
}

static void resize_topic(struct client *broker, const char *topic, int n_queues)
{
	struct answer a;
	char n[16];
	snprintf(n, sizeof(n), "%d", n_queues);
	assert_int_equal(client_call(broker, &a, REQ_UPDATE_AND_CREATE_TOPIC, NULL, 0, "topic",
				     topic, "defaultTopic", "TBW102", "readQueueNums", n,
				     "writeQueueNums", n, "perm", "6", "topicFilterType",
				     "SINGLE_TAG", "order", "false", NULL), 0);
	answer_free(&a);
	AWAIT(count_queues_once("separate", topic) == n_queues);
}

static int select_last(int n_queues, CMessage *message, void *seen)
{
	(void)message;
	*(int *)seen = n_queues;
	return n_queues - 1;
}

/* Returns the number of queues that the selector has seen. */
static int send_to_last_queue(CProducer *producer, const char *topic)
{
	CSendResult result;
	int n_queues = 0;
	CMessage *message = CreateMessage(topic);
	SetMessageBody(message, "body");
	assert_ok(SendMessageOrderly(producer, message, select_last, &n_queues, 0, &result));
	DestroyMessage(message);
	return n_queues;
}

static void the_first_lookup_of_each_object_finds_new_queues(void **state)
{
	(void)state;
	struct client broker;
	client_open(&broker, server.broker[0]);
	resize_topic(&broker, "Growing", 4);
	CProducer *old = started(create_producer(false)), *idle = started(create_producer(false));
	CPullConsumer *puller = start_puller("");
	uint64_t refresh_ns = now_ns() + 30 * UINT64_C(1000000000); /* the first periodic one */
	CPushConsumer *early = start_consumer("early", "Growing", "");
	n_calls = 0;
	assert_int_equal(send_to_last_queue(old, "Growing"), 4);
	assert_int_equal(count_queues(puller, "Growing"), 4);
	AWAIT(n_calls == 1);
	resize_topic(&broker, "Growing", 8);
	assert_int_equal(count_queues_once("", "Growing"), 8);
	assert_int_equal(send_to_last_queue(idle, "Growing"), 8);
	CPushConsumer *late = start_consumer("late", "Growing", "");
	AWAIT(n_calls == 4); /* each group receives both messages */
	assert_true(now_ns() < refresh_ns);
	assert_ok(DestroyPushConsumer(early));
	assert_ok(DestroyPushConsumer(late));
	assert_ok(DestroyPullConsumer(puller));
	assert_ok(DestroyProducer(old));
	assert_ok(DestroyProducer(idle));
	client_close(&broker);
}

/* These return the consumer if its request was canceled. */
static void *pull_on_thread(void *consumer)
{
	const CMessageQueue queue = { "Orders", "broker-a", 0 };
	(void)Pull(consumer, &queue, "*", 1 << 30, 1);
	return strstr(GetLatestErrorMessage(), "canceled") ? consumer : NULL;
}

static void *list_on_thread(void *consumer)
{
	CMessageQueue *queues;
	int n;
	(void)FetchSubscriptionMessageQueues(consumer, "Unknown", &queues, &n);
	return strstr(GetLatestErrorMessage(), "canceled") ? consumer : NULL;
}

/* Also returns false if the shutdown has come before the request. */
static bool is_canceled_by_shutdown(void *(*request)(void *consumer))
{
	pthread_t thread;
	void *canceled;
	CPullConsumer *c = start_puller("");
	assert_int_equal(count_queues(c, "Orders"), 4);
	assert_int_equal(kill(server.pid, SIGSTOP), 0);
	assert_int_equal(pthread_create(&thread, NULL, request, c), 0);
	usleep(20000);
	ShutdownPullConsumer(c);
	pthread_join(thread, &canceled);
	assert_int_equal(kill(server.pid, SIGCONT), 0);
	assert_ok(DestroyPullConsumer(c));
	return canceled != NULL;
}

static void a_pull_consumer_cancels_its_own_requests(void **state)
{
	(void)state;
	CPullConsumer *other = start_puller("");
	AWAIT(is_canceled_by_shutdown(pull_on_thread));
	AWAIT(is_canceled_by_shutdown(list_on_thread));
	assert_int_equal(count_queues(other, "Orders"), 4);
	assert_ok(DestroyPullConsumer(other));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(further_producers_cost_no_thread_and_no_descriptor),
		cmocka_unit_test(blocked_callbacks_do_not_stall_another_producer),
		cmocka_unit_test(credentials_and_renewed_tls_files_are_not_shared),
		cmocka_unit_test(a_shutdown_delivers_buffered_oneway_messages),
		cmocka_unit_test(producers_that_can_queue_much_output_have_their_own_socket),
		cmocka_unit_test(timeouts_of_a_neighbor_or_a_shutdown_discard_no_oneway_message),
		cmocka_unit_test(checks_reach_each_running_producer_of_their_group),
		cmocka_unit_test(each_producer_of_a_group_is_asked_about_its_own_transaction),
		cmocka_unit_test(many_consumers_need_few_descriptors),
		cmocka_unit_test(a_denied_consumer_does_not_keep_another_from_its_group),
		cmocka_unit_test(the_first_lookup_of_each_object_finds_new_queues),
		cmocka_unit_test(a_pull_consumer_cancels_its_own_requests),
	};
	sem_init(&released, 0, 0);
	return cmocka_run_group_tests(tests, start_server, stop_server);
}
