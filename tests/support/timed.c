/* timed NAME COMMAND...: runs a test, and appends "NAME WALL CPU" in seconds to $MOSAIC_TIMES.
 *
 * ctest reports no CPU time, and time(1) misses the servers that a test does not wait for. This
 * program adopts them. It cannot count processes that the kernel kills with their PID namespace.
 *
 * It also fails a test for two errors that the test itself may not see: the crash of an adopted
 * `mosaic` process and, in a sanitized build, a sanitizer's report from any process.
 */
#include <errno.h>
#include <glob.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#ifndef COLLECTS_REPORTS
#define COLLECTS_REPORTS 0
#endif

enum { EXIT_SKIPPED = 77, EXIT_CANNOT_RUN = 127, EXIT_SIGNAL_BASE = 128 };
enum { ORPHAN_WAIT_NS = 200 * 1000 * 1000 };

static bool has_found_error;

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

/* ---- processes ---- */

static bool is_crash(int status)
{
	static const int faults[] = { SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV, SIGSYS };
	for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++)
		if (WIFSIGNALED(status) && WTERMSIG(status) == faults[i])
			return true;
	return false;
}

/* The process must not have been reaped yet. */
static bool is_mosaic(pid_t pid)
{
	char path[64], name[32];
	snprintf(path, sizeof(path), "/proc/%d/comm", (int)pid);
	FILE *file = fopen(path, "r");
	if (!file)
		return false;
	bool matches = fgets(name, sizeof(name), file) && strcmp(name, "mosaic\n") == 0;
	(void)fclose(file);
	return matches;
}

/* Reaps one child, and returns its pid as waitpid() does. Any child except `test` is an orphan. */
static pid_t reap(pid_t test, int options, int *status)
{
	siginfo_t info = { .si_pid = 0 };
	if (waitid(P_ALL, 0, &info, WEXITED | WNOWAIT | options) != 0)
		return -1;
	if (info.si_pid == 0)
		return 0;
	bool is_judged = info.si_pid != test && is_mosaic(info.si_pid);
	pid_t ended = waitpid(info.si_pid, status, 0);
	if (ended > 0 && is_judged && is_crash(*status)) {
		fprintf(stderr, "timed: mosaic (process %d) has crashed: %s\n", (int)ended,
			strsignal(WTERMSIG(*status)));
		has_found_error = true;
	}
	return ended;
}

/* Returns the test's wait status. Reaps orphans meanwhile, as init would. */
static int await_test(pid_t test)
{
	for (;;) {
		int status = 0;
		pid_t ended = reap(test, 0, &status);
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
		int status = 0;
		pid_t ended = reap(0, WNOHANG, &status);
		if (ended < 0 || (ended == 0 && sigtimedwait(&child, NULL, &limit) < 0))
			return;
	}
}

/* ---- the sanitizers' reports ---- */

/* Makes each process write its reports to a file in a new directory. GCC's UBSan ignores the
 * option. A test that provokes reports on purpose adds log_path=stderr, which takes precedence. */
static void redirect_reports(char *directory)
{
	static const char *const names[] = { "ASAN_OPTIONS", "TSAN_OPTIONS" };
	if (!mkdtemp(directory) || chmod(directory, 01733) != 0) /* for processes of other users */
		fail(directory);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		const char *own = getenv(names[i]);
		char options[4096];
		snprintf(options, sizeof(options), "log_path=%s/report:%s", directory,
			 own ? own : "");
		if (setenv(names[i], options, 1) != 0)
			fail(names[i]);
	}
}

/* Returns false if the file has only notices, such as the one about swapcontext(). */
static bool print_report(const char *path)
{
	char line[1024];
	bool is_error = false;
	FILE *file = fopen(path, "r");
	if (!file)
		fail(path);
	while (fgets(line, sizeof(line), file)) {
		fputs(line, stderr);
		is_error = is_error || strstr(line, "Sanitizer: ");
	}
	(void)fclose(file);
	return is_error;
}

static void collect_reports(const char *directory)
{
	char pattern[64];
	glob_t files = { .gl_pathc = 0 };
	snprintf(pattern, sizeof(pattern), "%s/*", directory);
	(void)glob(pattern, 0, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		if (print_report(files.gl_pathv[i])) {
			fputs("timed: a sanitizer has reported the error above\n", stderr);
			has_found_error = true;
		}
		(void)unlink(files.gl_pathv[i]);
	}
	globfree(&files);
	(void)rmdir(directory);
}

/* ---- the result ---- */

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
	if (WIFEXITED(status)) {
		int code = WEXITSTATUS(status);
		return has_found_error && (code == 0 || code == EXIT_SKIPPED) ? EXIT_FAILURE : code;
	}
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
	static char reports[] = "/tmp/mosaic-reports-XXXXXX";
	if (COLLECTS_REPORTS)
		redirect_reports(reports);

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
	if (COLLECTS_REPORTS)
		collect_reports(reports);
	if (path)
		record(path, argv[1], wall);
	return end_like(status);
}
