/*
 * Each topic has its own table, so that a busy topic cannot shorten the window of a quiet one. A
 * sweep frees expired messages, and the tables of topics that no longer have a window.
 */
#include "dedup/dedup.h"
#include "base/mem.h"
#include <stdlib.h>

#define SWEEP_NS SECOND_NS
#define UNCHECKED_REPORT_MS 3600000

static int64_t now_ms(const struct dedup *d)
{
	return (int64_t)(host_now_ns(d->tables.host) / MS_NS);
}

/* Returns the time at which the topic's window begins, or INT64_MAX if it has none. */
static int64_t window_begin_ms(const struct dedup *d, struct mosaic_slice name)
{
	const struct topic *topic = topics_find(d->tables.topics, name);
	return topic && topic->dedup_window_s > 0 ? now_ms(d) - topic_dedup_window_ms(topic)
						  : INT64_MAX;
}

static void recount(struct dedup *d, struct dedup_topic *t)
{
	d->n_chunks = d->n_chunks + t->table.n_chunks - t->n_counted;
	t->n_counted = t->table.n_chunks;
	if (!d->largest || t->n_counted > d->largest->n_counted)
		d->largest = t;
}

static void recount_all(struct dedup *d)
{
	const struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&d->topics, &pos));)
		recount(d, e->value);
}

void dedup_shorten(struct dedup_topic *t, int64_t forgotten_ms, enum dedup_limit limit)
{
	if (forgotten_ms <= t->forgotten_ms)
		return;
	t->forgotten_ms = forgotten_ms;
	t->limit = limit;
}

/* Finds the newest message whose record retention has deleted. */
static void note_deleted(const struct dedup *d, struct dedup_topic *t)
{
	for (uint32_t low = 0, high = t->table.count; low < high;) {
		uint32_t middle = low + (high - low) / 2;
		const struct repeat_entry *e = repeat_table_at(&t->table, t->table.first + middle);
		if ((uint64_t)e->phys_offset < log_begin(d->tables.log)) {
			dedup_shorten(t, e->stored_ms, DEDUP_BY_RETENTION);
			low = middle + 1;
		} else {
			high = middle;
		}
	}
}

void dedup_enforce_limit(struct dedup *d, struct dedup_topic *t)
{
	recount(d, t);
	while (d->n_chunks * REPEAT_CHUNK_BYTES > d->options->max_bytes) {
		/* Only a table of at least the average size may lose messages. */
		if ((uint64_t)d->largest->n_counted * map_count(&d->topics) < d->n_chunks)
			recount_all(d);
		dedup_shorten(d->largest, repeat_table_drop_chunk(&d->largest->table),
			      DEDUP_BY_OPTIONS);
		recount(d, d->largest);
	}
}

static void sweep(struct mosaic_timer *timer)
{
	struct dedup *d = timer->data;
	const struct map_entry *e;
	clock_look(log_clock(d->tables.log)); /* the next start compares its clock with this */
	for (uint32_t pos = 0; !d->load && (e = map_next(&d->topics, &pos));) {
		struct dedup_topic *t = e->value;
		int64_t begin_ms = window_begin_ms(d, e->key);
		repeat_table_expire(&t->table, begin_ms);
		recount(d, t);
		note_deleted(d, t);
		bool has_counts = begin_ms != INT64_MAX && t->n_repeats + t->n_unchecked > 0;
		if (t->table.count > 0 || t->forgotten_ms >= begin_ms || has_counts)
			continue;
		d->largest = d->largest == t ? NULL : d->largest;
		free(map_remove(&d->topics, e->key));
	}
	if (map_count(&d->topics) > 0)
		d->tables.host->timer_start(d->tables.host, timer, SWEEP_NS);
}

struct dedup_topic *dedup_topic_of(struct dedup *d, const struct topic *topic)
{
	struct mosaic_slice name = slice(topic->name, topic->name_len);
	struct dedup_topic *t = map_get(&d->topics, name);
	if (LIKELY(t))
		return t;
	t = mem_alloc(sizeof(*t));
	t->forgotten_ms = INT64_MIN;
	map_put(&d->topics, name, t);
	if (map_count(&d->topics) == 1 && !d->is_stopped)
		d->tables.host->timer_start(d->tables.host, &d->sweep, SWEEP_NS);
	return t;
}

