/*
 * Finds the records that have the key. A message moves from a system topic to its own topic, and a
 * retry from a system topic to the retry topic. The searches run in that order, so that they miss
 * no record that moves meanwhile.
 */
#include "base/mem.h"
#include "records/delay.h"
#include "records/timer.h"
#include "search/key_search.h"
#include "why/admin_why_priv.h"
#include "wire/batch_id.h"
#include <stdlib.h>
#include <strings.h>

#define RECORDS_PER_SEARCH 1024 /* the newest ones */

struct search {
	struct why *why;
	struct admin_broker *broker;
};

static char *property(const struct message *m, const char *name)
{
	struct mosaic_slice value = props_find(m->props, name);
	return slice_dup(value.ptr ? value : slice_str(""));
}

/* Only the records of Mosaic state their delay. */
static int64_t delay_of(const struct search *s, const struct message *m)
{
	struct admin quiet = *s->why->admin;
	struct delay_table table = { 0 };
	char *levels = m->prepared_offset != 0 ? NULL
					       : admin_setting(&quiet, s->broker->address,
							       slice_str("messageDelayLevel"));
	bool has_table = levels && !delay_table_parse(&table, levels);
	free(levels);
	return delay_of_record_ms(has_table ? &table : NULL, m, 0);
}

static void add_record(void *search, const struct message *m)
{
	const struct search *s = search;
	struct why_record *r = mem_alloc(sizeof(*r));
	*r = (struct why_record){
		.broker = s->broker,
		.topic = slice_dup(m->topic),
		.id = property(m, PROP_UNIQ_KEY),
		.origin_id = property(m, PROP_ORIGIN_MESSAGE_ID),
		.real_topic = property(m, PROP_REAL_TOPIC),
		.retry_topic = property(m, PROP_RETRY_TOPIC),
		.tag = property(m, PROP_TAGS),
		.producer_group = property(m, "PGROUP"),
		.n_checks = property(m, "TRANSACTION_CHECK_TIMES"),
		.phys = m->phys_offset,
		.offset = m->queue_offset,
		.store_ms = m->store_ms,
		.queue_id = m->queue_id,
		.n_retries = m->reconsume_times,
		.is_recall = props_find(m->props, PROP_TIMER_RECALLS).ptr != NULL,
		.names_lite_topic = props_find(m->props, PROP_LITE_TOPIC).len > 0,
		.is_of_batch = s->why->key && slice_is(batch_id_of(m->props), s->why->key),
		.next = s->why->records,
	};
	(void)message_offset_id((uint8_t *)r->offset_id, &m->store_host, m->phys_offset);
	if (slice_is(m->topic, TOPIC_SCHEDULE))
		(void)__builtin_add_overflow(m->store_ms, delay_of(s, m), &r->due_ms);
	else if (slice_is(m->topic, TIMER_TOPIC))
		r->due_ms = timer_tags_code(props_find(m->props, PROP_TIMER_SLOT), true);
	s->why->records = r;
}

static void free_records(struct why_record *r)
{
	for (struct why_record *next; r; r = next) {
		next = r->next;
		free(r->topic);
		free(r->id);
		free(r->origin_id);
		free(r->real_topic);
		free(r->retry_topic);
		free(r->tag);
		free(r->producer_group);
		free(r->n_checks);
		json_decref(r->facts);
		free(r);
	}
}

void why_free_records(struct why *w)
{
	free_records(w->records);
	free(w->key);
}

/* ---- searches ---- */

static void search_archive(struct why *w, struct key_search *s)
{
	s->admin = w->admin;
	if (!key_search_archives(s))
		why_note(w, "only the newest part of the archive was searched; \"mosaic admin "
			    "why\" searches all of it");
}

/* Returns false if the user may not search the topic or the broker has no key index, and then sets
 * admin->err. Names a broker that fails for another reason. */
