/* Finds messages by time, key, ID or position, and shows, skips or redelivers one message. */
#include "admin/admin_why.h"
#include "admin/key_search.h"
#include "admin/remedy.h"
#include "admin/waiting_messages.h"
#include "console/api/api.h"
#include "console/api/browse.h"
#include "console/api/list.h"
#include "console/api/message_json.h"

#define PAGE_MESSAGES 50
#define SEARCH_MESSAGES_MAX 200        /* per broker */
#define BODY_SHOWN_BYTES (128u << 10)  /* unless the whole body is requested */

struct found_messages {
	struct api_call *call;
	struct admin_broker *broker;
	json_t *rows;
	struct key_search search;
	bool is_cut; /* the commit logs have more matches than a search returns */
};

static void add_row(void *found, const struct message *m)
{
	struct found_messages *f = found;
	json_array_append_new(f->rows,
			      message_row(f->call, f->broker ? f->broker : f->search.broker, m));
}

static void add_waiting(void *found, struct admin_broker *b, const struct message *m,
			const json_t *verdict)
{
	struct found_messages *f = found;
	json_t *row = message_row(f->call, b, m);
	json_object_set(row, "waiting", json_object_get(verdict, "state"));
	json_array_append_new(f->rows, row);
}

/* Searches until the page is full or its time is up. Returns the cursor, or NULL at the end. */
static json_t *search_page(struct api_call *c, struct found_messages *found)
{
	struct key_search *s = &found->search;
	json_t *cursor = json_object_get(c->input, "cursor");
	s->from_ms = api_number(c, "from", 0, INT64_MAX, 0);
	s->to_ms = api_number(c, "to", 0, INT64_MAX, INT64_MAX);
	s->uses_id_time = s->from_ms == 0;
	if (c->failure != API_NO_FAILURE || s->from_ms > s->to_ms)
		return api_fail(c, API_INVALID, "\"from\" must be a time before \"to\"");
	if (!json_is_object(cursor)) {
		key_search_logs(s);
		waiting_messages_find(s, add_waiting);
	} else if (!key_search_resume(s, cursor)) {
		return api_fail(c, API_INVALID, "\"cursor\" is not that of a search by key");
	}
	found->is_cut = json_array_size(found->rows) >= SEARCH_MESSAGES_MAX;
	/* Another page of the archive might not fit into the response. */
	if (!found->is_cut && json_array_size(found->rows) >= PAGE_MESSAGES &&
	    json_object_size(s->archives) > 0)
		return key_search_cursor(s);
	while (!found->is_cut && key_search_next(s))
		if (api_is_overdue(c) || json_array_size(found->rows) >= PAGE_MESSAGES)
			return key_search_cursor(s);
	return NULL;
}

static json_t *search(struct api_call *c, const char *key)
{
	struct admin *a = &c->admin;
	struct found_messages found = { .call = c, .broker = admin_origin_of(a, key) };
	const char *topic = found.broker ? NULL : api_name(c, "topic");
	if (!found.broker && !topic)
		return NULL;
	found.rows = json_array();
	a->search_limit = SEARCH_MESSAGES_MAX;
	if (found.broker && admin_view(a, found.broker, key, add_row, &found) != 0)
		admin_miss(a, found.broker->name, "the message was not found");
	found.search = (struct key_search){ a, topic, key, .found = add_row, .ctx = &found };
	json_t *cursor = topic ? search_page(c, &found) : NULL;
	key_search_free(&found.search);
	json_object_set_new(c->input, "size", json_integer(LIST_PAGE_ROWS_MAX));
	json_t *result = list_page(c, found.rows, "-stored_ms");
	json_object_set_new(result, "has_more", json_boolean(found.is_cut || cursor));
	if (cursor) {
		json_object_set_new(result, "cursor", cursor);
		json_object_set_new(result, "batches_left",
				    json_integer(found.search.n_batches_left));
	}
	return result;
}

/* Returns the inputs "topic", "queue" and "offset", or records a failure. */
static struct message_position read_position(struct api_call *c, struct admin_broker *broker)
{
	struct message_position at = { broker, .topic = api_name(c, "topic") };
	at.queue_id = api_number(c, "queue", 0, INT32_MAX, -1);
	at.offset = api_number(c, "offset", 0, INT64_MAX - 1, -1);
	if (at.queue_id < 0 || at.offset < 0)
		api_fail(c, API_INVALID, "\"queue\" and \"offset\" are required");
	return at;
}

