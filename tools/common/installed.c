#include "common/installed.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool installed_path(const char *directory, const char *name, char path[PATH_MAX])
{
	char program[PATH_MAX], wanted[PATH_MAX];
	if (!realpath("/proc/self/exe", program))
		return false;
	*strrchr(program, '/') = '\0';
	int len = snprintf(wanted, sizeof(wanted), "%s/../%s/%s", program, directory, name);
	return len < PATH_MAX && realpath(wanted, path);
}
