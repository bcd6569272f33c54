#include "log_fixture.h"

static int64_t saved(const struct fixture *f, uint32_t at)
{
	assert_non_null(f->disk.checkpoint);
	return (int64_t)get_be64(f->disk.checkpoint + at);
}

static void sync_log(struct fixture *f)
{
	flush_sync(&f->flush);
	fake_host_run(&f->h);
}

static void idle_log_writes_nothing(void **state)
{
	(void)state;
	struct fixture f;
	fixture_init(&f);
	assert_int_equal(fixture_open(&f), 0);
	fake_host_advance_ms(&f.h, 60000);
	assert_int_equal(f.disk.n_saves, 0);
	assert_int_equal(fake_host_timers(&f.h), 0);
	assert_int_equal(fixture_send(&f, "T", 0, "a", NULL), 0);
	fake_host_advance_ms(&f.h, 500);
	sync_log(&f);
	fake_host_advance_ms(&f.h, 30000);
	int n = f.disk.n_saves;
	assert_true(n > 0);
	fake_host_advance_ms(&f.h, 60000);
	assert_int_equal(f.disk.n_saves, n);
	assert_int_equal(fake_host_timers(&f.h), 0);
	fixture_fini(&f);
}

static void physic_time_waits_for_durable(void **state)
{
	(void)state;
	struct fixture f;
	fixture_init(&f);
	assert_int_equal(fixture_open(&f), 0);
	assert_int_equal(fixture_send(&f, "T", 0, "a", NULL), 0);
	int64_t first_ms = f.log->bytes.last_store_ms;
	fake_host_advance_ms(&f.h, 4000);
	assert_int_equal(f.disk.n_saves, 0); /* nothing is known to be durable */
	sync_log(&f);
	fake_host_advance_ms(&f.h, 100);
	assert_int_equal(fixture_send(&f, "T", 0, "b", NULL), 0);
	fake_host_advance_ms(&f.h, 900);
	assert_int_equal(saved(&f, 0), first_ms);
	fake_host_advance_ms(&f.h, 20000);
	assert_int_equal(saved(&f, 0), first_ms); /* b is not durable yet */
	assert_true(f.log->queues.last_unit_phys > 0);
	assert_int_equal(saved(&f, 72), 0); /* nor may a start begin with it */
	sync_log(&f);
	fake_host_advance_ms(&f.h, 2000);
	assert_int_equal(saved(&f, 0), f.log->bytes.last_store_ms);
	assert_int_equal(saved(&f, 72), f.log->queues.last_unit_phys);
	fixture_fini(&f);
}

static void queues_are_synced_every_five_seconds_when_dirty(void **state)
{
	(void)state;
	struct fixture f;
	fixture_init(&f);
	assert_int_equal(fixture_open(&f), 0);
	for (int i = 0; i < 20; i++) {
		assert_int_equal(fixture_send(&f, "T", 0, "a", NULL), 0);
		sync_log(&f);
		fake_host_advance_ms(&f.h, 1000);
	}
	assert_in_range(f.disk.n_queue_syncs, 3, 4);
	assert_true(saved(&f, 8) > (int64_t)FAKE_WALL_MS);
	assert_true(saved(&f, 8) <= f.log->bytes.last_store_ms);
	/* The record to start from: its unit and all below it are synced. */
	assert_true(saved(&f, 72) > 0);
	assert_true((uint64_t)saved(&f, 72) <= f.log->queues.last_unit_phys);
	assert_in_range(f.disk.n_saves, 15, 21); /* about one a second */
	fixture_fini(&f);
}

/* 10,240 queues more than there are: 5 s and 0.5 s for each 1024. */
static void many_queues_are_synced_more_seldom(void **state)
{
	(void)state;
	struct fixture f;
	fixture_init(&f);
	assert_int_equal(fixture_open(&f), 0);
	assert_int_equal(fixture_send(&f, "T", 0, "a", NULL), 0);
	f.log->queues.table.count += 10240;
	for (int i = 0; i < 24; i++) {
		assert_int_equal(fixture_send(&f, "T", 0, "a", NULL), 0);
		sync_log(&f);
		fake_host_advance_ms(&f.h, 1000);
	}
	assert_int_equal(f.disk.n_queue_syncs, 2);
	f.log->queues.table.count -= 10240;
	fixture_fini(&f);
}

