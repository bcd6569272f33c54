/*
 * The answers of a balance plugin, looked at before they are followed: a queue that nobody reads,
 * or a message to a queue that there is not, is no matter of trust. What is wrong is logged once,
 * with the plugin's name; instead, messages go in turn and queues are shared in equal ranges.
 */
#ifndef BASE_BALANCE_H
#define BASE_BALANCE_H

#include "base/buf.h"
#include "base/host.h"
#include <mosaic/balance.h>

/* A server's response if chooser_select() fails. Takes the plugin's name and the error's text. */
#define BALANCE_REFUSAL "the balance plugin %s has refused the message: %.400s"

struct chooser {
	const struct mosaic_balance_ops *ops;
	const struct mosaic_balance *instance;
	const char *plugin; /* its name */
	const struct mosaic_host *host;
	bool was_told;
	/* Only a broker sets these. */
	const char *zone;   /* the broker's; NULL: none */
	bool is_configured; /* the configuration names the plugin, which is not just the default */
	bool is_keyed;      /* the plugin has MOSAIC_BALANCE_CAP_KEYED */
};

/* Queues of one broker with consecutive ids. */
struct queue_range {
	const char *topic, *broker;
	const char *zone; /* NULL: none */
	int32_t first_id;
	uint32_t n;
};

/* The queues among which a server selects for one message. Starts zeroed, and keeps its memory for
 * the next message. */
struct queue_offer {
	uint32_t n;
	struct buf queues, pointers; /* empty unless chooser_sees() */
};

static inline void queue_offer_free(struct queue_offer *offer)
{
	buf_free(&offer->queues);
	buf_free(&offer->pointers);
}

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
/* Adds queues to the offer. The range's strings must stay valid until chooser_select(). */
void chooser_offer(const struct chooser *c, struct queue_offer *offer, struct queue_range range);
/* Returns the index of one of the offered queues, of which there must be at least one, or the
 * plugin's refusal, also in *err. Empties the offer. Works with both kinds of plugin. */
NODISCARD int chooser_select(struct chooser *c, struct queue_offer *offer, struct mosaic_slice key,
			     uint64_t sequence, struct mosaic_error *err);
/* Each queue has an owner then. Of both kinds. Negative: the plugin cannot say. */
NODISCARD int chooser_share(struct chooser *c, const struct mosaic_sharing *sharing,
			    uint32_t *owners, struct mosaic_error *err);

#endif
