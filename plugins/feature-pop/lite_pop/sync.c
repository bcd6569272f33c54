/*
 * The elements of subscriptionSet are applied in order. Adding names has three phases:
 *
 *   CHECK   validates the names and the limits, and marks the subscriptions that a complete set
 *           names. A refusal in this phase changes no subscription.
 *   PRUNE   removes the subscriptions that a complete set does not name
 *   ADD     subscribes to the new names, and moves the group to the start position
 *
 * Anything may change between two steps, so each step finds the group and the client again.
 */
#include "lite_pop/sync.h"
#include "base/limit_watch.h"
#include "base/num.h"
#include "lite_pop/checks.h"
#include "lite_pop/copies.h"
#include "lite_pop/lite_settings.h"
#include "lite_pop/progress.h"
#include "lite_pop/sync_entry.h"
#include "pop/poppers.h"
#include "rpc/call.h"
#include "wire/codes.h"
#include <inttypes.h>

#define NAMES_PER_STEP 64
#define STEP_NS 2000 /* estimates for the slicer */
#define NAME_NS 600
#define SEEK_NS 10000

enum phase { PHASE_CHECK, PHASE_PRUNE, PHASE_ADD };

/* One step. */
struct sync_step {
	struct lite_pops *service;
	const struct request *req;
	struct lite_sync *sync;
	struct sync_entry entry;
	size_t n_names;
	struct lite_settings settings;
	struct lite_client *client;
};

static struct lite_topic *find_named(const struct sync_step *s, size_t i)
{
	return lite_find(s->service->lite, s->entry.parent, sync_entry_name(&s->entry, i));
}

/* Returns the index after the last name of this step. */
static size_t step_end(const struct sync_step *s)
{
	size_t n = s->n_names - s->sync->at < NAMES_PER_STEP ? s->n_names - s->sync->at
							     : NAMES_PER_STEP;
	s->sync->cost_ns += n * NAME_NS;
	return s->sync->at + n;
}

static enum lite_step enter(const struct sync_step *s, enum phase phase)
{
	s->sync->phase = phase;
	s->sync->at = 0;
	return LITE_AGAIN;
}

static void unsubscribe(struct lite_pops *p, struct lite_cursor *subscription)
{
	struct lite_topic *t = subscription->topic;
	lite_unsubscribe(p, subscription);
	lite_release(p->lite, t);
}

/* ---- checking ---- */

static void set_mark(const struct sync_step *s, struct lite_cursor *subscription)
{
	s->client->n_marked += subscription->mark != s->client->mark;
	subscription->mark = s->client->mark;
}

static bool has_space_for_subscriber(const struct sync_step *s, const struct lite_topic *t)
{
	uint32_t n = 0;
	for (const struct lite_cursor *c = t->consumers; c; c = c->next)
		n += lite_client_subscribes(lite_cursor_client(s->service, c));
	if (!limit_refuses(s->service->tables.host, LIMIT_LITE_SUBSCRIBERS, n,
			   LITE_SUBSCRIBERS_MAX))
		return true;
	reply_remark(&s->req->ticket, RES_LITE_SUBSCRIPTION_QUOTA_EXCEEDED,
		     "lite topic \"%.*s\" already has the maximum of %d subscribers",
		     SLICE_ARG(lite_topic_name(t)), LITE_SUBSCRIBERS_MAX);
	return false;
}

static bool check_name(const struct sync_step *s, size_t i)
{
	if (!lite_name_is_legal(sync_entry_name(&s->entry, i))) {
		reply_remark(&s->req->ticket, RES_INVALID_PARAMETER,
			     "element %zu of \"liteTopicSet\" is not a valid name of a lite topic: "
			     "use 1 to %d letters, digits, '-' or '_'", i, LITE_NAME_MAX);
		return false;
	}
	if (s->entry.parent.len + 1 + sync_entry_name(&s->entry, i).len > ENTRY_NAME_MAX) {
		reply_remark(&s->req->ticket, RES_INVALID_PARAMETER,
			     "element %zu of \"liteTopicSet\" is too long: the names of a lite "
			     "topic and its parent can have %d characters together",
			     i, ENTRY_NAME_MAX - 1);
		return false;
	}
	const struct lite_topic *t = find_named(s, i);
	struct lite_cursor *subscription = lite_subscription_find(t, s->client);
	if (subscription)
		set_mark(s, subscription);
	s->sync->n_new += !subscription;
	return subscription || !t || has_space_for_subscriber(s, t);
}