static void much_data_syncs_the_queues_early(void **state)
{
	(void)state;
	struct fixture f;
	fixture_init(&f);
	f.disk.log_bytes = 80u << 20;
	f.disk.segment_bytes = 16u << 20;
	assert_int_equal(fixture_open(&f), 0);
	char *body = malloc((1 << 20) - 1000);
	memset(body, 'x', (1 << 20) - 1000);
	body[(1 << 20) - 1001] = 0;
	for (int i = 0; i < 70; i++)
		assert_int_equal(fixture_send(&f, "T", 0, body, NULL), 0);
	assert_int_equal(f.disk.n_queue_syncs, 1);
	free(body);
	fixture_fini(&f);
}

static void close_leaves_a_complete_checkpoint(void **state)
{
	(void)state;
	struct fixture f;
	fixture_init(&f);
	assert_int_equal(fixture_open(&f), 0);
	assert_int_equal(fixture_send(&f, "T", 0, "a", NULL), 0);
	assert_int_equal(fixture_send(&f, "T", 0, "b", NULL), 0);
	int64_t last_ms = f.log->bytes.last_store_ms;
	uint64_t last = f.log->queues.last_unit_phys;
	fixture_stop(&f, CLEAN);
	assert_int_equal(f.disk.checkpoint_len, CHECKPOINT_BYTES);
	assert_int_equal(saved(&f, 0), last_ms);
	assert_int_equal(saved(&f, 8), last_ms);
	assert_int_equal(saved(&f, 72), last);
	assert_int_equal(saved(&f, 80), last_ms);
	fixture_fini(&f);
}

static void fields_of_apaches_broker_are_kept(void **state)
{
	(void)state;
	struct fixture f;
	fixture_init(&f);
	f.disk.checkpoint = calloc(1, CHECKPOINT_BYTES);
	f.disk.checkpoint_len = CHECKPOINT_BYTES;
	put_be64(f.disk.checkpoint + 16, 1111);
	put_be64(f.disk.checkpoint + 24, 2222);
	put_be64(f.disk.checkpoint + 32, 3333);
	assert_int_equal(fixture_open(&f), 0);
	assert_int_equal(fixture_send(&f, "T", 0, "a", NULL), 0);
	fixture_stop(&f, CLEAN);
	assert_true(saved(&f, 0) > (int64_t)FAKE_WALL_MS);
	assert_int_equal(saved(&f, 16), 1111);
	assert_int_equal(saved(&f, 24), 2222);
	assert_int_equal(saved(&f, 32), 3333);
	fixture_fini(&f);
}

static void broken_log_claims_nothing_new(void **state)
{
	(void)state;
	struct fixture f;
	fixture_init(&f);
	assert_int_equal(fixture_open(&f), 0);
	assert_int_equal(fixture_send(&f, "T", 0, "a", NULL), 0);
	f.disk.fail_sync = MOSAIC_E_IO;
	flush_sync(&f.flush);
	fake_host_advance_ms(&f.h, 20000);
	fixture_stop(&f, CLEAN);
	assert_int_equal(f.disk.n_saves, 0);
	fixture_fini(&f);
}

