/*
 * Every request that Apache's clients and tools were seen to send to a broker, with the answer of
 * Apache's: in the same state ours has the same code, header fields and shape of the body. What is
 * meant to differ stands in one list, and must really differ. Those to NameServers are in
 * tests/unit/namesrv/test_vectors.c. What the broker asks of clients is compared likewise.
 */
#include "vector_scene.h"

#define ALL (-1)
#define TO_CLIENT (-2)      /* the broker's own request */
#define IN_RETRY_TOPIC (-3) /* a new invisible time for a message in a retry topic */

static const struct difference {
	int32_t first_code, last_code;
	int32_t answer; /* Apache's response code, or one of the three above */
	const char *what; /* all that differs, as the comparisons below describe it */
	const char *why;
} differences[] = {
	{ 354, 355, ALL, " code=3", "there is no RocksDB" },
	{ 2001, 2004, ALL, " code=3", "cold reads have one rate, the store's option coldRead" },
	{ 906, 906, ALL, " code=3",
	  "only a master with replication answers, and this one has none" },
	{ 45, 45, ALL, " -dataVersion", "cursors name the position of the log that they hold for" },
	{ 309, 309, TO_CLIENT, " -groupSysFlag -topicSysFlag", "they are optional" },
	{ 323, 323, ALL, " code=1",
	  "Apache resumes any message as a half, we only one that was given up" },
	{ 325, 325, ALL, " +transactionId", "answered as any send; clients ignore the field" },
	{ 200053, 200053, IN_RETRY_TOPIC, " code=208",
	  "a pop is repeated from its original queue" },
	{ 370, 370, RES_ILLEGAL_OPERATION, " -MSG_REGION", "a refusal names no region" },
};

static const struct difference *difference_of(int32_t code, int32_t answer)
{
	const struct difference *end = differences + ARRAY_LEN(differences);
	for (const struct difference *d = differences; d < end; d++)
		if (code >= d->first_code && code <= d->last_code &&
		    (d->answer == answer || (d->answer == ALL && answer != TO_CLIENT)))
			return d;
	return NULL;
}

/* ---- comparing: each function appends a word to `found` for every difference ----
 *
 * -NAME: only Apache RocketMQ has it. +NAME: only Mosaic has it. ~NAME: it has another form.
 * code=N: Mosaic responds with the code N instead, so the rest is not comparable. */

static void compare_fields(struct buf *found, const struct header *ours, json_t *theirs)
{
	const char *key;
	json_t *value;
	json_object_foreach(theirs, key, value)
		if (!header_find(ours, key))
			buf_printf(found, " -%s", key);
	for (uint32_t i = 0; i < ours->n_fields; i++) {
		char *name = slice_dup(ours->fields[i].key);
		bool is_repeated = header_find(ours, name) != &ours->fields[i].value;
		if (is_repeated || !json_object_get(theirs, name))
			buf_printf(found, " +%s", name);
		free(name);
	}
}

static bool is_of_one_type(const json_t *a, const json_t *b)
{
	return a && (json_typeof(a) == json_typeof(b) || (json_is_number(a) && json_is_number(b)) ||
		     (json_is_boolean(a) && json_is_boolean(b)));
}

/* Java's getters that only print or add up other members: nobody reads them back. */
static bool is_derived(const char *member)
{
	return strstr(member, "TimeStampStr") || strcmp(member, "groupTopicMap") == 0;
}

/* The keys of a table are names of that moment; rows that both have are compared. */
static void compare_member(struct buf *found, const char *name, const json_t *ours, json_t *theirs)
{
	bool is_table = strcasestr(name, "table") || strstr(name, "Map") ||
			strcmp(name, "consumeStatsList") == 0 || strcmp(name, "data") == 0 ||
			strcmp(name, "attributes") == 0 || strcmp(name, "timingCount") == 0;
	const char *key;
	json_t *value;
	if (!is_of_one_type(ours, theirs)) {
		buf_printf(found, " %c%s", ours ? '~' : '-', name);
		return;
	}
	if (json_array_size(ours) > 0 && json_array_size(theirs) > 0)
		compare_member(found, name, json_array_get(ours, 0), json_array_get(theirs, 0));
	json_object_foreach(theirs, key, value) {
		const json_t *our_value = json_object_get(ours, key);
		bool is_row = is_table || (key[0] >= '0' && key[0] <= '9') || key[0] == '{';
		if (our_value || !(is_row || is_derived(key)))
			compare_member(found, key, our_value, value);
	}
}

static void compare_body(struct buf *found, struct mosaic_slice ours, const json_t *frame)
{
	struct mosaic_error err = ERR_INIT;
	struct mosaic_slice text = json_get_str(frame, "body_utf8");
	if ((ours.len > 0) != (json_get_i64(frame, "body_len", 0) > 0)) {
		buf_append_str(found, ours.len > 0 ? " +body" : " -body");
	} else if (slice_has_prefix(text, "{")) {
		json_t *a = json_read(ours, &err), *b = json_read(text, &err);
		assert_non_null(b);
		compare_member(found, "body", a, b);
		json_decref(a);
		json_decref(b);
	}
}

