#include "pop/polls.h"
#include "base/bytes.h"
#include "base/mem.h"
#include "base/num.h"
#include "metadata/names.h"
#include <stdlib.h>

#define KEY_MAX (4 + TOPIC_NAME_LOADED_MAX)
#define TURN_NS MS_NS /* a message for ten thousand groups must not stop the loop */
#define FIT_STEP 1024 /* sources in one event-loop iteration */

struct source_watch {
	struct queue_watch watch;
	struct source *source;
};

/* A queue, or all of a topic: watched once for all groups, as long as one waits. */
struct source {
	struct polls *polls;
	struct list link, awake;
	struct map lines; /* group -> struct line */
	char *topic;
	int32_t queue_id, n_watches;
	int32_t n_queues; /* that the watches cover; -1: they must be renewed */
	struct source_watch *watches;
};

struct line {
	struct hold_line held;
	struct source *source;
	struct list awake;
	struct mosaic_timer timer;
	char *group;
	struct map repeats; /* a set of attempt ids: polls_wake_repeats() */
};

static void wake(struct polls *p, struct list *awake, struct list *link)
{
	if (list_empty(awake))
		p->tables->host->timer_start(p->tables->host, &p->soon, 0);
	if (list_empty(link))
		list_add_tail(awake, link);
}

/* ---- sources ---- */

static struct mosaic_slice source_key(uint8_t *key, struct mosaic_slice topic, int32_t queue_id)
{
	ASSERT(4 + topic.len <= KEY_MAX);
	put_be32(key, (uint32_t)queue_id);
	memcpy(key + 4, topic.ptr, topic.len);
	return slice(key, 4 + topic.len);
}

static void source_wake(struct source *s)
{
	wake(s->polls, &s->polls->awake_sources, &s->awake);
}

static void source_revealed(struct queue_watch *w, int64_t next_offset, int64_t tags_code)
{
	(void)next_offset, (void)tags_code;
	source_wake(CONTAINER_OF(w, struct source_watch, watch)->source);
}

static void source_gone(struct queue_watch *w)
{
	struct source *s = CONTAINER_OF(w, struct source_watch, watch)->source;
	s->n_queues = -1;
	source_wake(s);
}

static void source_unwatch(struct source *s)
{
	while (s->n_watches > 0)
		queue_unwatch(&s->watches[--s->n_watches].watch);
	free(s->watches);
}

/* Watches the queues that the topic has now. False: it did already. */
static bool source_fit(struct source *s)
{
	const struct tables *t = s->polls->tables;
	struct topic *topic = topics_find(t->topics, slice_str(s->topic));
	bool is_all = s->queue_id == POLL_ALL_QUEUES;
	int32_t n = !topic ? 0 : is_all ? topic->read_queues : s->queue_id < topic->read_queues;
	bool is_wide = topic && is_all && scan_is_wide(topic);
	if (n == s->n_queues && is_wide == (s->n_watches < n))
		return false;
	source_unwatch(s);
	s->n_queues = n;
	n = is_wide ? 1 : n;
	s->watches = n > 0 ? mem_alloc((size_t)n * sizeof(s->watches[0])) : NULL;
	s->n_watches = n;
	for (int32_t i = 0; i < n; i++) {
		struct queue *q =
			is_wide ? NULL : topic_queue(t->log, topic, is_all ? i : s->queue_id);
		struct source_watch *w = &s->watches[i];
		w->source = s;
		w->watch = (struct queue_watch){ .revealed = source_revealed, .gone = source_gone };
		list_init(&w->watch.link);
		if (is_wide)
			scans_watch(s->polls->scans, topic, &w->watch);
		else if (q)
			queue_watch(q, &w->watch);
	}
	return true;
}

static struct source *source_get(struct polls *p, const struct poll_key *of)
{
	uint8_t bytes[KEY_MAX];
	struct mosaic_slice key = source_key(bytes, of->topic, of->queue_id);
	struct source *s = map_get(&p->sources, key);
	if (s)
		return s;
	s = mem_alloc(sizeof(*s));
	*s = (struct source){ .polls = p, .topic = slice_dup(of->topic), .queue_id = of->queue_id };
	list_init(&s->awake);
	list_add_tail(&p->all_sources, &s->link);
	p->n_topics = map_count(&p->tables->topics->table);
	source_fit(s);
	map_put(&p->sources, key, s);
	return s;
}

