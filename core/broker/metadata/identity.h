/* Who a broker is: how clients, NameServers and stored messages know it. [core] */
#ifndef METADATA_IDENTITY_H
#define METADATA_IDENTITY_H

#include "wire/message.h"

#define BROKER_MASTER_ID 0

/* Whether the master's log may have lost messages that consumers saw before it was opened. */
enum log_history {
	LOG_HISTORY_UNKNOWN, /* stopped cleanly, but the store may be a backup */
	LOG_HISTORY_INTACT,
	LOG_HISTORY_MAY_BE_SHORTER
};

/* Strings are borrowed. */
struct identity {
	const char *cluster, *name;
	int64_t broker_id;              /* 0: master */
	bool is_slave;                  /* it copies its master, who may know more */
	bool is_unsure; /* a master that has not heard whether another replica has more */
	bool is_master_gone;      /* of a slave: redirecting a consumer to the master is futile */
	enum log_history history; /* as the replicas show it; a slave has its master's value */
	const char *address;            /* what clients dial: "127.0.0.1:10911" */
	struct host_address store_host; /* the same, as stored in records and message ids */
	/* Set by the node on a master with a replication plugin; see identity_is_fenced(). */
	bool (*is_fenced)(void *ctx);
	void *fence_ctx;
};

/* Returns true while this master rejects or holds sends because a slave may have taken over. It
 * must then not deliver delayed messages or grant queue locks either. Call this before each such
 * action: it also detects that the process was suspended since the last call. */
static inline bool identity_is_fenced(const struct identity *self)
{
	return self->is_fenced && self->is_fenced(self->fence_ctx);
}

/* Whether an offset behind the end of a queue may be right: another replica may have told it. */
static inline bool identity_may_lack(const struct identity *self)
{
	return self->is_slave || self->is_unsure;
}

#endif
