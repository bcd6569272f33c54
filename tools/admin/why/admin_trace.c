/*
 * mosaic admin trace KEY: the story of a message. What clients did is told by their trace records
 * (TraceDataEncoder of 5.3.3: \1 between fields, \2 behind a record); where it was stored is asked
 * of the brokers, in the topics that these records lead to.
 */
#include "base/map.h"
#include "base/num.h"
#include "basics/names.h"
#include "search/key_search.h"
#include "wire/props.h"
#include <inttypes.h>
#include <stdlib.h>

#define FIELDS_MAX 16

/* In the order in which they happen; that decides within one millisecond. */
enum step_kind { SENT, ENDED, RECALLED, STORED, RECEIVED, CONSUMED, DEAD };

/* Which field of a record says what; 0: none does. */
static const struct step_form {
	const char *type, *word;
	uint8_t time, group, topic, id, keys, took, outcome, attempt, call;
} forms[] = {
	[SENT] = { "Pub", "sent", .time = 1, .group = 3, .topic = 4, .id = 5, .keys = 7, .took = 10,
		   .outcome = 13 },
	[ENDED] = { "EndTransaction", "transaction", .time = 1, .group = 3, .topic = 4, .id = 5,
		    .keys = 7, .outcome = 11 },
	[RECALLED] = { "Recall", "recalled", .time = 1, .group = 3, .topic = 4, .id = 5,
		       .outcome = 6 },
	[STORED] = { .word = "stored" },
	[RECEIVED] = { "SubBefore", "received", .time = 1, .group = 3, .call = 4, .id = 5,
		       .attempt = 6, .keys = 7 },
	[CONSUMED] = { "SubAfter", "consumed", .call = 1, .id = 2, .took = 3, .outcome = 4,
		       .keys = 5, .time = 7, .group = 8 },
	[DEAD] = { .word = "dead letter" },
};

struct story_step {
	enum step_kind kind;
	int64_t at_ms, took_ms; /* -1: not known */
	char id[64], call[64];  /* of the message; of the listener's call */
	char who[256], where[ADMIN_ADDRESS_BYTES], outcome[320];
};

struct story {
	const char *key;
	struct buf steps;  /* struct story_step */
	struct map topics; /* in which the message may lie -> this */
	const struct admin_broker *broker; /* that is asked */
};

#define TEXT_SET(array, text) snprintf(array, sizeof(array), "%.*s", SLICE_ARG(text))

/* ---- what clients tell ---- */

/* Takes what is before the next separator, and the separator, off the text. */
static struct mosaic_slice cut_field(struct mosaic_slice *text, char separator)
{
	const uint8_t *end = memchr(text->ptr, separator, text->len);
	struct mosaic_slice piece = slice(text->ptr, end ? (size_t)(end - text->ptr) : text->len);
	size_t n = piece.len + (end != NULL);
	*text = slice(text->ptr + n, text->len - n);
	return piece;
}

/* Small enough to be added to another one; -1: it is none. */
static int64_t number_of(struct mosaic_slice text)
{
	int64_t n;
	return num_parse_i64(text, &n) == 0 && n >= 0 && n < INT64_C(1) << 47 ? n : -1;
}

static struct mosaic_slice outcome_of(struct mosaic_slice text)
{
	static const char *const words[][2] = { { "true", "ok" },
						{ "false", "failed" },
						{ "COMMIT_MESSAGE", "committed" },
						{ "ROLLBACK_MESSAGE", "rolled back" },
						{ "UNKNOW", "left open" } };
	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		if (slice_is(text, words[i][0]))
			return slice_str(words[i][1]);
	return text;
}

static void look_into(struct story *s, const char *prefix, struct mosaic_slice name)
{
	char topic[TOPIC_NAME_LOADED_MAX + 1];
	snprintf(topic, sizeof(topic), "%s%.*s", prefix, SLICE_ARG(name));
	if (name_is_legal(name))
		map_put(&s->topics, slice_str(topic), s);
}

