#include "ha/state_copy.h"
#include "base/err.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/num.h"
#include "ha/state_kept.h"
#include "wire/codes.h"
#include "wire/json.h"
#include <stdlib.h>

#define PERIOD_NS SECOND_NS
#define LOG_WAIT_NS (20 * MS_NS)
/* Between two rounds in a hurry, so that large tables take a small part of a master's time. */
#define REST_NS_PER_BYTE 1000
#define ANSWER_NS (3 * SECOND_NS)

struct state_copy {
	struct tables tables;
	struct levels *levels;
	struct timers *timers;
	struct registrar *registrar;
	struct dialer dialer;
	struct dial_wait wait;
	struct call call;
	struct mosaic_timer timer;
	char *master; /* NULL: not known yet */
	bool is_running, is_failing, was_left;
	bool has_state;     /* the master's has been taken over */
	uint32_t n_commits; /* of the broker's offsets, then */
	bool (*is_left)(void *ctx);
	void (*done)(void *ctx); /* NULL: it goes on for ever */
	void *ctx;               /* of both */
	bool only_offsets;
	bool is_hurried; /* the topics have changed since the last round began */
	int64_t n_taken;
	struct state_return back;
	struct state_kept kept;
	bool has_looked; /* whether there is something kept */
	uint32_t at; /* in questions[] */
	struct table_copy {
		struct buf text;
		struct buf taken; /* the text that was taken over last */
		uint32_t applied; /* checksum of the text that was taken over last */
	} copies[6];
	uint64_t own_end; /* before the first question: the answers know of all below */
	uint32_t n_rewinds; /* then. With more, answers may be of queues that are gone */
	uint64_t log_end; /* so far consumers saw the master's, after it had answered all of them */
};

/* ---- taking over ---- */

static int take_topics(struct state_copy *s, struct mosaic_slice text, struct mosaic_error *err)
{
	/* A master may have made a topic that its slave has the messages of, and not the name. */
	return topics_copy(s->tables.topics, text, s->done != NULL, err);
}

static int take_groups(struct state_copy *s, struct mosaic_slice text, struct mosaic_error *err)
{
	struct groups *groups = s->tables.groups;
	json_t *root = json_read(text, err);
	const json_t *table = json_object_get(root, "subscriptionGroupTable");
	struct map_entry *e;
	int rc = json_is_object(table) ? 0 : MOSAIC_E_CORRUPT;
	for (uint32_t pos = 0; rc == 0 && (e = map_next(&groups->table, &pos));) {
		const struct group *group = e->value;
		if (!json_object_get(table, group->name)) {
			(void)groups_delete(groups, e->key);
			pos = 0;
		}
	}
	json_decref(root);
	if (rc == 0)
		rc = groups_document.load(groups, text, err);
	document_changed(groups->document);
	return rc;
}

static int take_offsets(struct state_copy *s, struct mosaic_slice text, struct mosaic_error *err)
{
	struct offsets *offsets = s->tables.offsets;
	json_t *root = json_read(text, err);
	const json_t *table = json_object_get(root, "offsetTable");
	int rc = json_is_object(table) ? 0 : MOSAIC_E_CORRUPT;
	if (rc == 0)
		offsets_keep(offsets, table);
	json_decref(root);
	if (rc == 0)
		rc = offsets_document.load(offsets, text, err);
	document_changed(offsets->document);
	return rc;
}

/* The cursors also count copies that are still hidden at the master, and may never come here. */
static int take_delays(struct state_copy *s, struct mosaic_slice text, struct mosaic_error *err)
{
	json_t *root = json_read(text, NULL);
	uint64_t position = document_position(root);
	json_decref(root);
	if (position != DOCUMENT_NO_POSITION && position > log_end(s->tables.log))
		return MOSAIC_E_AGAIN;
	int rc = levels_document.load(s->levels, text, err);
	document_changed(levels_saved_in(s->levels));
	return rc;
}

