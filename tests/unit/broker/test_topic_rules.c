/* What a topic's name, permission and type let in, and members that want different things. */
#include "control_rig.h"

static int32_t send(struct rig *r, const char *topic, const char *props)
{
	return rig_send(r, rig_dial(r), topic, 0, props, "x").header.code;
}

static void a_topic_takes_its_type_alone_when_the_broker_checks(void **state)
{
	struct rig r;
	(void)state;
	rig_open(&r, NULL);
	struct mosaic_conn *c = rig_dial(&r);
	rig_set_topic(&r, c, "Fifo", "1", "+message.type=FIFO");
	rig_set_topic(&r, c, "Normal", "1", "+message.type=NORMAL");
	rig_set_topic(&r, c, "Delay", "1", "+message.type=DELAY");
	rig_set_topic(&r, c, "Any", "1", "+message.type=UNSPECIFIED");
	assert_int_equal(send(&r, "Fifo", ""), 0);
	r.broker->config.messages.checks_type = true;
	struct fake_frame f = rig_send(&r, c, "Fifo", 0, "", "x");
	assert_remark(&f, 13, "the message is illegal, its type is NORMAL but topic[Fifo] accepts "
		      "only FIFO (message.type)");
	assert_int_equal(send(&r, "Fifo", "__SHARDINGKEY\1k"), 0);
	assert_int_equal(send(&r, "Fifo", "__SHARDINGKEY\1k\2DELAY\0011"), 13);
	assert_int_equal(send(&r, "Delay", "__SHARDINGKEY\1k\2DELAY\0011"), 0);
	assert_int_equal(send(&r, "Delay", "DELAY\0011\2TRAN_MSG\1true"), 13);
	assert_int_equal(send(&r, "Delay", ""), 13);
	assert_int_equal(send(&r, "Delay", "RESENT_FROM\1x"), 0);
	assert_int_equal(send(&r, "Fifo", "RESENT_FROM\1x"), 13);
	assert_int_equal(send(&r, "Normal", "TIMER_DELAY_SEC\0015"), 13);
	assert_int_equal(send(&r, "Normal", "DELAY\0010"), 0);
	assert_int_equal(send(&r, "Any", "DELAY\0011"), 0);
	assert_int_equal(send(&r, "Untyped", "DELAY\0011"), 0);
	rig_close(&r);
}

static void what_may_not_be_written_refuses_when_the_broker_checks(void **state)
{
	struct rig r;
	(void)state;
	rig_open(&r, NULL);
	assert_int_equal(send(&r, "T", ""), 0);
	topics_find(r.broker->tables.topics, slice_str("T"))->perm = PERM_READ;
	assert_int_equal(send(&r, "T", ""), 0);
	r.broker->config.messages.checks_permission = true;
	assert_int_equal(send(&r, "T", ""), RES_NO_PERMISSION);
	assert_int_equal(send(&r, "U", ""), 0);
	r.broker->config.tables.permission = PERM_READ;
	assert_int_equal(send(&r, "U", ""), RES_NO_PERMISSION);
	rig_close(&r);
}

static void nobody_sends_to_the_topics_that_the_broker_follows(void **state)
{
	struct rig r;
	(void)state;
	rig_open(&r, NULL);
	assert_int_equal(send(&r, "rmq_sys_wheel_timer", ""), RES_NO_PERMISSION);
	assert_int_equal(send(&r, "rmq_sys_REVIVE_LOG_DefaultCluster", ""), RES_NO_PERMISSION);
	assert_int_equal(send(&r, "rmq_sys_mosaic_pop", ""), RES_NO_PERMISSION);
	assert_int_equal(send(&r, "rmq_sys_TRACE_DATA_eu", ""), 0);
	rig_close(&r);
}

static void topics_of_groups_may_have_long_names_and_all_a_namespace(void **state)
{
	struct rig r;
	char name[300], text[8];
	(void)state;
	rig_open(&r, NULL);
	snprintf(name, sizeof(name), "%%RETRY%%shop%%%0243d", 0);
	assert_int_equal(send(&r, name, ""), 0);
	struct fake_frame f = rig_pull(&r, rig_dial(&r), name, 0, 0, "*");
	assert_string_equal(rig_bodies(&f, text, sizeof(text)), "x");
	assert_int_equal(send(&r, name + 7, ""), RES_INVALID_PARAMETER);
	assert_int_equal(send(&r, strcat(name, "0"), ""), RES_INVALID_PARAMETER);
	assert_int_equal(send(&r, "shop%T", ""), 0);
	assert_int_equal(rig_pull(&r, rig_dial(&r), "T", 0, 0, "*").header.code, 17);
	rig_close(&r);
}

