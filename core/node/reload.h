/*
 * SIGHUP: the file is read again, on a worker. If anything in it is wrong, nothing changes. Else
 * each broker takes all that can change while it runs in one turn of its loop, which cannot fail,
 * and the log lists what waits for a restart. [main thread's loop]
 */
#ifndef NODE_RELOAD_H
#define NODE_RELOAD_H

#include "node/node.h"
#include "node/roles.h"
#include "node/web.h"

struct reload {
	/* The owner's. */
	struct config *config; /* that runs */
	const struct node_hooks *hooks;
	struct roles *roles;
	struct core_thread *threads;
	const struct web *web;
	struct mosaic_req ended; /* its done() runs after each reload */

	bool is_running;
	struct mosaic_work reading;
	struct config *fresh; /* NULL: it has problems */
	struct problems problems;
	struct config_changes changes;
	struct mosaic_req step;
	uint32_t n_told; /* brokers */
};

/* While all services run, and no other reload does. */
void reload_start(struct reload *r);

#endif
