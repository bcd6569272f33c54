#include "clients/lock_grants.h"
#include "wire/codes.h"

void lock_grants_lock(const struct roll_call *rc, const struct ticket *to,
		      struct mosaic_slice group, struct mosaic_slice client_id, const json_t *body)
{
	struct lock_sync *sync = rc->lock_sync;
	bool may_grant = lock_sync_may_grant(sync), must_copy = false;
	bool may_grant_new = may_grant && lock_sync_knows_all(sync);
	struct locks *locks = rc->tables->locks;
	struct lock_queue queue;
	struct buf out = BUF_INIT;
	struct json_writer w;
	size_t i;
	json_t *entry;
	jw_init(&w, &out);
	jw_object(&w);
	jw_key(&w, "lockOKMQSet");
	jw_array(&w);
	json_array_foreach(json_object_get(body, "mqSet"), i, entry) {
		if (!lock_queue_read(entry, &queue))
			continue;
		bool is_held = locks_confirm(locks, group, &queue, client_id);
		if (!is_held && may_grant && !may_grant_new)
			lock_sync_log_grace(sync);
		if ((!is_held && !may_grant_new) ||
		    (may_grant && !locks_take_from(locks, group, &queue, client_id, to->peer)))
			continue;
		must_copy = may_grant;
		lock_queue_write(&queue, &w);
	}
	jw_array_end(&w);
	jw_object_end(&w);
	if (must_copy)
		lock_sync_respond(sync, to, group, client_id, buf_slice(&out));
	else
		reply_body(to, RES_SUCCESS, buf_slice(&out));
	buf_free(&out);
}

void lock_grants_unlock(const struct roll_call *rc, const struct ticket *to,
			struct mosaic_slice group, struct mosaic_slice client_id,
			const json_t *body)
{
	struct lock_sync *sync = rc->lock_sync;
	bool has_replicas = lock_sync_has_replicas(sync);
	struct lock_queue queue;
	struct buf out = BUF_INIT;
	struct json_writer w;
	size_t i;
	json_t *entry;
	if (lock_sync_refuses_release(sync, to))
		return;
	jw_init(&w, &out);
	json_array_foreach(json_object_get(body, "mqSet"), i, entry) {
		if (!lock_queue_read(entry, &queue) ||
		    !locks_release(rc->tables->locks, group, &queue, client_id) || !has_replicas)
			continue;
		if (out.len == 0) {
			jw_object(&w);
			jw_key(&w, LOCK_SYNC_RELEASED);
			jw_array(&w);
		}
		lock_queue_write(&queue, &w);
	}
	if (out.len == 0) {
		reply_code(to, RES_SUCCESS);
		return;
	}
	jw_array_end(&w);
	jw_object_end(&w);
	lock_sync_release(sync, to, group, client_id, buf_slice(&out));
	buf_free(&out);
}
