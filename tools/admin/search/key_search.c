/*
 * A broker returns its newest matches, and a limited number of them. The search pages through a
 * commit log and an archive by log offset. Apache RocketMQ pages a commit log only by time, in
 * whole seconds, so the search may miss matches there, and then reports that.
 *
 * A broker whose key index is behind its log, as after a crash, reports that. The search waits
 * briefly, and then names the broker as missing.
 *
 * An archive costs two reads per batch. For a message ID, early passes therefore try only the times
 * that the ID may stand for: in the local time zone, in UTC, and then in any zone. If they find
 * nothing, the last pass covers the whole time range.
 */
#include "search/key_search.h"
#include "base/map.h"
#include "base/num.h"
#include "search/id_time.h"
#include "session/advice.h"
#include "session/response_cache.h"
#include "wire/batch_id.h"
#include "wire/frame.h"
#include "wire/props.h"
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#define PAGE_MESSAGES "64"
#define SHORT_PAGE 16 /* a smaller page is the last, even if the broker has left out some records */
#define LARGE_PAGE_BYTES (FRAME_MAX / 4 * 3) /* a further message may not have fitted */
#define INDEX_ROUNDING_MS 1000 /* the key index stores whole seconds */
#define LIMITED_PAGES 4        /* of an archive, in the console */
#define INDEX_WAITS 20
#define INDEX_WAIT_NS 100000000
#define NEAR_MS (INT64_C(7) * 60 * 1000) /* less than half of the distance between two zones */
#define ANY_ZONE_MS (INT64_C(14) * 3600 * 1000 + NEAR_MS)

/* Each kind of pass runs once for each month. Pass 0 searches the commit logs. */
enum {
	MONTHS = 25,
	PASS_LOCAL = 1,
	PASS_UTC = PASS_LOCAL + MONTHS,
	PASS_ANY_ZONE = PASS_UTC + MONTHS,
	PASS_WHOLE = PASS_ANY_ZONE + MONTHS
};

struct key_page {
	int64_t from_ms, to_ms, before; /* of the request */
	int64_t next, n_batches_left;   /* of the response */
	int64_t log_before;             /* of the request; 0: the end of the log */
	int64_t log_next;               /* of the response; -1: the broker pages only by time */
	int64_t oldest_ms;              /* in the response */
	uint32_t n, n_new;
	bool is_large;
	const char *flaw; /* why a response may have lacked matches, or NULL */
	bool has_skipped; /* the rest of a second, and has found nothing new since */
	struct map seen; /* the log offsets of all responses, as keys */
	int64_t lowest_seen;
};

/* Removes the first word from *text, and returns it. It is empty if none is left. */
static struct mosaic_slice next_word(struct mosaic_slice *text)
{
	size_t begin = 0;
	if (text->len == 0)
		return *text;
	while (begin < text->len && text->ptr[begin] == ' ')
		begin++;
	size_t end = begin;
	while (end < text->len && text->ptr[end] != ' ')
		end++;
	struct mosaic_slice word = slice(text->ptr + begin, end - begin);
	*text = slice(text->ptr + end, text->len - end);
	return word;
}

/* A space separates keys, so a key with spaces is stored as several consecutive ones. */
bool admin_keys_have(struct mosaic_slice keys, const char *key)
{
	for (; keys.len > 0; (void)next_word(&keys)) {
		struct mosaic_slice rest = keys, wanted = slice_str(key), word = next_word(&wanted);
		while (word.len > 0 && slice_eq(word, next_word(&rest))) {
			word = next_word(&wanted);
			if (word.len == 0)
				return true;
		}
	}
	return false;
}

static bool has_id(const struct message *m, const char *key)
{
	return slice_is(props_find(m->props, PROP_UNIQ_KEY), key) ||
	       (key[0] != '\0' && slice_is(batch_id_of(m->props), key));
}

bool admin_has_key(const struct message *m, const char *key)
{
	return has_id(m, key) || admin_keys_have(props_find(m->props, PROP_KEYS), key);
}

