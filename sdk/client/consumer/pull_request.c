#include "consumer/pull_request.h"
#include <string.h>

/* PullSysFlag of 5.3.3 */
#define PULL_SUSPEND 0x2
#define PULL_SUBSCRIPTION 0x4

size_t pull_request_room(const struct pull_fields *f)
{
	return 12 * HEADER_FIELD_ROOM(20, 20) +
	       6 * (strlen(f->group) + strlen(f->sub->topic) + strlen(f->sub->expression) +
		    strlen(f->broker));
}

void pull_request_put(const struct pull_fields *f, struct header_writer *w)
{
	header_put_str(w, "consumerGroup", f->group);
	header_put_str(w, "topic", f->sub->topic);
	header_put_i64(w, "queueId", f->queue_id);
	header_put_i64(w, "queueOffset", f->offset);
	header_put_i64(w, "maxMsgNums", f->batch);
	header_put_i64(w, "sysFlag", PULL_SUBSCRIPTION | (f->hold_ms > 0 ? PULL_SUSPEND : 0));
	header_put_i64(w, "commitOffset", 0); /* offsets.c says why */
	header_put_i64(w, "suspendTimeoutMillis", f->hold_ms);
	header_put_str(w, "subscription", f->sub->expression);
	header_put_i64(w, "subVersion", f->sub->version);
	header_put_str(w, "expressionType", subscription_type(f->sub));
	header_put_str(w, "bname", f->broker);
}
