/*
 * The rule for a limit that several owners (topics, groups, connections) share.
 *
 * Below the limit every owner is admitted, so one owner alone can use all of it. Above the limit
 * there is a reserve of one quarter. An owner is admitted to the reserve only while it holds less
 * than the reserve has left. The owner that reached the limit is therefore refused, owners that
 * hold little are still served, and the total stays below 125 % of the limit.
 */
#ifndef BASE_FAIR_SHARE_H
#define BASE_FAIR_SHARE_H

#include <stdint.h>

/* Returns the amount below which an owner is admitted, given the total of all owners. Returns
 * UINT64_MAX while the total is below the limit. */
static inline uint64_t fair_share(uint64_t limit, uint64_t total)
{
	if (total < limit)
		return UINT64_MAX;
	uint64_t reserve = limit / 4 + (limit % 4 != 0), used = total - limit;
	return used < reserve ? reserve - used : 0;
}

#endif
