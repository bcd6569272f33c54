/* Writes the trace records of consumed messages, for all consumer types: SubBefore and SubAfter of
 * the Java client's TraceDataEncoder (5.3.3). All functions run on the client thread. */
#ifndef CONSUMER_TRACE_CONSUMED_H
#define CONSUMER_TRACE_CONSUMED_H

#include "engine/id.h"
#include "producer/trace.h"
#include "wire/message.h"

struct mosaic_client;

/* One delivery of messages to the application. */
struct trace_delivery {
	struct tracer *tracer;
	const char *group;
	char request_id[ID_CHARS + 1]; /* connects the two records of a message */
	int64_t began_ms;
};

/* Returns a delivery that begins now. It borrows `tracer` and `group`. */
struct trace_delivery trace_begin(struct mosaic_client *client, struct tracer *tracer,
				  const char *group);
/* Writes SubBefore. Returns false and writes nothing if the broker has turned tracing off. */
bool trace_delivered(const struct trace_delivery *d, const struct message *m);
/* Writes SubAfter for a message whose processing took took_ms and ended at ended_ms. */
void trace_processed(const struct trace_delivery *d, struct mosaic_slice message_id,
		     struct mosaic_slice keys, int64_t took_ms, int64_t ended_ms, bool is_consumed);

#endif