static void add_record(struct story *s, enum step_kind kind, struct mosaic_slice record,
		       const struct host_address *client)
{
	const struct step_form *form = &forms[kind];
	struct mosaic_slice fields[FIELDS_MAX] = { slice_str("") };
	for (size_t i = 1; i < FIELDS_MAX; i++)
		fields[i] = cut_field(&record, '\1');
	if (!slice_is(fields[form->id], s->key) && !admin_keys_have(fields[form->keys], s->key))
		return;
	struct story_step step = { .kind = kind,
				   .at_ms = number_of(fields[form->time]),
				   .took_ms = number_of(fields[form->took]) };
	TEXT_SET(step.id, fields[form->id]);
	TEXT_SET(step.call, fields[form->call]);
	TEXT_SET(step.who, fields[form->group]);
	TEXT_SET(step.outcome, outcome_of(fields[form->outcome]));
	admin_address_text(client, step.where);
	if (kind == RECEIVED) {
		snprintf(step.outcome, sizeof(step.outcome), "attempt %" PRId64,
			 number_of(fields[form->attempt]) + 1);
		look_into(s, DLQ_PREFIX, fields[form->group]);
	}
	look_into(s, "", fields[form->topic]);
	buf_append(&s->steps, &step, sizeof(step));
}

/* One message of the trace topic has the records of many messages. */
static void add_records(void *story, const struct message *m)
{
	struct buf body = BUF_INIT;
	(void)admin_body(m, &body); /* what cannot be read has no records */
	for (struct mosaic_slice rest = buf_slice(&body); rest.len > 0;) {
		struct mosaic_slice record = cut_field(&rest, '\2'),
				    type = cut_field(&record, '\1');
		for (enum step_kind kind = 0; kind < ARRAY_LEN(forms); kind++)
			if (forms[kind].type && slice_is(type, forms[kind].type))
				add_record(story, kind, record, &m->born_host);
	}
	buf_free(&body);
}

/* ---- what brokers have ---- */

static void add_stored(void *story, const struct message *m)
{
	struct story *s = story;
	struct mosaic_slice id = props_find(m->props, PROP_UNIQ_KEY);
	struct story_step step = { .kind = slice_has_prefix(m->topic, DLQ_PREFIX) ? DEAD : STORED,
				   .at_ms = m->store_ms,
				   .took_ms = -1 };
	if (id.ptr)
		TEXT_SET(step.id, id);
	TEXT_SET(step.who, slice_str(s->broker->name));
	admin_address_text(&m->store_host, step.where);
	snprintf(step.outcome, sizeof(step.outcome), "%.*s queue %d offset %" PRId64,
		 SLICE_ARG(m->topic), m->queue_id, m->queue_offset);
	buf_append(&s->steps, &step, sizeof(step));
}

/* ---- the story ---- */

static int by_call(const void *x, const void *y)
{
	const struct story_step *a = x, *b = y;
	int order = strcmp(a->call, b->call);
	return order != 0 ? order : (int)a->kind - (int)b->kind;
}

/* Older clients tell time and group only before the listener's call, not after it. */
static void complete_calls(struct story_step *steps, size_t n)
{
	const struct story_step *began = NULL;
	qsort(steps, n, sizeof(*steps), by_call);
	for (struct story_step *s = steps; s < steps + n; s++) {
		began = s->kind == RECEIVED ? s : began;
		if (s->kind != CONSUMED || s->at_ms >= 0 || !began ||
		    strcmp(began->call, s->call) != 0)
			continue;
		s->at_ms = began->at_ms + s->took_ms;
		memcpy(s->who, began->who, sizeof(s->who));
	}
}

