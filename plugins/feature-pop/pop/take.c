/*
 * Selects the messages of a pop. It searches one queue after another, starting at a random one. In
 * a priority topic it starts at the highest queue, and in a wide topic it searches only the
 * candidate queues (scan.h). A woken poll searches only the queues that have changed.
 * For each queue:
 *
 *   check_queue  once for each lane: whether its queue was replaced (align.h)
 *   find_fresh   where the group's fresh messages begin, by the ledger and by its offset
 *   take_ready   those whose invisible time is over, from their own place in the queue
 *   take_fresh   new ones that match the subscription
 *
 * Failure modes: the first read that pends ends the taking, and what was warm is the answer; a
 * lease whose message is deleted or damaged ends, and is counted; at a limit only ready ones are
 * taken.
 */
#include "base/map_hint.h"
#include "base/num.h"
#include "handlers/start_search.h"
#include "metadata/first_starts.h"
#include "metadata/group_start.h"
#include "pop/align.h"
#include "pop/polls_priv.h"
#include "pop/pops_priv.h"
#include "pop/revive.h"
#include "wire/codes.h"
#include "wire/gateway_fields.h"

#define ANSWER_BYTES (256 * 1024) /* as a pull's; one message more may be in it */
#define READ_COST 500 /* and for each unit, beside that of a filter: POP_COST_MOST */
#define UNIT_COST 25
#define RESCAN_MAX 4096 /* rejected messages of one queue that a waiting pop reads again */
#define LOOK_AGAIN_NS ((int64_t)SECOND_NS) /* for what no poll is woken by */
#define ARCHIVE_AGAIN_NS (10 * (int64_t)MS_NS) /* while a block of the archive is being fetched */

/* A pop at one queue. */
struct take {
	struct pop *pop;
	struct topic *topic;
	const struct account *account; /* NULL, as the lane: nothing was popped so far */
	int64_t now_ns;
	struct queue *queue;
	struct lane *lane;
	bool is_open;  /* the members below are valid */
	int64_t fresh; /* the first such offset */
	int64_t end;   /* nothing is taken from here on: POP_SPAN */
	bool awaits_repair; /* `end` is a damaged message that may still be repaired */
};

static struct take take_of(struct pop *p, struct topic *topic)
{
	struct mosaic_slice name = slice(topic->name, topic->name_len);
	return (struct take){ .pop = p,
			      .topic = topic,
			      .account = ledger_find(&p->pops->ledger, name, p->key.group),
			      .now_ns = (int64_t)host_now_ns(p->pops->tables.host) };
}

static int64_t room_of(const struct pop *p)
{
	if (p->is_cold || p->is_complete || p->records.len >= ANSWER_BYTES)
		return 0;
	return num_min(p->max_count, POP_COUNT_MAX) - p->n_picks;
}

static void again_at(const struct take *t, int64_t at_ns)
{
	t->pop->again_ns = num_min(t->pop->again_ns, at_ns);
}

/* Whether there is time for one more read. If not, a poll goes on in the next turn. */
static bool may_search(const struct take *t)
{
	if (t->pop->cost >= POP_COST_MOST)
		again_at(t, t->now_ns);
	return t->pop->cost < POP_COST_MOST;
}

static void note(const struct take *t, enum entry_kind kind, int64_t offset, uint64_t set)
{
	journal_add(&t->pop->pops->journal, &(struct entry){ .kind = kind,
							     .topic = queue_topic(t->queue),
							     .group = t->pop->key.group,
							     .queue_id = t->queue->queue_id,
							     .offset = offset,
							     .set = set });
}

static void commit(const struct take *t, int64_t offset)
{
	offsets_commit(t->pop->pops->tables.offsets, queue_topic(t->queue), t->pop->key.group,
		       t->queue->queue_id, offset);
}

static void count_lost(const struct take *t, uint32_t n)
{
	quota_count_lost(&t->pop->pops->quota, t->queue, t->pop->key.group, n);
}

/* ---- where the group is ---- */