/* Returns true if the client may get `n_new` subscriptions after it has lost `n_removed`. */
static bool check_quota(const struct sync_step *s, int64_t n_new, int64_t n_removed)
{
	int64_t max = lite_options(s->service->lite)->max_subscriptions;
	int64_t of_client = s->client->n_cursors + n_new - n_removed;
	if (n_new <= n_removed)
		return true;
	bool is_over_quota = s->settings.client_quota >= 0 && of_client > s->settings.client_quota;
	if (is_over_quota)
		reply_remark(&s->req->ticket, RES_LITE_SUBSCRIPTION_QUOTA_EXCEEDED,
			     "the client would subscribe to %" PRId64 " lite topics, but the group "
			     "attribute \"lite.sub.client.quota\" allows %" PRId64,
			     of_client, s->settings.client_quota);
	else if ((int64_t)s->service->stats.subscriptions + n_new - n_removed > max)
		reply_remark(&s->req->ticket, RES_LITE_SUBSCRIPTION_QUOTA_EXCEEDED,
			     "the broker would exceed its limit of %" PRId64 " subscriptions to "
			     "lite topics: raise the option \"lite.maxSubscriptions\"", max);
	else
		return true;
	limit_refused(s->service->tables.host,
		      is_over_quota ? LIMIT_LITE_QUOTA : LIMIT_LITE_SUBSCRIPTIONS);
	return false;
}

static enum lite_step check_some(const struct sync_step *s)
{
	struct lite_sync *sync = s->sync;
	bool replaces = s->entry.action == SYNC_REPLACE;
	if (sync->at == 0 && replaces) {
		sync->mark = ++s->client->mark;
		s->client->n_marked = 0;
	}
	for (size_t end = step_end(s); sync->at < end; sync->at++)
		if (!check_name(s, sync->at))
			return LITE_ANSWERED;
	if (sync->at < s->n_names)
		return LITE_AGAIN;
	int64_t n_unmarked = (int64_t)s->client->n_cursors - s->client->n_marked;
	if (!check_quota(s, sync->n_new, replaces ? num_max(n_unmarked, 0) : 0))
		return LITE_ANSWERED;
	if (replaces)
		lite_copies_forget(s->client, s->req->ticket.peer, slice("", 0));
	return enter(s, replaces ? PHASE_PRUNE : PHASE_ADD);
}

/* ---- removing ---- */

/* Removes the first subscription of the list if it is unmarked, or else moves it to the end. */
static void prune_first(const struct sync_step *s, struct list *list)
{
	if (list_empty(list))
		return;
	struct lite_cursor *first = LIST_ENTRY(list->next, struct lite_cursor, link);
	if (first->mark != s->client->mark) {
		unsubscribe(s->service, first);
		return;
	}
	list_remove(&first->link);
	list_add_tail(list, &first->link);
}

/* The lists are rotated, because a position in them would not survive until the next step. */
static enum lite_step prune_some(const struct sync_step *s)
{
	struct lite_client *c = s->client;
	/* After a newer complete set has begun, the marks belong to that set. */
	for (int i = 0; c->mark == s->sync->mark && c->n_marked < c->n_cursors; i++) {
		if (i == NAMES_PER_STEP)
			return LITE_AGAIN;
		/* A mark that has wrapped around makes n_marked too low, hence this limit. */
		if (++s->sync->at > 4 * (size_t)c->n_cursors + LITE_SYNC_BYTES_MAX)
			break;
		s->sync->cost_ns += NAME_NS;
		prune_first(s, &c->idle);
		prune_first(s, &c->ready);
	}
	return s->sync->n_new > 0 ? enter(s, PHASE_ADD) : LITE_DONE;
}

static enum lite_step remove_some(struct sync_step *s)
{
	struct lite_pops *p = s->service;
	const struct group *config = groups_find(p->tables.groups, s->entry.group);
	const struct lite_group *g = lite_group_find(p, s->entry.parent, s->entry.group);
	struct lite_client *client =
		g ? lite_client_find(g, s->entry.client, &s->req->ticket) : NULL;
	if (client && s->entry.action == SYNC_REMOVE_ALL) {
		lite_copies_forget(client, s->req->ticket.peer, slice("", 0));
		lite_client_close(p, client);
	}
	if (!client || s->entry.action == SYNC_REMOVE_ALL)
		return LITE_DONE;
	bool rewinds = config && lite_settings_of(config).rewinds_on_unsubscribe;
	for (size_t end = step_end(s); s->sync->at < end; s->sync->at++) {
		const struct lite_topic *t = find_named(s, s->sync->at);
		struct lite_cursor *own = lite_subscription_find(t, client);
		if (own)
			lite_copies_forget(client, s->req->ticket.peer, lite_topic_name(t));
		if (own && rewinds)
			lite_progress_reset(p, g, own->topic, 0);
		if (own)
			unsubscribe(p, own);
	}
	return s->sync->at < s->n_names ? LITE_AGAIN : LITE_DONE;
}

