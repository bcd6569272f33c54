/*
 * Loads a plugin into the application's process. The broker's way of loading does not suit a
 * library: it forks, which is unsafe in a process with threads, and it reconfigures libltdl, whose
 * state the application may share.
 */
#ifndef CLIENT_PLUGIN_OPEN_H
#define CLIENT_PLUGIN_OPEN_H

#include <mosaic/plugin.h>

/* Test-loads the file in a separate process and then loads it. Returns 0, MOSAIC_E_FATAL if the
 * test crashed or exited, MOSAIC_E_TIMEOUT if it hung, or MOSAIC_E_INVAL if the file is not a
 * loadable plugin. Any thread may call it. */
int plugin_open(const char *file, const struct mosaic_plugin **out, struct mosaic_error *error);

#endif
