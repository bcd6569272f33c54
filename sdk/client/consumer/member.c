#include "consumer/member.h"
#include "base/err.h"
#include "base/mem.h"
#include "consumer/offset_file.h"
#include <mosaic/consumer.h>
#include <stdio.h>
#include <stdlib.h>

static void route_changed(struct route_watch *watch, struct route *route)
{
	struct member *m = watch->data;
	struct member_topic *t = map_get(&m->topics, slice_str(route->topic));
	if (t && m->is_running)
		rebalance_topic(t);
}

static void write_subscriptions(struct beat_consumer *group, struct json_writer *w)
{
	const struct member *m = group->data;
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&m->topics, &pos));)
		subscription_write(((struct member_topic *)e->value)->sub, w);
}

/* ---- numbers ---- */

static void sample(struct mosaic_timer *timer)
{
	struct member *m = timer->data;
	const struct mosaic_host *host = m->engine->host;
	uint64_t now_ms = host_now_ns(host) / MS_NS;
	bool is_long = m->n_samples++ % STATS_PER_LONG == 0;
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&m->topics, &pos));)
		stats_sample(&((struct member_topic *)e->value)->stats, now_ms, is_long);
	host->timer_start(host, &m->sample, STATS_PERIOD_NS);
}

/* ---- making ---- */

static int check(const struct member_config *c, struct mosaic_error *error)
{
	size_t len = c->group ? strnlen(c->group, GROUP_MAX + 1) : 0;
	if (len == 0 || len > GROUP_MAX)
		return err_set(error, MOSAIC_E_INVAL, "the group name must be 1 to %d bytes long",
			       GROUP_MAX);
	if (strspn(c->group, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
			     "0123456789_-%|") != len)
		return err_set(error, MOSAIC_E_INVAL,
			       "the group name may contain only letters, digits, '_', '-', '%%' "
			       "and '|', but the name is \"%s\"",
			       c->group);
	if (c->from > MOSAIC_FROM_TIME)
		return err_set(error, MOSAIC_E_INVAL,
			       "the consumer option \"from\" must be MOSAIC_FROM_LAST, "
			       "MOSAIC_FROM_FIRST or MOSAIC_FROM_TIME");
	return 0;
}

static void finish(struct member *m);

int member_init(struct member *m, struct mosaic_client *client, const struct member_config *config,
		const struct member_ops *ops, struct mosaic_error *error)
{
	static const char *const froms[] = { "CONSUME_FROM_LAST_OFFSET",
					     "CONSUME_FROM_FIRST_OFFSET",
					     "CONSUME_FROM_TIMESTAMP" };

	*m = (struct member){ .client = client, .engine = &client->engine, .ops = ops,
			      .asked = finish, .config = *config };
	m->config.group = m->config.balance = m->config.offset_dir = NULL;
	m->config.balance_options = m->config.cpp_offset_file = NULL;
	list_init(&m->asks);
	list_init(&m->unlocks);
	list_init(&m->heartbeat.link);
	int rc = check(config, error);
	if (rc != 0)
		return rc;
	m->config.group = mem_strdup(config->group);
	if (config->is_broadcast && config->cpp_offset_file)
		rc = offset_file_open_cpp(config->cpp_offset_file, &m->file, error);
	else if (config->is_broadcast)
		rc = offset_file_open(config->offset_dir, config->group, &m->file, error);
	m->way = allocate_way(config->balance);
	if (rc == 0)
		rc = client_balancer(client,
				     m->way == ALLOCATE_PLUGIN && config->balance ? config->balance
										  : "lb-roundrobin",
				     config->balance_options, &m->balance, error);
	m->heartbeat = (struct beat_consumer){
		.name = m->config.group, .type = config->type, .from = froms[config->from],
		.model = config->is_broadcast ? "BROADCASTING" : "CLUSTERING",
		.subscriptions = write_subscriptions, .data = m };
	m->watch = (struct route_watch){ .changed = route_changed, .data = m };
	m->commit = (struct mosaic_timer){ .fire = offsets_tick, .data = m };
	m->lock = (struct mosaic_timer){ .fire = lock_tick, .data = m };
	m->sample = (struct mosaic_timer){ .fire = sample, .data = m };
	return rc;
}

static void topic_free(struct member_topic *t)
{
	subscription_free(t->sub);
	buf_free(&t->question);
	free(t->name);
	free(t);
}

void member_free(struct member *m)
{
	struct map_entry *e;
	ASSERT(!m->is_running);
	ASSERT(map_count(&m->shares) == 0);
	for (uint32_t pos = 0; (e = map_next(&m->topics, &pos));)
		topic_free(e->value);
	map_free(&m->topics);
	map_free(&m->shares);
	offsets_forget(m);
	free(m->assigned);
	offset_file_close(&m->file);
	balancer_free(&m->balance);
	free((char *)(uintptr_t)m->config.group);
}

/* ---- subscriptions ---- */

static void stamp(struct member *m, struct member_sub *sub)
{
	int64_t now = (int64_t)host_wall_ms(m->engine->host);
	m->version = now > m->version ? now : m->version + 1;
	sub->version = m->version;
}

