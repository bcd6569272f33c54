#include "allowed.h"

#include <errno.h>
#include <linux/seccomp.h>
#include <stdbool.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static int try_call(long number)
{
	bool is_refused = syscall(number, 0, 0, 0, 0, 0, 0) < 0 &&
			  (errno == EPERM || errno == EACCES || errno == ENOSYS);
	return is_refused ? errno : 0;
}

int call_refusal(long number)
{
	int status;
	if (prctl(PR_GET_SECCOMP) != SECCOMP_MODE_FILTER)
		return try_call(number);
	/* As fork(), but its end is told to nobody who waits for children or ignores them. */
	long child = syscall(SYS_clone, 0, 0, 0, 0, 0);
	if (child == 0) {
		(void)prctl(PR_SET_DUMPABLE, 0); /* no core file of it */
		_exit(try_call(number));
	}
	if (child < 0)
		return EPERM; /* nobody knows: the other way is slower, and safe */
	while (waitpid((pid_t)child, &status, __WALL) < 0)
		if (errno != EINTR)
			return EPERM;
	return WIFEXITED(status) ? WEXITSTATUS(status) : EPERM;
}
