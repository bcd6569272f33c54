/* A row of a service's table of requests: what dispatch, refusals, counters and docs/requests.md
 * know of a code. */
#ifndef DISPATCH_ROW_H
#define DISPATCH_ROW_H

#include "dispatch/need.h"
#include "rpc/request.h"

/* What a request does, for whoever decides who may send it. */
enum request_kind {
	REQUEST_GREETS,        /* tells who a client is, or asks whether it may be that */
	REQUEST_PUBLISHES,     /* stores messages */
	REQUEST_SUBSCRIBES,    /* reads messages or keeps a group's progress */
	REQUEST_ADMINISTRATES, /* an operator's */
	REQUEST_OF_NODES       /* brokers and NameServers among themselves */
};

/* Places where some requests are refused; bits, as a place may be several of them. */
enum request_place {
	AT_SLAVE = 1,   /* a broker that copies another one */
	AT_VIP_PORT = 2, /* a broker's port less 2 */
	/* Not a place. With AT_SLAVE: a slave responds with SUCCESS and does nothing. RocketMQ's
	 * tools send deletions to every replica and stop at the first error. */
	LEFT_TO_MASTER = 4
};

/* One row of a service's table of requests. `service` is the service's own struct. */
struct request_row {
	int32_t code;
	uint32_t never_at; /* enum request_place */
	const char *name;  /* of the code, in RocketMQ's RequestCode */
	void (*handle)(void *service, struct request *req);
	enum request_kind kind;
	const char *topic, *group; /* header fields that name them; NULL: it has none */
	/* Where the service's struct has a pointer to the part that answers, which is given to the
	 * handler in its place; 0: the service itself answers. */
	size_t part;
	struct need needs[ROW_NEEDS_MAX];
};

/* REQUEST_ROW(SEND_MESSAGE, send_on_message, PUBLISHES, AT_SLAVE, "topic", "producerGroup",
 *             ON_TOPIC(MAY_PUB))
 * The arguments after the group are the needs. A row without a need does not compile. */
#define REQUEST_ROW(...) REQUEST_ROW_OF(0, __VA_ARGS__)
#define REQUEST_ROW_OF(part, code, handle, kind, never_at, topic, group, ...)                     \
	{ REQ_##code, never_at, #code, handle, REQUEST_##kind, topic, group, part,                \
	  { [0] = __VA_ARGS__ } }

static inline void *request_row_part(const struct request_row *row, void *service)
{
	return row->part == 0 ? service : *(void **)(void *)((char *)service + row->part);
}

#endif