/* Sets t->fresh to the queue's end at the group's first start. Returns 0 or MOSAIC_E_AGAIN. */
static int find_start(struct take *t, bool commits)
{
	const struct pop *p = t->pop;
	const struct start_query query = { t->topic, p->key.group, t->queue->queue_id, commits };
	return start_search(p->pops->start_searches, &query, &t->fresh) == 0 ? 0 : MOSAIC_E_AGAIN;
}

/* As in Apache RocketMQ, a new group gets all of a young queue, or else its last message. */
static int start_from_last(struct take *t)
{
	const struct pop *p = t->pop;
	const struct tables *tables = &p->pops->tables;
	const struct queue *q = t->queue;
	uint64_t first_at = q->min_phys != UINT64_MAX ? q->min_phys : q->made_at;
	int rc = 0;
	if (q->min_offset == 0 &&
	    gather_is_near_end(q->log, p->pops->limits->memory_bytes, first_at)) {
		group_start_explain(tables, q, p->key.group, consume_from_wheres[FROM_LAST_OFFSET]);
		return 0;
	}
	t->fresh = q->visible;
	if (!p->only_looks && first_starts_cover(t->topic) && queue_first_offset(q) < q->visible) {
		(void)first_start_record(tables->offsets, queue_topic(q), p->key.group,
					 (int64_t)host_wall_ms(tables->host));
		rc = find_start(t, false);
	}
	t->fresh = num_min(t->fresh, q->visible - 1);
	return rc;
}

/* Sets t->fresh by the rules of group_start.h. A group whose offsets were not saved before a crash
 * is not new: it still has its account. */
static int choose_start(struct take *t)
{
	const struct pop *p = t->pop;
	const struct tables *tables = &p->pops->tables;
	const struct group *group = groups_find(tables->groups, p->key.group);
	enum group_start rule = group_start_rule(tables, t->topic, group, &p->req->header);
	bool wants_end = rule == START_LAST || (rule == START_BY_CLIENT && p->is_from_last);
	t->fresh = queue_first_offset(t->queue);
	if (t->topic != p->topic || rule == START_FIRST)
		return 0;
	if (wants_end && p->req->header.code != REQ_PEEK_MESSAGE && !t->account &&
	    group_start_is_new(tables, t->topic, group))
		return find_start(t, true);
	return p->is_from_last ? start_from_last(t) : 0;
}

/* The lane follows an offset that others have moved: the group's pulls, an operator, retention. */
static int follow_offset(struct take *t, int64_t offset, bool is_by_retention)
{
	struct lane *lane = t->lane;
	uint32_t n_leases = lane->n_leases;
	if (offset < lane->committed || lane->next > t->queue->max_offset)
		note(t, ENTRY_RESET, offset, offsets_new_version(t->pop->pops->tables.offsets));
	else if (offset > lane->committed && n_leases > 0)
		note(t, ENTRY_SKIP, offset, 0);
	else
		return 0;
	int rc = journal_write(&t->pop->pops->journal);
	if (is_by_retention)
		count_lost(t, n_leases - lane->n_leases);
	return rc;
}

static int find_fresh(struct take *t)
{
	const struct queue *q = t->queue;
	struct offsets *offsets = t->pop->pops->tables.offsets;
	int64_t stored = offsets_get(offsets, queue_topic(q), t->pop->key.group, q->queue_id);
	/* Clients commit -1 for "not known"; a lane knows. */
	t->fresh = stored >= 0 ? stored : t->lane ? t->lane->committed : -1;
	if (UNLIKELY(t->fresh < 0) && choose_start(t) != 0)
		return MOSAIC_E_AGAIN;
	int64_t first = queue_first_offset(q);
	t->fresh = num_max(num_min(t->fresh, q->max_offset), first);
	if (t->fresh != stored && !t->pop->only_looks)
		commit(t, t->fresh);
	if (!t->pop->only_looks) /* it has had its effect: no later pull is to go back to it */
		offsets_end_reset(offsets, queue_topic(q), t->pop->key.group, q->queue_id);
	if (!t->account && !t->pop->only_looks) /* the ledger does not show that the group pops */
		first_start_note_reader(offsets, queue_topic(q), t->pop->key.group, READER_POPS);
	if (!t->lane)
		return 0;
	int rc = follow_offset(t, t->fresh, stored < first);
	t->fresh = num_max(t->fresh, t->lane->next);
	return rc;
}