static void take_records(struct key_search *s, struct key_page *p, struct mosaic_slice body)
{
	struct message m;
	uint32_t len;
	p->n = p->n_new = 0;
	p->oldest_ms = p->to_ms;
	p->is_large = body.len > LARGE_PAGE_BYTES;
	for (uint64_t at = 0; at < body.len; at += len, p->n++) {
		if (record_decode(body.ptr + at, body.len - at, false, &m, &len) != RECORD_MESSAGE)
			return;
		p->oldest_ms = num_min(p->oldest_ms, m.store_ms);
		if (m.phys_offset >= p->next) /* the archive may have newer ones than the rescue */
			p->lowest_seen = num_min(p->lowest_seen, m.phys_offset);
		if ((p->log_before > 0 && m.phys_offset >= p->log_before) ||
		    map_put(&p->seen, slice(&m.phys_offset, sizeof(m.phys_offset)), p))
			continue;
		p->n_new++;
		/* Brokers look for a hash, which other keys may share. */
		if (!slice_is(m.topic, s->topic) || !admin_has_key(&m, s->key) ||
		    m.store_ms < s->from_ms || m.store_ms > s->to_ms)
			continue;
		/* An application's key may look like an ID, but has no time in it. */
		bool is_id = has_id(&m, s->key);
		if (!is_id && s->pass >= PASS_LOCAL && s->pass < PASS_WHOLE)
			continue;
		s->has_id_match |= is_id && id_time_ms(s->key, 0, true) >= 0;
		s->found(s->ctx, &m);
	}
}

struct key_request {
	char from[24], to[24], before[24], log_before[24];
	const char *fields[15];
};

static void key_request_init(struct key_request *r, const char *topic, const char *key,
			     const struct key_page *p)
{
	*r = (struct key_request){ .fields = { "topic", topic, "key", key, "maxNum", PAGE_MESSAGES,
					       "beginTimestamp", r->from, "endTimestamp", r->to,
					       "mosaicArchiveBefore", r->before,
					       "mosaicLogBefore", r->log_before } };
	(void)snprintf(r->from, sizeof(r->from), "%" PRId64, p->from_ms);
	(void)snprintf(r->to, sizeof(r->to), "%" PRId64, p->to_ms);
	(void)snprintf(r->before, sizeof(r->before), "%" PRId64, p->before);
	(void)snprintf(r->log_before, sizeof(r->log_before), "%" PRId64, p->log_before);
}

static bool has_reason(const struct admin *a, int rc, const char *reason)
{
	return (rc == 0 || a->code != 0) && strcmp(a->reason, reason) == 0;
}

/* Repeats the request while the index is behind. All searches of a command share that wait. */
static int ask_index(struct key_search *s, const struct key_page *p, const char *const *fields,
		     struct admin_answer *answer)
{
	struct admin_broker *b = s->broker;
	for (;; b->n_index_waits++) {
		buf_clear(&answer->body);
		int rc = admin_ask(s->admin, b->address, REQ_QUERY_MESSAGE, fields, slice(NULL, 0),
				   answer);
		bool is_behind = has_reason(s->admin, rc, REASON_INDEX_BEHIND);
		if (!is_behind && p->before == 0) /* a search of the archive bypasses the index */
			b->n_index_waits = 0;
		if (!is_behind || b->n_index_waits == INDEX_WAITS)
			return rc;
		nanosleep(&(struct timespec){ .tv_nsec = INDEX_WAIT_NS }, NULL);
	}
}

/* Returns false if the request has failed. */
static bool query(struct key_search *s, struct key_page *p)
{
	struct admin *a = s->admin;
	struct admin_answer answer = { .body = BUF_INIT, .field = "mosaicArchiveNext",
				       .number_field = "mosaicLogNext", .number = -1 };
	struct key_request request;
	char *key = slice_dup(s->word), *rest;
	key_request_init(&request, s->topic, key, p);
	int rc = ask_index(s, p, request.fields, &answer);
	free(key);
	if (has_reason(a, rc, REASON_INDEX_BEHIND))
		p->flaw = "the key index is still reading the commit log; try again later";
	else if (has_reason(a, rc, REASON_UNREADABLE))
		p->flaw = "the key index or a message cannot be read; see the broker's log";
	else if (has_reason(a, rc, REASON_RESCUED) && !s->is_lenient)
		p->flaw = "the broker has not searched all rescued messages; narrow the time "
			  "range, or read them with \"mosaic consume\"";
	else if (has_reason(a, rc, REASON_DAMAGED) && !s->is_lenient)
		p->flaw = "messages that may match are damaged, or follow a damaged one; see the "
			  "broker's log";
	p->log_next = answer.number;
	s->broker->is_silent = rc != 0 && a->code == 0;
	p->next = strtoll(answer.value, &rest, 10);
	p->n_batches_left = strtoll(rest, NULL, 10);
	take_records(s, p, buf_slice(&answer.body));
	buf_free(&answer.body);
	return rc == 0 || a->code == RES_QUERY_NOT_FOUND || a->code == RES_TOPIC_NOT_EXIST;
}

