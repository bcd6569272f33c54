/*
 * The lag of groups that consume lite topics. The lag of a group in one lite topic is the number of
 * its unread and unacknowledged messages. A lite topic counts only if the group subscribes to it or
 * has consumed from it. All [core].
 */
#ifndef LITE_POP_LAG_H
#define LITE_POP_LAG_H

#include "lite_pop/lite_pops.h"
#include "wire/lite.h"

#define LITE_REPORT_LARGEST 10

struct lite_lag {
	int64_t messages;
	char name[LITE_STORED_NAME_MAX + 1]; /* of the lite topic */
};

/* The lag of one group. Begins as zeros. */
struct lite_lag_sum {
	int64_t messages, n_unacked, n_due;
	uint32_t n_lagging; /* lite topics */
	uint32_t n_largest;
	struct lite_lag *largest; /* in descending order; from mem_alloc(), or NULL */
};

struct lite_group_report {
	struct mosaic_slice group, parent;
	uint32_t n_subscriptions;
	const struct lite_lag_sum *lag; /* with at most LITE_REPORT_LARGEST lite topics */
};

/*
 * Calls visit() for each group. The report is valid during that call. With up to a few thousand
 * lite topics, the lag is current. With more, the lag is that of the last completed count. This
 * function then starts a new count in the background if the last one is older than five seconds.
 */
void lite_pops_report(struct lite_pops *p,
		      void (*visit)(void *ctx, const struct lite_group_report *report), void *ctx);
/* Returns one group's lag, or -1 if the group has no state. If `recounts` is set, the lag is as
 * recent as that of lite_pops_report(). */
int64_t lite_pops_recent_lag(struct lite_pops *p, struct mosaic_slice parent,
			     struct mosaic_slice group, bool recounts);

/* The lite topics whose later messages wait for one that has stayed unacknowledged for a minute,
 * or has failed repeatedly. The other members describe the one that has waited longest. */
struct lite_blocked {
	uint32_t count;
	int64_t offset, attempts, waited_ms;
	char name[LITE_STORED_NAME_MAX + 1];
};

/* A count of one group's lag. The caller sets the first three members, and frees sum.largest. */
struct lite_lag_count {
	struct mosaic_slice group, parent;
	uint32_t max_largest;
	struct lite_lag_sum sum;
	struct lite_blocked blocked;
	uint32_t position;
};
/* Counts some lite topics. Returns false when the sum is complete. */
bool lite_lag_count_step(struct lite_pops *p, struct lite_lag_count *count);

#endif
