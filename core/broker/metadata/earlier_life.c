#include "metadata/earlier_life.h"
#include "base/mem.h"

/* Consumers that were running are back long before. Later an offset behind the end is what it is
 * with Apache's broker, a mistake, and leads to the end. */
#define BACK_NS (600 * SECOND_NS)

static struct queue_life *queue_life(struct topic *topic, int32_t queue_id)
{
	uint32_t id = (uint32_t)queue_id, n = topic->n_lives;
	if (LIKELY(id < n))
		return &topic->lives[id];
	topic->n_lives = id < topic->n_queues ? topic->n_queues : id + 1;
	topic->lives = mem_resize(topic->lives, topic->n_lives * sizeof(*topic->lives));
	memset(topic->lives + n, 0, (topic->n_lives - n) * sizeof(*topic->lives));
	return &topic->lives[id];
}

void earlier_life_open(struct tables *t)
{
	const struct queue *q;
	t->offsets->opened_ns = host_now_ns(t->host);
	for (uint32_t pos = 0; (q = log_queue_next(t->log, &pos));) {
		struct topic *topic = topics_find(t->topics, queue_topic(q));
		if (topic && q->queue_id < TOPIC_QUEUES_MAX)
			queue_life(topic, q->queue_id)->opened_end = q->max_offset;
	}
}

/* Whether there was an earlier life, not long ago. */
static bool may_be_asked(const struct tables *t, const struct queue *q, struct queue_life *life)
{
	uint64_t now = host_now_ns(t->host);
	if (LIKELY(life->until_ns != 0))
		return now < life->until_ns;
	if (life->opened_end > 0)
		life->until_ns = t->offsets->opened_ns + BACK_NS;
	else if (deleted_topic_begin(t->deleted, queue_topic(q)) > 0)
		life->until_ns = now + BACK_NS;
	else
		life->until_ns = 1;
	return now < life->until_ns;
}

/* Others read where they like: tools, and consumers that keep offsets themselves. */
static bool is_listening(const struct tables *t, struct mosaic_slice group)
{
	const struct consumer_group *g = clients_consumers(t->clients, group);
	return g && g->consume_type == CONSUME_PASSIVELY;
}

int64_t earlier_life_begin(struct tables *t, struct topic *topic, struct queue *q,
			   struct mosaic_slice group, int64_t offset)
{
	struct queue_life *life = queue_life(topic, q->queue_id);
	if (offset <= life->opened_end || identity_may_lack(t->self) || !may_be_asked(t, q, life))
		return -1;
	/* An older store may not know that the topic was there; but only of a listening consumer
	 * is that more likely than a mistake. */
	if (topic->is_first_life && life->opened_end == 0 && !is_listening(t, group))
		return -1;
	if (offset <= q->max_offset &&
	    (offset <= life->told_most ||
	     offsets_get_pulled(t->offsets, queue_topic(q), group, q->queue_id) >= 0 ||
	     !is_listening(t, group)))
		return -1;
	return life->opened_end > q->min_offset ? life->opened_end : q->min_offset;
}

bool earlier_life_commit(struct tables *t, struct topic *topic, struct queue *q,
			 struct mosaic_slice group, int64_t offset)
{
	int64_t begin = earlier_life_begin(t, topic, q, group, offset);
	if (begin > 0 && begin > offsets_get(t->offsets, queue_topic(q), group, q->queue_id))
		offsets_commit(t->offsets, queue_topic(q), group, q->queue_id, begin);
	return begin >= 0;
}

void earlier_life_tell(struct tables *t, const struct queue *q, int64_t offset)
{
	struct topic *topic = topics_find(t->topics, queue_topic(q));
	if (!topic || q->queue_id >= TOPIC_QUEUES_MAX)
		return;
	struct queue_life *life = queue_life(topic, q->queue_id);
	if (offset > life->told_most)
		life->told_most = offset;
}