static bool search_broker(struct why *w, struct admin_broker *b, struct key_search s,
			  bool with_archive)
{
	struct admin quiet = *w->admin;
	struct search search = { w, b };
	quiet.warnings = json_array();
	quiet.search_limit = RECORDS_PER_SEARCH;
	quiet.code = 0;
	s.admin = &quiet;
	s.to_ms = INT64_MAX;
	s.found = add_record;
	s.ctx = &search;
	bool is_allowed = key_search_log(&s, b) && quiet.code != RES_NO_PERMISSION;
	w->admin->err = quiet.err;
	bool is_partial = quiet.n_partial > w->admin->n_partial;
	bool is_named = is_partial && w->partial_broker == b; /* by an earlier search */
	if (is_partial) {
		w->lacks_retries = true;
		w->partial_broker = b;
	}
	bool is_missing = quiet.n_missing > w->admin->n_missing;
	if (is_allowed && is_missing && !is_named)
		admin_miss(w->admin, b->name, "this broker's messages may be missing");
	if (is_allowed && with_archive && (is_partial || !is_missing))
		search_archive(w, &s);
	key_search_free(&s);
	json_decref(quiet.warnings);
	return is_allowed;
}

static bool search_all(struct why *w, struct key_search s)
{
	bool is_allowed = s.key != NULL;
	ADMIN_EACH_BROKER(w->admin, b)
		if (s.key && !search_broker(w, b, s, true))
			is_allowed = false;
	return is_allowed;
}

static void note_unchecked(struct why *w, const char *what)
{
	w->lacks_retries = true;
	why_note(w, "%s were not checked: that needs a message with a key or ID, the key index, "
		    "and the right Get on their topics", what);
}

void why_find_retries(struct why *w, const char *group, const struct why_record *message,
		      bool pops)
{
	static const char *const prefixes[] = { RETRY_PREFIX, DLQ_PREFIX, RETRY_PREFIX };
	const size_t of_pops = 2; /* that topic has the messages that an operator has redelivered */
	for (size_t i = 0; i < of_pops + pops; i++) {
		struct buf topic = BUF_INIT;
		buf_printf(&topic, "%s%s", prefixes[i], group);
		if (i == of_pops)
			buf_printf(&topic, "+%s", message->topic);
		const struct key_search s = { .topic = buf_cstr(&topic),
					      .key = message->is_of_batch ? message->id : w->key,
					      .from_ms = message->store_ms };
		if (strcmp(s.topic, w->query->topic) != 0 && !search_all(w, s))
			note_unchecked(w, "retries and dead letters");
		buf_free(&topic);
	}
}

/* A recall has only the producer's ID, and not the message's keys. */
bool why_is_recalled(struct why *w, const struct why_record *timer)
{
	struct why_record *kept = w->records;
	bool is_recalled = false;
	w->records = NULL;
	if (timer->id[0] != '\0')
		(void)search_broker(w, timer->broker,
				    (struct key_search){ .topic = TIMER_TOPIC, .key = timer->id },
				    false);
	for (const struct why_record *r = w->records; r; r = r->next)
		is_recalled |= r->is_recall && r->due_ms == timer->due_ms &&
			       strcmp(r->real_topic, timer->real_topic) == 0;
	free_records(w->records);
	w->records = kept;
	return is_recalled;
}

/* ---- the messages ---- */

static void add_if_named(void *search, const struct message *m)
{
	struct why *w = ((struct search *)search)->why;
	char id[MESSAGE_ID_MAX + 1] = { 0 };
	struct mosaic_slice key = props_find(m->props, PROP_UNIQ_KEY);
	(void)message_offset_id((uint8_t *)id, &m->store_host, m->phys_offset);
	if (strcasecmp(id, w->query->key) != 0 ||
	    (!slice_is(m->topic, w->query->topic) &&
	     !slice_is(props_find(m->props, PROP_REAL_TOPIC), w->query->topic)))
		return;
	add_record(search, m);
	free(w->key);
	if (key.len == 0)
		key = props_find(m->props, PROP_KEYS);
	w->key = key.len > 0 ? slice_dup(key) : NULL;
	if (w->key && !props_find(m->props, PROP_UNIQ_KEY).ptr)
		w->key[strcspn(w->key, " ")] = '\0';
}

