/*
 * Lite topics, as the rest of the broker sees them. A lite topic is an ordered sequence of messages
 * inside a parent topic of the type LITE. README.md describes the design. All [core].
 */
#ifndef LITE_LITE_H
#define LITE_LITE_H

#include "messages/sends.h"

/* The `lite` section of the configuration. */
struct lite_options {
	uint32_t max_topics;
	uint32_t max_subscriptions;
	uint32_t max_tail_entries; /* of all lite topics together */
	uint64_t min_expiration_ns;
	uint32_t page_entries; /* only tests set this; 0: LITE_PAGE_ENTRIES_MAX */
};
extern const struct option_table lite_option_table;

struct lite;
struct states;

/* All of these objects outlive the service. */
struct lite_config {
	const struct tables *tables;
	const struct lite_options *options;
	struct sends *sends;
	struct states *states; /* opens, starts and stops the service */
};
struct lite *lite_create(const struct lite_config *config);
/* Frees the service. The log must be closed. */
void lite_destroy(struct lite *l);
/* Start and stop the background work that runs in every role, while the broker is open. */
void lite_start(struct lite *l);
void lite_stop(struct lite *l);

/* Notifies the consumers of the messages that the log has published since their append. */
void lite_publish(struct lite *l);

struct lite_stats {
	uint64_t topics;       /* lite topics that exist now */
	uint64_t tail_entries; /* messages whose index entry is only in memory now */
	uint64_t memory_bytes; /* used now by the lite topics and the state of their consumers */
	/* The other members count from the start of the broker. */
	uint64_t created, expired; /* lite topics */
	uint64_t pages_written, pages_read, pages_damaged;
};
struct lite_stats lite_stats(const struct lite *l);

#endif
