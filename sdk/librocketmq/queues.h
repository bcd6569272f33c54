/* Queue selection, with the same results as in Apache's library. */
#ifndef LIBROCKETMQ_QUEUES_H
#define LIBROCKETMQ_QUEUES_H

#include "engine/sharing.h"
#include "producer.h"

/* Lists the queues that `sender` can write or, if it is NULL, that `user` of `client` can read.
 * Returns libmosaic's status. If that is 0, the caller frees *out. */
int queues_fetch(struct mosaic_client *client, struct engine_user *user,
		 struct mosaic_producer *sender, const char *topic, struct topic_queues **out,
		 struct mosaic_error *error);
/* Sets call->queues to the queues of call->topic. Returns OK or call->failure. */
int queues_find(struct send_call *call);
/* Like queues_find(), but also calls the selector. The queue is valid during the call. */
int queues_select(struct send_call *call, CMessage *message, QueueSelectorCallback selector,
		  void *data, const struct mosaic_queue **queue);
/* The selector for a sharding key. */
int queues_select_by_key(int count, CMessage *message, void *key);
/* Returns the next queue in the list that is on another broker than `failed`, or NULL. */
const struct mosaic_queue *queues_next_broker(const struct topic_queues *list,
					      const struct mosaic_queue *failed);

#endif