/* ---- adding ---- */

/* Behind a load balancer, only the gateway that has announced the client can reach it. */
static struct peer *peer_of(const struct lite_pops *p, const struct lite_client *c)
{
	if (c->peer && clients_consumer_on(p->tables.clients, c->peer, c->group->name))
		return c->peer;
	struct peer *member = poppers_find_member(&p->tables, c->group->name, c->id, c->text, NULL);
	return member ? member : c->peer;
}

static void notify_loss(struct lite_client *c, struct peer *peer, const struct lite_topic *t)
{
	size_t names_len = c->id.len + c->group->name.len + t->name_len;
	uint32_t room = CALL_ROOM + (uint32_t)HEADER_FIELD_ROOM(32, names_len);
	struct call_writer cw;
	lite_copies_forget(c, peer, lite_topic_name(t));
	/* A client that misses the notice gets another one for its next complete set. */
	if (!peer || !call_begin(&cw, peer, REQ_NOTIFY_UNSUBSCRIBE_LITE, true, room, 0))
		return;
	header_put(&cw.w, "liteTopic", lite_topic_name(t));
	header_put(&cw.w, "consumerGroup", c->group->name);
	header_put(&cw.w, "clientId", c->id);
	call_end_oneway(&cw, slice(NULL, 0));
}

/* Returns a subscription of another open client in the group, or NULL. */
static struct lite_cursor *find_holder(const struct sync_step *s, const struct lite_topic *t)
{
	struct lite_cursor *c = lite_cursor_find(s->service, t, s->client->group);
	for (; c; c = lite_cursor_next_alias(c)) {
		const struct lite_client *owner = lite_cursor_client(s->service, c);
		if (owner != s->client && lite_client_subscribes(owner))
			return c;
	}
	return NULL;
}

/*
 * Makes the client the only subscriber in its group. Some SDKs ignore the notice and keep the name
 * in their complete set. A complete set or a restore therefore takes nothing from a connected
 * holder, and the function returns false.
 */
static bool take_over(const struct sync_step *s, struct lite_topic *t)
{
	struct lite_pops *p = s->service;
	for (struct lite_cursor *held; (held = find_holder(s, t));) {
		struct lite_client *holder = lite_cursor_client(p, held);
		struct peer *peer = peer_of(p, holder);
		if ((s->entry.action == SYNC_REPLACE || s->entry.is_restore) && peer &&
		    peer_is_open(peer)) {
			notify_loss(s->client, peer_of(p, s->client), t);
			return false;
		}
		notify_loss(holder, peer, t);
		lite_unsubscribe(p, held);
		if (s->settings.rewinds_on_takeover)
			lite_progress_reset(p, s->client->group, t, 0);
	}
	return true;
}

/* Sets *offset to the start position, or to -1 if the position stays as it is. */
static enum lite_step find_start(const struct sync_step *s, struct lite_topic *t, int64_t *offset)
{
	const struct sync_entry *e = &s->entry;
	int64_t end = t ? lite_visible_end(s->service->lite, t) : 0;
	*offset = e->start == START_AT_OFFSET    ? num_min(e->value, end)
		  : e->start == START_BEFORE_END ? num_max(end - e->value, 0)
						 : -1;
	if (e->start != START_AT_TIME || !t)
		return LITE_DONE;
	s->sync->cost_ns += SEEK_NS;
	enum lite_step step =
		lite_seek_time(s->service, s->req, t, &s->sync->wait, &s->sync->seek, e->value);
	*offset = s->sync->seek.low;
	return step;
}

static enum lite_step add_name(const struct sync_step *s, size_t i)
{
	struct lite_pops *p = s->service;
	struct lite_topic *t = find_named(s, i);
	bool is_new = !lite_subscription_find(t, s->client);
	int64_t offset;
	enum lite_step step = find_start(s, t, &offset);
	if (step != LITE_DONE)
		return step;
	/* Other requests may have used up a limit since the check. */
	if (is_new && s->entry.action == SYNC_ADD && !check_quota(s, 1, 0))
		return LITE_ANSWERED;
	if (!t)
		t = lite_find_or_hold(p->lite, s->entry.parent, sync_entry_name(&s->entry, i));
	if (!t) {
		reply_remark(&s->req->ticket, RES_LITE_SUBSCRIPTION_QUOTA_EXCEEDED,
			     "too many parent topics on this broker have lite topics: delete an "
			     "unused parent topic");
		return LITE_ANSWERED;
	}
	if (s->settings.is_exclusive && (is_new || s->entry.action == SYNC_ADD) && !take_over(s, t))
		return LITE_DONE;
	if (offset >= 0 && (is_new || !s->sync->is_repeat))
		lite_progress_reset(p, s->client->group, t, offset);
	if (is_new)
		lite_subscribe(p, t, s->client);
	return LITE_DONE;
}