static int take_modes(struct state_copy *s, struct mosaic_slice text, struct mosaic_error *err)
{
	document_changed(s->tables.modes->document);
	return modes_document.load(s->tables.modes, text, err);
}

static int take_timers(struct state_copy *s, struct mosaic_slice text, struct mosaic_error *err)
{
	(void)err;
	timers_copy_checkpoint(s->timers, text);
	return 0;
}

static const struct {
	int32_t code;
	int (*take)(struct state_copy *s, struct mosaic_slice text, struct mosaic_error *err);
} questions[] = {
	{ REQ_GET_ALL_TOPIC_CONFIG, take_topics },
	{ REQ_GET_ALL_SUBSCRIPTIONGROUP_CONFIG, take_groups },
	{ REQ_GET_ALL_CONSUMER_OFFSET, take_offsets },
	{ REQ_GET_ALL_DELAY_OFFSET, take_delays },
	{ REQ_GET_ALL_MESSAGE_REQUEST_MODE, take_modes },
	{ REQ_GET_TIMER_CHECK_POINT, take_timers },
	{ REQ_GET_BROKER_RUNTIME_INFO, NULL }, /* last: how far the log was */
};
#define TOPICS 0
#define GROUPS 1
#define OFFSETS 2
#define OPTIONAL 4 /* from here on a master may lack the function; its refusal has no body */
#define LAST (ARRAY_LEN(questions) - 1)

static void take_one(struct state_copy *s, uint32_t i)
{
	struct table_copy *copy = &s->copies[i];
	struct mosaic_error err = ERR_INIT;
	uint32_t crc = hash_crc32(copy->text.data, copy->text.len);
	if (copy->text.len == 0 || crc == copy->applied)
		return;
	int rc = questions[i].take(s, buf_slice(&copy->text), &err);
	if (rc == MOSAIC_E_AGAIN)
		return;
	if (rc != 0)
		LOG_WARN(s->tables.host, "master_state_ignored", "request=%d reason=\"%s\"",
			 questions[i].code, err.text);
	copy->applied = crc;
	buf_clear(&copy->taken);
	buf_append_slice(&copy->taken, buf_slice(&copy->text));
}

static void take_all(struct state_copy *s)
{
	for (uint32_t i = 0; i < LAST; i++)
		take_one(s, i);
	s->has_state = true;
	s->n_taken++;
	s->n_commits = s->tables.offsets->n_commits;
	state_kept_forget(&s->kept);
}

/* ---- asking ---- */

static void ask_next(struct state_copy *s);

static uint64_t rest_ns(const struct state_copy *s)
{
	uint64_t bytes = 0;
	for (uint32_t i = 0; i < LAST; i++)
		bytes += s->copies[i].text.len;
	return bytes * REST_NS_PER_BYTE;
}

static void ask_later(struct state_copy *s)
{
	uint64_t ns = s->at > LAST ? LOG_WAIT_NS : PERIOD_NS;
	if (s->is_hurried && rest_ns(s) < ns && s->at <= LAST)
		ns = rest_ns(s);
	if (s->is_running)
		s->tables.host->timer_start(s->tables.host, &s->timer, ns);
}

static void keep_state(struct state_copy *s)
{
	const struct state_texts taken = { buf_slice(&s->copies[GROUPS].taken),
					   buf_slice(&s->copies[OFFSETS].taken) };
	if (s->has_state)
		state_kept_save(&s->kept, &taken);
}

static void ask_failed(struct state_copy *s, const char *why)
{
	if (!s->is_failing) {
		LOG_WARN(s->tables.host, "master_state_unknown", "address=%s why=\"%s\"",
			 s->master, why);
		topics_find_untold(s->tables.topics);
	}
	s->is_failing = true;
	keep_state(s);
	registrar_look_for_master(s->registrar);
	ask_later(s);
}