static void source_free(struct source *s)
{
	uint8_t key[KEY_MAX];
	map_remove(&s->polls->sources, source_key(key, slice_str(s->topic), s->queue_id));
	source_unwatch(s);
	list_remove(&s->link);
	list_remove(&s->awake);
	map_free(&s->lines);
	free(s->topic);
	free(s);
}

void polls_topics_changed(struct polls *p)
{
	/* A new topic has no source yet, and the queues of a deleted one notify their watches. */
	uint32_t n_before = p->n_topics;
	p->n_topics = map_count(&p->tables->topics->table);
	if (p->n_topics != n_before || map_count(&p->sources) == 0)
		return;
	p->n_unfitted = map_count(&p->sources);
	p->tables->host->timer_start(p->tables->host, &p->soon, 0);
}

static void fit_sources(struct polls *p)
{
	for (int i = 0; i < FIT_STEP && p->n_unfitted > 0; i++, p->n_unfitted--) {
		if (list_empty(&p->all_sources))
			continue;
		struct source *s = LIST_ENTRY(p->all_sources.next, struct source, link);
		list_remove(&s->link);
		list_add_tail(&p->all_sources, &s->link);
		if (source_fit(s))
			source_wake(s);
	}
	if (p->n_unfitted > 0)
		p->tables->host->timer_start(p->tables->host, &p->soon, 0);
}

/* ---- lines ---- */

static struct line *line_find(const struct polls *p, const struct poll_key *of, int32_t queue_id)
{
	uint8_t key[KEY_MAX];
	const struct source *s = map_get(&p->sources, source_key(key, of->topic, queue_id));
	return s ? map_get(&s->lines, of->group) : NULL;
}

static void line_wake(struct line *l)
{
	if (l)
		wake(l->source->polls, &l->source->polls->awake_lines, &l->awake);
}

static void line_due(struct mosaic_timer *timer)
{
	line_wake(timer->data);
}

/* At that time, unless it is woken earlier anyway. */
static void line_wake_at(struct line *l, int64_t at_ns)
{
	const struct mosaic_host *host = l->source->polls->tables->host;
	if (at_ns != INT64_MAX && (l->timer.due_ns == 0 || at_ns < (int64_t)l->timer.due_ns))
		host->timer_start(host, &l->timer,
				  (uint64_t)num_max(at_ns - (int64_t)host_now_ns(host), MS_NS));
}

static bool line_retry(struct hold_line *held, const struct request *req)
{
	struct line *l = CONTAINER_OF(held, struct line, held);
	struct polls *p = l->source->polls;
	int64_t again_ns;
	if (p->retry(p->ctx, req, &again_ns))
		return true;
	source_fit(l->source);
	line_wake_at(l, again_ns);
	return false;
}

uint64_t polls_attempt_id(const struct request *req)
{
	struct mosaic_slice attempt = header_str(&req->header, "attemptId");
	if (attempt.len == 0 || !header_bool(&req->header, "order", false))
		return 0;
	return hash_bytes(attempt.ptr, attempt.len) | 1;
}

static bool line_retry_repeat(struct hold_line *held, const struct request *req)
{
	const struct polls *p = CONTAINER_OF(held, struct line, held)->source->polls;
	uint64_t id = polls_attempt_id(req);
	return map_get(&p->repeats, slice(&id, sizeof(id))) && line_retry(held, req);
}

/* The line may be freed inside. */
static void line_serve(struct line *l)
{
	struct polls *p = l->source->polls;
	if (map_count(&l->repeats) == 0) {
		list_remove(&l->awake);
		hold_line_serve(&l->held, line_retry);
		return;
	}
	p->repeats = l->repeats;
	l->repeats = (struct map)MAP_INIT;
	hold_line_serve_any(&l->held, line_retry_repeat); /* it stays awake for its usual turn */
	map_free(&p->repeats);
}

