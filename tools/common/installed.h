/* Finds the other files of the installation that contains this program. */
#ifndef TOOLS_COMMON_INSTALLED_H
#define TOOLS_COMMON_INSTALLED_H

#include <limits.h>
#include <stdbool.h>

/* Sets `path` to the absolute path of PREFIX/`directory`/`name`, where the program is in
 * PREFIX/bin. Returns false if that file does not exist, as in a build directory. */
bool installed_path(const char *directory, const char *name, char path[PATH_MAX]);

#endif