/* What replicas lack is hidden at the master too, perhaps for long: nobody has read so far. */
static bool take_log_end(struct state_copy *s, struct mosaic_slice body)
{
	struct mosaic_error err = ERR_INIT;
	json_t *root = json_read(body, &err);
	const json_t *table = json_object_get(root, "table");
	struct mosaic_slice end = json_get_str(table, "mosaicVisibleOffset");
	int64_t number = -1;
	if (end.len == 0) /* of RocketMQ's broker */
		end = json_get_str(table, "commitLogMaxOffset");
	bool is_there = num_parse_i64(end, &number) == 0 && number >= 0;
	s->log_end = (uint64_t)number;
	json_decref(root);
	return is_there;
}

static void given_back(void *ctx, int status)
{
	struct state_copy *s = ctx;
	if (status == 0)
		s->n_commits = s->tables.offsets->n_commits;
	s->at = 0; /* the master has other tables now */
	ask_later(s);
}

/* Groups have gone on here, which they do while the master is gone: it hears of that first. */
static bool give_back(struct state_copy *s)
{
	struct peer *master = dialer_peek(&s->dialer, s->master);
	bool is_news = s->has_state && s->tables.offsets->n_commits != s->n_commits;
	const struct state_texts then = { buf_slice(&s->copies[GROUPS].taken),
					  buf_slice(&s->copies[OFFSETS].taken) };
	const struct state_texts now = { buf_slice(&s->copies[GROUPS].text),
					 buf_slice(&s->copies[OFFSETS].text) };
	if (!is_news || !master || !state_return_begin(&s->back, &s->tables, &then, &now))
		return false;
	s->back.done = given_back;
	s->back.ctx = s;
	state_return_run(&s->back, master);
	return true;
}

static void take_once(struct state_copy *s)
{
	if (s->only_offsets)
		take_one(s, OFFSETS);
	else
		take_all(s);
	s->done(s->ctx);
}

/* Everything is here; the log may still be on its way. */
static void take_when_due(struct state_copy *s)
{
	if (s->is_left && s->is_left(s->ctx)) {
		s->at = 0;
	} else if (s->n_rewinds != s->tables.offsets->n_rewinds) {
		s->at = 0;
		s->is_hurried = true;
	} else if (log_revealed(s->tables.log) >= s->log_end) {
		take_one(s, TOPICS); /* offsets of deleted ones are not given back */
		topics_told(s->tables.topics, s->own_end);
		if (give_back(s))
			return;
		take_all(s);
		s->at = 0;
	}
	ask_later(s);
}

static void master_answered(struct call *call)
{
	struct state_copy *s = call->data;
	if (!s->is_running)
		return;
	if (call->status != 0) {
		ask_failed(s, status_text(call->status));
		return;
	}
	if (call->response->code != RES_SUCCESS && s->at < OPTIONAL) {
		ask_failed(s, "the master rejected the request");
		return;
	}
	if (s->at == LAST) {
		if (!take_log_end(s, call->body)) {
			ask_failed(s, "the master did not report its commit log offset");
			return;
		}
		s->is_failing = false;
		s->at++;
		if (s->done)
			take_once(s);
		else
			take_when_due(s);
		return;
	}
	struct buf *text = &s->copies[s->at++].text;
	buf_clear(text);
	buf_append_slice(text, call->body);
	ask_next(s);
}

static void master_dialed(struct dial_wait *wait, struct peer *peer, const char *why)
{
	struct state_copy *s = wait->data;
	struct call_writer cw;
	if (!peer || !call_begin(&cw, peer, questions[s->at].code, false, CALL_ROOM, 0)) {
		ask_failed(s, peer ? "the master is not reading requests" : why);
		return;
	}
	if (s->at == LAST)
		header_put_bool(&cw.w, "mosaicOnlyVisible", true);
	s->call.done = master_answered;
	s->call.data = s;
	call_end(&cw, slice(NULL, 0), &s->call, ANSWER_NS);
}

static void ask_next(struct state_copy *s)
{
	s->wait.done = master_dialed;
	s->wait.data = s;
	dialer_get(&s->dialer, s->master, ANSWER_NS, &s->wait);
}

