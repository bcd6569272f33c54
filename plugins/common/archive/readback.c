/*
 * Uploads and listings succeed with keys that may not read, and in a bucket that moves objects to
 * offline storage. Each replica therefore reads one byte of the newest data object, past the cache.
 */
#include "readback.h"

#define FIRST_RETRY_NS (250 * MS_NS)
#define MISSES_TOLERATED 8 /* the object may have expired since a slave last looked */

/* Returns the newest data object that is retained, or else the newest index. */
static struct object_id choose_object(const struct mosaic_archive *a)
{
	struct object_id id = { 0 };
	EACH_TOPIC(t, &a->catalog)
		for (uint32_t g = 0; g < ARCHIVE_GROUPS; g++) {
			uint64_t seq = t->last_seq[g];
			if (seq > id.seq && seq >= t->oldest_seq && chain_at(&a->chain, seq))
				id = chain_data_id(&a->chain, seq, g);
		}
	return id.seq > 0 ? id : chain_index_id(&a->chain, a->head.seq);
}

static void fetched(struct archive_call *call)
{
	struct readback *r = OWNER_OF(call, struct readback, call);
	struct mosaic_archive *a = r->a;
	int32_t status = call->request.req.status;
	call_free(call);
	r->is_running = false;
	a->is_unreadable = status != 0;
	a->readable_end = status == 0 ? r->end : 0;
	if (status == 0) {
		r->n_failures = 0;
		instance_wake(a);
		return;
	}
	r->next_ns =
		instance_now_ns(a) + backoff_ns(r->n_failures++, FIRST_RETRY_NS, LAST_RETRY_NS);
	if (status == MOSAIC_E_NOTFOUND && r->n_failures > MISSES_TOLERATED)
		cache_report_damage(&a->cache, &(struct task){ .failed.id = r->id }, MOSAIC_E_LOST);
}

void readback_poll(struct mosaic_archive *a)
{
	struct readback *r = a->readback;
	a->readable_end = MIN_OF(a->readable_end, a->release_end);
	if (r->is_running || a->readable_end == a->release_end ||
	    instance_now_ns(a) < r->next_ns || !chain_at(&a->chain, a->head.seq))
		return;
	r->a = a;
	r->is_running = true;
	r->end = a->release_end;
	r->id = choose_object(a);
	r->call.done = fetched;
	call_get(&a->calls, &r->call, &r->id, 0, 1);
}
