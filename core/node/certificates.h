/* Derives from the configuration what peers verify in this process's certificates, and collects
 * what the plugins have found (mosaic/draft/certificates.h). */
#ifndef NODE_CERTIFICATES_H
#define NODE_CERTIFICATES_H

#include "config/config.h"
#include "loop/host.h"
#include <mosaic/draft/certificates.h>

/* The result does not refer to the configuration. Free it after the plugins. [main] */
struct mosaic_ext_certificates *certificate_uses_create(const struct config *config);
void certificate_uses_free(struct mosaic_ext_certificates *ext); /* accepts NULL */

/* Merges the status that this host's plugin reports into *status. [core] */
void certificate_status_collect(const struct host *host, struct mosaic_certificate_status *status);

#endif