/* ---- reading ---- */

static const struct subscription everything = { .all = true };

/* Reads up to n messages into the gather of pops->read. Returns the result of gather_run(). */
static int read_queue(const struct take *t, const struct subscription *sub, int64_t offset,
		      int64_t n, bool may_defer)
{
	struct pop *p = t->pop;
	struct gather *g = &p->pops->read->gather;
	g->want = (struct gather_want){ .scheduler = p->pops->tables.scheduler,
					.log = t->queue->log,
					.memory_bytes = p->pops->limits->memory_bytes,
					.n_waits = p->turn.tries,
					.topic = queue_topic(t->queue),
					.group = p->key.group,
					.queue_id = t->queue->queue_id,
					.queue = t->queue,
					.sub = sub,
					.offset = offset,
					.max_count = n,
					.may_defer = may_defer,
					.max_bytes = ANSWER_BYTES - (int64_t)p->records.len };
	int rc = gather_run(g);
	p->is_cold = rc == MOSAIC_PENDING;
	return rc;
}

/* A lane covers only messages that are older than its last entry. If the last of them is newer, the
 * queue was replaced without this broker, for example while Apache RocketMQ used the store. */
static int check_queue(const struct take *t)
{
	struct pops *pops = t->pop->pops;
	struct gather *g = &pops->read->gather;
	const struct queue *q = t->queue;
	struct lane *lane = t->lane;
	bool is_replaced = false;
	if (lane->next > q->min_offset) {
		int rc = read_queue(t, &everything, lane->next - 1, 1, false);
		if (rc != 0)
			return rc;
		is_replaced = g->n_records > 0 && g->records[0].index == lane->next - 1 &&
			      g->records[0].unit.phys_offset > lane->changed_at;
		gather_release(g);
	}
	lane->must_check_queue = false;
	t->pop->has_passed = true;
	if (!is_replaced)
		return 0;
	/* Only an offset beyond the lane is known to belong to the new queue. */
	int64_t stored =
		offsets_get(pops->tables.offsets, queue_topic(q), t->pop->key.group, q->queue_id);
	align_restart_lane(&pops->journal, t->account, q->queue_id,
			   stored > lane->committed ? stored : queue_first_offset(q));
	return journal_write(&pops->journal);
}

/*
 * Picks up to n messages from *offset on and below `end`, and moves *offset behind what it has
 * looked at. 0, MOSAIC_PENDING or an error.
 */
static int read_picks(struct take *t, const struct subscription *sub, int64_t *offset, int64_t end,
		      int64_t n)
{
	struct pop *p = t->pop;
	struct gather *g = &p->pops->read->gather;
	size_t len = p->records.len;
	/* The other queues need not wait for the archive, unless they have a lower priority. */
	int rc = read_queue(t, sub, *offset, n, t->topic->type != TOPIC_PRIORITY);
	if (p->is_cold) /* what a filter has turned down so far is not read again */
		*offset = num_min(g->n_records > 0 ? g->records[0].index : g->next, end);
	if (rc != 0)
		return rc;
	if (!gather_is_allowed(g, p->req, p->n_picks == 0)) {
		p->is_refused = p->n_picks == 0;
		gather_release(g);
		return MOSAIC_E_DENIED;
	}
	if (g->awaited < end) { /* a message is being repaired, or fetched from the archive */
		bool is_fetching = g->archive_status == MOSAIC_PENDING;
		t->end = num_min(t->end, g->awaited);
		t->awaits_repair = true;
		p->is_unfinished |= is_fetching;
		again_at(t, t->now_ns + (is_fetching ? ARCHIVE_AGAIN_NS : LOOK_AGAIN_NS));
	}
	if (len > 0 && g->n_bytes > ANSWER_BYTES) /* so large a message has an answer for itself */
		end = t->end = *offset;
	for (uint32_t i = 0; i < g->n_records && g->records[i].index < end; i++) {
		p->picks[p->n_picks++] = (struct pick){ .topic = t->topic,
							.queue_id = t->queue->queue_id,
							.offset = g->records[i].index,
							.size = g->records[i].unit.size,
							.kind = ENTRY_POP };
		len += g->records[i].unit.size;
		t->end = num_min(t->end, g->records[i].index + POP_SPAN);
	}
	p->cost += READ_COST + UNIT_COST * num_max(g->next - *offset, 0) + (int64_t)g->cost;
	for (uint32_t i = 0; p->records.len < len; i++)
		buf_append(&p->records, g->pieces[i].ptr,
			   (size_t)num_min(g->pieces[i].len, (int64_t)(len - p->records.len)));
	gather_release(g);
	*offset = num_max(*offset, num_min(g->next, end));
	return 0;
}

