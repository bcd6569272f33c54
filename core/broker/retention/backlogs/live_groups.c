#include "backlogs/live_groups.h"
#include "backlogs/unread_queues.h"
#include "base/num.h"
#include "basics/names.h"
#include "lag/lag.h"
#include "members/agreement.h"
#include "members/group_topics.h"
#include "offsets/first_starts.h"
#include "offsets/live_times.h"
#include "offsets/losses.h"
#include "offsets/offset_key.h"
#include "offsets/resend_mark.h"
#include "records/older.h"
#include "wire/light.h"
#include <stdlib.h>

#define NO_NEED INT64_MAX
#define PAIR_COST 8       /* for retention_charge(): a pair takes about this many lookups */
#define RENEWAL_SHARE 32  /* a time moves in steps of this share, so that it is seldom saved */

/* ---- which groups are live ---- */

enum presence { NO_READER, STOPPED, RUNNING };

/* `t` is the table of "topic@group". Members that do not read the topic for their group leave it
 * stopped, because they may be a brief state of a deployment. */
static enum presence presence_of(const struct control *c, struct offset_table *t)
{
	const struct tables *tables = &c->tables;
	struct mosaic_slice topic, name;
	if (!offset_key_split(offset_table_key(t), &topic, &name) ||
	    offset_is_resend_mark(topic, name))
		return NO_READER;
	const struct group *group = groups_find(tables->groups, name);
	if (!group || !topics_find(tables->topics, topic))
		return NO_READER;
	const struct consumer_group *members = clients_consumers(tables->clients, name);
	if (members && members->model == MODEL_BROADCASTING &&
	    !group_topics_has_gateway(members, topic))
		return STOPPED;
	/* A member with assigned queues announces no topics. */
	if (members && (agreement_any_subscribes(members, topic) ||
			(map_count(&members->subscriptions) == 0 &&
			 t->used_at >= group->subscribed_at)))
		return RUNNING;
	/* A paused group cannot show that it runs, so it stays live if it was live before. A
	 * mirror's target pauses its groups, and the mirror starts and ends their time. */
	if (!group->consume_enable && t->live_until_ms > 0)
		return RUNNING;
	const struct offset_table *pulls =
		map_get(&tables->offsets->pull_table, offset_table_key(t));
	return t->is_active || (pulls && pulls->is_active) ? RUNNING : STOPPED;
}

/* Returns how long the group stays live from now on. */
static int64_t next_grace_ms(const struct control *c, struct offset_table *t, int64_t now_ms)
{
	/* The upper limit applies after the clock was set back. */
	int64_t left_ms = num_min(num_max(t->live_until_ms - now_ms, 0), LIVE_MAX_MS);
	/* After a restart or failover, the time that is left stands for the time it has run. */
	if (left_ms == 0 || t->live_since_ms == 0)
		t->live_since_ms = now_ms - left_ms;
	switch (presence_of(c, t)) {
	case RUNNING:
		return num_min(num_max(now_ms - t->live_since_ms, LIVE_MIN_MS), LIVE_MAX_MS);
	case STOPPED:
		return left_ms;
	default:
		return 0;
	}
}

static void renew(const struct control *c, struct offset_table *t, int64_t now_ms)
{
	struct offsets *o = c->tables.offsets;
	struct offset_table *current = live_times_find(o, offset_table_key(t));
	if (current != t) { /* a first start whose group has offsets by now */
		if (t->live_until_ms > 0)
			current->live_since_ms = t->live_since_ms;
		if (t->live_until_ms > current->live_until_ms)
			live_times_set(o, current, t->live_until_ms);
		t->live_until_ms = 0;
		return;
	}
	int64_t grace_ms = next_grace_ms(c, t, now_ms);
	int64_t until_ms = grace_ms > 0 ? now_ms + grace_ms : 0;
	if (llabs(until_ms - t->live_until_ms) > grace_ms / RENEWAL_SHARE)
		live_times_set(o, t, until_ms);
	struct offset_table *pulls = map_get(&o->pull_table, offset_table_key(t));
	bool has_pulled = pulls && pulls->is_active;
	t->is_active = false;
	t->is_by_pop &= !has_pulled;
	if (pulls)
		pulls->is_active = false;
	struct mosaic_slice name, group;
	if (!offset_key_split(offset_table_key(t), &name, &group))
		return;
	const struct topic *topic = topics_find(c->tables.topics, name);
	if (topic)
		unread_queues_observe(c, topic, group);
}

/* If a map grows during a pause, the walk may miss a pair until the next round. That is safe,
 * because group_is_live() also checks whether the group runs. */
enum retention_result live_groups_renew(const struct control *c)
{
	struct retention *r = log_retention(c->tables.log);
	struct offsets *o = c->tables.offsets;
	const struct map *maps[] = { &o->first_starts, &o->table };
	for (; o->renewal.map < ARRAY_LEN(maps); o->renewal.map++, o->renewal.pos = 0) {
		const struct map_entry *e;
		while ((e = map_next(maps[o->renewal.map], &o->renewal.pos))) {
			bool is_light = is_light_queue(e->key); /* there may be millions */
			if (!is_light)
				renew(c, e->value, (int64_t)r->now_ms);
			if (retention_pause_after(r, is_light ? 1 : PAIR_COST))
				return RETENTION_WAITS;
		}
	}
	o->renewal.map = 0;
	return RETENTION_DONE;
}

