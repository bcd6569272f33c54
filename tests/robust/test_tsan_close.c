/* With support/tsan_close.c, ThreadSanitizer sees the descriptors that libuv closes. */
#include "support/cases.h"
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#define RACE_REPORTED 66 /* ThreadSanitizer's default exit status */

static int fd;
static void (*first_step)(void), (*second_step)(void);
static atomic_bool is_first_done;

static void *run_first_step(void *unused)
{
	first_step();
	atomic_store_explicit(&is_first_done, true, memory_order_relaxed);
	return unused;
}

static void run_steps(void **state)
{
	pthread_t thread;
	(void)state;
	fd = open("/dev/null", O_WRONLY);
	assert_int_equal(pthread_create(&thread, NULL, run_first_step, NULL), 0);
	while (!atomic_load_explicit(&is_first_done, memory_order_relaxed))
		sched_yield(); /* a mutex or a join would synchronize the threads */
	second_step();
	pthread_join(thread, NULL);
}

/* Runs the steps in order, on two unsynchronized threads of a child. Returns its exit status. */
static int status_of(void (*first)(void), void (*second)(void))
{
	int status = 0;
	first_step = first;
	second_step = second;
	pid_t pid = case_fork("two threads", run_steps, NULL);
	assert_true(pid >= 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

static void write_byte(void)
{
	assert_int_equal(write(fd, "x", 1), 1);
}

static void close_with_libuv(void)
{
	uv_fs_t request;
	assert_int_equal(uv_fs_close(NULL, &request, fd, NULL), 0);
}

static void write_and_close(void)
{
	write_byte();
	close_with_libuv();
}

static void close_and_get_killed(void)
{
	close_with_libuv();
	raise(SIGKILL);
}

static void reuse_the_number(void)
{
	assert_int_equal(openat(AT_FDCWD, "/dev/null", O_WRONLY), fd);
	assert_int_equal(close(fd), 0);
}

static void reusing_a_closed_descriptor_is_not_a_race(void **state)
{
	(void)state;
	assert_int_equal(status_of(write_and_close, reuse_the_number), 0);
}

static void closing_a_descriptor_of_another_thread_is_a_race(void **state)
{
	(void)state;
	assert_int_equal(status_of(write_byte, close_with_libuv), RACE_REPORTED);
}

/* Needs the options of support/sanitizer_options.c. */
static void a_race_ends_the_process_before_it_is_killed(void **state)
{
	(void)state;
	assert_int_equal(status_of(write_byte, close_and_get_killed), RACE_REPORTED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(reusing_a_closed_descriptor_is_not_a_race),
		cmocka_unit_test(closing_a_descriptor_of_another_thread_is_a_race),
		cmocka_unit_test(a_race_ends_the_process_before_it_is_killed),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
