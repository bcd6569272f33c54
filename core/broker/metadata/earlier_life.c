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
			*queue_life(topic, q->queue_id) =
				(struct queue_life){ .opened_end = q->max_offset };
	}
}

static enum log_history history_of(const struct tables *t)
{
	bool is_unknown = t->self->history == LOG_HISTORY_UNKNOWN && !t->self->is_slave;
	return is_unknown && log_has_crashed(t->log) ? LOG_HISTORY_MAY_BE_SHORTER
						     : t->self->history;
}

/* Returns true while consumers may still return with offsets from before a loss or deletion. */
static bool may_be_asked(const struct tables *t, const struct queue *q, struct queue_life *life)
{
	uint64_t now = host_now_ns(t->host);
	if (UNLIKELY(life->until_ns == 0)) {
		bool may_be_new = life->opened_end == 0 &&
				  deleted_topic_begin(t->deleted, queue_topic(q)) > 0;
		bool may_have_lost =
			life->opened_end > 0 || history_of(t) == LOG_HISTORY_MAY_BE_SHORTER;
		life->until_ns = may_be_new      ? now + BACK_NS
				 : may_have_lost ? t->offsets->opened_ns + BACK_NS
						 : 1;
	}
	return now < life->until_ns;
}

/* ---- who is checked ---- */

enum offset_source { FROM_COMMIT, FROM_PULL, FROM_LITE_PULL };

/* An offset that a client has named. */
struct named_offset {
	struct topic *topic;
	struct queue *queue;
	struct queue_life *life;
	struct mosaic_slice group;
	int64_t offset;
	enum offset_source source;
};

/* Returns true if a deleted topic was created again after the log was opened. */
static bool is_recreated(const struct tables *t, const struct named_offset *c)
{
	struct mosaic_slice name = queue_topic(c->queue);
	return !c->topic->is_first_life && c->life->opened_end == 0 &&
	       topics_was_deleted(t->topics, name, 0) &&
	       deleted_topic_begin(t->deleted, name) >= log_clock(t->log)->start_end;
}

/* A pull that carries its subscription can arrive 30 s before its consumer's next heartbeat, so
 * membership is not the only sign of a consumer. Tools read where they like. */
static bool is_consumer(const struct tables *t, const struct named_offset *c)
{
	return c->source == FROM_LITE_PULL || clients_subscribed(t->clients, c->group) ||
	       (c->source == FROM_PULL &&
		offsets_get(t->offsets, queue_topic(c->queue), c->group, c->queue->queue_id) >= 0);
}

static bool is_checked(const struct tables *t, const struct named_offset *c)
{
	enum log_history history = history_of(t);
	if (history == LOG_HISTORY_MAY_BE_SHORTER || is_recreated(t, c))
		return is_consumer(t, c);
	/* A slave's queue that was empty is normally just new. */
	if (history == LOG_HISTORY_INTACT || (t->self->is_slave && c->life->opened_end == 0))
		return false;
	const struct consumer_group *g = clients_subscribed(t->clients, c->group);
	return g && g->consume_type == CONSUME_PASSIVELY;
}

/* Returns true if this broker has given out the offset, or has served the group, since
 * earlier_life_open(). */
static bool is_explained(const struct tables *t, const struct named_offset *c)
{
	int64_t pulled =
		offsets_get_pulled(t->offsets, queue_topic(c->queue), c->group, c->queue->queue_id);
	/* A slave's record of pulls can be older than its master's latest opening. */
	int64_t least = t->self->is_slave ? c->life->opened_end + 1 : 0;
	return c->offset <= c->life->told_most || pulled >= least;
}

/* Returns the offset at which the consumer begins again, or -1 if its offset is trusted. */
static int64_t judge(struct tables *t, struct named_offset *c)
{
	const struct queue *q = c->queue;
	struct queue_life *life = c->life = queue_life(c->topic, q->queue_id);
	if (c->offset <= life->opened_end || !may_be_asked(t, q, life))
		return -1;
	if (c->offset <= q->max_offset && (is_explained(t, c) || !is_checked(t, c)))
		return -1;
	/* An older store may not know that the topic existed. For a client that is not checked, a
	 * mistake is more likely than that. */
	if (c->topic->is_first_life && life->opened_end == 0 && !is_checked(t, c))
		return -1;
	return life->opened_end > q->min_offset ? life->opened_end : q->min_offset;
}

/* ---- requests ---- */

int64_t earlier_life_begin(struct tables *t, struct topic *topic, struct queue *q,
			   struct mosaic_slice group, int64_t offset, bool is_lite_pull)
{
	struct named_offset c = { .topic = topic, .queue = q, .group = group, .offset = offset,
				  .source = is_lite_pull ? FROM_LITE_PULL : FROM_PULL };
	bool is_unable = t->self->is_slave ? t->self->is_master_gone || offset > q->max_offset
					   : t->self->is_unsure;
	return is_unable ? -1 : judge(t, &c);
}

bool earlier_life_commit(struct tables *t, struct topic *topic, struct queue *q,
			 struct mosaic_slice group, int64_t offset)
{
	struct named_offset c = { .topic = topic, .queue = q, .group = group, .offset = offset,
				  .source = FROM_COMMIT };
	int64_t begin = identity_may_lack(t->self) ? -1 : judge(t, &c);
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
