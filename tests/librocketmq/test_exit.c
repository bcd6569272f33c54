/* Shutdowns during exit(), which the simulator lacks. Each job runs in a new copy of this program,
 * with a topic and a group of its name. Queue 1 of the topic contains "a", "b" and "c". */
#include "connection_rig.h"
#include "wire/codes.h"
#include <openssl/crypto.h>
#include <rocketmq/CPullConsumer.h>
#include <rocketmq/CPushConsumer.h>
#include <semaphore.h>

#define REQUIRE(condition) require(condition, __LINE__)
#define HANG_S 120
#define N_SENDS 100

static void require(bool holds, int line)
{
	if (holds)
		return;
	fprintf(stderr, "%s:%d failed; last error: %s\n", __FILE__, line, GetLatestErrorMessage());
	_exit(1);
}

/* ---- jobs ---- */

static const char *topic;
static _Atomic(CPushConsumer *) consumer;
static CPullConsumer *puller;
static CProducer *producer;
static void (*last_action)(void);
static sem_t reached;
static pthread_t workers[3];

static int on_message(CPushConsumer *from, CMessageExt *message)
{
	(void)from;
	if (strcmp(GetMessageBody(message), "c") == 0)
		last_action();
	return E_CONSUME_SUCCESS;
}

static void block(void)
{
	sem_post(&reached);
	for (;;)
		pause();
}

/* Returns when the callback for "c" has reached block(). */
static void consume_until(void (*action)(void))
{
	last_action = action;
	consumer = CreatePushConsumer(topic);
	Subscribe(consumer, topic, "*");
	RegisterMessageCallbackOrderly(consumer, on_message);
	REQUIRE(StartPushConsumer(consumer) == OK);
	sem_wait(&reached);
}

static void destroy_all(void)
{
	REQUIRE(!consumer || DestroyPushConsumer(consumer) == OK);
	REQUIRE(!puller || DestroyPullConsumer(puller) == OK);
	REQUIRE(!producer || DestroyProducer(producer) == OK);
}

/* The handler runs after OpenSSL has cleaned up. */
static void use_tls_with_late_handler(void (*handler)(void))
{
	REQUIRE(atexit(handler) == 0);
	REQUIRE(OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG, NULL) == 1);
	setenv("ROCKETMQ_TLS_PROPERTIES", "tls.properties", 1);
}

static void shut_down_and_block(void)
{
	REQUIRE(ShutdownPushConsumer(consumer) == OK);
	block();
}

static void main_returns_after_a_shutdown_in_a_callback(void)
{
	consume_until(shut_down_and_block);
}

static void exit_now(void)
{
	exit(0);
}

static void a_callback_exits_and_a_handler_destroys(void)
{
	REQUIRE(atexit(destroy_all) == 0);
	consume_until(exit_now);
}

static void a_late_handler_destroys_over_tls(void)
{
	use_tls_with_late_handler(destroy_all);
	consume_until(block);
}

static void *send_until_refused(void *unused)
{
	while (send_to(producer, "Orders", NULL) == OK)
		sem_post(&reached);
	return unused;
}

static void *subscribe_until_refused(void *unused)
{
	while (Subscribe(consumer, topic, "*") == OK)
		continue;
	return unused;
}

static void *pull_until_refused(void *unused)
{
	const CMessageQueue queue = { "Orders", "broker-a", 0 };
	while (Pull(puller, &queue, "*", 1 << 30, 1).pullStatus != E_BROKER_TIMEOUT)
		continue;
	return unused;
}

static void join_and_destroy(void)
{
	for (int i = 0; i < 3; i++)
		pthread_join(workers[i], NULL);
	destroy_all();
}

static void a_late_handler_joins_threads_that_use_tls(void)
{
	void *(*const work[])(void *) = { send_until_refused, subscribe_until_refused,
					  pull_until_refused };
	use_tls_with_late_handler(join_and_destroy);
	consume_until(block);
	producer = create_producer(true);
	puller = CreatePullConsumer(topic);
	REQUIRE(StartProducer(producer) == OK && StartPullConsumer(puller) == OK);
	for (int i = 0; i < 3; i++)
		REQUIRE(pthread_create(&workers[i], NULL, work[i], NULL) == 0);
	sem_wait(&reached);
}

