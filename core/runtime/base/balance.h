/*
 * The answers of a balance plugin, looked at before they are followed: a queue that nobody reads,
 * or a message to a queue that there is not, is no matter of trust. What is wrong is logged once,
 * with the plugin's name; instead, messages go in turn and queues are shared in equal ranges.
 */
#ifndef BASE_BALANCE_H
#define BASE_BALANCE_H

#include "base/host.h"
#include <mosaic/balance.h>

struct chooser {
	const struct mosaic_balance_ops *ops;
	const struct mosaic_balance *instance;
	const char *plugin; /* its name */
	const struct mosaic_host *host;
	bool was_told;
};

/* It wants the queues themselves, not their number. */
static inline bool chooser_sees(const struct chooser *c)
{
	return c->ops->choose != NULL;
}

/* An index below n_queues, which is at least 1. Of a plugin that sees no queues. */
uint32_t chooser_pick(struct chooser *c, struct mosaic_slice key, uint64_t sequence,
		      uint32_t n_queues);
/* Of one that sees them. 0, or what the plugin says against it, in *err too. */
NODISCARD int chooser_choose(struct chooser *c, const struct mosaic_choice *choice, uint32_t *index,
			     struct mosaic_error *err);
/* Each queue has an owner then. Of both kinds. Negative: the plugin cannot say. */
NODISCARD int chooser_share(struct chooser *c, const struct mosaic_sharing *sharing,
			    uint32_t *owners, struct mosaic_error *err);

#endif