static enum lite_step add_some(const struct sync_step *s)
{
	bool has_start = s->entry.may_repeat && s->entry.start != START_UNCHANGED;
	if (s->sync->at == 0)
		s->sync->is_repeat =
			has_start && s->client->last_start == sync_entry_start_id(&s->entry);
	for (size_t end = step_end(s); s->sync->at < end; s->sync->at++) {
		enum lite_step step = add_name(s, s->sync->at);
		if (step != LITE_DONE)
			return step;
	}
	if (s->sync->at < s->n_names)
		return LITE_AGAIN;
	if (has_start)
		s->client->last_start = sync_entry_start_id(&s->entry);
	return LITE_DONE;
}

/* ---- one element ---- */

/* Sets the settings and the client of an element that adds names. Returns false after a refusal. */
static bool open_client(struct sync_step *s)
{
	struct lite_pops *p = s->service;
	const struct ticket *to = &s->req->ticket;
	const struct group *config = groups_find(p->tables.groups, s->entry.group);
	if (config && !config->consume_enable) {
		reply_remark(to, RES_ILLEGAL_OPERATION,
			     "group \"%s\" cannot subscribe, because its setting \"consumeEnable\" "
			     "is false", config->name);
		return false;
	}
	struct lite_group *g = lite_check_group(p, s->req, s->entry.parent, s->entry.group);
	if (g && g->is_wildcard && s->entry.action == SYNC_ADD) {
		reply_remark(to, RES_ILLEGAL_OPERATION,
			     "group \"%.*s\" cannot subscribe to single lite topics, because the "
			     "attribute \"lite.sub.wildcard\" already subscribes the group to all "
			     "lite topics",
			     SLICE_ARG(g->name));
		return false;
	}
	s->client = g ? lite_client_get(p, g, s->entry.client, to) : NULL;
	if (!s->client)
		return false;
	s->settings = lite_settings_of(groups_find(p->tables.groups, s->entry.group));
	struct peer *before = s->client->peer;
	s->client->peer = peer_ref(to->peer);
	if (before)
		peer_unref(before);
	lite_copies_add(s->client, s->req);
	return true;
}

static enum lite_step run_entry(struct sync_step *s)
{
	if (s->entry.action == SYNC_REMOVE || s->entry.action == SYNC_REMOVE_ALL)
		return remove_some(s);
	if (!open_client(s))
		return LITE_ANSWERED;
	if (s->client->group->is_wildcard)
		return LITE_DONE;
	if (s->sync->phase == PHASE_CHECK)
		return check_some(s);
	return s->sync->phase == PHASE_PRUNE ? prune_some(s) : add_some(s);
}

enum lite_step lite_sync_step(struct lite_pops *p, const struct request *req, const json_t *body,
			      struct lite_sync *sync)
{
	const json_t *entries = json_object_get(body, "subscriptionSet");
	struct sync_step s = { .service = p, .req = req, .sync = sync };
	sync->cost_ns = STEP_NS;
	if (json_array_size(entries) == 0) {
		reply_remark(&req->ticket, RES_ILLEGAL_OPERATION,
			     "the request body must have a \"subscriptionSet\" that is not empty");
		return LITE_ANSWERED;
	}
	if (!lite_check_service(p, req) ||
	    !sync_entry_read(req, json_array_get(entries, sync->entry), &s.entry))
		return LITE_ANSWERED;
	s.n_names = json_array_size(s.entry.names);
	enum lite_step step = run_entry(&s);
	if (!lite_check_written(p, step == LITE_ANSWERED ? NULL : req))
		return LITE_ANSWERED;
	if (step != LITE_DONE)
		return step;
	sync->n_new = 0;
	enter(&s, PHASE_CHECK);
	return ++sync->entry < json_array_size(entries) ? LITE_AGAIN : LITE_DONE;
}

void lite_sync_answer(struct lite_pops *p, const struct request *req)
{
	if (!lite_check_service(p, req))
		return;
	pop_answer_when_kept(&p->journal, req);
	journal_write(&p->journal);
	log_run_end(p->tables.log);
}
