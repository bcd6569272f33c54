/* How the tools find the masters behind an endpoint. */
#ifndef WIRE_ENDPOINT_FIELDS_H
#define WIRE_ENDPOINT_FIELDS_H

/* GET_BROKER_CLUSTER_INFO: the caller can name the broker in each request. An endpoint refuses the
 * request without this field, because other callers need an address for each broker. */
#define FIELD_ACCEPTS_ENDPOINT "mosaicAcceptsEndpoint"
/* Replaces brokerAddrTable in an endpoint's response. Its elements have no brokerAddrs. */
#define CLUSTER_RELAYED "mosaicRelayed"
#define RELAYED_HAS_SLAVES "hasSlaves"
#define RELAYED_IS_FOREIGN "isForeign" /* its master runs Apache RocketMQ; omitted if false */

#endif