static void compare_response(struct buf *found, const struct fake_frame *ours,
			     const struct exchange *e)
{
	const json_t *header = json_object_get(e->response, "header");
	if (ours->header.code != e->answer) {
		buf_printf(found, " code=%d", ours->header.code);
		return;
	}
	/* Remarks of 0 mean nothing, those of 1 are Java's exceptions. Ours may say more. */
	const char *remark = json_string_value(json_object_get(header, "remark"));
	if (e->answer > RES_SYSTEM_ERROR && remark &&
	    !slice_has_prefix(ours->header.remark, remark))
		buf_append_str(found, " ~remark");
	compare_fields(found, &ours->header, json_object_get(header, "extFields"));
	compare_body(found, ours->body, e->response);
}

static void compare_request(struct buf *found, const struct fake_frame *ours,
			    const struct exchange *e)
{
	const json_t *header = json_object_get(e->request, "header");
	struct mosaic_slice name, value, props = header_str(&ours->header, "properties");
	if (header_is_oneway(&ours->header) != e->is_oneway)
		buf_append_str(found, e->is_oneway ? " -oneway" : " +oneway");
	struct props_iter it = props_iter(json_get_str(e->fields, "properties"));
	while (props_next(&it, &name, &value))
		if (!memmem(props.ptr, props.len, name.ptr, name.len))
			buf_printf(found, " -%.*s", SLICE_ARG(name));
	compare_fields(found, &ours->header, json_object_get(header, "extFields"));
	compare_body(found, ours->body, e->request);
}

/* ---- replaying ---- */

/* Returns true if exactly the intended differences were found. `meant` may be NULL. */
static bool is_intended(struct buf *found, const struct difference *meant, const struct exchange *e,
			size_t number)
{
	bool is_same = strcmp(buf_cstr(found), meant ? meant->what : "") == 0;
	if (!is_same)
		print_error("%d, exchange %zu: the differences are \"%s\" instead of \"%s\" (%s)\n",
			    e->code, number, buf_cstr(found), meant ? meant->what : "",
			    meant ? meant->why : "none is listed");
	return is_same;
}

/* Whether ours asks a client as Apache's did. */
static bool provoke(const struct exchange *e, size_t number)
{
	struct buf found = BUF_INIT;
	struct scene s;
	scene_open(&s, e);
	struct fake_frame ours = scene_provoke(&s, e->code);
	compare_request(&found, &ours, e);
	bool is_expected = is_intended(&found, difference_of(e->code, TO_CLIENT), e, number);
	rig_close(&s.rig);
	buf_free(&found);
	return is_expected;
}

/* Whether it went as captured, or else as the list says. */
static bool replay(const struct exchange *e, size_t number)
{
	bool is_retry = e->code == REQ_CHANGE_MESSAGE_INVISIBLETIME &&
			strstr(exchange_field(e, "topic"), "%RETRY%");
	int32_t answer = is_retry ? IN_RETRY_TOPIC : e->answer;
	const struct difference *meant =
		json_is_object(e->response) ? difference_of(e->code, answer) : NULL;
	struct buf found = BUF_INIT;
	struct fake_frame ours = { 0 };
	struct scene s;
	scene_open(&s, e);
	bool is_answered = scene_play(&s, e, &ours);
	if (is_answered == e->is_oneway)
		buf_append_str(&found, is_answered ? " +response" : " -response");
	else if (json_is_object(e->response)) /* else the capture ended first */
		compare_response(&found, &ours, e);
	bool is_expected = is_intended(&found, meant, e, number);
	if (!is_expected)
		print_error("Mosaic's remark: %.*s\n", SLICE_ARG(ours.header.remark));
	rig_close(&s.rig);
	buf_free(&found);
	return is_expected;
}

static void captured_requests_are_answered_as_by_apache(void **state)
{
	json_t *exchanges = vectors_load("exchanges"), *captured;
	uint32_t n = 0, n_wrong = 0;
	size_t i;
	(void)state;
	json_array_foreach(exchanges, i, captured) {
		struct mosaic_slice direction = json_get_str(captured, "direction");
		bool is_to_client = slice_is(direction, "broker->client");
		if (!is_to_client && !slice_is(direction, "client->broker"))
			continue;
		struct exchange e = exchange_of(captured);
		n++;
		n_wrong += is_to_client ? !provoke(&e, i) : !replay(&e, i);
	}
	json_decref(exchanges);
	print_message("%u captured requests\n", n);
	assert_true(n > 0);
	assert_int_equal(n_wrong, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(captured_requests_are_answered_as_by_apache),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
