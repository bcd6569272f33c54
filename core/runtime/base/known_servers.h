/* Implements mosaic/draft/servers.h. Any thread may use the list. */
#ifndef BASE_KNOWN_SERVERS_H
#define BASE_KNOWN_SERVERS_H

#include <mosaic/draft/servers.h>
#include <mosaic/host.h>

#define KNOWN_SERVERS_MAX 1024 /* a further address replaces the oldest */

struct known_servers {
	struct mosaic_ext_servers api;
	_Atomic uint64_t n_added;
	_Atomic uint64_t hashes[KNOWN_SERVERS_MAX];
};

void known_servers_init(struct known_servers *list);
/* Adds the address to the host's list, if the host has one. */
void known_servers_note(const struct mosaic_host *host, const struct mosaic_address *address);

#endif
