/*
 * Finds this broker's master while its store opens: asks the NameServers in turn for the address,
 * and then the master for the end of its log. It retries for as long as an election takes.
 * It cannot use namesrv_query.h, because the broker has not registered yet. [core]
 */
#ifndef CLUSTER_MASTER_SEARCH_H
#define CLUSTER_MASTER_SEARCH_H

#include "base/host_name.h"
#include "cluster/question.h"
#include "log/replica_open.h"

struct registrar;

struct master_search {
	struct master_check check;
	struct registrar *registrar;
	struct question question;
	struct mosaic_timer timer;
	struct mosaic_req *req;
	uint64_t end, until_ns;
	uint32_t n_attempts;
	char address[HOST_PORT_BYTES];
};

/* Returns the check that runs the search, or NULL if the broker has no NameServers. */
struct master_check *master_search_init(struct master_search *s, struct registrar *registrar);

#endif
