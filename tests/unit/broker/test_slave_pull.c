/* A slave sends a consumer to its master instead of judging an offset that it cannot serve. */
#include "control_rig.h"

/* A slave with offsets 0 to 3 in queue 0 of T. The group G prefers to read there. */
static struct mosaic_conn *open_slave(struct rig *r)
{
	rig_open(r, NULL);
	struct mosaic_conn *c = rig_dial(r);
	for (int i = 0; i < 4; i++)
		rig_send(r, c, "T", 0, "", "x");
	rig_pull(r, c, "T", 0, 0, "*");
	((struct group *)groups_find(r->broker->tables.groups, slice_str("G")))->broker_id = 1;
	r->broker->config.messages.slave_read = true;
	broker_set_role(r->broker, ROLE_MASTER, ROLE_SLAVE, 1);
	return c;
}

struct outcome {
	int32_t code;
	int64_t next, broker_id;
};

static void assert_pull(struct rig *r, struct mosaic_conn *c, int64_t offset, struct outcome wanted)
{
	struct fake_frame f = rig_pull(r, c, "T", 0, offset, "*");
	assert_int_equal(f.header.code, wanted.code);
	assert_int_equal(rig_i64(&f, "nextBeginOffset"), wanted.next);
	assert_int_equal(rig_i64(&f, "suggestWhichBrokerId"), wanted.broker_id);
}

static void deleted_messages_are_skipped_only_when_the_master_is_gone(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = open_slave(&r);
	log_queue_find(r.log, slice_str("T"), 0)->min_offset = 2;
	assert_pull(&r, c, 1, (struct outcome){ RES_PULL_RETRY_IMMEDIATELY, 1, 0 });
	assert_pull(&r, c, 2, (struct outcome){ RES_SUCCESS, 4, 1 });
	r.broker->config.self.is_master_gone = true;
	assert_pull(&r, c, 1, (struct outcome){ RES_PULL_OFFSET_MOVED, 2, 1 });
	rig_close(&r);
}

/* Retention deletes a segment before it has raised the first offset of each queue. */
static void messages_that_are_being_deleted_are_not_skipped(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = open_slave(&r);
	r.log->bytes.begin = 1;
	assert_pull(&r, c, 0, (struct outcome){ RES_PULL_RETRY_IMMEDIATELY, 0, 0 });
	r.broker->config.self.is_master_gone = true;
	offsets_commit(r.broker->tables.offsets, slice_str("T"), slice_str("G"), 0, 0);
	assert_int_equal(rig_pull(&r, c, "T", 0, 0, "*").header.code, RES_SERVICE_NOT_AVAILABLE);
	r.log->bytes.begin = 0;
	rig_close(&r);
}

static void an_offset_beyond_the_end_goes_to_the_master(void **state)
{
	struct rig r;
	(void)state;
	struct mosaic_conn *c = open_slave(&r);
	assert_pull(&r, c, 4, (struct outcome){ RES_PULL_NOT_FOUND, 4, 1 });
	assert_pull(&r, c, 9, (struct outcome){ RES_PULL_NOT_FOUND, 9, 0 });
	rig_close(&r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(deleted_messages_are_skipped_only_when_the_master_is_gone),
		cmocka_unit_test(messages_that_are_being_deleted_are_not_skipped),
		cmocka_unit_test(an_offset_beyond_the_end_goes_to_the_master),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