/* ---- commit logs ---- */

/* The index has each word of a key separately, but an ID as a whole. Any word finds the message,
 * and the rarest one needs the fewest requests. */
static void choose_word(struct key_search *s, const struct key_page *first)
{
	struct mosaic_slice rest = slice_str(s->key);
	struct key_search probe = *s;
	uint32_t fewest = UINT32_MAX;
	s->word = rest;
	if (!strchr(s->key, ' '))
		return;
	probe.from_ms = INT64_MAX; /* so that it reports no message */
	for (probe.word = rest; probe.word.len > 0; probe.word = next_word(&rest)) {
		struct key_page p = *first;
		bool is_ok = query(&probe, &p), is_whole = probe.word.len == strlen(s->key);
		map_free(&p.seen);
		if (!is_ok || (is_whole && p.n > 0))
			return;
		if (!is_whole && p.n <= fewest) {
			fewest = p.n;
			s->word = probe.word;
		}
	}
}

static struct key_page first_page(int64_t from_ms, int64_t to_ms)
{
	return (struct key_page){ .from_ms = num_max(from_ms - INDEX_ROUNDING_MS, 0),
				  .to_ms = to_ms, .lowest_seen = INT64_MAX };
}

/* Prepares the request after a response. Returns false at the end of the log. Sets *has_gap if a
 * broker that pages only by time may have left out matches. */
static bool turn_page(struct key_page *p, bool *has_gap)
{
	if (p->log_next >= 0) {
		bool advances =
			p->log_next > 0 && (p->log_before == 0 || p->log_next < p->log_before);
		p->log_before = p->log_next;
		return advances;
	}
	*has_gap |= p->is_large;
	if (p->n_new > 0) {
		p->has_skipped = false;
		p->to_ms = p->oldest_ms;
		return p->n >= SHORT_PAGE || p->is_large;
	}
	if (p->n < strtoul(PAGE_MESSAGES, NULL, 10))
		return false;
	*has_gap = true;
	/* After a clock jump, a broker may return the same messages for any time. */
	if (p->has_skipped)
		return false;
	p->has_skipped = true;
	p->to_ms = p->oldest_ms - INDEX_ROUNDING_MS;
	return p->to_ms >= p->from_ms;
}

/* Notes where the search of s->broker continues. */
static void note_rest(struct key_search *s, const struct key_page *p, bool has_more)
{
	int64_t before = num_min(p->next, p->lowest_seen); /* retention may have run meanwhile */
	if (!s->archives)
		s->archives = json_object();
	if (has_more && !s->logs)
		s->logs = json_object();
	if (has_more)
		json_object_set_new(s->logs, s->broker->name,
				    json_pack("[III]",
					      (json_int_t)(p->log_next >= 0 ? p->log_before
									    : p->lowest_seen),
					      (json_int_t)p->to_ms, (json_int_t)before));
	else if (before > s->admin->search_from_offset)
		json_object_set_new(s->archives, s->broker->name, json_integer(before));
}

