/* Serves the files of tools/console/web, which cmake/embed.cmake compiles into the program. */
#ifndef TOOLS_CONSOLE_ASSETS_H
#define TOOLS_CONSOLE_ASSETS_H

#include "http/http.h"

/* `path` is relative to tools/console/web. The empty path names index.html. */
void assets_serve(const char *path, struct http_response *response);

#endif