static void garbage_is_no_checkpoint(void **state)
{
	(void)state;
	struct fake_host h;
	struct commit_log log = { .host = &h.host };
	struct clock clock = { .log = &log };
	struct checkpoint_file c;
	uint8_t bytes[CHECKPOINT_BYTES + 1] = { 0 };
	fake_host_init(&h);
	checkpoint_file_init(&c);
	assert_true(checkpoint_file_read(&c, &clock, slice(bytes, CHECKPOINT_BYTES)));
	assert_int_equal(c.resume, UINT64_MAX);
	assert_false(checkpoint_file_read(&c, &clock, slice(bytes, CHECKPOINT_BYTES - 1)));
	assert_false(checkpoint_file_read(&c, &clock, slice(bytes, CHECKPOINT_BYTES + 1)));
	assert_false(checkpoint_file_read(&c, &clock, slice(bytes, 0)));
	for (uint32_t at = 0; at < 40; at += 8) {
		put_be64(bytes + at, UINT64_MAX);
		assert_false(checkpoint_file_read(&c, &clock, slice(bytes, CHECKPOINT_BYTES)));
		put_be64(bytes + at, 0);
	}
	put_be64(bytes, FAKE_WALL_MS + UINT64_C(1000000000)); /* from the future */
	assert_false(checkpoint_file_read(&c, &clock, slice(bytes, CHECKPOINT_BYTES)));
	assert_int_equal(c.physic_ms, 0);
	fake_host_fini(&h);
}

static void queues_that_could_not_be_synced_are_synced_later(void **state)
{
	(void)state;
	struct fixture f;
	fixture_init(&f);
	assert_int_equal(fixture_open(&f), 0);
	f.disk.queue_sync_status = MOSAIC_E_NOSPACE;
	assert_int_equal(fixture_send(&f, "T", 0, "a", NULL), 0);
	sync_log(&f);
	fake_host_advance_ms(&f.h, 8000);
	assert_true(f.disk.n_queue_syncs > 0);
	assert_int_equal(saved(&f, 8), 0); /* nothing is claimed for them */
	f.disk.queue_sync_status = 0; /* there is room again; nothing else happens */
	fake_host_advance_ms(&f.h, 8000);
	assert_int_equal(saved(&f, 8), f.log->bytes.last_store_ms);
	assert_int_equal(saved(&f, 72), f.log->queues.last_unit_phys);
	fixture_fini(&f);
}

/* What failed a moment ago is tried again by a close: else the next start takes it for a kill. */
static void a_close_tries_again_what_has_just_failed(void **state)
{
	(void)state;
	struct fixture f;
	fixture_init(&f);
	assert_int_equal(fixture_open(&f), 0);
	assert_int_equal(fixture_send(&f, "T", 0, "a", NULL), 0);
	assert_int_equal(fixture_send(&f, "T", 0, "b", NULL), 0);
	sync_log(&f);
	f.disk.queue_sync_status = MOSAIC_E_NOSPACE;
	while (f.disk.n_queue_syncs == 0)
		fake_host_advance_ms(&f.h, 10);
	f.disk.queue_sync_status = 0;
	uint64_t last = f.log->queues.last_unit_phys;
	fixture_stop(&f, CLEAN);
	assert_int_equal(saved(&f, 72), last);
	fake_host_clear_log(&f.h);
	assert_int_equal(fixture_open(&f), 0);
	assert_true(fake_host_logged(&f.h, "recovery clean=1"));
	fixture_fini(&f);
}

/* ---- gradual syncs ---- */

static struct mosaic_req *gradual;

static int32_t hold_gradual_sync(struct mosaic_store *s, struct mosaic_req *req)
{
	(void)s;
	assert_null(gradual);
	gradual = req;
	return MOSAIC_PENDING;
}

static void end_gradual_sync(struct fixture *f, int32_t status)
{
	disk_post(&f->disk, gradual, status);
	gradual = NULL;
	fake_host_advance_ms(&f->h, 2000);
}

/* Returns the message's store time. */
static int64_t send_and_wait(struct fixture *f)
{
	assert_int_equal(fixture_send(f, "T", 0, "a", NULL), 0);
	sync_log(f);
	fake_host_advance_ms(&f->h, 7000);
	return f->log->bytes.last_store_ms;
}

