/* fork() and exit(). Each scenario runs in a new copy of this program, which must exit with 0. */
#include "connection_rig.h"
#include <glob.h>
#include <openssl/crypto.h>
#include <rocketmq/CPushConsumer.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <sys/wait.h>

#define REQUIRE(condition) require(condition, __LINE__)
#define HANG_S 120

static const char *topic; /* the scenario's name; also its consumer group */
static CProducer *producer;
static CPushConsumer *consumer;
static CSendResult parent_result;
static sem_t called, released;
static atomic_bool is_done;

static void require(bool holds, int line)
{
	if (holds)
		return;
	fprintf(stderr, "%s:%d failed; last error: %s\n", __FILE__, line, GetLatestErrorMessage());
	_exit(1);
}

static bool other_threads_sleep(void)
{
	glob_t files;
	int n_awake = 0;
	REQUIRE(glob("/proc/self/task/*/stat", 0, NULL, &files) == 0);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		char line[128];
		FILE *file = fopen(files.gl_pathv[i], "r");
		n_awake += !file || !fgets(line, sizeof(line), file) || !strstr(line, ") S ");
		if (file)
			fclose(file);
	}
	globfree(&files);
	return n_awake <= 1;
}

/* The sanitizers' own locks do not survive a fork. This handler runs after the library has paused
 * its clients, so all other threads soon block. */
static void await_quiet_sanitizer(void)
{
	for (int n_quiet = 0; n_quiet < 3; usleep(1000))
		n_quiet = other_threads_sleep() ? n_quiet + 1 : 0;
}

static void await_success(pid_t pid)
{
	int status = -1;
	REQUIRE(waitpid(pid, &status, 0) == pid && status == 0);
}

static void in_child(void (*run)(void))
{
	pid_t pid = fork();
	if (pid == 0) {
		alarm(HANG_S);
		run();
		if (IS_SANITIZED)
			_exit(0); /* memory of the parent's other threads would count as leaked */
		exit(0);
	}
	await_success(pid);
}

static pthread_t spawn(void *(*run)(void *))
{
	pthread_t thread;
	REQUIRE(pthread_create(&thread, NULL, run, NULL) == 0);
	return thread;
}

static int count_sockets(void)
{
	int count = 0, type;
	for (int fd = 0; fd < 256; fd++)
		count += getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &type, &(socklen_t){ 4 }) == 0 &&
			 type == AF_INET;
	return count;
}

static void start_producer(void)
{
	producer = create_producer(true);
	REQUIRE(StartProducer(producer) == OK && send_to(producer, topic, &parent_result) == OK);
}

static void *send_once(void *unused)
{
	CSendResult result;
	REQUIRE(send_to(producer, topic, &result) == OK);
	REQUIRE(strncmp(result.msgId, parent_result.msgId, 20) != 0); /* before time and counter */
	return unused;
}

static void send_from_two_threads(void)
{
	REQUIRE(count_sockets() == 0);
	pthread_t other = spawn(send_once);
	send_once(NULL);
	pthread_join(other, NULL);
}

static void use_old_and_new_producers(void)
{
	send_from_two_threads();
	REQUIRE(use_once(create_producer(true)) == OK);
	in_child(send_from_two_threads);
	REQUIRE(DestroyProducer(producer) == OK);
}

static void *keep_sending(void *unused)
{
	for (; !is_done; usleep(1000))
		REQUIRE(send_to(producer, topic, NULL) == OK);
	return unused;
}

/* The first producer shares a connection. The second one resolves a name and performs handshakes
 * for its own. */
static void *keep_creating(void *unused)
{
	while (!is_done) {
		CProducer *separate = create_producer(true);
		SetProducerInstanceName(separate, "separate");
		REQUIRE(use_once(create_producer(true)) == OK && use_once(separate) == OK);
	}
	return unused;
}

