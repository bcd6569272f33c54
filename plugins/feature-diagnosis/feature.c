/* The plugin's descriptor: connects the diagnosis to a broker. */
#include "broker/feature.h"
#include "base/mem.h"
#include "diagnosis/diagnosis.h"
#include "handlers/runtime_info.h"
#include "wire/codes.h"
#include "wire/remedy_requests.h"
#include <stdlib.h>

#define SELF(feature) OBJECT_OF(feature, diagnosis, DIAGNOSIS_MAGIC)

static void *create(const struct feature_context *c, const void *options)
{
	struct diagnosis *d = mem_alloc(sizeof(*d));
	(void)options;
	d->magic = DIAGNOSIS_MAGIC;
	d->control = c->control;
	ranges_init(&d->ranges, c->tables);
	inspector_init(&d->inspector, c->control, &d->ranges);
	d->ranges.accepted = d->inspector.accepted;
	return d;
}

static void destroy(void *feature)
{
	struct diagnosis *d = SELF(feature);
	inspector_fini(&d->inspector);
	timeline_fini(&d->timeline);
	ranges_fini(&d->ranges);
	d->magic = 0;
	free(d);
}

static void start(void *feature)
{
	ranges_start(&SELF(feature)->ranges);
	timeline_start(&SELF(feature)->timeline, SELF(feature)->control,
		       &SELF(feature)->inspector.findings);
	SELF(feature)->inspector.is_running = true;
}

static void stop(void *feature)
{
	SELF(feature)->inspector.is_running = false;
}

static void measure(void *feature, struct samples *out)
{
	inspector_measure(&SELF(feature)->inspector, out);
}

static void on_get_findings(void *feature, struct request *req)
{
	findings_on_request(&SELF(feature)->inspector, req);
}

static void runtime_info(void *feature, struct json_writer *w)
{
	runtime_info_put(w, "mosaicPullRangeBytes", (int64_t)ranges_bytes(&SELF(feature)->ranges));
}

static const struct request_row requests[] = {
	REQUEST_ROW(MOSAIC_GET_DELIVERY, delivery_on_request, ADMINISTRATES, 0, "topic",
		    "consumerGroup", ON_TOPIC(MAY_GET), IF_NAMED(GROUP, MAY_GET)),
	/* The handler omits what the caller may not see. */
	REQUEST_ROW(MOSAIC_GET_FINDINGS, on_get_findings, ADMINISTRATES, 0, NULL, NULL, ANY_USER),
	REQUEST_ROW(MOSAIC_SKIP_OFFSET, skip_on_request, ADMINISTRATES, AT_SLAVE, "topic",
		    "consumerGroup", ON_BOTH(MAY_UPDATE)),
};

static const struct feature_ops ops = {
	.head = { .struct_size = sizeof(ops), .rank = 70 },
	.requests = requests,
	.n_requests = ARRAY_LEN(requests),
	.create = create,
	.destroy = destroy,
	.start = start,
	.stop = stop,
	.runtime_info = runtime_info,
	.measure = measure,
};

FEATURE_PLUGIN("feature-diagnosis", ops, "Records why messages were not consumed");
