/* TLS, configured by a file with RocketMQ's tls.client.* properties, or by the MOSAIC_TLS_*
 * environment variables of the mosaic commands. */
#ifndef LIBROCKETMQ_TLS_H
#define LIBROCKETMQ_TLS_H

#include <mosaic/client.h>
#include <stdbool.h>
#include <stdio.h>

#define TLS_SETTINGS 6
#define TLS_LINE_BYTES 2048

struct rmq_tls {
	char values[TLS_SETTINGS][TLS_LINE_BYTES];
	bool is_from_variables;
};

/* Reads the variables or else the property file, and starts OpenSSL. `path` may be NULL. The caller
 * holds the process lock. Returns 0 or a libmosaic status. */
int tls_prepare(const char *path, bool uses_variables, struct rmq_tls *out,
		struct mosaic_error *error);
/* Writes a text that changes with the settings, and whenever one of their files is renewed. */
void tls_write_key(const struct rmq_tls *settings, FILE *out);
/* Makes the client use TLS. */
int tls_configure(struct mosaic_client *client, const struct rmq_tls *settings,
		  struct mosaic_error *error);

#endif
