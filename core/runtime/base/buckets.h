/* A histogram with a few fixed buckets, as Prometheus expects. */
#ifndef BASE_BUCKETS_H
#define BASE_BUCKETS_H

#include <stdint.h>

#define BUCKET_BOUNDS_MAX 9

/* The inclusive upper bounds of all buckets but the last, in ascending order. */
struct bucket_bounds {
	uint32_t count;
	uint64_t upper[BUCKET_BOUNDS_MAX];
};

struct buckets {
	uint64_t counts[BUCKET_BOUNDS_MAX + 1]; /* not cumulative */
	uint64_t sum;
};

/* Records `n` observations of `value`. */
static inline void buckets_add(struct buckets *b, const struct bucket_bounds *bounds,
			       uint64_t value, uint64_t n)
{
	uint32_t i = 0;
	while (i < bounds->count && value > bounds->upper[i])
		i++;
	b->counts[i] += n;
	b->sum += value * n;
}

#endif