/* ---- ready messages ---- */

/* The lease is handed out once more, with a receipt that no earlier attempt has. */
static void pick_again(const struct take *t, struct pick *pick, const struct lease *lease)
{
	bool is_held = lease->due_ns > t->now_ns;
	pick->kind = is_held ? ENTRY_CHANGE : ENTRY_POP;
	pick->attempt = is_held ? lease->attempt : lease_next_attempt(lease);
	if (!is_held || lease->attempt > 0)
		pick->origin_pop_ms = lease->origin_pop_ms;
	t->pop->pop_ms = num_max(t->pop->pop_ms, lease->last_pop_ms + 1);
}

/* The leases from this one on whose offsets follow each other: one read. *offset: behind them. */
static int take_run(struct take *t, const struct lease *lease, int64_t due_by_ns, int64_t *offset)
{
	struct pop *p = t->pop;
	struct pick *pick = &p->picks[p->n_picks];
	int64_t n = 0;
	for (const struct lease *l = lease;
	     l && l->offset == lease->offset + n && l->due_ns <= due_by_ns && n < room_of(p);
	     l = lane_after(t->lane, l))
		n++;
	*offset = lease->offset;
	int rc = read_picks(t, &everything, offset, lease->offset + n, n);
	for (; lease && lease->offset < *offset; lease = lane_after(t->lane, lease)) {
		if (pick < &p->picks[p->n_picks] && pick->offset == lease->offset) {
			pick_again(t, pick++, lease);
		} else {
			note(t, ENTRY_ACK, lease->offset, 1);
			count_lost(t, 1);
		}
	}
	return rc;
}

/* Those from *offset on that are due by that time. *offset: the first that is left; -1: none. */
static int take_ready(struct take *t, int64_t due_by_ns, int64_t *offset)
{
	const struct lease *lease;
	int rc = 0;
	while ((lease = lane_seek(t->lane, *offset, due_by_ns))) {
		*offset = lease->offset;
		if (rc != 0 || room_of(t->pop) == 0 || *offset >= t->end || !may_search(t))
			return rc;
		rc = take_run(t, lease, due_by_ns, offset);
	}
	*offset = -1;
	return rc;
}

/* ---- fresh messages ---- */

/* Returns how many fresh messages the response and the limits on leases still allow. */
static int64_t fresh_room(const struct take *t)
{
	struct pop *p = t->pop;
	if (room_of(p) <= 0)
		return 0;
	uint32_t n = quota_available(&p->pops->quota, t->topic, p->key.group,
				     p->n_picks + (uint32_t)room_of(p));
	if (n == 0)
		again_at(t, t->now_ns + LOOK_AGAIN_NS);
	return (int64_t)n - p->n_picks;
}

/* Messages that the group does not want. Without leases its offset says so, and no record. */
static void pass(const struct take *t)
{
	t->pop->has_passed = true;
	if (!t->lane || t->lane->n_leases == 0)
		commit(t, t->fresh);
	else
		note(t, ENTRY_PASS, t->fresh, 0);
}

