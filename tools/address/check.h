/* Checks whether the brokers of a configuration can hold their group addresses. */
#ifndef TOOLS_ADDRESS_CHECK_H
#define TOOLS_ADDRESS_CHECK_H

#include "address/arp.h"
#include "cluster/failover_options.h"
#include "config/config.h"

#define ADDRESS_CAPABILITIES (CAPABILITY(CAP_NET_ADMIN) | CAPABILITY(CAP_NET_RAW))

/* Each level includes the earlier ones, except that a server starts even if this machine already
 * uses the address: its holder waits until the address is free. */
enum address_check {
	ADDRESS_CHECK_SUBNET, /* all that a running server can check, having no capabilities */
	ADDRESS_CHECK_START,  /* the capabilities */
	ADDRESS_CHECK_USE     /* strangers and the link, which do not prevent a start */
};

/* Returns the broker's failover options, or NULL if it holds no address. */
struct failover_options *address_options(const struct config_broker *b);
/* Checks a broker that holds an address, and prepares *arp. From ADDRESS_CHECK_START on, the caller
 * must call arp_close() after a success. */
NODISCARD int address_prepare(const struct config *config, const struct config_broker *b,
			      enum address_check level, struct arp *arp, struct mosaic_error *err);
/* Adds a problem for each broker that fails the checks. */
void address_check(const struct config *config, enum address_check level,
		   struct problems *problems);

#endif
