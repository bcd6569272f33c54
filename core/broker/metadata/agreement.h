/*
 * Whether the members of a group subscribe to the same. They must: the group has one subscription
 * to a topic and shares its queues among all, so else messages are skipped or wait for nobody.
 * All [core].
 */
#ifndef METADATA_AGREEMENT_H
#define METADATA_AGREEMENT_H

#include "metadata/clients.h"

/* What one heartbeat of a member subscribes to. Begins as zeros. */
struct wishes {
	uint64_t sum;
	struct buf text;
};

void wishes_add(struct wishes *w, const struct subscription *sub);
/* They are the member's now, and *w is freed. The log says so if that makes it differ. */
void agreement_take(struct client_member *m, struct wishes *w);
bool agreement_holds(const struct consumer_group *g);

#endif