/* Reports the fresh offsets from `from` on, which this pop has picked or filtered out. */
static void report_read(const struct take *t, int64_t from)
{
	const struct pop *p = t->pop;
	struct read_watch *watch = p->pops->tables.offsets->read_watch;
	if (!watch)
		return;
	const struct group *group =
		map_get_hinted(&p->pops->tables.groups->table, p->key.group, &p->pops->group_hint);
	if (group)
		watch->read(watch, &(struct queue_read){ t->queue, group, NULL, &p->sub, from,
							 t->fresh, p->is_ordered });
}

/* A notification must not pass messages: it can outlive the receives that had its filter, and the
 * group may want them by now. A gateway of release 0.7 asks to be told, and pops instead. */
static void notice_unwanted(const struct take *t)
{
	struct pop *p = t->pop;
	if (!header_bool(&p->req->header, FIELD_REPORTS_UNWANTED, false))
		return;
	p->reports_unwanted = p->hint.is_due;
	again_at(t, t->now_ns + LOOK_AGAIN_NS);
}

/* The consumer may have subscribed to the rejected messages while its pop was waiting, so they are
 * left for its next pop. Only a search that is too long to repeat must save its progress. */
static bool may_pass(const struct take *t, int64_t n_searched)
{
	return !t->pop->has_waited || t->fresh < t->queue->visible || n_searched >= RESCAN_MAX ||
	       t->pop->cost >= POP_COST_MOST;
}

/* Returns the filter of a later receive if the pop has waited with another one, or else NULL. */
static const struct interest *find_newer_filter(const struct take *t)
{
	const struct pop *p = t->pop;
	if (!p->has_waited || p->only_looks || !p->sub.selector || t->topic != p->topic)
		return NULL;
	const struct interest *newest = polls_newest_filter(&p->pops->polls, &p->key);
	return newest && newest->selector != p->sub.selector ? newest : NULL;
}

/* Picks fresh messages, but stops at the first one that only the newer filter accepts. */
static int read_outdated(struct take *t, const struct interest *newer, int64_t n)
{
	struct pop *p = t->pop;
	struct gather *g = &p->pops->read->gather;
	struct subscription sub = everything;
	uint32_t n_before = p->n_picks;
	if (newer->selector)
		subscription_select_by(&sub, newer->selector);
	int rc = read_queue(t, &sub, t->fresh, 1, false);
	if (rc != 0)
		return rc;
	bool is_wanted = g->n_records > 0;
	int64_t end = is_wanted ? g->records[0].index + 1 : num_max(g->next, t->fresh + 1);
	p->cost += READ_COST + UNIT_COST * (end - t->fresh) + (int64_t)g->cost;
	gather_release(g);
	rc = read_picks(t, &p->sub, &t->fresh, num_min(end, t->end), n);
	if (is_wanted && p->n_picks == n_before && t->fresh == end)
		t->fresh = t->end = end - 1;
	return rc;
}

static int take_fresh(struct take *t)
{
	struct pop *p = t->pop;
	uint32_t n_before = p->n_picks;
	int64_t from = t->fresh, n;
	int rc = 0;
	if (p->hint.interest && t->topic == p->topic && from < t->end)
		t->fresh =
			num_min(interest_skip(p->hint.interest, t->queue->queue_id, from), t->end);
	const struct interest *newer = find_newer_filter(t);
	int64_t searched_from = t->fresh;
	while (rc == 0 && p->n_picks == n_before && t->fresh < t->end && may_search(t) &&
	       (n = fresh_room(t)) > 0)
		rc = newer ? read_outdated(t, newer, n)
			   : read_picks(t, &p->sub, &t->fresh, t->end, n);
	if (t->fresh == from)
		return rc;
	if (p->only_looks) {
		notice_unwanted(t);
		return rc;
	}
	if (p->n_picks == n_before && !may_pass(t, t->fresh - searched_from))
		return rc;
	if (p->n_picks == n_before)
		pass(t);
	report_read(t, from);
	return rc;
}

