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
	const char *why;
} differences[] = {
	{ 354, 355, ALL, "there is no RocksDB" },
	{ 2001, 2004, ALL, "cold reads have one rate, the store's option coldRead" },
	{ 906, 906, ALL, "only a master with replication answers, and this one has none" },
	{ 45, 45, ALL, "no dataVersion: cursors name the position of the log that they hold for" },
	{ 309, 309, TO_CLIENT, "no topicSysFlag and groupSysFlag, which are optional" },
	{ 323, 323, ALL, "Apache resumes any message as a half, we only one that was given up" },
	{ 325, 325, ALL, "answered as any send: with transactionId, which clients ignore" },
	{ 200053, 200053, IN_RETRY_TOPIC, "a pop is repeated from its original queue" },
	{ 370, 370, RES_ILLEGAL_OPERATION, "a refusal has no MSG_REGION" },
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

/* ---- comparing: each gives the name of what differs, or NULL ---- */

static const char *other_field(const struct header *ours, json_t *theirs)
{
	const char *key;
	json_t *value;
	json_object_foreach(theirs, key, value)
		if (!header_find(ours, key))
			return key;
	return ours->n_fields == json_object_size(theirs) ? NULL : "the number of header fields";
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
static const char *other_member(const char *name, const json_t *ours, json_t *theirs)
{
	bool is_table = strcasestr(name, "table") || strstr(name, "Map") ||
			strcmp(name, "consumeStatsList") == 0 || strcmp(name, "data") == 0 ||
			strcmp(name, "attributes") == 0 || strcmp(name, "timingCount") == 0;
	const char *key, *other = NULL;
	json_t *value;
	if (!is_of_one_type(ours, theirs))
		return name;
	if (json_array_size(ours) > 0 && json_array_size(theirs) > 0)
		return other_member(name, json_array_get(ours, 0), json_array_get(theirs, 0));
	json_object_foreach(theirs, key, value) {
		const json_t *our_value = json_object_get(ours, key);
		bool is_row = is_table || (key[0] >= '0' && key[0] <= '9') || key[0] == '{';
		if (!other && (our_value || !(is_row || is_derived(key))))
			other = other_member(key, our_value, value);
	}
	return other;
}

static const char *other_body(struct mosaic_slice ours, const json_t *response)
{
	static char name[128];
	struct mosaic_error err = ERR_INIT;
	if ((ours.len > 0) != (json_get_i64(response, "body_len", 0) > 0))
		return "whether there is a body";
	struct mosaic_slice text = json_get_str(response, "body_utf8");
	if (!slice_has_prefix(text, "{"))
		return NULL;
	json_t *a = json_read(ours, &err), *b = json_read(text, &err);
	assert_non_null(b);
	const char *other = other_member("the body", a, b);
	snprintf(name, sizeof(name), "%s", other ? other : "");
	json_decref(a);
	json_decref(b);
	return name[0] ? name : NULL;
}

static const char *other_answer(const struct fake_frame *ours, const struct exchange *e)
{
	const json_t *header = json_object_get(e->response, "header");
	if (ours->header.code != e->answer)
		return "the code";
	/* Remarks of 0 mean nothing, those of 1 are Java's exceptions. Ours may say more. */
	const char *remark = json_string_value(json_object_get(header, "remark"));
	if (e->answer > RES_SYSTEM_ERROR && remark &&
	    !slice_has_prefix(ours->header.remark, remark))
		return "the remark";
	const char *field = other_field(&ours->header, json_object_get(header, "extFields"));
	return field ? field : other_body(ours->body, e->response);
}

static const char *other_request(const struct fake_frame *ours, const struct exchange *e)
{
	const json_t *header = json_object_get(e->request, "header");
	struct mosaic_slice name, value, props = header_str(&ours->header, "properties");
	if (header_is_oneway(&ours->header) != e->is_oneway)
		return "whether it wants an answer";
	struct props_iter it = props_iter(json_get_str(e->fields, "properties"));
	while (props_next(&it, &name, &value))
		if (!memmem(props.ptr, props.len, name.ptr, name.len))
			return "a property";
	const char *field = other_field(&ours->header, json_object_get(header, "extFields"));
	return field ? field : other_body(ours->body, e->request);
}

/* ---- replaying ---- */

/* Whether ours asks a client as Apache's did. */
static bool provoke(const struct exchange *e, size_t number)
{
	struct scene s;
	scene_open(&s, e);
	struct fake_frame ours = scene_provoke(&s, e->code);
	const char *other = other_request(&ours, e);
	bool is_expected = !other == !difference_of(e->code, TO_CLIENT);
	if (!is_expected)
		print_error("%d to a client, exchange %zu: %s differs\n", e->code, number,
			    other ? other : "nothing");
	rig_close(&s.rig);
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
	const char *other = NULL;
	struct fake_frame ours = { 0 };
	struct scene s;
	scene_open(&s, e);
	bool is_answered = scene_play(&s, e, &ours);
	if (is_answered == e->is_oneway)
		other = "whether there is an answer";
	else if (json_is_object(e->response)) /* else the capture ended first */
		other = other_answer(&ours, e);
	if (other && !meant)
		print_error("%d, exchange %zu: %s differs (code %d, remark %.*s)\n", e->code,
			    number, other, ours.header.code, SLICE_ARG(ours.header.remark));
	if (!other && meant)
		print_error("%d, exchange %zu does not differ: %s\n", e->code, number, meant->why);
	rig_close(&s.rig);
	return !other == !meant;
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