static void ask_again(struct mosaic_timer *timer)
{
	struct state_copy *s = timer->data;
	/* Another broker may be the master by now, and this one answers as its slave. */
	bool is_left = s->is_left && s->is_left(s->ctx);
	if (is_left)
		registrar_look_for_master(s->registrar);
	if (is_left && !s->was_left)
		topics_find_untold(s->tables.topics);
	s->was_left = is_left;
	if (s->at > LAST) {
		take_when_due(s);
	} else {
		s->at = 0;
		s->is_hurried = false;
		s->n_rewinds = s->tables.offsets->n_rewinds;
		s->own_end = log_end(s->tables.log);
		ask_next(s);
	}
}

/* ---- life ---- */

/* The master was gone when this broker stopped, and groups may have gone on here. */
static void kept_loaded(void *ctx, const struct state_texts *texts)
{
	struct state_copy *s = ctx;
	s->has_looked = true;
	if (texts) {
		buf_append_slice(&s->copies[GROUPS].taken, texts->groups);
		buf_append_slice(&s->copies[OFFSETS].taken, texts->offsets);
		s->has_state = true;
		s->n_commits = s->tables.offsets->n_commits - 1; /* as if there were such */
	}
	if (s->is_running)
		s->tables.host->timer_start(s->tables.host, &s->timer, 0);
}

struct state_copy *state_copy_create(const struct tables *tables, struct levels *levels,
				     struct timers *timers, struct registrar *registrar)
{
	struct state_copy *s = mem_alloc(sizeof(*s));
	const struct registrar_config *c = registrar_config_of(registrar);
	s->tables = *tables;
	s->levels = levels;
	s->timers = timers;
	s->registrar = registrar;
	s->kept = (struct state_kept){ .log = tables->log, .loaded = kept_loaded, .ctx = s };
	s->timer = (struct mosaic_timer){ .fire = ask_again, .data = s };
	dialer_init(&s->dialer, tables->host, c->transport_ops, c->transport, NULL);
	return s;
}

void state_copy_watch(struct state_copy *s, bool (*is_left)(void *ctx), void *ctx)
{
	s->is_left = is_left;
	s->ctx = ctx;
}

static void leave_master(struct state_copy *s)
{
	s->tables.host->timer_stop(s->tables.host, &s->timer);
	dialer_cancel(&s->dialer, &s->wait);
	s->is_running = false;
	call_cancel(&s->call);
	state_return_end(&s->back);
	s->at = 0;
}

void state_copy_from(struct state_copy *s, const char *master)
{
	if (s->master && strcmp(s->master, master) == 0)
		return;
	leave_master(s);
	free(s->master);
	s->master = mem_strdup(master);
	s->is_running = true;
	s->is_failing = false;
	if (s->has_looked)
		s->tables.host->timer_start(s->tables.host, &s->timer, 0);
	else if (!s->kept.is_busy)
		state_kept_load(&s->kept);
}

void state_copy_once(struct state_copy *s, const char *slave, bool only_offsets,
		     void (*done)(void *ctx), void *ctx)
{
	s->only_offsets = only_offsets;
	s->done = done;
	s->ctx = ctx;
	state_copy_from(s, slave);
}

void state_copy_hurry(struct state_copy *s)
{
	s->is_hurried = true;
	if (s->timer.due_ns > host_now_ns(s->tables.host) + rest_ns(s) && s->at <= LAST)
		ask_later(s);
}

int64_t state_copy_count(const struct state_copy *s)
{
	return s->n_taken;
}

void state_copy_stop(struct state_copy *s)
{
	if (s->tables.offsets->n_commits != s->n_commits)
		keep_state(s); /* the master does not know of them */
	leave_master(s);
	dialer_close(&s->dialer);
}

void state_copy_destroy(struct state_copy *s)
{
	dialer_free(&s->dialer);
	for (uint32_t i = 0; i < LAST; i++) {
		buf_free(&s->copies[i].text);
		buf_free(&s->copies[i].taken);
	}
	buf_free(&s->kept.text);
	free(s->master);
	free(s);
}
