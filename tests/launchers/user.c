/* A test on the C launcher: starts a server and applies $ACTIONS to it; see selftest.
 * $ENDING is where it calls child_fini: in the "case", in the group's "teardown", or "never". */
#include "support/launcher.h"
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

static struct child server;

static bool has(const char *variable, const char *word)
{
	const char *value = getenv(variable);
	return value && strstr(value, word);
}

static void signal_and_wait(int signal)
{
	siginfo_t info;
	assert_int_equal(kill(server.pid, signal), 0);
	assert_int_equal(waitid(P_PID, server.pid, &info, WEXITED | WSTOPPED | WNOWAIT), 0);
}

static void uses_a_server(void **state)
{
	(void)state;
	child_init(&server);
	child_start(&server);
	if (has("ACTIONS", "ABRT"))
		signal_and_wait(SIGABRT);
	if (has("ACTIONS", "USR1"))
		signal_and_wait(SIGUSR1);
	if (has("ACTIONS", "STOP"))
		signal_and_wait(SIGSTOP);
	(void)child_is_alive(&server); /* must not lose the exit status */
	if (has("ACTIONS", "kill"))
		child_kill(&server);
	if (has("ACTIONS", "await"))
		assert_int_equal(child_await_exit(&server), 0);
	if (has("ENDING", "case"))
		child_fini(&server);
}

static int tear_down(void **state)
{
	(void)state;
	if (has("ENDING", "teardown"))
		child_fini(&server);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(uses_a_server) };
	return cmocka_run_group_tests(tests, NULL, tear_down);
}
