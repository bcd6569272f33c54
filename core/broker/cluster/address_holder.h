/* The interface between a replica and the process that holds its group address (tools/address). */
#ifndef CLUSTER_ADDRESS_HOLDER_H
#define CLUSTER_ADDRESS_HOLDER_H

#include <stdint.h>

enum address_action {
	ADDRESS_RELEASE,
	ADDRESS_KEEP, /* even against a later master, but do not take it */
	ADDRESS_TAKE
};

struct address_request {
	uint32_t action;       /* enum address_action */
	uint32_t may_announce; /* the replica is sure that it has not been replaced */
	uint64_t group_id;     /* 0: unknown */
	int64_t term;
};

enum address_state {
	ADDRESS_IDLE,
	ADDRESS_HELD,
	ADDRESS_AWAITED, /* another replica has it, and takes precedence */
	ADDRESS_BLOCKED  /* `problem` has the cause */
};

struct address_status {
	uint32_t state; /* enum address_state */
	char problem[256];
};

struct address_holder {
	/* Sends the request, and updates `status`. Never blocks. Call it periodically: the address
	 * is released if the calls end. [core] */
	void (*exchange)(struct address_holder *holder, const struct address_request *request);
	struct address_status status;
};

#endif