struct dedup_status dedup_status(const struct dedup *d)
{
	struct dedup_status status = { 0 };
	const struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&d->topics, &pos));) {
		const struct dedup_topic *t = e->value;
		status.n_messages += t->table.count;
		if (t->n_unchecked > status.n_unchecked &&
		    now_ms(d) - t->unchecked_ms < UNCHECKED_REPORT_MS) {
			status.unchecked = (const char *)e->key.ptr;
			status.n_unchecked = t->n_unchecked;
		}
		if (t->forgotten_ms < window_begin_ms(d, e->key))
			continue;
		int64_t window_ms = now_ms(d) - t->forgotten_ms;
		if (status.n_shortened++ == 0 || window_ms < status.shortest_ms) {
			status.shortest = (const char *)e->key.ptr;
			status.shortest_ms = window_ms;
			status.limit = t->limit;
		}
	}
	return status;
}

static struct repeat_table *table_of(struct repeat_windows *w, const struct topic *topic)
{
	struct dedup *d = CONTAINER_OF(w, struct dedup, windows);
	return d->load ? NULL : &dedup_topic_of(d, topic)->table;
}

static void grown(struct repeat_windows *w, struct repeat_table *table)
{
	dedup_enforce_limit(CONTAINER_OF(w, struct dedup, windows),
			    CONTAINER_OF(table, struct dedup_topic, table));
}

static void count(struct repeat_windows *w, const struct topic *topic, uint32_t n_repeats,
		  uint32_t n_unchecked)
{
	struct dedup *d = CONTAINER_OF(w, struct dedup, windows);
	struct dedup_topic *t = dedup_topic_of(d, topic);
	d->n_repeats += n_repeats;
	t->n_repeats += n_repeats;
	t->n_unchecked += n_unchecked;
	if (n_unchecked > 0)
		t->unchecked_ms = now_ms(d);
}

static void look_for_windows(struct mosaic_timer *timer)
{
	const struct dedup *d = timer->data;
	bool has_window = false;
	EACH_VALUE(&d->tables.topics->table, const struct topic, topic) {
		has_window |= topic->dedup_window_s > 0;
	}
	log_keep_cached(d->tables.log, has_window);
}

/* The timer limits the searches while many topics are created. */
static void topics_changed(struct topics_watch *w)
{
	struct dedup *d = CONTAINER_OF(w, struct dedup, watch);
	if (d->standby.due_ns == 0)
		d->tables.host->timer_start(d->tables.host, &d->standby, SWEEP_NS);
}

void dedup_stand_by(struct dedup *d)
{
	d->standby = (struct mosaic_timer){ .fire = look_for_windows, .data = d };
	d->watch = (struct topics_watch){ .changed = topics_changed };
	topics_watch(d->tables.topics, &d->watch);
	look_for_windows(&d->standby);
}

struct dedup *dedup_create(const struct tables *tables, struct sends *sends,
			   const struct dedup_options *options)
{
	struct dedup *d = mem_alloc(sizeof(*d));
	*d = (struct dedup){ .windows = { .table_of = table_of, .grown = grown, .count = count },
			     .tables = *tables,
			     .sends = sends,
			     .options = options,
			     .sweep = { .fire = sweep, .data = d } };
	send_repeats_use_windows(sends, &d->windows);
	return d;
}

void dedup_stop(struct dedup *d)
{
	if (d->watch.changed && !d->is_stopped)
		topics_unwatch(&d->watch);
	d->is_stopped = true;
	d->tables.host->timer_stop(d->tables.host, &d->standby);
	d->tables.host->timer_stop(d->tables.host, &d->sweep);
}

void dedup_destroy(struct dedup *d)
{
	EACH_VALUE(&d->topics, struct dedup_topic, t) {
		repeat_table_expire(&t->table, INT64_MAX);
		free(t);
	}
	map_free(&d->topics);
	free(d);
}
