/* Runs `mosaic` with a command line given as one string, in a temporary directory. */
#ifndef RELEASED_COMMAND_LINE_H
#define RELEASED_COMMAND_LINE_H

#include "robust/robust.h"

/* Runs `mosaic LINE` and returns its exit status. The word NAMESRV is replaced by the address of
 * the server's NameServer. Standard output and standard error are stored in text. */
int run_line(const struct child *server, const char *line, char *text, size_t size);

/* Like run_line, but fails the test unless the exit status is 0. */
void run_well(const struct child *server, const char *line, char *text, size_t size);

#endif