/* ---- one queue ---- */

/* Ready messages take turns with each other, and with the fresh ones: none waits for ever. */
static int take_unordered(struct take *t)
{
	struct pop *p = t->pop;
	struct lane *lane = t->lane;
	uint32_t n_before = p->n_picks;
	int64_t fresh = t->fresh;
	int64_t from = lane_seek(lane, lane->ready_from, t->now_ns) ? lane->ready_from : 0;
	int rc = lane->is_fresh_turn ? take_fresh(t) : 0;
	if (rc == 0 && p->n_picks == n_before)
		rc = take_ready(t, t->now_ns, &from);
	if (rc == 0 && !lane->is_fresh_turn)
		rc = take_fresh(t);
	if (!p->only_looks && (rc == 0 || p->n_picks > n_before)) {
		lane->ready_from = from;
		lane->is_fresh_turn = t->fresh == fresh && fresh < t->queue->visible;
	}
	if (!t->awaits_repair) /* a lease that is due may be the damaged message */
		again_at(t, lane_first_due(lane));
	return rc;
}

/* Returns true if a message after the lane's lowest lease is done. */
static bool has_holes(const struct lane *lane)
{
	return lane->n_leases > 0 && lane_after(lane, NULL)->offset + lane->n_leases < lane->next;
}

/* Gives a ready lease to each acknowledged message of the batch that begins at the lowest lease. */
static int reopen_batch(struct take *t)
{
	struct pop *p = t->pop;
	struct gather *g = &p->pops->read->gather;
	const struct lease *lowest = lane_after(t->lane, NULL);
	struct entry e = { ENTRY_ADOPT, queue_topic(t->queue), p->key.group, t->queue->queue_id,
			   .set = 1, .pop_ms = lowest->last_pop_ms };
	int64_t from = lowest->offset, end = num_min(t->lane->next, from + POP_SPAN), n = 0;
	int rc = 0;
	while (from < end && n < POP_COUNT_MAX &&
	       (rc = read_queue(t, &p->sub, from, POP_COUNT_MAX - n, false)) == 0) {
		for (uint32_t i = 0; i < g->n_records; i++, n++) {
			e.offset = g->records[i].index;
			if (e.offset < end && !lane_find(t->lane, e.offset))
				journal_add(&p->pops->journal, &e);
		}
		from = g->next > from ? g->next : end; /* no progress at a damaged message */
		gather_release(g);
	}
	if (rc == 0)
		rc = journal_write(&p->pops->journal);
	t->now_ns = (int64_t)host_now_ns(p->pops->tables.host); /* the new leases are due */
	return rc;
}

/* Nothing while a message is held, but for the pop that it is held by: its answer was lost. */
static int take_ordered(struct take *t)
{
	struct lane *lane = t->lane;
	const struct lease *lease = NULL;
	int64_t free_ns = t->now_ns, from = 0;
	for (int i = 0; i < POP_COUNT_MAX && (lease = lane_after(lane, lease)); i++)
		free_ns = num_max(free_ns, lease->due_ns);
	bool is_held = free_ns > t->now_ns;
	if (is_held && (lane->attempt_id == 0 || lane->attempt_id != t->pop->attempt_id)) {
		lane->has_blocked = true;
		again_at(t, free_ns);
		return 0;
	}
	int rc = !is_held && t->pop->wants_whole_batch && has_holes(lane) ? reopen_batch(t) : 0;
	uint32_t n_before = t->pop->n_picks;
	if (rc == 0)
		rc = take_ready(t, num_max(free_ns, t->now_ns), &from);
	/* Fresh messages in the place of acknowledged ones would let the consumer run ahead of an
	 * unacknowledged message without limit. */
	bool must_wait = is_held || (t->pop->n_picks > n_before && has_holes(lane));
	return rc == 0 && from < 0 && !must_wait ? take_fresh(t) : rc;
}

/* Finds the queue, its lane and its first fresh message. Returns 0, also if pop.is_cold is set, or
 * an error. */
