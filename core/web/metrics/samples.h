/*
 * A batch of samples in binary form. A core thread fills a batch, which only copies numbers and
 * names. The HTTP listener's metrics thread then formats the batch (exposition.h).
 *
 * A `labels` argument is an array with one value for each label name in the metric's catalog
 * entry. It is NULL for a metric without labels.
 */
#ifndef METRICS_SAMPLES_H
#define METRICS_SAMPLES_H

#include "base/buckets.h"
#include "base/buf.h"
#include "metrics/catalog.h"
#include <mosaic/ext/metrics.h>

#define SAMPLE_VALUES_MAX (2 * BUCKET_BOUNDS_MAX + 2)
#define SAMPLE_LABELS_MAX 6
#define SAMPLE_OF_PLUGIN METRIC_COUNT /* in sample_row.metric */

#define LABELS(...) ((const char *const[]){ __VA_ARGS__, NULL })

struct samples {
	struct buf bytes;
};

/*
 * One decoded entry of a batch. `labels` points into the batch.
 *
 * For a histogram, `values` holds the n bounds, the n + 1 counts and the sum. For a plugin's
 * sample, `labels` holds the plugin, name, help, type, label name and label value.
 */
struct sample_row {
	enum metric metric; /* of the first value */
	uint32_t n_values, n_labels;
	double values[SAMPLE_VALUES_MAX];
	const char *labels[SAMPLE_LABELS_MAX];
	struct mosaic_slice key; /* identifies the metric and the label values */
};

void samples_add(struct samples *s, enum metric metric, double value, const char *const *labels);
/* Adds values for `n` adjacent metrics that have the same labels. A value of NAN is omitted. */
void samples_add_row(struct samples *s, enum metric first, const double *values, uint32_t n,
		     const char *const *labels);
/* Adds a histogram. Its bounds and sum are divided by `unit`. */
void samples_add_histogram(struct samples *s, enum metric metric, const struct buckets *buckets,
			   const struct bucket_bounds *bounds, double unit,
			   const char *const *labels);
/* Decodes the entry at *position, which starts at 0. Returns false at the end of the batch. */
bool samples_next(const struct samples *s, size_t *position, struct sample_row *row);

static inline const char *label_of_bool(bool value)
{
	return value ? "true" : "false";
}

#endif
