/* The plugin's descriptor: connects the deduplication windows to a broker, and reports on them. */
#include "broker/feature.h"
#include "base/value.h"
#include "dedup/dedup.h"
#include "handlers/runtime_info.h"
#include "metrics/samples.h"

static void *create(const struct feature_context *c, const void *options)
{
	return dedup_create(c->tables, c->sends, options);
}

static void destroy(void *dedup)
{
	dedup_load_free(dedup);
	dedup_destroy(dedup);
}

/* A slave needs no tables, because it reopens when it is promoted. */
static void start(void *dedup)
{
	struct dedup *d = dedup;
	if (d->tables.self->broker_id == BROKER_MASTER_ID)
		dedup_load_start(d);
	else
		dedup_stand_by(d);
}

static void stop(void *dedup)
{
	dedup_stop(dedup);
	dedup_load_cancel(dedup);
}

static void runtime_info(void *dedup, struct json_writer *w)
{
	static const char *const limits[] = { [DEDUP_BY_OPTIONS] = "options",
					      [DEDUP_BY_RETENTION] = "retention",
					      [DEDUP_BY_CLOCK] = "clock" };
	struct dedup_status status = dedup_status(dedup);
	if (status.unchecked) {
		jw_put_cstr(w, "mosaicDedupUncheckedTopic", status.unchecked);
		runtime_info_put(w, "mosaicDedupUncheckedMessages", (int64_t)status.n_unchecked);
	}
	if (!status.shortest)
		return;
	jw_put_cstr(w, "mosaicDedupShortenedBy", limits[status.limit]);
	runtime_info_put(w, "mosaicDedupShortenedTopics", status.n_shortened);
	jw_put_cstr(w, "mosaicDedupShortestTopic", status.shortest);
	runtime_info_put(w, "mosaicDedupShortestSeconds", status.shortest_ms / 1000);
}

static void measure(void *dedup, struct samples *out)
{
	const struct dedup *d = dedup;
	struct dedup_status status = dedup_status(d);
	samples_add(out, METRIC_DEDUP_REPEATS, (double)d->n_repeats, NULL);
	samples_add(out, METRIC_DEDUP_MESSAGES, (double)status.n_messages, NULL);
	samples_add(out, METRIC_DEDUP_SHORTENED, (double)status.n_shortened, NULL);
	const struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&d->topics, &pos));) {
		const struct dedup_topic *t = e->value;
		const double row[] = { (double)t->n_repeats, (double)t->n_unchecked };
		samples_add_row(out, METRIC_DEDUP_TOPIC_REPEATS, row, ARRAY_LEN(row),
				LABELS((const char *)e->key.ptr));
	}
}

#define AT(m) offsetof(struct dedup_options, m)

static const struct mosaic_option options[] = {
	{ "maxBytes", MOSAIC_T_SIZE, MOSAIC_O_SCALED, AT(max_bytes), "128MiB", "64KiB", "2GiB",
	  "4MiB", "Maximum memory for all windows, at 64 bytes per message" },
	{ "loadTimeout", VALUE_MS, 0, AT(load_timeout_ms), "10s", "100ms", "1h", NULL,
	  "Maximum time that a new master spends loading the windows" },
};

static const struct option_table option_table = OPTION_TABLE(options);

static const struct config_part sections[] = {
	{ &option_table, 0, "dedup", "Deduplication windows", NULL },
};

static const struct feature_ops ops = {
	.head = { .struct_size = sizeof(ops),
		  .rank = 60,
		  .sections = { sections, ARRAY_LEN(sections), sizeof(struct dedup_options) } },
	.create = create,
	.destroy = destroy,
	.start = start,
	.stop = stop,
	.runtime_info = runtime_info,
	.measure = measure,
};

FEATURE_PLUGIN("feature-dedup", ops, "Stores a retried send once");