static int open_queue(struct take *t, int32_t queue_id)
{
	struct pop *p = t->pop;
	p->pops->stats.queues_searched++;
	t->is_open = t->awaits_repair = false;
	t->queue = topic_queue(p->pops->tables.log, t->topic, queue_id);
	if (!t->queue)
		return MOSAIC_E_NOMEM;
	t->lane = account_lane(t->account, queue_id);
	t->end = t->queue->visible;
	bool must_check = t->lane && t->lane->must_check_queue;
	if (must_check && room_of(p) == 0)
		return 0;
	int rc = must_check ? check_queue(t) : 0;
	if (rc == 0)
		rc = find_fresh(t);
	t->is_open = rc == 0;
	return rc == MOSAIC_PENDING ? 0 : rc;
}

static int take_open_queue(struct take *t)
{
	struct pop *p = t->pop;
	int rc = 0;
	if (t->lane && !p->only_looks)
		t->lane->is_ordered = p->is_ordered;
	if (room_of(p) > 0)
		rc = !t->lane ? take_fresh(t) : p->is_ordered ? take_ordered(t) : take_unordered(t);
	p->n_left += num_max(t->queue->visible - t->fresh, 0);
	return rc == MOSAIC_PENDING ? 0 : rc;
}

static int take_queue(struct take *t, int32_t queue_id)
{
	int rc = open_queue(t, queue_id);
	return t->is_open ? take_open_queue(t) : rc;
}

/* ---- wide topics ---- */

/* A group that starts at the last message must get its offset in every queue before its first
 * response. Otherwise it would skip what is sent to the other queues in the meantime. */
static int position_group(struct take *t, struct pop_scan *scan)
{
	uint32_t n_queues = (uint32_t)t->topic->read_queues;
	for (int i = 0; i < SCAN_STEP && scan->n_positioned < n_queues; i++) {
		int rc = open_queue(t, (int32_t)scan->n_positioned);
		if (!t->is_open)
			return rc;
		scan->n_positioned++;
	}
	return 0;
}

/* Returns true if only a new message, or a change of lane or offset, can give the group work. */
static bool is_idle(const struct take *t)
{
	const struct pop *p = t->pop;
	if (t->fresh < t->queue->visible || (t->lane && t->lane->n_leases > 0))
		return false;
	/* A peek or notification leaves it to the first pop to commit the initial offset. */
	return !p->only_looks || offsets_get(p->pops->tables.offsets, queue_topic(t->queue),
					     p->key.group, t->queue->queue_id) >= 0;
}

static int take_candidate(struct take *t, struct pop_scan *scan, int32_t queue_id)
{
	int rc = open_queue(t, queue_id);
	if (!t->is_open)
		return rc;
	if (is_idle(t)) {
		scan_remove(scan, t->queue);
		return 0;
	}
	scan_keep(scan, t->queue);
	return take_open_queue(t);
}

static int take_wide(struct take *t)
{
	struct pop *p = t->pop;
	struct pop_scan *scan = scan_begin(&p->pops->scans, t->topic, p->key.group);
	int32_t id = 0;
	int rc = 0;
	if (p->is_from_last && !p->only_looks) {
		rc = position_group(t, scan);
		if (rc != 0 || scan->n_positioned < (uint32_t)t->topic->read_queues) {
			p->is_unfinished = true;
			return rc;
		}
	}
	for (int i = 0; i < SCAN_STEP && (id = scan_next(scan)) >= 0; i++) {
		rc = take_candidate(t, scan, id);
		if (rc != 0 || room_of(p) == 0 || !may_search(t)) {
			/* After a cold read, the next try must find the data that is warm then. */
			scan_restart(scan, p->is_cold ? id : id + 1);
			return rc;
		}
	}
	scan->again_ns = p->again_ns = num_min(scan->again_ns, p->again_ns);
	p->is_unfinished |= !scan_is_complete(scan);
	if (p->n_picks > 0 && !scan_is_complete(scan))
		scan_restart(scan, id + 1);
	return 0;
}

/* ---- priority topics ---- */

