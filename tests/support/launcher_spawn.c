/* Separate from launcher.c, so that a program without cmocka cases can link it. */
#include "support/launcher.h"
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

pid_t child_spawn_in(const char *dir, const char *log, const char *const *args)
{
	char exe[512];
	snprintf(exe, sizeof(exe), "%s/mosaic", getenv("MOSAIC_BUILD"));
	pid_t pid = fork();
	if (pid < 0)
		abort();
	if (pid > 0)
		return pid;
	/* Only async-signal-safe calls from here on. */
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	int fd = chdir(dir) == 0 ? open(log, O_WRONLY | O_CREAT | O_APPEND, 0666) : -1;
	if (fd >= 0 && dup2(fd, STDOUT_FILENO) >= 0 && dup2(fd, STDERR_FILENO) >= 0)
		execv(exe, (char *const *)(uintptr_t)args);
	_exit(99);
}
