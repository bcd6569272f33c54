/* The description of a request that hooks see. [core] */
#ifndef HOOKS_VIEW_H
#define HOOKS_VIEW_H

#include "base/buf.h"
#include "dispatch/row.h"
#include <mosaic/hook.h>

/* Fills the members of `view` that stay valid until the request ends. The user, topic and group
 * are copied to `names`. */
void view_describe(struct mosaic_request *view, struct buf *names, const struct request *req,
		   const struct request_row *row, uint32_t operation);
/* Adds the header fields and the body, without credentials. The view borrows from `req`, and uses
 * `fields` as storage. */
void view_attach(struct mosaic_request *view, const struct request *req,
		 struct mosaic_field fields[HEADER_MAX_FIELDS]);
/* Returns true if two header fields have the same name. */
bool view_has_repeated_field(const struct header *h);

#endif