static void search_log_from(struct key_search *s, struct key_page p)
{
	struct admin *a = s->admin;
	bool is_ok, has_more, has_gap = false;
	do {
		is_ok = query(s, &p);
		has_more = is_ok && turn_page(&p, &has_gap);
	} while (has_more && (a->search_limit == 0 || map_count(&p.seen) < a->search_limit));
	map_free(&p.seen);
	if (!is_ok && !admin_failed_for(a, REASON_UNREADABLE)) {
		admin_miss(a, s->broker->name,
			   "this broker's messages may be missing from the output");
	} else if (p.flaw) {
		(void)err_set(&a->err, MOSAIC_E_AGAIN, "%s", p.flaw);
		admin_miss(a, s->broker->name, "the search is incomplete");
		a->n_partial++;
	} else if (has_gap) {
		(void)err_set(&a->err, MOSAIC_E_LIMIT,
			      "Apache RocketMQ returns at most " PAGE_MESSAGES
			      " matches, or 16 MiB, from one second; read the topic with "
			      "\"mosaic consume\"");
		admin_miss(a, s->broker->name, "matches may be missing from the output");
	}
	note_rest(s, &p, has_more);
}

bool key_search_log(struct key_search *s, struct admin_broker *b)
{
	const struct key_page p = first_page(s->from_ms, s->to_ms);
	if (b->is_silent)
		return true;
	s->broker = b;
	choose_word(s, &p);
	search_log_from(s, p);
	return !admin_failed_for(s->admin, REASON_NO_INDEX);
}

void key_search_logs(struct key_search *s)
{
	ADMIN_EACH_BROKER(s->admin, b)
		if (!key_search_log(s, b))
			admin_miss(s->admin, b->name, "this broker cannot be searched");
}

/* ---- archives ---- */

/* Sets the time range of the present pass. Returns false if the pass has nothing to search. */
static bool set_range(const struct key_search *s, struct key_page *p)
{
	p->from_ms = s->from_ms;
	p->to_ms = s->to_ms;
	if (s->pass >= PASS_WHOLE)
		return true;
	int months_ago = (int)((s->pass - PASS_LOCAL) % MONTHS);
	int64_t ms = s->uses_id_time ? id_time_ms(s->key, months_ago, s->pass >= PASS_UTC) : -1;
	bool is_near = s->pass < PASS_ANY_ZONE;
	if (ms < 0 ||
	    (is_near && s->pass >= PASS_UTC && ms == id_time_ms(s->key, months_ago, false)))
		return false;
	p->from_ms = num_max(p->from_ms, ms - (is_near ? NEAR_MS : ANY_ZONE_MS));
	p->to_ms = num_min(p->to_ms, ms + (is_near ? NEAR_MS : ANY_ZONE_MS));
	return p->from_ms <= p->to_ms;
}

/* Returns false if the search is over. */
static bool start_pass(struct key_search *s)
{
	struct key_page unused;
	if (json_object_size(s->archives) == 0)
		return false;
	while (++s->pass <= PASS_WHOLE && !set_range(s, &unused))
		;
	if (s->pass > PASS_WHOLE)
		return false;
	if (s->pass >= PASS_ANY_ZONE && s->uses_id_time && s->has_id_match) {
		admin_warnf(s->admin, "the archive was searched only near the time in this ID. To "
			    "find copies that were stored later, %s",
			    admin_advice(s->admin, "give a start time, such as --from first",
					 "search by time or by key"));
		return false;
	}
	json_decref(s->pending);
	s->pending = json_copy(s->archives);
	return true;
}

static struct admin_broker *find_broker(struct admin *a, const char *name)
{
	ADMIN_EACH_BROKER(a, b)
		if (strcmp(b->name, name) == 0)
			return b;
	(void)err_set(&a->err, MOSAIC_E_NOTFOUND, "the broker is no longer registered");
	return NULL;
}

static void continue_log(struct key_search *s)
{
	void *first = json_object_iter(s->logs);
	const json_t *at = json_object_iter_value(first);
	char *name = slice_dup(slice_str(json_object_iter_key(first)));
	struct key_page p = first_page(s->from_ms, json_integer_value(json_array_get(at, 1)));
	p.log_before = json_integer_value(json_array_get(at, 0));
	p.lowest_seen = num_max(p.log_before, json_integer_value(json_array_get(at, 2)));
	json_object_del(s->logs, name);
	s->broker = find_broker(s->admin, name);
	if (s->broker)
		search_log_from(s, p);
	else
		admin_miss(s->admin, name, "this broker's messages may be missing from the output");
	free(name);
}

