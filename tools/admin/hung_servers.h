/*
 * Remembers the servers whose requests have timed out, so that the console does not wait for them
 * on each screen. Such a server must respond to a short probe before it gets another request. One
 * slow query therefore hides no working server. All functions may be called from any thread.
 */
#ifndef TOOLS_ADMIN_HUNG_SERVERS_H
#define TOOLS_ADMIN_HUNG_SERVERS_H

#include "engine/request.h"

struct hung_servers;

struct hung_servers *hung_servers_create(void);
void hung_servers_destroy(struct hung_servers *h);
/* Works like mosaic_tool_request(), but returns MOSAIC_E_TIMEOUT without sending the request if the
 * server still hangs. */
int hung_servers_request(struct hung_servers *h, struct mosaic_client *client, const char *address,
			 const struct client_request *request, struct mosaic_error *err);

#endif
