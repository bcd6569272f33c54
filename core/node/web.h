/* The HTTP listener of a process: loads the HTTP module and gives it the routes. [main] */
#ifndef NODE_WEB_H
#define NODE_WEB_H

#include "base/host.h"
#include "config/config.h"
#include "http/module.h"

struct web {
	const struct http_module *module;
	struct http_server *server; /* NULL if the listener is not running */
	struct http_routes tables[2];
	uint32_t port;
};

/* Loads the shared object, which is never unloaded. Returns 0 or an error. */
NODISCARD int web_load_module(const char *file, const struct http_module **out,
			      struct mosaic_error *err);
/* Loads the module and opens the port. `own` is searched before `extra`. Returns 0 or an error. */
NODISCARD int web_start(struct web *web, const struct config_http *config, struct http_routes own,
			struct http_routes extra, const struct mosaic_ext_names *names,
			const struct mosaic_host *host, struct mosaic_error *err);
/* Makes the listener read its certificate again. [any] */
void web_reload(const struct web *web);
/* Describes the certificate. All members are zero without HTTPS, or if `web` is NULL. [any] */
struct mosaic_certificate_status web_certificate_status(const struct web *web);
/* Waits for the running handlers and closes the port. Does nothing if web_start() has not
 * succeeded. */
void web_stop(struct web *web);

#endif
