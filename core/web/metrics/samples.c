/* An entry consists of the number of values, the values, the metric, the number of labels, and
 * the NUL-terminated label values. */
#include "metrics/samples.h"

_Static_assert(SAMPLE_OF_PLUGIN <= UINT8_MAX, "a metric is stored in one byte");

void samples_add_row(struct samples *s, enum metric first, const double *values, uint32_t n,
		     const char *const *labels)
{
	uint8_t n_labels = 0;
	while (labels && labels[n_labels])
		n_labels++;
	ASSERT(n <= SAMPLE_VALUES_MAX && n_labels <= SAMPLE_LABELS_MAX);
	buf_append_byte(&s->bytes, (uint8_t)n);
	buf_append(&s->bytes, values, n * sizeof(*values));
	buf_append(&s->bytes, (const uint8_t[]){ (uint8_t)first, n_labels }, 2);
	for (uint8_t i = 0; i < n_labels; i++)
		buf_append(&s->bytes, labels[i], strlen(labels[i]) + 1);
}

void samples_add(struct samples *s, enum metric metric, double value, const char *const *labels)
{
	samples_add_row(s, metric, &value, 1, labels);
}

void samples_add_histogram(struct samples *s, enum metric metric, const struct buckets *buckets,
			   const struct bucket_bounds *bounds, double unit,
			   const char *const *labels)
{
	double values[SAMPLE_VALUES_MAX];
	uint32_t n = 0;
	for (uint32_t i = 0; i < bounds->count; i++)
		values[n++] = (double)bounds->upper[i] / unit;
	for (uint32_t i = 0; i <= bounds->count; i++)
		values[n++] = (double)buckets->counts[i];
	values[n++] = (double)buckets->sum / unit;
	samples_add_row(s, metric, values, n, labels);
}

bool samples_next(const struct samples *s, size_t *position, struct sample_row *row)
{
	if (*position >= s->bytes.len)
		return false;
	const uint8_t *at = s->bytes.data + *position;
	row->n_values = *at++;
	memcpy(row->values, at, row->n_values * sizeof(double));
	at += row->n_values * sizeof(double);
	row->key.ptr = at;
	row->metric = *at++;
	row->n_labels = *at++;
	for (uint32_t i = 0; i < row->n_labels; i++) {
		row->labels[i] = (const char *)at;
		at += strlen(row->labels[i]) + 1;
	}
	row->key.len = (size_t)(at - row->key.ptr);
	*position = (size_t)(at - s->bytes.data);
	return true;
}
