/*
 * Each step chooses its file from the current list, because a merge or a repack may move messages
 * to a new file during the search. Damaged records are left out, as they are in the commit log.
 */
#include "rescue/search.h"

#include "records/clock.h"
#include "records/index_file.h"
#include "rescue/rescue_priv.h"

#define RUN_NS 20
#define RECORD_NS 200

/* Slots are reused, so a slot alone does not identify a file. */
struct scanned_id {
	uint32_t slot, len, checksum;
};

static struct scanned_id id_of(const struct rescue *r, uint32_t slot)
{
	return (struct scanned_id){ slot, r->list.files[slot].len, r->list.files[slot].checksum };
}

/* Returns the lowest log offset that can still enter the result. */
static uint64_t lowest_wanted(const struct rescue_search *s)
{
	return s->n == s->max ? s->matches[s->n - 1].at + 1 : s->from;
}

/* After a jump of the clock, a run's first and last time do not bound the others. */
static bool must_scan(const struct rescue *r, const struct rescue_search *s,
		      const struct rescue_run *run)
{
	const struct scanned_id id = id_of(r, run->slot);
	bool is_in_time = r->queues->clock->n_jumps > 0 ||
			  (run->first_ms <= s->end_ms && run->last_ms >= s->begin_ms);
	return is_in_time && run->first_at < s->below && run->last_at >= lowest_wanted(s) &&
	       !map_get(&s->scanned, slice(&id, sizeof(id)));
}

/* Returns the newest run that must be scanned, or NULL. */
static const struct rescue_run *next_run(const struct rescue *r, const struct rescue_search *s,
					 uint64_t *cost_ns)
{
	const struct rescue_run *newest = NULL;
	EACH_VALUE(&r->list.queues, const struct rescue_queue, q) {
		uint32_t n = slice_eq(q->topic, s->topic) ? q->n_runs : 0;
		*cost_ns += RUN_NS * (n + UINT64_C(1));
		while (n-- > 0)
			if ((!newest || q->runs[n].last_at > newest->last_at) &&
			    must_scan(r, s, &q->runs[n]))
				newest = &q->runs[n];
	}
	return newest;
}

static bool has_key(const struct message *m, struct mosaic_slice wanted)
{
	struct index_keys keys = index_keys_of(m);
	for (struct mosaic_slice key; index_keys_next(&keys, &key);)
		if (slice_eq(key, wanted))
			return true;
	return false;
}

/* A file may still hold messages that were released. */
static bool is_match(struct rescue *r, const struct rescue_search *s, const struct message *m)
{
	if (!slice_eq(m->topic, s->topic) || !has_key(m, s->key))
		return false;
	int64_t order_ms = clock_order(r->queues->clock, (uint64_t)m->phys_offset, m->store_ms);
	return ((m->store_ms >= s->begin_ms && m->store_ms <= s->end_ms) ||
		(order_ms >= s->begin_ms && order_ms <= s->end_ms)) &&
	       r->reader.next_offset(&r->reader, m->topic, m->queue_id, m->queue_offset) ==
		       m->queue_offset;
}

/* Several files may have the same message. */
static void add_match(struct rescue_search *s, struct rescue_match match)
{
	uint32_t i = 0;
	while (i < s->n && s->matches[i].at > match.at)
		i++;
	if (i < s->n && s->matches[i].at == match.at)
		return;
	memmove(&s->matches[i + 1], &s->matches[i], (s->n - i) * sizeof(match));
	s->matches[i] = match;
	s->n += s->n < s->max;
}

static void scan(struct rescue *r, struct rescue_search *s, const struct rescue_content *c)
{
	for (uint32_t i = c->n; i-- > 0;) {
		struct mosaic_slice record = rescue_content_slice(c, i, i + 1);
		uint64_t at = c->records[i].at;
		struct message m;
		uint32_t len;
		if (at >= lowest_wanted(s) && at < s->below &&
		    record_decode(record.ptr, record.len, false, &m, &len) == RECORD_MESSAGE &&
		    is_match(r, s, &m))
			add_match(s, (struct rescue_match){ at, m.queue_offset, m.queue_id });
	}
}

int rescue_search_step(struct rescue *r, struct rescue_search *s, struct mosaic_req *wait,
		       uint64_t *cost_ns)
{
	const struct rescue_run *run = next_run(r, s, cost_ns);
	const struct rescue_content *c;
	if (!run)
		return 0;
	const struct scanned_id id = id_of(r, run->slot);
	int rc = file_cache_get_for_search(r, id.slot, wait, &c);
	if (rc == MOSAIC_PENDING)
		return rc;
	if (rc == 0) {
		scan(r, s, c);
		s->has_damage |= !rescue_file_is_whole(&r->list.files[id.slot]);
		*cost_ns += RECORD_NS * (uint64_t)c->n + id.len / 2; /* and its verification */
	} else {
		s->status = rc;
	}
	map_put(&s->scanned, slice(&id, sizeof(id)), s);
	return MOSAIC_E_AGAIN;
}

void rescue_search_free(struct rescue_search *s)
{
	map_free(&s->scanned);
}