static void replace(struct member_topic *t, struct member_sub *sub)
{
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&t->member->shares, &pos));) {
		struct share *s = e->value;
		if (s->sub == t->sub)
			s->sub = sub;
	}
	subscription_free(t->sub);
	t->sub = sub;
}

/* A pull that a broker holds has the old expression, and its answer would pass over what only the
 * new one takes. */
static void pull_anew(struct member *m, const struct member_sub *sub)
{
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&m->shares, &pos));) {
		struct share *s = e->value;
		if (s->sub != sub || s->state != SHARE_RUNNING)
			continue;
		share_quiet(s);
		pull_next(s);
	}
}

void member_subscribe(struct member *m, struct member_sub *sub)
{
	struct member_topic *t = map_get(&m->topics, slice_str(sub->topic));
	stamp(m, sub);
	if (t) {
		replace(t, sub);
	} else {
		t = mem_alloc(sizeof(*t));
		t->member = m;
		t->name = mem_strdup(sub->topic);
		t->sub = sub;
		map_put(&m->topics, slice_str(sub->topic), t);
	}
	if (m->is_running) {
		engine_beat(m->engine);
		pull_anew(m, sub);
		rebalance_topic(t);
	}
}

void member_unsubscribe(struct member *m, const char *topic)
{
	struct member_topic *t = map_remove(&m->topics, slice_str(topic));
	char retry[RETRY_TOPIC_SIZE];
	if (!t)
		return;
	rebalance_stop(t);
	if (m->is_running)
		engine_beat(m->engine);
	rebalance_apply(m, t->sub, NULL, 0);
	if (m->ops->pops)
		m->ops->pops(m, t->sub->topic, NULL, 0);
	if (m->config.is_orderly) { /* shares that are leaving still need it */
		struct map_entry *e;
		for (uint32_t pos = 0; (e = map_next(&m->shares, &pos));)
			if (((struct share *)e->value)->sub == t->sub)
				share_end(e->value, true);
	}
	topic_free(t);
	if (m->config.is_brokered) { /* assignment.c may have subscribed it */
		snprintf(retry, sizeof(retry), "%%RETRY%%%s_%s", m->config.group, topic);
		if (map_get(&m->topics, slice_str(retry)))
			member_unsubscribe(m, retry);
	}
}

/* ---- running ---- */

int member_start(struct member *m, struct mosaic_error *error)
{
	const struct mosaic_host *host = m->engine->host;
	ASSERT(!m->is_running);
	if (map_count(&m->topics) == 0)
		return err_set(error, MOSAIC_E_INVAL,
			       "the consumer has no subscriptions; subscribe to a topic before "
			       "starting it");
	if (m->config.is_reader && !m->assigned)
		return err_set(error, MOSAIC_E_INVAL,
			       "this consumer is configured to read without joining a consumer "
			       "group, so it cannot subscribe to topics; assign queues to the "
			       "consumer instead");
	LIST_FOR(it, &m->engine->consumers) {
		const char *name = LIST_ENTRY(it, struct beat_consumer, link)->name;
		if (!m->config.is_reader && strcmp(name, m->config.group) == 0)
			return err_set(error, MOSAIC_E_INVAL,
				       "this client already has a consumer in group %s; create a "
				       "separate client for each additional consumer of that group",
				       m->config.group);
	}
	m->is_running = true;
	m->started_ns = m->retold_ns = host_now_ns(host);
	if (!m->config.is_reader)
		consumer_group_join(m->engine, &m->heartbeat);
	route_watch_start(m->engine, &m->watch);
	host->timer_start(host, &m->commit, m->config.commit_ns);
	sample(&m->sample);
	rebalance_all(m);
	return 0;
}

static void finish(struct member *m)
{
	void (*drained)(struct member *) = m->drained;

	if (!drained || !list_empty(&m->asks))
		return;
	m->drained = NULL;
	route_watch_stop(&m->watch);
	if (!m->config.is_reader)
		consumer_group_leave(m->engine, &m->heartbeat);
	drained(m);
}

void member_hurry(struct member *m)
{
	void (*drained)(struct member *) = m->drained;

	m->drained = NULL; /* not inside the loop: m is gone then */
	while (!list_empty(&m->asks))
		broker_request_cancel(&LIST_ENTRY(m->asks.next, struct member_ask, link)->request);
	m->drained = drained;
	finish(m);
}

void member_quiet(struct member *m)
{
	struct map_entry *e;
	m->is_running = false;
	for (uint32_t pos = 0; (e = map_next(&m->topics, &pos));)
		rebalance_stop(e->value);
	for (uint32_t pos = 0; (e = map_next(&m->shares, &pos));)
		share_quiet(e->value);
}

void member_stop(struct member *m, void (*drained)(struct member *m))
{
	const struct mosaic_host *host = m->engine->host;
	struct map_entry *e;
	ASSERT(!m->is_running);
	host->timer_stop(host, &m->commit);
	host->timer_stop(host, &m->sample);
	host->timer_stop(host, &m->lock);
	for (uint32_t pos = 0; (e = map_next(&m->shares, &pos));)
		share_end(e->value, !m->config.is_manual);
	(void)offsets_save(m); /* it has logged */
	m->drained = drained;
	finish(m);
}