static void ignore_result(CSendResult result)
{
	(void)result;
}

static void require_success(CMQException error)
{
	REQUIRE(error.error == 0);
}

static int select_first(int count, CMessage *message, void *data)
{
	(void)count, (void)message, (void)data;
	return 0;
}

static void sends_are_pending_over_tls(void)
{
	static char body[20000];
	use_tls_with_late_handler(destroy_all);
	CMessage *message = CreateMessage(topic);
	SetMessageBody(message, memset(body, 'x', sizeof(body) - 1));
	producer = create_producer(true);
	REQUIRE(SetProducerCompressLevel(producer, 0) == OK && StartProducer(producer) == OK);
	for (int i = 0; i < N_SENDS / 2; i++)
		REQUIRE(SendMessageOnewayOrderly(producer, message, select_first, NULL) == OK);
	for (int i = 0; i < N_SENDS / 2; i++)
		REQUIRE(SendMessageOrderlyAsync(producer, message, select_first, NULL,
						ignore_result, require_success) == OK);
	DestroyMessage(message);
}

/* ---- checks ---- */

static const struct job {
	const char *name;
	void (*run)(void);
	const char *committed; /* NULL: it sends instead */
} jobs[] = {
#define JOB(run, committed) { #run, run, committed }
	JOB(main_returns_after_a_shutdown_in_a_callback, "2"),
	JOB(a_callback_exits_and_a_handler_destroys, "2"),
	JOB(a_late_handler_destroys_over_tls, "2"),
	JOB(a_late_handler_joins_threads_that_use_tls, "2"),
	JOB(sends_are_pending_over_tls, NULL),
};
#define N_JOBS (sizeof(jobs) / sizeof(jobs[0]))

static void expect_committed_and_unlocked(struct client *broker, const struct job *job)
{
	struct answer a;
	char body[512];
	assert_int_equal(client_call(broker, &a, REQ_QUERY_CONSUMER_OFFSET, NULL, 0,
				     "consumerGroup", job->name, "topic", job->name, "queueId", "1",
				     NULL), 0);
	assert_string_equal(answer_field(&a, "offset"), job->committed);
	answer_free(&a);
	int len = snprintf(body, sizeof(body),
			   "{\"clientId\":\"next\",\"consumerGroup\":\"%s\",\"mqSet\":[{\"topic\":"
			   "\"%s\",\"brokerName\":\"broker-a\",\"queueId\":1}]}",
			   job->name, job->name);
	assert_int_equal(client_call(broker, &a, REQ_LOCK_BATCH_MQ, body, (size_t)len, NULL), 0);
	assert_non_null(memmem(a.body, a.body_len, "queueId", 7));
	answer_free(&a);
}

static void run_and_check(void **state)
{
	const struct job *job = *state;
	struct client broker;
	client_open(&broker, server.broker[0]);
	for (const char *body = "abc"; *body != '\0'; body++)
		assert_int_equal(client_send_wait(&broker, job->name, 1, body, 1, NULL), 0);
	assert_true(shell_run("env -u MOSAIC_CASE /proc/%d/exe %td </dev/null", getpid(),
			      job - jobs));
	if (job->committed)
		expect_committed_and_unlocked(&broker, job);
	else
		AWAIT(client_pull_all(&broker, job->name, 0, NULL, NULL) == N_SENDS);
	client_close(&broker);
}

int main(int argc, char **argv)
{
	if (argc > 1) {
		const struct job *job = &jobs[strtoul(argv[1], NULL, 10)];
		alarm(HANG_S);
		sem_init(&reached, 0, 0);
		topic = job->name;
		job->run();
		return 0;
	}
	struct CMUnitTest tests[N_JOBS];
	for (size_t i = 0; i < N_JOBS; i++)
		tests[i] = (struct CMUnitTest){ .name = jobs[i].name, .test_func = run_and_check,
						.initial_state = (void *)(uintptr_t)&jobs[i] };
	return cmocka_run_group_tests(tests, start_server, stop_server);
}
