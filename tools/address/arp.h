/* Finds out which hosts use an address, and announces it, with the ARP packets of RFC 5227. */
#ifndef TOOLS_ADDRESS_ARP_H
#define TOOLS_ADDRESS_ARP_H

#include "address/interface.h"
#include <net/ethernet.h>
#include <stdbool.h>

/* What a holder appends to its packets, in place of Ethernet's padding. */
struct arp_mark {
	uint64_t group_id;
	uint64_t rank; /* 0: the holder has released the address */
};

struct arp_neighbor {
	uint8_t mac[ETH_ALEN];
	uint64_t used_ns, marked_ns; /* of its last packet with the address, and with a mark */
	struct arp_mark mark;
};

struct arp {
	int fd;
	struct interface interface;
	struct arp_neighbor neighbors[16];
};

/* Sets `fd`. Needs CAP_NET_RAW. Returns 0 or an errno value. */
int arp_open(struct arp *a);
/* Asks the hosts that use the address to respond. */
void arp_probe(const struct arp *a);
/* Broadcasts the mark. With `redirects`, all hosts then send the address's traffic here. */
void arp_announce(const struct arp *a, const struct arp_mark *mark, bool redirects);
/* Reads one packet. Responds to a probe with `own`, unless that is NULL. Returns true if another
 * holder has released the address, or outranks `own`. */
bool arp_receive(struct arp *a, const struct arp_mark *own);
/* Returns MOSAIC_E_DENIED if a host outside the group has recently used the address. A new group
 * has the id 0 at first, which matches every id unless `is_strict`. */
NODISCARD int arp_find_stranger(const struct arp *a, uint64_t group_id, bool is_strict,
				struct mosaic_error *err);
/* Returns true if a holder of the same group with a higher rank was heard at or after since_ns. */
bool arp_is_outranked(const struct arp *a, const struct arp_mark *own, uint64_t since_ns);

#endif
