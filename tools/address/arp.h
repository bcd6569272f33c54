/*
 * Finds out which hosts use an address, and announces it, with the ARP packets of RFC 5227.
 *
 * A switch with ARP suppression (RFC 9161) does not forward those packets. It responds itself, with
 * the MAC address of the last host that announced the address, even if that host has failed.
 * Holders therefore send a copy of each packet under another EtherType, which switches forward.
 */
#ifndef TOOLS_ADDRESS_ARP_H
#define TOOLS_ADDRESS_ARP_H

#include "address/interface.h"
#include <net/ethernet.h>
#include <stdbool.h>

/* What a holder appends to its packets, in place of Ethernet's padding. */
struct arp_mark {
	uint64_t group_id;
	uint64_t rank; /* 0: its host does not have the address */
};

struct arp_neighbor {
	uint8_t mac[ETH_ALEN];
	uint64_t used_ns, marked_ns; /* of its last packet with the address, and with a mark */
	struct arp_mark mark;
	bool is_holder; /* its mark explains its last packet with the address */
};

enum arp_channel {
	ARP_STANDARD,
	ARP_COPIES,
	ARP_CHANNELS
};

struct arp {
	int fds[ARP_CHANNELS];
	struct interface interface;
	struct arp_neighbor neighbors[16];
};

/* Sets `fds`. Needs CAP_NET_RAW. Returns 0, or an errno value and leaves nothing open. */
int arp_open(struct arp *a);
void arp_close(struct arp *a);
/* Asks the hosts that use the address to respond. */
void arp_probe(const struct arp *a);
/* Broadcasts the mark. With `redirects`, all hosts then send the address's traffic here. */
void arp_announce(const struct arp *a, const struct arp_mark *mark, bool redirects);
/* Reads one packet of each channel. Responds to a probe with `own`, unless that is NULL. Returns
 * true if another holder has just released the address, or outranks `own`. */
bool arp_receive(struct arp *a, const struct arp_mark *own);
/* Returns MOSAIC_E_DENIED if a host outside the group has recently used the address. A new group
 * has the id 0 at first, which matches every id unless `is_strict`. */
NODISCARD int arp_find_stranger(const struct arp *a, uint64_t group_id, bool is_strict,
				struct mosaic_error *err);
/* Returns true if a holder of the same group with a higher rank was heard at or after since_ns. */
bool arp_is_outranked(const struct arp *a, const struct arp_mark *own, uint64_t since_ns);

#endif