static bool members_show(struct rig *r, const char *text)
{
	struct mosaic_conn *c = rig_dial(r);
	fake_conn_request(c, REQ_GET_CONSUMER_CONNECTION_LIST, NO_BODY, "consumerGroup", "G", NULL);
	struct fake_frame f = rig_answer(r, c);
	return memmem(f.body.ptr, f.body.len, text, strlen(text)) != NULL;
}

static void members_that_subscribe_differently_are_named(void **state)
{
	struct rig r;
	(void)state;
	rig_open(&r, NULL);
	struct mosaic_conn *one = rig_dial(&r), *two = rig_dial(&r);
	rig_heartbeat(&r, one, "one", "G", "T", "a || b", 1);
	rig_heartbeat(&r, two, "two", "G", "T", "b||a", 2);
	assert_false(fake_host_logged(&r.host, "subscriptions_differ"));
	assert_false(members_show(&r, "mosaicSubscription"));
	rig_heartbeat(&r, two, "two", "G", "T", "a", 3);
	assert_true(fake_host_logged(&r.host, "group=G member=two wants=\"T: a\" other=one "
					      "other_wants=\"T: a || b\""));
	rig_heartbeat(&r, two, "two", "G", "U", "a || b", 4);
	assert_true(members_show(&r, "\"mosaicSubscription\":\"U: a || b\""));
	rig_heartbeat(&r, one, "one", "G", "U", "a || b", 5);
	assert_false(members_show(&r, "mosaicSubscription"));
	rig_close(&r);
}

static void priority_and_lite_are_types_only_in_their_own_topics(void **state)
{
	struct rig r;
	(void)state;
	rig_open(&r, NULL);
	struct mosaic_conn *c = rig_dial(&r);
	rig_set_topic(&r, c, "Normal", "2", "+message.type=NORMAL");
	rig_set_topic(&r, c, "Priority", "2", "+message.type=PRIORITY");
	assert_int_equal(rig_set_topic(&r, c, "Lite", "2", "+message.type=LITE").header.code, 0);
	r.broker->config.messages.checks_type = true;
	assert_int_equal(send(&r, "Normal", "_SYS_MSG_PRIORITY_\0013"), 0);
	assert_int_equal(send(&r, "Normal", "_SYS_MSG_PRIORITY_\1high"), 0);
	assert_int_equal(send(&r, "Normal", "__LITE_TOPIC\1a"), 0);
	assert_int_equal(log_queue_find(r.log, slice_str("Normal"), 0)->max_offset, 3);
	assert_int_equal(send(&r, "Priority", "_SYS_MSG_PRIORITY_\0013"), 0);
	assert_int_equal(send(&r, "Priority", ""), RES_MESSAGE_ILLEGAL);
	assert_int_equal(send(&r, "Lite", "__LITE_TOPIC\1a"), 0);
	assert_int_equal(send(&r, "Lite", "_SYS_MSG_PRIORITY_\0013"), RES_MESSAGE_ILLEGAL);
	struct fake_frame f = rig_set_topic(&r, c, "Lite", "2", "+lite.topic.expiration=43201");
	assert_remark(&f, 1, "value is not in range: lite.topic.expiration=43201: use an integer "
			     "from -1 to 43200");
	rig_close(&r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_topic_takes_its_type_alone_when_the_broker_checks),
		cmocka_unit_test(what_may_not_be_written_refuses_when_the_broker_checks),
		cmocka_unit_test(nobody_sends_to_the_topics_that_the_broker_follows),
		cmocka_unit_test(topics_of_groups_may_have_long_names_and_all_a_namespace),
		cmocka_unit_test(members_that_subscribe_differently_are_named),
		cmocka_unit_test(priority_and_lite_are_types_only_in_their_own_topics),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