json_t *api_messages(struct api_call *c)
{
	const char *mode = api_text(c, "mode") ? api_text(c, "mode") : "newest";
	if (strcmp(mode, "key") == 0)
		return api_required(c, "key") ? search(c, api_text(c, "key")) : NULL;
	struct message_position at;
	struct browse_request request = {
		.topic = api_name(c, "topic"),
		.expression = api_text(c, "filter"),
		.is_sql = api_text(c, "filter") && api_text(c, "sql"),
		.text = api_text(c, "text"),
		.limit = PAGE_MESSAGES,
		.describe = message_row,
	};
	if (strcmp(mode, "newest") == 0) {
		request.order = BROWSE_NEWEST;
	} else if (strcmp(mode, "tail") == 0) {
		request.order = BROWSE_TAIL;
	} else if (strcmp(mode, "time") == 0) {
		request.order = BROWSE_OLDEST;
		request.from_ms = api_number(c, "from", 0, INT64_MAX, 0);
	} else if (strcmp(mode, "offset") == 0) {
		at = read_position(c, NULL);
		request.only = &at;
	} else {
		return api_fail(c, API_INVALID, "\"mode\" must be \"newest\", \"time\", \"key\", "
						"\"offset\" or \"tail\"");
	}
	return browse(c, &request);
}

static void add_details(void *found, const struct message *m)
{
	struct found_messages *f = found;
	size_t body_max = api_text(f->call, "whole") ? SIZE_MAX : BODY_SHOWN_BYTES;
	if (!f->rows)
		f->rows = message_details(f->call, f->broker, m, body_max);
}

/* Returns the broker that the input "broker" names, or records a failure. */
static struct admin_broker *read_broker(struct api_call *c)
{
	const char *name = api_required(c, "broker");
	struct admin_broker *b = api_find_broker(c, name);
	if (name && !b)
		api_fail(c, API_NOT_FOUND, "no broker named %s is registered", name);
	return b;
}

/* The broker is named separately, because the address in an ID is obsolete after a failover. */
json_t *api_message(struct api_call *c)
{
	const char *id = api_text(c, "offset") ? NULL : api_required(c, "id");
	struct found_messages found = { .call = c, .broker = read_broker(c) };
	struct message_position at = { 0 };
	if (!id)
		at = read_position(c, found.broker);
	if (c->failure != API_NO_FAILURE)
		return NULL;
	int rc = id ? admin_view(&c->admin, found.broker, id, add_details, &found)
		    : remedy_open(&c->admin, &at, add_details, &found);
	if (rc != 0 &&
	    (c->admin.code == RES_SYSTEM_ERROR || c->admin.code == RES_INVALID_PARAMETER))
		api_fail(c, API_NOT_FOUND, "%s", c->admin.err.text);
	return found.rows;
}

json_t *api_skip_message(struct api_call *c)
{
	const char *group = api_name(c, "group");
	const struct message_position at = read_position(c, read_broker(c));
	struct skip_result result = { 0 };
	if (c->failure == API_NO_FAILURE && remedy_skip(&c->admin, &at, group, &result) == 0)
		return json_pack("{sb sb sI sb sb so*}", "skipped", result.is_skipped, "kept",
				 result.is_kept, "again", (json_int_t)result.n_again, "restart",
				 result.needs_restart, "paused", result.is_paused, "member",
				 json_string(result.member));
	if (result.is_kept)
		api_fail(c, API_CLUSTER, "a dead letter was stored, but the skip failed: %s",
			 c->admin.err.text);
	return NULL;
}

json_t *api_redeliver_message(struct api_call *c)
{
	const char *group = api_name(c, "group");
	const struct message_position at = read_position(c, read_broker(c));
	if (c->failure != API_NO_FAILURE || remedy_redeliver(&c->admin, &at, group) != 0)
		return NULL;
	return json_object();
}

/* A message that has left a system topic is explained by its latest copy. */
json_t *api_why(struct api_call *c)
{
	const struct why_query query = { api_name(c, "topic"), .key = api_required(c, "id") };
	json_t *answer = c->failure == API_NO_FAILURE ? admin_why(&c->admin, &query) : NULL;
	if (!answer)
		return NULL;
	c->admin.refusal.code = 0; /* the answer omits the groups that the user may not see */
	const json_t *messages = json_object_get(answer, "messages");
	const json_t *latest = json_array_get(messages, json_array_size(messages) - 1);
	json_t *result = json_pack("{sO sO}", "rows", json_object_get(latest, "groups"), "notes",
				   json_object_get(answer, "notes"));
	json_decref(answer);
	return result;
}

json_t *api_trace(struct api_call *c)
{
	c->admin.search_limit = SEARCH_MESSAGES_MAX;
	json_t *steps = api_run(c, &admin_trace_command, api_required(c, "id"), NULL);
	if (!steps && c->admin.err.code == MOSAIC_E_NOTFOUND)
		steps = json_array();
	return steps ? json_pack("{so}", "rows", steps) : NULL;
}
