/* Who a broker is: how clients, NameServers and stored messages know it. [core] */
#ifndef METADATA_IDENTITY_H
#define METADATA_IDENTITY_H

#include "wire/message.h"

#define BROKER_MASTER_ID 0

/* Strings are borrowed. */
struct identity {
	const char *cluster, *name;
	int64_t broker_id;              /* 0: master */
	bool is_slave;                  /* it copies its master, who may know more */
	bool is_unsure; /* a master that has not heard whether another replica has more */
	const char *address;            /* what clients dial: "127.0.0.1:10911" */
	struct host_address store_host; /* the same, as stored in records and message ids */
};

/* Whether an offset behind the end of a queue may be right: another replica may have told it. */
static inline bool identity_may_lack(const struct identity *self)
{
	return self->is_slave || self->is_unsure;
}

#endif
