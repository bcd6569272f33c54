/*
 * The interface of the loadable HTTP module. Unlike the plugin interface, it is private: the
 * module and the program must come from the same build.
 */
#ifndef HTTP_MODULE_H
#define HTTP_MODULE_H

#include "base/value.h"
#include "http/http.h"
#include <mosaic/draft/certificates.h>
#include <mosaic/ext/names.h>
#include <mosaic/host.h>

/* Everything that this struct points to must outlive the server. */
struct http_settings {
	const char *listen;            /* "host:port"; port 0 selects a free port */
	const char *certificate, *key; /* PEM files; NULL for plain HTTP */
	const char *priorities;        /* GnuTLS's; needed with a certificate */
	struct value_list hosts;       /* host names that are accepted in the Host header */
	struct value_list proxies;     /* IP addresses of trusted reverse proxies */
	const struct http_routes *tables; /* searched in order */
	uint32_t n_tables;
	const struct mosaic_ext_names *names; /* resolves a host name in `listen`; may be NULL */
	const struct mosaic_host *host; /* for logging; NULL: the certificate is not reloaded */
};

/* The server to which fetch() connects. */
struct http_fetch {
	const char *address; /* "host:port" */
	bool uses_tls;
	const char *trust;       /* PEM file of the trusted authorities; NULL: the system's */
	const char *server_name; /* that the certificate must contain; NULL: the address's host */
};

struct http_server;

struct http_module {
	/* Opens the port, stores its number in *port and starts the listener's thread. Returns
	 * 0 or an error. */
	int (*start)(const struct http_settings *settings, struct http_server **out, uint32_t *port,
		     struct mosaic_error *err);
	/* Makes the server read its certificate and key again, even if they seem unchanged. On an
	 * error it keeps its current pair. [any] */
	void (*reload)(struct http_server *server);
	/* Describes the certificate in use. All members are zero without TLS. [any] */
	void (*certificate_status)(struct http_server *server,
				   struct mosaic_certificate_status *out);
	/* Does the same for the settings' files. All members are zero if they are unusable. */
	void (*inspect_files)(const struct http_settings *settings,
			      struct mosaic_certificate_status *out);
	/* Waits for the running handlers, closes the port and frees the server. */
	void (*stop)(struct http_server *server);
	/* Sends a GET request, waits for the response and appends its body to `body`. Returns
	 * the HTTP status or a negative error. */
	int (*fetch)(const struct http_fetch *server, const char *path, struct buf *body,
		     struct mosaic_error *err);
};

/* Defined by the module. Only programs that link it statically refer to this name. */
extern MOSAIC_EXPORT const struct http_module mosaic_module_http;

#endif
