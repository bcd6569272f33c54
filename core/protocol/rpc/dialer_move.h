/* Passes connections between dialers, so that a connection can outlive its user. [core] */
#ifndef RPC_DIALER_MOVE_H
#define RPC_DIALER_MOVE_H

#include "rpc/call.h"

/* Gives the open connection to `address` to another dialer of the same transport. Does nothing if
 * a call is waiting on it, or if `to` has a connection. Either dialer may be NULL. */
void dialer_move(struct dialer *from, struct dialer *to, const char *address);
/* Returns true if `conn` is one of the dialer's open connections. */
bool dialer_has_conn(const struct dialer *d, const struct mosaic_conn *conn);

#endif
