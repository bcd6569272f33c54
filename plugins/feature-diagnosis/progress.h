/* The progress of connected groups. progress.c samples it, and stuck.c explains it. All [core]. */
#ifndef DIAGNOSIS_PROGRESS_H
#define DIAGNOSIS_PROGRESS_H

#include "diagnosis/checks.h"

struct queue_progress {
	int64_t committed, pulled;
	int64_t offset;      /* of the first uncommitted message that the group's filter accepts */
	uint64_t waiting_ns; /* since when a message has waited at this offset; 0: none waits */
	int64_t leased_end;  /* the offset after a recent unacknowledged pop, or 0 */
	struct filter_search *search; /* for `offset`; may be NULL */
	int64_t search_begin;
};

/* The progress of one group in one topic. */
struct group_progress {
	uint64_t inspection;
	uint64_t advanced_ns; /* when the group last committed or acknowledged a message */
	uint64_t membership;  /* changes when a member joins or leaves */
	uint64_t n_delivered; /* the counter of stats.h */
	int64_t n_unanswered; /* new messages that were popped since the last acknowledgement */
	int32_t n_queues;
	struct queue_progress queues[];
};

/* Returns what the last inspection saw, or NULL. */
const struct queue_progress *progress_find(const struct inspector *in, struct mosaic_slice topic,
					   struct mosaic_slice group, int32_t queue_id);
void check_stuck(struct inspector *in, const struct topic_use *r, const struct group_progress *p);

#endif
