/* What the rules of automatic failover share with the rest of the module. */
#ifndef HA_FAILOVER_TYPES_H
#define HA_FAILOVER_TYPES_H

#include <stdint.h>

/* Marks a GET_BROKER_HA_STATUS request as a replica's poll, and is the key of the report in the
 * response. */
#define PEER_POLL_FIELD "mosaicFailover"

/* The record may name the last process, or still the process that the last one stood in for. */
#define INHERITED_INCARNATIONS 2

/* Some ailments show only on a master, such as a disk that is slow under the consumers' load. A
 * replica that keeps resigning for one reports it for a growing time. Lasts across reopenings. */
struct health_history {
	uint32_t n_resignations; /* that followed each other closely */
	uint32_t ailments;
	uint64_t resigned_ns;
};

/* How long a replica reports that it has failed as the master (give_way.h). */
struct failed_term {
	uint64_t hold_ns, until_ns;
};

#endif