static void line_emptied(struct hold_line *held)
{
	struct line *l = CONTAINER_OF(held, struct line, held);
	struct source *s = l->source;
	s->polls->tables->host->timer_stop(s->polls->tables->host, &l->timer);
	list_remove(&l->awake);
	map_remove(&s->lines, slice_str(l->group));
	map_free(&l->repeats);
	free(l->group);
	free(l);
	if (map_count(&s->lines) == 0)
		source_free(s);
}

static struct line *line_get(struct polls *p, const struct poll_key *of)
{
	struct source *s = source_get(p, of);
	struct line *l = map_get(&s->lines, of->group);
	if (l)
		return l;
	l = mem_alloc(sizeof(*l));
	*l = (struct line){ .held.emptied = line_emptied,
			    .source = s,
			    .timer = { .fire = line_due, .data = l },
			    .group = slice_dup(of->group) };
	list_init(&l->held.requests);
	list_init(&l->awake);
	map_put(&s->lines, of->group, l);
	return l;
}

bool polls_add(struct polls *p, const struct poll_key *key, const struct request *req,
	       int64_t timeout_ms, int64_t again_ns)
{
	struct line *l = line_get(p, key);
	struct hold hold = {
		.line = &l->held, .timeout_ms = timeout_ms, .run = p->end, .ctx = p->ctx
	};
	line_wake_at(l, again_ns);
	if (holds_add(p->holds, req, &hold))
		return true;
	if (l->held.count == 0)
		line_emptied(&l->held);
	return false;
}

uint32_t polls_count(const struct polls *p, const struct poll_key *key)
{
	const struct line *l = line_find(p, key, key->queue_id);
	return l ? l->held.count : 0;
}

void polls_wake(struct polls *p, const struct poll_key *key)
{
	line_wake(line_find(p, key, key->queue_id));
	line_wake(line_find(p, key, POLL_ALL_QUEUES));
}

void polls_wake_repeats(struct polls *p, const struct poll_key *key, uint64_t attempt_id)
{
	struct line *lines[] = { line_find(p, key, key->queue_id),
				 line_find(p, key, POLL_ALL_QUEUES) };
	for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
		if (lines[i])
			map_put(&lines[i]->repeats, slice(&attempt_id, sizeof(attempt_id)), p);
		line_wake(lines[i]);
	}
}

/* ---- running ---- */

/* Those of the sources that are awake. */
static void wake_lines(struct polls *p)
{
	struct map_entry *e;
	LIST_FOR_SAFE(it, &p->awake_sources)
	{
		struct source *s = LIST_ENTRY(it, struct source, awake);
		list_remove(it);
		for (uint32_t pos = 0; (e = map_next(&s->lines, &pos));)
			line_wake(e->value);
	}
}

void polls_run(struct polls *p)
{
	if (!list_empty(&p->awake_sources))
		wake_lines(p);
	if (list_empty(&p->awake_lines))
		return;
	uint64_t until_ns = host_now_ns(p->tables->host) + TURN_NS;
	do {
		line_serve(LIST_ENTRY(p->awake_lines.next, struct line, awake));
	} while (!list_empty(&p->awake_lines) && host_now_ns(p->tables->host) < until_ns);
	if (!list_empty(&p->awake_lines))
		p->tables->host->timer_start(p->tables->host, &p->soon, 0);
}

static void run_soon(struct mosaic_timer *timer)
{
	struct polls *p = timer->data;
	fit_sources(p);
	polls_run(p);
	log_run_end(p->tables->log);
}

void polls_init(struct polls *p)
{
	list_init(&p->all_sources);
	list_init(&p->awake_sources);
	list_init(&p->awake_lines);
	p->soon = (struct mosaic_timer){ .fire = run_soon, .data = p };
}

static bool line_end(struct hold_line *held, const struct request *req)
{
	struct polls *p = CONTAINER_OF(held, struct line, held)->source->polls;
	p->end(p->ctx, req, true);
	return true;
}

void polls_stop(struct polls *p)
{
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&p->sources, &pos));)
		source_wake(e->value);
	wake_lines(p);
	while (!list_empty(&p->awake_lines))
		hold_line_serve(&LIST_ENTRY(p->awake_lines.next, struct line, awake)->held,
				line_end);
	p->tables->host->timer_stop(p->tables->host, &p->soon);
	map_free(&p->sources);
}
