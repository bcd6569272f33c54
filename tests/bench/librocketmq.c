/* librocketmq send|consume NAMESRV TOPIC COUNT: the client of the script `librocketmq`. After a
 * warm-up, it handles COUNT messages of 1 KiB, and prints a sample before and after each tenth. */
#include <rocketmq/CProducer.h>
#include <rocketmq/CPushConsumer.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define WARM_UP 1000
#define BODY_BYTES 1024

static long count;
static atomic_long n_handled;
static sem_t finished;

static void check(int rc, const char *call)
{
	if (rc == 0)
		return;
	fprintf(stderr, "%s returned %d\n", call, rc);
	_exit(1);
}
#define CHECK(call) check(call, #call)

static double seconds(clockid_t id)
{
	struct timespec now;
	clock_gettime(id, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static long resident_kib(void)
{
	char line[256];
	long kib = 0;
	FILE *status = fopen("/proc/self/status", "r");
	if (!status)
		return 0;
	while (fgets(line, sizeof(line), status))
		if (strncmp(line, "VmRSS:", 6) == 0)
			kib = strtol(line + 6, NULL, 10);
	fclose(status);
	return kib;
}

static void count_message(void)
{
	long n = ++n_handled - WARM_UP;
	if (n >= 0 && n % (count / 10) == 0)
		dprintf(STDOUT_FILENO, "sample %ld %f %f %ld\n", n, seconds(CLOCK_MONOTONIC),
			seconds(CLOCK_PROCESS_CPUTIME_ID), resident_kib());
	if (n == count)
		sem_post(&finished);
}

static void send_all(const char *namesrv, const char *topic)
{
	char body[BODY_BYTES + 1] = { 0 };
	memset(body, 'x', BODY_BYTES);
	CProducer *producer = CreateProducer(topic);
	CHECK(SetProducerNameServerAddress(producer, namesrv));
	CHECK(StartProducer(producer));
	for (long i = 0; i < WARM_UP + count; i++) {
		CSendResult result;
		CMessage *message = CreateMessage(topic);
		CHECK(SetMessageBody(message, body));
		CHECK(SendMessageSync(producer, message, &result));
		CHECK(DestroyMessage(message));
		count_message();
	}
}

static int on_message(CPushConsumer *consumer, CMessageExt *message)
{
	(void)consumer;
	CHECK(strlen(GetMessageBody(message)) != BODY_BYTES);
	count_message();
	return E_CONSUME_SUCCESS;
}

static void consume_all(const char *namesrv, const char *topic)
{
	CPushConsumer *consumer = CreatePushConsumer(topic);
	CHECK(SetPushConsumerNameServerAddress(consumer, namesrv));
	CHECK(Subscribe(consumer, topic, "*"));
	CHECK(RegisterMessageCallback(consumer, on_message));
	CHECK(StartPushConsumer(consumer));
	CHECK(sem_wait(&finished));
}

int main(int argc, char **argv)
{
	count = argc == 5 ? strtol(argv[4], NULL, 10) : 0;
	if (count < 10)
		return 2;
	sem_init(&finished, 0, 0);
	if (strcmp(argv[1], "send") == 0)
		send_all(argv[2], argv[3]);
	else
		consume_all(argv[2], argv[3]);
	_exit(0); /* the shutdown is not measured */
}