static int by_message_and_time(const void *x, const void *y)
{
	const struct story_step *a = x, *b = y;
	int order = strcmp(a->id, b->id);
	order = order != 0 ? order : (a->at_ms > b->at_ms) - (a->at_ms < b->at_ms);
	return order != 0 ? order : (int)a->kind - (int)b->kind;
}

static void add_ms(struct table *t, int64_t ms)
{
	if (ms < 0)
		table_none(t);
	else
		table_i64(t, ms);
}

static void show_story(struct admin *a, struct story_step *steps, size_t n)
{
	static const char *const columns[] = { "id",	"time",	   "after_ms", "step", "who",
					       "where", "took_ms", "outcome",  NULL };
	const struct story_step *first = steps;
	struct table t;
	complete_calls(steps, n);
	qsort(steps, n, sizeof(*steps), by_message_and_time);
	table_init(&t, columns);
	for (const struct story_step *s = steps; s < steps + n; s++) {
		if (first->at_ms < 0 || strcmp(first->id, s->id) != 0)
			first = s;
		table_row(&t);
		table_bytes(&t, slice_str(s->id));
		table_time(&t, s->at_ms);
		add_ms(&t, s->at_ms < 0 ? -1 : s->at_ms - first->at_ms);
		table_str(&t, forms[s->kind].word);
		table_bytes(&t, slice_str(s->who));
		table_str(&t, s->where);
		add_ms(&t, s->took_ms);
		table_bytes(&t, slice_str(s->outcome));
	}
	admin_show(a, &t);
}

struct trace_options {
	const char *topic;
};

#define AT(member) OPTION_AT(struct trace_options, member)
static const struct option_row trace_rows[] = {
	{ "trace-topic NAME", NULL, AT(topic), option_text,
	  "the topic with the traces (default: RMQ_SYS_TRACE_TOPIC)" },
	{ 0 },
};

/* Unlike admin_search(), it reports that it misses rescued or damaged messages. */
static bool search(struct admin *a, struct admin_broker *b, const char *topic, admin_found_fn found,
		   struct story *s)
{
	struct key_search k = { a, topic, s->key, a->search_from_ms, INT64_MAX, .found = found,
				.ctx = s };
	return key_search_broker(&k, b);
}

static int run_trace(struct admin *a, const struct admin_input *in)
{
	const struct trace_options *o = in->values;
	const char *topic = o->topic ? o->topic : TOPIC_TRACE;
	struct story s = { .key = in->args[0] };
	struct map_entry *e;
	int rc = admin_brokers(a);
	if (rc != 0)
		return rc;
	ADMIN_EACH_BROKER(a, b)
		if (!search(a, b, topic, add_records, &s))
			admin_miss(a, b->name, "this broker cannot be searched");
	if (s.steps.len == 0 && a->refusal.code != 0)
		return err_set(&a->err, MOSAIC_E_DENIED,
			       "cannot search the traces: that needs Get on the topic %s", topic);
	if (s.steps.len == 0)
		return err_set(&a->err, MOSAIC_E_NOTFOUND,
			       "topic %s contains no trace of %s. Clients write traces only if "
			       "tracing is enabled, and with a delay of a few seconds. gRPC "
			       "clients write none. \"mosaic admin why TOPIC --key KEY\" shows "
			       "what became of a message without a trace",
			       topic, s.key);
	ADMIN_EACH_BROKER(a, b) {
		s.broker = b;
		for (uint32_t pos = 0; (e = map_next(&s.topics, &pos));)
			search(a, b, (const char *)e->key.ptr, add_stored, &s);
	}
	show_story(a, (void *)s.steps.data, s.steps.len / sizeof(struct story_step));
	buf_free(&s.steps);
	map_free(&s.topics);
	return 0;
}

const struct admin_command admin_trace_command = {
	.synopsis = "trace KEY",
	.help = "show the message trace for a key or message ID",
	.example = "order-1042",
	.run = run_trace,
	.options = trace_rows,
	.values_size = sizeof(struct trace_options),
};
