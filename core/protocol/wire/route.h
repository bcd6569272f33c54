/* Reads the routes and the cluster information that a NameServer reports. */
#ifndef WIRE_ROUTE_H
#define WIRE_ROUTE_H

#include "wire/json.h"

/* After this uptime, all running brokers have registered with a NameServer, because a broker dials
 * it at least every 3 s. */
#define NAMESRV_SETTLED_MS 3500
/* A registered broker pings its NameServers with this period. */
#define NAMESRV_PING_S 5
/* A NameServer remembers a departed group for this long, which exceeds a usual restart. */
#define NAMESRV_DEPARTED_MS 20000

/* In the cluster information, if the request has FIELD_PLACEMENT: maps each broker name to true if
 * the group has automatic failover. */
#define CLUSTER_FAILOVER_GROUPS "mosaicFailover"

/* Returns the master's address in an element of "brokerDatas" or "brokerAddrTable", or an absent
 * slice if the group has no master. `broker_data` may be NULL. */
static inline struct mosaic_slice route_master_address(const json_t *broker_data)
{
	return json_get_str(json_object_get(broker_data, "brokerAddrs"), "0");
}

#endif
