/* timed NAME COMMAND...: runs a test, and appends "NAME WALL CPU" in seconds to $MOSAIC_TIMES.
 *
 * ctest reports no CPU time, and time(1) misses the servers that a test does not wait for. This
 * program adopts them. It cannot count processes that the kernel kills with their PID namespace.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { EXIT_CANNOT_RUN = 127, EXIT_SIGNAL_BASE = 128, ORPHAN_WAIT_NS = 200 * 1000 * 1000 };

static _Noreturn void fail(const char *what)
{
	fprintf(stderr, "timed: %s: %s\n", what, strerror(errno));
	_exit(EXIT_CANNOT_RUN);
}

static _Noreturn void execute(char **command)
{
	execvp(command[0], command);
	fail(command[0]);
}

static double wall_seconds(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static double cpu_seconds(void)
{
	struct rusage used;
	getrusage(RUSAGE_CHILDREN, &used);
	return (double)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
	       (double)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
}

/* Returns the test's wait status. Reaps orphans meanwhile, as init would. */
static int await_test(pid_t test)
{
	for (;;) {
		int status;
		pid_t ended = wait(&status);
		if (ended == test)
			return status;
		if (ended < 0 && errno != EINTR)
			fail("wait");
	}
}

/* Reaps the servers that the test killed as it exited, but does not wait for any that live on. */
static void reap_orphans(void)
{
	const struct timespec limit = { .tv_nsec = ORPHAN_WAIT_NS };
	sigset_t child;
	sigemptyset(&child);
	sigaddset(&child, SIGCHLD);
	sigprocmask(SIG_BLOCK, &child, NULL);
	for (;;) {
		pid_t ended = waitpid(-1, NULL, WNOHANG);
		if (ended < 0 || (ended == 0 && sigtimedwait(&child, NULL, &limit) < 0))
			return;
	}
}

/* The line takes a single write, so concurrent tests can share the file. */
static void record(const char *path, const char *name, double wall)
{
	FILE *file = fopen(path, "a");
	if (!file)
		fail(path);
	fprintf(file, "%s %.2f %.2f\n", name, wall, cpu_seconds());
	if (fclose(file) != 0)
		fail(path);
}

/* Dies of the test's signal: ctest fails a crash even where it ignores the exit status. */
static int end_like(int status)
{
	if (WIFEXITED(status))
		return WEXITSTATUS(status);
	prctl(PR_SET_DUMPABLE, 0); /* keeps the test's own core file */
	signal(WTERMSIG(status), SIG_DFL);
	raise(WTERMSIG(status));
	return EXIT_SIGNAL_BASE + WTERMSIG(status);
}

int main(int argc, char **argv)
{
	if (argc < 3) {
		fputs("usage: timed NAME COMMAND...\n", stderr);
		return 2;
	}
	const char *path = getenv("MOSAIC_TIMES");
	if (!path)
		execute(argv + 2);

	double begin = wall_seconds();
	prctl(PR_SET_CHILD_SUBREAPER, 1);
	pid_t test = fork();
	if (test < 0)
		fail("fork");
	if (test == 0) {
		unsetenv("MOSAIC_TIMES"); /* a test may run ctest itself */
		execute(argv + 2);
	}
	int status = await_test(test);
	double wall = wall_seconds() - begin;
	reap_orphans();
	record(path, argv[1], wall);
	return end_like(status);
}
