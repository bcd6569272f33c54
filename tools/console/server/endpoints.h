/* The table of the API's endpoints, and the steps that every call passes through. */
#ifndef TOOLS_CONSOLE_ENDPOINTS_H
#define TOOLS_CONSOLE_ENDPOINTS_H

#include "http/http.h"

/* Handles a request below /api/. `ctx` is the struct console. Blocks. */
void endpoints_serve(void *ctx, const struct http_request *request, struct http_response *response);

#endif
