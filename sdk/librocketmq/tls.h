/* TLS, configured by a file with RocketMQ's tls.client.* properties. */
#ifndef LIBROCKETMQ_TLS_H
#define LIBROCKETMQ_TLS_H

#include <mosaic/client.h>

/* Makes the client use TLS. `path` may be NULL. The caller holds the process lock. */
int tls_configure(struct mosaic_client *client, const char *path, struct mosaic_error *error);

#endif
