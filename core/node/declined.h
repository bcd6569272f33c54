/*
 * Requests that mqadmin sends for features that Mosaic does not have. Each one is refused with
 * REQUEST_CODE_NOT_SUPPORTED and a remark that gives the reason and the alternative. The requests
 * have ordinary rows, so that access control, hooks and counters apply to them.
 */
#ifndef NODE_DECLINED_H
#define NODE_DECLINED_H

#include "dispatch/row.h"

/* The handlers use no service; pass NULL to dispatch_add(). */
extern const struct request_row broker_declined_rows[];
extern const uint32_t broker_n_declined_rows;
extern const struct request_row namesrv_declined_rows[];
extern const uint32_t namesrv_n_declined_rows;

/* Returns the remark for a declined request code, or NULL for any other code. */
const char *declined_remark(int32_t code);

#endif
