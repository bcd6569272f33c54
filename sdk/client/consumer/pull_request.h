/* The header of PULL_MESSAGE, for consumers and single pulls. */
#ifndef CONSUMER_PULL_REQUEST_H
#define CONSUMER_PULL_REQUEST_H

#include "consumer/subscription.h"
#include "wire/header.h"

struct pull_fields {
	const char *group, *broker;
	const struct member_sub *sub; /* also names the topic */
	int32_t queue_id;
	int64_t offset;
	uint32_t batch;
	uint32_t hold_ms; /* how long the broker may wait for a message; 0: it responds at once */
};

/* Returns the maximum size of what pull_request_put() writes. */
size_t pull_request_room(const struct pull_fields *f);
void pull_request_put(const struct pull_fields *f, struct header_writer *w);

#endif
