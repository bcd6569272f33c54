/*
 * LOCK_BATCH_MQ 41 and UNLOCK_BATCH_MQ 42: the queues that one client of a group consumes in order.
 */
#include "handlers/control.h"
#include "handlers/requests.h"
#include "rpc/request_json.h"
#include "wire/codes.h"

#define BODY_MOST (256 * 1024) /* some 3000 queues */

static json_t *read_body(const struct request *req, struct mosaic_slice *group,
			 struct mosaic_slice *client_id)
{
	json_t *body = request_json(req, BODY_MOST);
	if (!body)
		return NULL;
	*group = json_get_str(body, "consumerGroup");
	*client_id = json_get_str(body, "clientId");
	if (group->len > 0 && group->len <= LOCK_NAME_MAX && client_id->len > 0)
		return body;
	reply_remark(&req->ticket, RES_SYSTEM_ERROR, "consumerGroup or clientId is missing");
	json_decref(body);
	return NULL;
}

/* False for something that is no message queue. */
static bool read_lock_queue(const json_t *entry, struct lock_queue *queue)
{
	int64_t queue_id = json_get_i64(entry, "queueId", -1);
	queue->topic = json_get_str(entry, "topic");
	queue->broker = json_get_str(entry, "brokerName");
	queue->queue_id = (int32_t)queue_id;
	return queue->topic.len > 0 && queue->topic.len <= LOCK_NAME_MAX &&
	       queue->broker.len <= LOCK_NAME_MAX && queue_id >= 0 && queue_id <= INT32_MAX;
}

static void write_lock_queue(const struct lock_queue *queue, struct json_writer *w)
{
	jw_object(w);
	jw_put_str(w, "brokerName", queue->broker);
	jw_put_i64(w, "queueId", queue->queue_id);
	jw_put_str(w, "topic", queue->topic);
	jw_object_end(w);
}

void lock_on_lock(void *control, struct request *req)
{
	struct locks *locks = OBJECT_OF(control, control, CONTROL_MAGIC)->tables.locks;
	struct mosaic_slice group, client_id;
	struct lock_queue queue;
	struct buf out = BUF_INIT;
	struct json_writer w;
	size_t i;
	json_t *entry;
	json_t *body = read_body(req, &group, &client_id);
	if (!body)
		return;
	jw_init(&w, &out);
	jw_object(&w);
	jw_key(&w, "lockOKMQSet");
	jw_array(&w);
	json_array_foreach(json_object_get(body, "mqSet"), i, entry) {
		if (read_lock_queue(entry, &queue) && locks_take(locks, group, &queue, client_id))
			write_lock_queue(&queue, &w);
	}
	jw_array_end(&w);
	jw_object_end(&w);
	reply_body(&req->ticket, RES_SUCCESS, buf_slice(&out));
	buf_free(&out);
	json_decref(body);
}

void lock_on_unlock(void *control, struct request *req)
{
	struct locks *locks = OBJECT_OF(control, control, CONTROL_MAGIC)->tables.locks;
	struct mosaic_slice group, client_id;
	struct lock_queue queue;
	size_t i;
	json_t *entry;
	json_t *body = read_body(req, &group, &client_id);
	if (!body)
		return;
	json_array_foreach(json_object_get(body, "mqSet"), i, entry) {
		if (read_lock_queue(entry, &queue))
			locks_release(locks, group, &queue, client_id);
	}
	reply_code(&req->ticket, RES_SUCCESS);
	json_decref(body);
}