bool key_search_next(struct key_search *s)
{
	if (json_object_size(s->logs) > 0) {
		continue_log(s);
		return true;
	}
	if (json_object_size(s->pending) == 0 && !start_pass(s))
		return false;
	void *first = json_object_iter(s->pending);
	const char *name = json_object_iter_key(first);
	struct key_page p = { .before = json_integer_value(json_object_iter_value(first)) };
	set_range(s, &p);
	s->broker = find_broker(s->admin, name);
	bool is_ok = s->broker && query(s, &p);
	map_free(&p.seen);
	if (is_ok && p.next >= p.before)
		is_ok = !err_set(&s->admin->err, MOSAIC_E_IO, "the search does not advance");
	if (!is_ok) {
		progress_hide(&s->progress);
		admin_miss(s->admin, name,
			   "the result is partial, because older messages could not be searched");
		json_object_del(s->archives, name);
	}
	s->n_batches_left = p.n_batches_left;
	s->n_batches = p.next > 0 ? num_max(s->n_batches, p.n_batches_left) : 0;
	if (is_ok && p.next > 0)
		json_object_iter_set_new(s->pending, first, json_integer(p.next));
	else
		json_object_del(s->pending, name);
	return true;
}

void key_search_finish(struct key_search *s)
{
	progress_init(&s->progress);
	while (key_search_next(s))
		if (s->n_batches > 0)
			progress_count(&s->progress, "older batches of the archive",
				       (uint64_t)(s->n_batches - s->n_batches_left),
				       (uint64_t)s->n_batches);
		else
			progress_hide(&s->progress);
}

bool key_search_archives(struct key_search *s)
{
	json_object_clear(s->logs);
	if (!s->admin->warnings)
		key_search_finish(s);
	for (int n = 0; n < LIMITED_PAGES && key_search_next(s); n++)
		;
	return json_object_size(s->pending) == 0;
}

json_t *key_search_cursor(const struct key_search *s)
{
	return json_pack("{sO sO* sO* sI sb}", "archives", s->archives, "pending", s->pending,
			 "logs", s->logs, "pass", (json_int_t)s->pass, "matched", s->has_id_match);
}

bool key_search_resume(struct key_search *s, json_t *cursor)
{
	struct mosaic_slice rest = slice_str(s->key);
	s->word = rest;
	for (struct mosaic_slice word = next_word(&rest); word.len > 0; word = next_word(&rest))
		s->word = word;
	s->archives = json_copy(json_object_get(cursor, "archives"));
	s->pending = json_copy(json_object_get(cursor, "pending"));
	s->logs = json_copy(json_object_get(cursor, "logs"));
	s->pass = json_get_i64(cursor, "pass", -1);
	s->has_id_match = json_get_bool(cursor, "matched", false);
	return json_is_object(s->archives) && (!s->logs || json_is_object(s->logs)) &&
	       s->pass >= 0 && s->pass <= PASS_WHOLE;
}

void key_search_free(struct key_search *s)
{
	json_decref(s->archives);
	json_decref(s->pending);
	json_decref(s->logs);
}

void admin_stage_search(struct admin *a, struct admin_broker *b, const char *topic, const char *key)
{
	const struct key_page p = first_page(a->search_from_ms, INT64_MAX);
	struct key_request request;
	key_request_init(&request, topic, key, &p);
	if (!b->is_silent)
		response_cache_stage(a, b->address, REQ_QUERY_MESSAGE, request.fields);
}

bool key_search_broker(struct key_search *s, struct admin_broker *b)
{
	struct admin *a = s->admin;
	bool has_index = key_search_log(s, b);
	const struct mosaic_error why = a->err;
	if (!key_search_archives(s)) {
		(void)err_set(&a->err, MOSAIC_E_LIMIT, "mosaic admin searches the whole archive");
		admin_miss(a, b->name, "the result is partial: older messages were not searched");
	}
	if (!has_index)
		a->err = why;
	key_search_free(s);
	return has_index;
}

bool admin_search(struct admin *a, struct admin_broker *b, const char *topic, const char *key,
		  admin_found_fn found, void *ctx)
{
	struct key_search s = { a, topic, key, a->search_from_ms, INT64_MAX,
				.is_lenient = true, .found = found, .ctx = ctx };
	return key_search_broker(&s, b);
}
