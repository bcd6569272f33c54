/* The lag and the silence of the mirrors, so that the target notices one that has stopped. */
#include "base/mem.h"
#include "base/num.h"
#include "handlers/runtime_info.h"
#include "metadata/attributes.h"
#include "metrics/samples.h"
#include "mirror/mirror.h"
#include "wire/mirror_fields.h"
#include <stdlib.h>

struct topic_report {
	uint64_t heard_ns;
	uint32_t n_queues;
	int64_t *lags; /* by queue id */
	uint32_t n_positions;
	int64_t *positions; /* by queue id */
};

struct topic_status {
	const struct topic *topic;
	int64_t lag, silence_s;
};

static void free_report(struct topic_report *report)
{
	if (!report)
		return;
	free(report->lags);
	free(report->positions);
	free(report);
}

static void on_topic_deleted(struct topics_watch *w, struct mosaic_slice name)
{
	free_report(map_remove(&CONTAINER_OF(w, struct mirror_reports, watch)->topics, name));
}

void mirror_reports_init(struct mirror_reports *r, const struct tables *tables)
{
	*r = (struct mirror_reports){ .tables = tables, .watch.deleted = on_topic_deleted };
	topics_watch(tables->topics, &r->watch);
}

void mirror_reports_fini(struct mirror_reports *r)
{
	const struct map_entry *e;
	topics_unwatch(&r->watch);
	for (uint32_t pos = 0; (e = map_next(&r->topics, &pos));)
		free_report(e->value);
	map_free(&r->topics);
}

static struct topic_report *report_of(struct mirror_reports *r, const struct topic *topic)
{
	struct topic_report *report = map_get(&r->topics, slice_str(topic->name));
	if (report)
		return report;
	report = mem_alloc(sizeof(*report));
	report->heard_ns = host_now_ns(r->tables->host);
	map_put(&r->topics, slice_str(topic->name), report);
	return report;
}

void mirror_reports_note(struct mirror_reports *r, const struct topic *topic, int32_t queue_id,
			 int64_t lag)
{
	struct topic_report *report = report_of(r, topic);
	report->heard_ns = host_now_ns(r->tables->host);
	if (lag < 0)
		return;
	if ((uint32_t)queue_id >= report->n_queues) {
		uint32_t n = (uint32_t)topic_queue_count(topic);
		int64_t *lags = mem_alloc(n * sizeof(*lags));
		if (report->n_queues > 0)
			memcpy(lags, report->lags, report->n_queues * sizeof(*lags));
		free(report->lags);
		report->lags = lags;
		report->n_queues = n;
	}
	report->lags[queue_id] = lag;
}

int64_t *mirror_reports_position(struct mirror_reports *r, const struct topic *topic,
				 int32_t queue_id)
{
	struct topic_report *report = report_of(r, topic);
	if ((uint32_t)queue_id >= report->n_positions) {
		uint32_t n = (uint32_t)topic_queue_count(topic);
		report->positions = mem_resize(report->positions, n * sizeof(*report->positions));
		while (report->n_positions < n)
			report->positions[report->n_positions++] = -1;
	}
	return &report->positions[queue_id];
}

static int64_t lag_of(const struct topic_report *report)
{
	int64_t lag = 0;
	for (uint32_t id = 0; id < report->n_queues; id++)
		lag += num_min(report->lags[id], INT64_MAX - lag);
	return lag;
}

static bool is_forwarded(const struct topic *topic)
{
	return topic->has_mirror &&
	       slice_is(attributes_find(topic->attributes, ATTRIBUTE_MIRROR_PHASE),
			MIRROR_PHASE_FORWARD);
}

/* Finds the next topic of an unfinished mirror. A slave has none: no mirror reports to it. */
static bool next_status(struct mirror_reports *r, uint32_t *pos, struct topic_status *status)
{
	const struct map_entry *e;
	if (r->tables->self->broker_id != BROKER_MASTER_ID)
		return false;
	while ((e = map_next(&r->tables->topics->table, pos))) {
		const struct topic *topic = e->value;
		if (!topic->awaits_promotion && !is_forwarded(topic))
			continue;
		const struct topic_report *report = report_of(r, topic);
		uint64_t silence_ns = host_now_ns(r->tables->host) - report->heard_ns;
		*status = (struct topic_status){ topic, lag_of(report),
						 (int64_t)(silence_ns / SECOND_NS) };
		return true;
	}
	return false;
}

void mirror_reports_start(struct mirror_reports *r)
{
	struct topic_status status;
	for (uint32_t pos = 0; next_status(r, &pos, &status);)
		continue;
}

void mirror_reports_put_info(struct mirror_reports *r, struct json_writer *w)
{
	struct topic_status status, worst = { .silence_s = -1 };
	int64_t lag = 0;
	for (uint32_t pos = 0; next_status(r, &pos, &status);) {
		lag += num_min(status.lag, INT64_MAX - lag);
		if (status.silence_s > worst.silence_s)
			worst = status;
	}
	if (!worst.topic)
		return;
	jw_put_str(w, MIRROR_INFO_NAME,
		   attributes_find(worst.topic->attributes, ATTRIBUTE_MIRROR_NAME));
	jw_put_cstr(w, MIRROR_INFO_TOPIC, worst.topic->name);
	runtime_info_put(w, MIRROR_INFO_SILENCE, worst.silence_s);
	runtime_info_put(w, MIRROR_INFO_LAG, lag);
}

void mirror_reports_measure(struct mirror_reports *r, struct samples *out)
{
	struct topic_status status;
	for (uint32_t pos = 0; next_status(r, &pos, &status);) {
		const double row[] = { (double)status.lag, (double)status.silence_s };
		samples_add_row(out, METRIC_MIRROR_LAG, row, ARRAY_LEN(row),
				LABELS(status.topic->name));
	}
}
