/* Adds an IPv4 address to the network interface of its subnet, and removes it again. */
#ifndef TOOLS_ADDRESS_INTERFACE_H
#define TOOLS_ADDRESS_INTERFACE_H

#include "base/err.h"
#include <net/if.h>
#include <netinet/in.h>

#define INTERFACE_LIFETIME_S 2

struct interface {
	struct in_addr ip;
	unsigned index;
	char name[IF_NAMESIZE];
};

/* Sets `index` and `name` for `ip`. Returns MOSAIC_E_NOTFOUND if no interface is in its subnet,
 * MOSAIC_E_DENIED if another program has configured the address on this machine, or MOSAIC_E_AGAIN
 * if no interface in the subnet has a working link. */
NODISCARD int interface_find(struct interface *i, struct mosaic_error *err);
/* Returns MOSAIC_E_AGAIN if the interface is down, has no carrier or no longer exists. */
NODISCARD int interface_check_link(const struct interface *i, struct mosaic_error *err);
/* Adds or renews the address. The kernel removes it after INTERFACE_LIFETIME_S. */
NODISCARD int interface_add_address(const struct interface *i, struct mosaic_error *err);
void interface_remove_address(const struct interface *i);
/* Resets the TCP connections at the address, if the kernel has CONFIG_INET_DIAG_DESTROY. */
void interface_reset_connections(const struct interface *i);

#endif