static int64_t start_gradual_sync(struct fixture *f)
{
	static struct mosaic_store_ops ops;
	ops = disk_ops;
	ops.sync_queues_gradually = hold_gradual_sync;
	fixture_init(f);
	assert_int_equal(fixture_open(f), 0);
	f->log->bytes.ops = &ops;
	int64_t store_ms = send_and_wait(f);
	assert_non_null(gradual);
	assert_int_equal(f->disk.n_queue_syncs, 0);
	return store_ms;
}

static void a_gradual_sync_covers_only_earlier_entries_and_delays_no_save(void **state)
{
	(void)state;
	struct fixture f;
	int64_t first_ms = start_gradual_sync(&f);
	int64_t second_ms = send_and_wait(&f);
	assert_int_equal(saved(&f, 0), second_ms);
	assert_int_equal(saved(&f, 8), 0);
	end_gradual_sync(&f, 0);
	assert_int_equal(saved(&f, 8), first_ms);
	f.disk.queue_sync_status = MOSAIC_E_NOSPACE;
	end_gradual_sync(&f, MOSAIC_E_NOSPACE);
	assert_int_equal(saved(&f, 8), first_ms);
	f.disk.queue_sync_status = 0;
	fake_host_advance_ms(&f.h, 2000);
	assert_int_equal(saved(&f, 8), second_ms);
	fixture_fini(&f);
}

static void a_superseded_gradual_sync_does_not_confirm_a_newer_mark(void **state)
{
	(void)state;
	struct fixture f;
	start_gradual_sync(&f);
	send_and_wait(&f);
	f.disk.queue_sync_status = MOSAIC_E_NOSPACE;
	disk_post(&f.disk, gradual, 0); /* completes while the urgent sync is pending */
	gradual = NULL;
	checkpoint_hurry(&f.log->checkpoint);
	assert_int_equal(f.disk.n_queue_syncs, 1);
	fake_host_run(&f.h);
	assert_int_equal(f.log->checkpoint.file.logics_ms, 0);
	fixture_fini(&f);
}

static void an_overdue_gradual_sync_is_superseded(void **state)
{
	(void)state;
	struct fixture f;
	int64_t store_ms = start_gradual_sync(&f);
	fake_host_advance_ms(&f.h, 40000);
	assert_int_equal(saved(&f, 8), store_ms);
	store_ms = send_and_wait(&f);
	assert_int_equal(saved(&f, 8), store_ms);
	end_gradual_sync(&f, 0);
	fixture_fini(&f);
}

static void closing_supersedes_a_gradual_sync(void **state)
{
	(void)state;
	struct fixture f;
	struct mosaic_req req = { .done = fixture_closed, .data = &f };
	int64_t store_ms = start_gradual_sync(&f);
	assert_int_equal(log_close(f.log, &req), MOSAIC_PENDING);
	fake_host_run(&f.h);
	assert_int_equal(saved(&f, 8), store_ms);
	assert_false(f.is_closed);
	end_gradual_sync(&f, 0);
	assert_true(f.is_closed);
	fixture_destroy_log(&f);
	fixture_fini(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(idle_log_writes_nothing),
		cmocka_unit_test(physic_time_waits_for_durable),
		cmocka_unit_test(queues_are_synced_every_five_seconds_when_dirty),
		cmocka_unit_test(many_queues_are_synced_more_seldom),
		cmocka_unit_test(much_data_syncs_the_queues_early),
		cmocka_unit_test(close_leaves_a_complete_checkpoint),
		cmocka_unit_test(fields_of_apaches_broker_are_kept),
		cmocka_unit_test(broken_log_claims_nothing_new),
		cmocka_unit_test(garbage_is_no_checkpoint),
		cmocka_unit_test(queues_that_could_not_be_synced_are_synced_later),
		cmocka_unit_test(a_close_tries_again_what_has_just_failed),
		cmocka_unit_test(a_gradual_sync_covers_only_earlier_entries_and_delays_no_save),
		cmocka_unit_test(a_superseded_gradual_sync_does_not_confirm_a_newer_mark),
		cmocka_unit_test(an_overdue_gradual_sync_is_superseded),
		cmocka_unit_test(closing_supersedes_a_gradual_sync),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
