/* Resolves host names before they are needed, because DNS may fail together with a master. */
#ifndef RPC_DIALER_NAMES_H
#define RPC_DIALER_NAMES_H

#include "rpc/call.h"
#include "wire/json.h"

/* Makes the transport look up the name in HOST:PORT, which may be NULL. Keeps no connection, and
 * repeats a name at most every 20 s. [core] */
void dialer_look_up(struct dialer *d, const char *address);
/* Does so for a replica group, given as an element of a route's brokerDatas. [core] */
void dialer_look_up_replicas(struct dialer *d, const json_t *broker_data);

#endif
