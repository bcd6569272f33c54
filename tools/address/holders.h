/* The holder processes of a server, one for each broker with failover.holdAddress. [main] */
#ifndef TOOLS_ADDRESS_HOLDERS_H
#define TOOLS_ADDRESS_HOLDERS_H

#include "cluster/address_holder.h"
#include "config/config.h"
#include <sys/types.h>

struct holders {
	struct holder_process {
		struct address_holder api;
		pid_t pid;
		int fd;
	} processes[CONFIG_BROKERS_MAX];
	uint32_t n;
};

/* Starts the holders, enters them in the brokers' options, and then drops this process's network
 * capabilities. Does nothing if no broker holds an address. Call it before any thread starts.
 * *h must be zero, and needs holders_stop() even after an error. */
NODISCARD int holders_start(struct holders *h, struct config *config, struct mosaic_error *err);
/* Returns when the addresses are released. */
void holders_stop(struct holders *h);

#endif