/* Returns true if the queue has available messages besides its picks, which begin at `first`. */
static bool has_left_messages(const struct take *t, uint32_t first)
{
	const struct pop *p = t->pop;
	if (t->awaits_repair) /* a damaged message must not hold back the lower priorities */
		return false;
	const struct lease *lease = t->lane ? lane_seek(t->lane, 0, t->now_ns) : NULL;
	for (uint32_t i = first; lease && i < p->n_picks; i++)
		if (p->picks[i].offset == lease->offset)
			lease = lane_seek(t->lane, lease->offset + 1, t->now_ns);
	return lease || t->fresh < t->queue->visible;
}

/* Searches from the highest queue down. One read can return fewer messages than the response
 * allows. The response then stays short, so that no lower priority overtakes the remainder. */
static int take_by_priority(struct pop *p)
{
	struct take t = take_of(p, p->topic);
	int rc = 0;
	for (int32_t id = p->topic->read_queues - 1; id >= 0 && rc == 0; id--) {
		uint32_t first = p->n_picks;
		rc = take_queue(&t, id);
		if (t.is_open && p->n_picks > 0 && room_of(p) > 0)
			p->is_complete = has_left_messages(&t, first);
	}
	return rc;
}

/* Returns true for the share of a group's pops that its attribute priority.factor specifies. */
static bool obeys_priority(const struct pop *p)
{
	if (p->topic->type != TOPIC_PRIORITY || p->is_ordered ||
	    p->key.queue_id != POLL_ALL_QUEUES || scan_is_wide(p->topic))
		return false;
	const struct group *group = groups_find(p->pops->tables.groups, p->key.group);
	/* The low bits select the first queue of the other pops. */
	return !group || (int32_t)((p->turn.chance >> 16) % 100) < group->priority_factor;
}

/* ---- all of them ---- */

static int take_narrow(struct take *t, uint64_t chance)
{
	uint64_t n = (uint64_t)num_max(t->topic->read_queues, 0);
	uint64_t queues = t->topic == t->pop->topic ? t->pop->hint.queues : EVERY_QUEUE;
	int rc = 0;
	for (uint64_t i = 0; i < n && rc == 0; i++) {
		int32_t id = (int32_t)((chance + i) % n);
		if (queues & queue_bit(id))
			rc = take_queue(t, id);
	}
	return rc;
}

static int take_topic(struct pop *p, struct topic *topic, int32_t queue_id, uint64_t chance)
{
	struct take t = take_of(p, topic);
	int rc = 0;
	if (queue_id != POLL_ALL_QUEUES)
		return take_queue(&t, queue_id);
	if (!scan_is_wide(topic))
		rc = take_narrow(&t, chance);
	else if (room_of(p) > 0)
		rc = take_wide(&t);
	if (topic != p->topic && t.account && t.account->n_leases > 0)
		again_at(&t, t.now_ns + LOOK_AGAIN_NS);
	if (p->is_unfinished)
		again_at(&t, t.now_ns);
	return rc;
}

int pop_take(struct pop *p)
{
	const struct tables *tables = &p->pops->tables;
	struct topic *topics[1 + REVIVE_RETRY_TOPICS] = { p->topic };
	uint32_t n = 1;
	int rc = 0;
	if (p->turn.tries == 0)
		p->turn.chance = (uint32_t)tables->host->random(tables->host);
	n += revive_retry_topics(tables, p->key.topic, p->key.group, topics + 1);
	p->again_ns = LANE_NEVER;
	if (obeys_priority(p)) {
		rc = take_by_priority(p);
		for (uint32_t i = 1; i < n && rc == 0; i++)
			rc = take_topic(p, topics[i], POLL_ALL_QUEUES, p->turn.chance);
		return rc;
	}
	for (uint64_t i = 0; i < n && rc == 0; i++) {
		struct topic *topic = topics[(p->turn.chance + i) % n];
		rc = take_topic(p, topic, topic == p->topic ? p->key.queue_id : POLL_ALL_QUEUES,
				p->turn.chance / n);
	}
	return rc;
}