/* If the key is an offset ID, adds its record, and searches for that message's key instead. */
static void resolve_offset_id(struct why *w)
{
	struct admin quiet = *w->admin;
	struct search search = { w, admin_origin_of(&quiet, w->query->key) };
	while (search.broker && search.broker > quiet.brokers &&
	       strcmp(search.broker[-1].name, search.broker->name) == 0)
		search.broker--; /* to the master, if the ID is from before a failover */
	if (search.broker &&
	    admin_view(&quiet, search.broker, w->query->key, add_if_named, &search) != 0)
		w->admin->err = quiet.err; /* the key may still be a producer's ID */
}

static const char *const system_topics[] = { TOPIC_HALVES, TOPIC_GIVEN_UP, TIMER_TOPIC,
					     TOPIC_SCHEDULE };

/* Returns true if the broker hides all these topics from the user. It would log and audit each
 * search as a refusal. */
static bool hides_system_topics(const struct why *w, struct admin_broker *b)
{
	struct admin quiet = *w->admin;
	const char *const fields[] = { "of", "topics", "onlySystem", "true", NULL };
	if (b->is_silent)
		return false;
	quiet.code = 0;
	json_t *root = admin_ask_json(&quiet, b->address, REQ_MOSAIC_GET_OWN_SUMMARY, fields), *row;
	bool hides = root != NULL;
	size_t at;
	if (!root && quiet.code == 0) { /* one timeout is enough */
		b->is_silent = true;
		w->admin->err = quiet.err;
		admin_miss(w->admin, b->name, "this broker's messages may be missing");
	}
	json_array_foreach(json_object_get(root, "rows"), at, row)
		for (size_t i = 0; i < ARRAY_LEN(system_topics); i++)
			hides &= !slice_is(json_get_str(row, "topic"), system_topics[i]);
	json_decref(root);
	return hides;
}

/* Returns false if one of the searches is not allowed. */
static bool search_system_topics(struct why *w, struct admin_broker *b, const char *key)
{
	bool is_allowed = true;
	if (!key || hides_system_topics(w, b))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(system_topics); i++) {
		const struct key_search s = { .topic = system_topics[i], .key = key };
		if (strcmp(s.topic, w->query->topic) != 0 && !search_broker(w, b, s, false))
			is_allowed = false;
	}
	return is_allowed;
}

void why_find_waiting_retries(struct why *w, const struct why_record *message)
{
	ADMIN_EACH_BROKER(w->admin, b) /* why_find_records() has noted any refusal */
		(void)search_system_topics(w, b, message->id);
}

void why_find_records(struct why *w)
{
	struct admin *a = w->admin;
	const char *topic = w->query->topic;
	w->key = slice_dup(slice_str(w->query->key));
	resolve_offset_id(w);
	w->is_named = w->records && strcmp(w->records->topic, topic) == 0;
	ADMIN_EACH_BROKER(a, b)
		if (!search_system_topics(w, b, w->key))
			note_unchecked(w, "waiting retries, timers and transactions");
	for (struct why_record *r = w->records; r && !w->is_named; r = r->next)
		if (strcmp(r->real_topic, topic) == 0 && strcmp(r->topic, TOPIC_SCHEDULE) != 0)
			why_query_window(w, r);
	const struct key_search s = { .topic = topic, .key = w->key, .uses_id_time = true };
	if (w->is_named || !s.key || (w->query->only_held_back && !w->records))
		return;
	ADMIN_EACH_BROKER(a, b)
		if (!search_broker(w, b, s, true))
			admin_miss(a, b->name, "this broker cannot be searched, so only an offset "
					       "ID finds its messages");
}
