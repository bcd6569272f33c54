/* The process that holds one group address for a broker. */
#ifndef TOOLS_ADDRESS_HOLDER_H
#define TOOLS_ADDRESS_HOLDER_H

#include "address/arp.h"

/* Serves the socket `broker` until its other end closes. It carries struct address_request in, and
 * struct address_status out. The address is released after lease_ns without a request. */
void holder_run(int broker, struct arp *arp, uint64_t lease_ns);

#endif