bool group_is_live(const struct control *c, struct mosaic_slice topic, struct mosaic_slice group)
{
	const struct retention *r = log_retention(c->tables.log);
	struct offset_key key;
	offset_key_join(&key, pop_retry_origin(topic), group);
	struct offset_table *t = live_times_find(c->tables.offsets, key.text);
	enum presence presence = t ? presence_of(c, t) : NO_READER;
	return presence == RUNNING ||
	       (presence == STOPPED && t->live_until_ms > (int64_t)r->now_ms);
}

bool group_holds_queue(const struct control *c, const struct queue *q, struct mosaic_slice group)
{
	const struct noted_queue noted = { queue_topic(q), group, q->queue_id };
	return group_is_live(c, noted.topic, group) && !queue_is_unread(c->tables.offsets, noted);
}

/* ---- what they need ---- */

struct live_need {
	int64_t offset;
	struct mosaic_slice group;
};

/* Returns false unless a mirror has reported the need. Only its source knows the group's filter,
 * and which queues it reads. */
static bool need_at_source(const struct tables *t, const struct queue *q, struct mosaic_slice group,
			   int64_t *need)
{
	const struct noted_queue noted = { queue_topic(q), group, q->queue_id };
	int64_t reported = queue_note_get(t->offsets, NOTE_SOURCE_NEED, noted);
	*need = num_max(reported, queue_first_offset(q));
	return reported >= 0 && topics_find(t->topics, noted.topic)->awaits_promotion;
}

/* Returns true if the group has pulled from the topic since its last member left. */
static bool has_present_puller(const struct offsets *o, struct mosaic_slice topic,
			       struct mosaic_slice group)
{
	struct offset_key key;
	offset_key_join(&key, topic, group);
	const struct offset_table *pulls = map_get(&o->pull_table, key.text);
	for (uint32_t id = 0; pulls && !pulls->is_by_pop && id < pulls->n; id++)
		if (pulls->offsets[id] >= 0)
			return true;
	return false;
}

/* A pull consumer may read only some queues, and need not commit. In a queue without an offset, it
 * therefore needs only what follows its last pull. Returns false for other consumers. */
static bool need_by_pulls(const struct tables *t, const struct queue *q, struct mosaic_slice group,
			  int64_t *need)
{
	struct mosaic_slice topic = queue_topic(q);
	bool pulls = first_start_reader(t->offsets, topic, group) == READER_PULLS;
	bool has_left = offsets_get_present_pull(t->offsets, topic, group, q->queue_id) < -1;
	bool lacks_heartbeats = !has_left && !clients_consumers(t->clients, group) &&
				has_present_puller(t->offsets, topic, group);
	int64_t next = offsets_get_pulled(t->offsets, topic, group, q->queue_id);
	if (next < 0 && !q->log->is_copy)
		next = first_pull_get(t->offsets, topic, group, q->queue_id);
	*need = next < 0 ? NO_NEED : num_max(next, queue_first_offset(q));
	return pulls || lacks_heartbeats;
}

/* Returns the first message that the group has not finished, whether or not it is live. */
static int64_t first_unfinished(const struct control *c, const struct queue *q,
				const struct offset_table *t, struct mosaic_slice group,
				int64_t committed)
{
	int64_t need;
	if (need_at_source(&c->tables, q, group, &need))
		return need;
	if (q->log->is_copy && committed >= 0)
		need = committed; /* consumers resume there, even if its pop state is ahead */
	else if (committed >= 0 || !need_by_pulls(&c->tables, q, group, &need))
		need = queue_lag_of(&c->tables, &c->pop, group, q).oldest;
	return losses_first_wanted(t, q->queue_id, need);
}

static int64_t need_of(const struct control *c, const struct queue *q, const struct offset_table *t,
		       struct mosaic_slice group)
{
	int64_t committed = offsets_get(c->tables.offsets, queue_topic(q), group, q->queue_id);
	if (committed >= q->visible || !group_holds_queue(c, q, group))
		return NO_NEED;
	/* A slave does not know filters, behind which an offset may stand still for ever. */
	if (log_retention(c->tables.log)->gives_up_groups &&
	    num_max(committed, 0) < num_max(older_first_local(q), older_gaps_from(q, 0).last_end))
		return NO_NEED;
	return first_unfinished(c, q, t, group, committed);
}