static void fork_while_threads_work(void)
{
	start_producer();
	REQUIRE(count_sockets() > 0);
	pthread_t sender = spawn(keep_sending), creator = spawn(keep_creating);
	for (uint64_t n = case_number("FORKS", 5); n > 0; n--)
		in_child(use_old_and_new_producers);
	is_done = true;
	pthread_join(sender, NULL);
	pthread_join(creator, NULL);
	DestroyProducer(producer);
}

static void (*first_action)(void);
static CSendResult awaited;
static _Atomic bool has_awaited;

static int on_message(CPushConsumer *from, CMessageExt *message)
{
	(void)from;
	has_awaited |= strcmp(GetMessageId(message), awaited.msgId) == 0;
	void (*action)(void) = first_action;
	first_action = NULL;
	sem_post(&called);
	if (action)
		action();
	return E_CONSUME_SUCCESS;
}

static void send_until_called(void)
{
	for (; sem_trywait(&called) != 0; usleep(50000))
		REQUIRE(send_to(producer, topic, NULL) == OK);
}

/* Returns when a callback has begun to run the action. */
static void start_callback(void (*action)(void))
{
	start_producer();
	first_action = action;
	consumer = CreatePushConsumer(topic);
	SetPushConsumerThreadCount(consumer, 1);
	Subscribe(consumer, topic, "*");
	RegisterMessageCallback(consumer, on_message);
	REQUIRE(StartPushConsumer(consumer) == OK);
	send_until_called();
}

static void destroy_both(void)
{
	if (consumer)
		REQUIRE(DestroyPushConsumer(consumer) == OK);
	REQUIRE(DestroyProducer(producer) == OK);
}

static void block(void)
{
	sem_wait(&released);
}

static void find_consumer_stopped(void)
{
	REQUIRE(StartPushConsumer(consumer) == PUSHCONSUMER_START_FAILED && count_sockets() == 0);
	CPushConsumer *successor = CreatePushConsumer(topic);
	Subscribe(successor, "Other", "*");
	RegisterMessageCallback(successor, on_message);
	REQUIRE(StartPushConsumer(successor) == OK && DestroyPushConsumer(successor) == OK);
	destroy_both();
}

static void fork_while_a_callback_blocks(void)
{
	start_callback(block);
	in_child(find_consumer_stopped);
	REQUIRE(send_to(producer, topic, &awaited) == OK);
	sem_post(&released);
	while (!has_awaited)
		sem_wait(&called);
	destroy_both();
}

static void exit_at_once(void)
{
	_exit(0);
}

static void fork_and_return(void)
{
	sigset_t mask;
	pthread_sigmask(SIG_SETMASK, NULL, &mask);
	REQUIRE(!sigismember(&mask, SIGTERM)); /* children inherit the mask */
	pid_t pid = fork();
	if (pid == 0) {
		alarm(HANG_S);
		send_from_two_threads();
		REQUIRE(atexit(exit_at_once) == 0);
		return;
	}
	await_success(pid);
}

static void fork_in_a_callback(void)
{
	start_callback(fork_and_return);
	destroy_both();
}

static void signals_stay_with_the_application(void)
{
	sigset_t term;
	start_producer();
	sigemptyset(&term);
	sigaddset(&term, SIGTERM);
	pthread_sigmask(SIG_BLOCK, &term, NULL);
	kill(getpid(), SIGTERM);
	REQUIRE(send_to(producer, topic, NULL) == OK && sigwaitinfo(&term, NULL) == SIGTERM);
	REQUIRE(signal(SIGPIPE, SIG_DFL) == SIG_DFL);
}

static void standard_streams_are_closed(void)
{
	close(STDIN_FILENO);
	close(STDOUT_FILENO);
	REQUIRE(use_once(create_producer(false)) == OK);
}

static void exit_while_a_callback_blocks(void)
{
	start_callback(block);
}

static void exit_when_released(void)
{
	block();
	exit(0);
}

static void exit_in_a_callback(void)
{
	start_callback(exit_when_released);
	sem_post(&released);
	pause();
}

