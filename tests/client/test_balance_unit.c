/* What a balance plugin sees of a client's queues, and its options. */
#include "send_rig.h"

#define ZONES                                                                                      \
	"{\"brokerDatas\":[{\"brokerAddrs\":{0:\"a:1\"},\"brokerName\":\"A\",\"zoneName\":"        \
	"\"west\"},"                                                                               \
	"{\"brokerAddrs\":{\"0\":\"b:1\"},\"brokerName\":\"B\",\"zoneName\":\"east\"}],"           \
	"\"queueDatas\":["                                                                         \
	"{\"brokerName\":\"B\",\"perm\":6,\"readQueueNums\":2,\"writeQueueNums\":2},"              \
	"{\"brokerName\":\"A\",\"perm\":6,\"readQueueNums\":2,\"writeQueueNums\":2}]}"

struct options {
	const char *zone;
	uint8_t is_strict;
};

static const struct mosaic_option options[] = {
	{ "zone", MOSAIC_T_STRING, MOSAIC_O_REQUIRED, offsetof(struct options, zone), NULL, NULL,
	  NULL, NULL, "" },
	{ "strict", MOSAIC_T_BOOL, 0, offsetof(struct options, is_strict), "false", NULL, NULL,
	  NULL, "" },
};

struct mosaic_balance {
	struct options options;
	uint64_t waiting; /* at the queue that was chosen last */
	uint32_t n_seen;
};

static int32_t create(const struct mosaic_host *host, const void *given,
		      struct mosaic_balance **out, struct mosaic_error *error)
{
	(void)host, (void)error;
	*out = calloc(1, sizeof(**out));
	(*out)->options = *(const struct options *)given;
	return 0;
}

static void destroy(struct mosaic_balance *b)
{
	free(b);
}

/* The first queue of the zone. */
static int32_t choose(const struct mosaic_balance *b, const struct mosaic_choice *choice,
		      uint32_t *index, struct mosaic_error *error)
{
	struct mosaic_balance *notes = (struct mosaic_balance *)(uintptr_t)b;
	notes->n_seen = choice->n_queues;
	for (*index = 0; *index < choice->n_queues; ++*index) {
		const struct mosaic_balance_queue *q = choice->queues[*index];
		assert_string_equal(q->topic, "T");
		notes->waiting = q->waiting;
		if (strcmp(q->zone, b->options.zone) == 0)
			return 0;
	}
	snprintf(error->text, sizeof(error->text), "nobody is in the %s", b->options.zone);
	return MOSAIC_E_DENIED;
}

static int32_t share(const struct mosaic_balance *b, const struct mosaic_sharing *sharing,
		     uint32_t *owners, struct mosaic_error *error)
{
	(void)b, (void)sharing, (void)owners, (void)error;
	return MOSAIC_E_UNSUPPORTED;
}

static const struct mosaic_balance_ops ops = { .struct_size = sizeof(ops),
					       .create = create,
					       .destroy = destroy,
					       .choose = choose,
					       .share = share };
static const struct mosaic_plugin plugin = {
	.struct_size = sizeof(plugin),
	.abi_major = MOSAIC_ABI_MAJOR,
	MOSAIC_KIND_BALANCE,
	MOSAIC_OPTIONS(struct options, options),
	.name = "lb-seeing",
	.version = "1",
	.license = "MIT",
	.summary = "For tests",
	.ops = &ops,
};

static void open_zone(struct rig *r, const char *with)
{
	rig_open(r, NS_A);
	balancer_free(&r->balance);
	assert_int_equal(plugin_adopt(&plugin, "(built in)", NULL, &r->turn, NULL), 0);
	r->balance.plugin = &r->turn;
	assert_int_equal(balancer_open(&r->balance, &r->host.host, with, NULL), 0);
}

static void messages_go_where_the_plugin_wants_them(void **state)
{
	struct outcome first, second;
	struct rig r;
	(void)state;
	open_zone(&r, "{\"zone\": \"east\"}");
	rig_send(&r, "T", &first);
	r.ns = rig_accept(&r, NS_A);
	rig_route(&r, 0, ZONES);
	struct mosaic_conn *b = rig_accept(&r, BROKER_B);
	struct fake_frame f = rig_next(b, REQ_SEND_MESSAGE_V2);
	assert_int_equal(r.balance.instance->n_seen, 4);
	assert_int_equal(r.balance.instance->waiting, 0);
	rig_send(&r, "T", &second);
	assert_int_equal(r.balance.instance->waiting, 1);
	rig_stored(&r, b, &f, 0);
	f = rig_next(b, REQ_SEND_MESSAGE_V2);
	rig_stored(&r, b, &f, 0);
	assert_string_equal(first.result.broker, "B");
	assert_string_equal(second.result.broker, "B");
	rig_send(&r, "T", &first);
	assert_int_equal(r.balance.instance->waiting, 0);
	rig_close(&r);
}

static void a_refusal_is_the_result_of_the_send(void **state)
{
	struct outcome o;
	struct rig r;
	(void)state;
	open_zone(&r, "{\"zone\": \"north\"}");
	rig_send(&r, "T", &o);
	r.ns = rig_accept(&r, NS_A);
	rig_route(&r, 0, ZONES);
	assert_int_equal(o.n, 1);
	assert_int_equal(o.result.status, MOSAIC_E_DENIED);
	assert_string_equal(o.result.text, "nobody is in the north");
	rig_close(&r);
}

static void options_are_checked_by_the_plugins_table(void **state)
{
	static const struct {
		const char *given, *text;
	} rows[] = {
		{ NULL, "lb-seeing requires the option zone" },
		{ "{\"zone\": \"a\", \"strikt\": true}", "lb-seeing has no option \"strikt\"" },
		{ "{\"zone\": \"a\", \"strict\": \"perhaps\"}", "strict must be" },
		{ "{\"zone\": [1]}", "must be a string, an integer, true or false" },
		{ "zone=a", "must be a JSON object" },
		{ "[]", "must be a JSON object" },
	};
	struct rig r;
	struct balancer b = { .plugin = &r.turn };
	(void)state;
	open_zone(&r, "{\"zone\": \"a\", \"strict\": true}");
	assert_int_equal(r.balance.instance->options.is_strict, 1);
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct mosaic_error err = ERR_INIT;
		b.plugin = &r.turn;
		assert_int_equal(balancer_open(&b, &r.host.host, rows[i].given, &err),
				 MOSAIC_E_INVAL);
		if (!strstr(err.text, rows[i].text))
			fail_msg("\"%s\" is not in \"%s\"", rows[i].text, err.text);
	}
	rig_close(&r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(messages_go_where_the_plugin_wants_them),
		cmocka_unit_test(a_refusal_is_the_result_of_the_send),
		cmocka_unit_test(options_are_checked_by_the_plugins_table),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