/* A retry topic has no first starts, and its group may be stuck before its first commit there. */
static struct live_need need_of_first_retries(const struct tables *t, const struct queue *q)
{
	struct mosaic_slice topic = queue_topic(q);
	if (!slice_has_prefix(topic, RETRY_PREFIX))
		return (struct live_need){ .offset = NO_NEED };
	size_t prefix_len = strlen(RETRY_PREFIX);
	struct mosaic_slice group = slice(q->topic + prefix_len, topic.len - prefix_len);
	const struct consumer_group *g = clients_consumers(t->clients, group);
	bool waits = g && g->consume_type == CONSUME_PASSIVELY && g->model != MODEL_BROADCASTING &&
		     consumer_group_subscription(g, topic) &&
		     !offsets_exist(t->offsets, topic, group);
	return (struct live_need){ waits ? queue_first_offset(q) : NO_NEED, group };
}

/* Visits the offsets and the first starts that a query covers, once per group. Begins as zeros. */
struct reader_walk {
	struct offset_table *table;
	struct mosaic_slice group;
	uint32_t index;
};

static bool next_reader(const struct control *c, const struct need_query *query,
			struct reader_walk *w)
{
	const struct offsets *o = c->tables.offsets;
	if (query->group.len > 0) {
		struct offset_key key;
		offset_key_join(&key, query->topic, query->group);
		w->group = query->group;
		w->table = w->table ? NULL : live_times_find(o, key.text);
		return w->table != NULL;
	}
	const struct offset_index *indexes[] = { &o->index, &o->start_index };
	for (; w->index < ARRAY_LEN(indexes); w->index++) {
		const struct offset_index *index = indexes[w->index];
		while ((w->table = offset_index_next(index, BY_TOPIC, query->topic, w->table))) {
			struct mosaic_slice key = offset_table_key(w->table), name;
			retention_charge(log_retention(c->tables.log), PAIR_COST);
			if (offset_key_split(key, &name, &w->group) &&
			    live_times_find(o, key) == w->table)
				return true;
		}
	}
	return false;
}

void live_groups_add_need(const struct control *c, const struct need_query *query,
			  struct queue_needs *needs)
{
	const struct queue *q = query->queue;
	const struct topic *topic = topics_find(c->tables.topics, queue_topic(q));
	if (!topic || q->queue_id >= topic->read_queues)
		return;
	struct live_need first = need_of_first_retries(&c->tables, q);
	if (query->group.len > 0 && !slice_eq(query->group, first.group))
		first.offset = NO_NEED;
	for (struct reader_walk w = { 0 }; next_reader(c, query, &w);) {
		int64_t offset = need_of(c, q, w.table, w.group);
		if (offset < first.offset)
			first = (struct live_need){ offset, w.group };
	}
	if (first.offset < needs->first[NEED_LIVE])
		needs->live_group = first.group;
	needs_add(needs, NEED_LIVE, first.offset);
}

/* A need at the queue's first offset also covers the earlier messages that a replica may have. */
static void add_group_need(const struct control *c, const struct queue *q,
			   const struct reader_walk *w, int64_t committed,
			   struct queue_needs *needs)
{
	int64_t first = queue_first_offset(q), need = committed;
	if (committed < q->visible)
		need = first_unfinished(c, q, w->table, w->group, committed);
	if (need <= first)
		need = num_min(need, num_max(committed, 0));
	bool has_lost = (need < first && committed >= 0) || older_gaps_from(q, need).n_offsets > 0;
	needs_add(needs, has_lost ? NEED_ANY : NEED_INTACT, need);
}

void live_groups_find_needs(const struct control *c, const struct need_query *query,
			    struct queue_needs *needs)
{
	const struct queue *q = query->queue;
	struct mosaic_slice topic = query->topic;
	bool has_reader = false;
	for (struct reader_walk w = { 0 }; next_reader(c, query, &w);) {
		int64_t committed = offsets_get(c->tables.offsets, topic, w.group, query->queue_id);
		has_reader = true;
		if (presence_of(c, w.table) == NO_READER)
			continue;
		if (q)
			add_group_need(c, q, &w, committed, needs);
		else
			needs_add(needs, NEED_ANY, num_max(committed, 0));
	}
	if (q)
		live_groups_add_need(c, query, needs);
	if (!has_reader && slice_has_prefix(topic, RETRY_PREFIX)) /* its group has not come yet */
		needs_add(needs, NEED_INTACT, 0);
}

uint32_t live_groups_write_needs(const struct control *c, const struct offset_table *t,
				 struct json_writer *w)
{
	const struct retention_config *config = &log_retention(c->tables.log)->config;
	struct mosaic_slice key = offset_table_key(t), name, group;
	if (!config->spares_live || config->interval_ns == 0 || is_light_queue(key) ||
	    !offset_key_split(key, &name, &group) || live_times_find(c->tables.offsets, key) != t)
		return 0;
	const struct topic *topic = topics_find(c->tables.topics, name);
	if (!topic || !group_is_live(c, name, group))
		return 0;
	jw_key_slice(w, key);
	jw_object(w);
	for (int32_t id = 0; id < topic->read_queues; id++) {
		const struct queue *q = log_queue_find(c->tables.log, name, id);
		jw_key_int(w, id);
		jw_i64(w, q ? num_min(need_of(c, q, t, group), q->visible) : 0);
	}
	jw_object_end(w);
	return (uint32_t)topic->read_queues;
}
