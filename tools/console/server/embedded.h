/* The table that cmake/embed.cmake generates. */
#ifndef TOOLS_CONSOLE_EMBEDDED_H
#define TOOLS_CONSOLE_EMBEDDED_H

#include <stddef.h>

struct embedded_file {
	const char *path;
	const unsigned char *bytes;
	size_t size;
};

extern const struct embedded_file console_files[]; /* ends with a NULL path */

#endif
