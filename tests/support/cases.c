#include "support/cases.h"

#include <dlfcn.h>
#ifdef __GLIBC__
#include <execinfo.h>
#else
#define backtrace(frames, max) 0
#endif
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static uint32_t n_run, n_skipped; /* cases */
static bool has_left_out;
static bool is_skipping;

/* ---- skipped ---- */

void __real__skip(const char *file, int line);
void __wrap__skip(const char *file, int line);

void __wrap__skip(const char *file, int line)
{
	n_skipped++;
	is_skipping = true;
	__real__skip(file, line);
}

__attribute__((format(printf, 1, 0))) static void say_left_out(const char *format, va_list args)
{
	char why[512];
	vsnprintf(why, sizeof(why), format, args);
	print_message("left out: %s\n", why);
}

void case_skip(const char *format, ...)
{
	va_list args;
	va_start(args, format);
	say_left_out(format, args);
	va_end(args);
	skip();
}

void case_leave_out(const char *format, ...)
{
	va_list args;
	va_start(args, format);
	say_left_out(format, args);
	va_end(args);
	has_left_out = true;
}

/* ---- failed: who called the line that cmocka names ---- */

static bool is_of_program(void *address)
{
	Dl_info at, self;
	return dladdr(address, &at) && dladdr((void *)(uintptr_t)is_of_program, &self) &&
	       at.dli_fbase == self.dli_fbase;
}

/* The frames of the program's own code between cmocka's assertion and cmocka's loop over the cases,
 * as arguments for addr2line; how many. */
static int find_frames(char *text, size_t size)
{
	void *frames[64];
	int n_frames = backtrace(frames, 64), n = 0;
	Dl_info self;
	size_t len = 0;
	dladdr((void *)(uintptr_t)find_frames, &self);
	int i = 0;
	while (i < n_frames && is_of_program(frames[i])) /* these here */
		i++;
	while (i < n_frames && !is_of_program(frames[i])) /* the assertion */
		i++;
	for (; i < n_frames && is_of_program(frames[i]) && len < size; i++, n++)
		len += (size_t)snprintf(text + len, size - len, " %#tx",
					(char *)frames[i] - 1 - (char *)self.dli_fbase);
	return n;
}

static void name_callers(void)
{
	char frames[64 * 20], path[512], command[sizeof(frames) + sizeof(path) + 64], line[512];
	ssize_t len = readlink("/proc/self/exe", path, sizeof(path) - 1);
	if (len < 0 || find_frames(frames, sizeof(frames)) == 0)
		return;
	path[len] = '\0';
	snprintf(command, sizeof(command), "addr2line -s -i -p -f -e '%s' %s 2>&1", path, frames);
	FILE *lines = popen(command, "r");
	if (!lines)
		return;
	for (bool is_first = true; fgets(line, sizeof(line), lines); is_first = false)
		if (!is_first) /* cmocka has named it */
			print_error("    called from %s", line);
	pclose(lines);
}

/* With this libcmocka leaves a case that failed or was skipped, so the stack is still there. */
__attribute__((visibility("default"), noreturn)) void __longjmp_chk(jmp_buf env, int value);

void __longjmp_chk(jmp_buf env, int value)
{
	void (*next)(jmp_buf, int);
	*(void **)&next = dlsym(RTLD_NEXT, "__longjmp_chk");
	if (!is_skipping)
		name_callers();
	is_skipping = false;
	next(env, value);
	abort();
}

/* ---- chosen ---- */

int __real__cmocka_run_group_tests(const char *name, const struct CMUnitTest *tests, size_t n,
				   CMFixtureFunction setup, CMFixtureFunction teardown);
int __wrap__cmocka_run_group_tests(const char *name, const struct CMUnitTest *tests, size_t n,
				   CMFixtureFunction setup, CMFixtureFunction teardown);

static bool is_chosen(const struct CMUnitTest *test)
{
	const char *wanted = getenv("MOSAIC_CASE");
	return !wanted || strstr(test->name, wanted);
}

/* cmocka prints the failure of a group's teardown, but does not count it. */
static CMFixtureFunction group_teardown;
static bool has_teardown_failed;

static int run_group_teardown(void **state)
{
	has_teardown_failed = true; /* a failed assertion does not return */
	int rc = group_teardown(state);
	has_teardown_failed = rc != 0;
	return rc;
}

int __wrap__cmocka_run_group_tests(const char *name, const struct CMUnitTest *tests, size_t n,
				   CMFixtureFunction setup, CMFixtureFunction teardown)
{
	struct CMUnitTest *chosen = calloc(n + 1, sizeof(*chosen));
	size_t n_chosen = 0;
	for (size_t i = 0; i < n; i++)
		if (is_chosen(&tests[i]))
			chosen[n_chosen++] = tests[i];
	n_run += (uint32_t)n_chosen;
	int n_failed = 0;
	group_teardown = teardown;
	if (n_chosen > 0)
		n_failed = __real__cmocka_run_group_tests(name, chosen, n_chosen, setup,
							  teardown ? run_group_teardown : NULL);
	free(chosen);
	return n_failed;
}

static int exit_status(int n_failed)
{
	bool is_empty = n_skipped == n_run && (n_skipped > 0 || has_left_out);
	return n_failed != 0 || has_teardown_failed ? 1 : is_empty ? CASES_SKIPPED : 0;
}

uint64_t case_number(const char *name, uint64_t otherwise)
{
	const char *text = getenv(name);
	return text ? strtoull(text, NULL, 10) : otherwise;
}

/* ---- a process of its own ---- */

pid_t case_fork(const char *name, CMUnitTestFunction run, void *state)
{
	const struct CMUnitTest test = { name, run, NULL, NULL, state };
	fflush(NULL);
	pid_t child = fork();
	if (child != 0)
		return child;
	n_run = 1;
	n_skipped = 0;
	exit(exit_status(__real__cmocka_run_group_tests(name, &test, 1, NULL, NULL)));
}

static int run_alone(const char *group, const struct CMUnitTest *test, const void *state)
{
	char name[256];
	int status;
	snprintf(name, sizeof(name), "%s/%s", group, test->name);
	pid_t child = case_fork(name, test->test_func, (void *)(uintptr_t)state);
	if (child < 0 || waitpid(child, &status, 0) != child)
		return 1;
	if (WIFSIGNALED(status))
		print_error("%s: ended by signal %d\n", name, WTERMSIG(status));
	if (!WIFEXITED(status))
		return 1;
	n_skipped += WEXITSTATUS(status) == CASES_SKIPPED;
	return WEXITSTATUS(status) != 0 && WEXITSTATUS(status) != CASES_SKIPPED;
}

int cases_run_alone(const char *group, const struct CMUnitTest *tests, size_t n, const void *state)
{
	int n_failed = 0;
	for (size_t i = 0; i < n; i++)
		if (is_chosen(&tests[i])) {
			n_run++;
			n_failed += run_alone(group, &tests[i], state);
		}
	return n_failed;
}

/* ---- the whole program ---- */

int __real_main(int argc, char **argv);
int __wrap_main(int argc, char **argv);

int __wrap_main(int argc, char **argv)
{
	int n_failed = __real_main(argc, argv);
	if (n_run > 0 || !getenv("MOSAIC_CASE"))
		return exit_status(n_failed);
	print_message("left out: no case of this program has \"%s\" in its name\n",
		      getenv("MOSAIC_CASE"));
	return n_failed ? 1 : CASES_SKIPPED;
}