static void end_thread(void)
{
	pthread_exit(NULL);
}

static void shutdown_after_a_callback_ended_its_thread(void)
{
	start_callback(end_thread);
	destroy_both();
}

static void fail_to_send_and_destroy(void)
{
	REQUIRE(send_to(producer, topic, NULL) == PRODUCER_SEND_SYNC_FAILED);
	REQUIRE(use_once(create_producer(true)) == PRODUCER_START_FAILED);
	destroy_both();
}

static void calls_after_openssl_has_cleaned_up(void)
{
	REQUIRE(atexit(fail_to_send_and_destroy) == 0);
	REQUIRE(OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG, NULL) == 1);
	start_producer();
}

static void exit_pauses_tls_after_the_setting_changes(void)
{
	calls_after_openssl_has_cleaned_up();
	REQUIRE(SetProducerSsl(producer, 0) == OK);
}

static void fail_to_subscribe(void)
{
	REQUIRE(Subscribe(consumer, topic, "*") == PUSHCONSUMER_START_FAILED);
	REQUIRE(strstr(GetLatestErrorMessage(), "exiting") != NULL);
}

static void subscribe_after_openssl_has_cleaned_up(void)
{
	REQUIRE(atexit(fail_to_subscribe) == 0);
	REQUIRE(OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG, NULL) == 1);
	consumer = CreatePushConsumer(topic);
	SetPushConsumerSsl(consumer, 1);
	SetPushConsumerSslPropertyFile(consumer, "tls.properties");
	RegisterMessageCallback(consumer, on_message);
	REQUIRE(StartPushConsumer(consumer) == OK);
}

static void send_and_destroy(void)
{
	REQUIRE(send_to(producer, topic, NULL) == OK);
	destroy_both();
}

static void send_in_an_exit_handler(void)
{
	REQUIRE(atexit(send_and_destroy) == 0);
	start_producer();
}

#define SCENARIO(run) { #run, run }
static struct scenario {
	const char *name;
	void (*run)(void);
} scenarios[] = {
	SCENARIO(fork_while_threads_work),
	SCENARIO(fork_while_a_callback_blocks),
	SCENARIO(fork_in_a_callback),
	SCENARIO(signals_stay_with_the_application),
	SCENARIO(standard_streams_are_closed),
	SCENARIO(exit_while_a_callback_blocks),
	SCENARIO(exit_in_a_callback),
	SCENARIO(shutdown_after_a_callback_ended_its_thread),
	SCENARIO(calls_after_openssl_has_cleaned_up),
	SCENARIO(exit_pauses_tls_after_the_setting_changes),
	SCENARIO(subscribe_after_openssl_has_cleaned_up),
	SCENARIO(send_in_an_exit_handler),
};
#define N_SCENARIOS (sizeof(scenarios) / sizeof(scenarios[0]))

static void run_in_new_program(void **state)
{
	const struct scenario *scenario = *state;
	assert_true(shell_run("env -u MOSAIC_CASE /proc/%d/exe %td </dev/null", getpid(),
			      scenario - scenarios));
}

static int run_scenario(const struct scenario *scenario)
{
	alarm(HANG_S);
	signal(SIGPIPE, SIG_DFL);
	sem_init(&called, 0, 0);
	sem_init(&released, 0, 0);
	if (IS_SANITIZED)
		pthread_atfork(await_quiet_sanitizer, NULL, NULL);
	topic = scenario->name;
	scenario->run();
	return 0;
}

int main(int argc, char **argv)
{
	if (argc > 1)
		return run_scenario(&scenarios[strtoul(argv[1], NULL, 10)]);
	struct CMUnitTest tests[N_SCENARIOS];
	for (size_t i = 0; i < N_SCENARIOS; i++)
		tests[i] = (struct CMUnitTest){ .name = scenarios[i].name,
						.test_func = run_in_new_program,
						.initial_state = &scenarios[i] };
	return cmocka_run_group_tests(tests, start_server, stop_server);
}
