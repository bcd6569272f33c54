/*
 * Power losses around a role change, which closes the log, opens it again and saves a new epoch,
 * and around the final close. Afterwards, every surviving message is in its queue and is found by
 * its key, a saved epoch is in both epoch files, and a closed store needs no recovery.
 */
#include "calls.h"
#include "disk.h"
#include "fibers.h"
#include "log/epoch_file.h"
#include "support/cases.h"
#include "support/scratch.h"
#include "uring.h"
#include "world.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

extern const struct mosaic_plugin mosaic_plugin_store_mmap;
extern const struct mosaic_plugin mosaic_plugin_store_uring;
extern const struct mosaic_plugin mosaic_plugin_flush_async;

#define RUNS 32
#define FIRST_SEED 20270102
#define ROLE_CHANGES 2
#define CUTS_MAX 8
#define PATH_BYTES (SCRATCH_MAX + 64)

/* Several pages of slots, and so few entries that files become full. */
static const struct index_shape shape = { .slots = 3000, .entries = 60 };

enum store_state {
	STORE_CHANGING, /* it opens or closes, so it may or may not count as crashed */
	STORE_IN_USE,
	STORE_CLOSED
};

/* A copy of the disk as a power loss would leave it, and what was guaranteed at that moment. */
struct cut {
	char dir[PATH_BYTES];
	uint32_t n_sent, epoch, n_index_files;
	enum store_state state;
	uint64_t now;
};

struct run {
	struct world world;
	uint64_t seed;
	char scratch[SCRATCH_MAX], dir[PATH_BYTES];
	uint32_t epoch; /* the last one whose save has ended */
	uint32_t n_index_files; /* when the last close began */
	enum store_state state;
	struct cut cuts[CUTS_MAX];
	uint32_t n_cuts;
};

static void expect_no_fault(const struct run *r, const char *where, const char *why)
{
	if (why)
		fail_msg("FAULT_SEED=%" PRIu64 " %s: %s", r->seed, where, why);
}

/* ---- the scene ---- */

static void cut_power(void *run)
{
	struct run *r = run;
	if (r->n_cuts == CUTS_MAX)
		return;
	struct cut *cut = &r->cuts[r->n_cuts];
	*cut = (struct cut){ .n_sent = r->world.n_sent,
			     .epoch = r->epoch,
			     .n_index_files = r->n_index_files,
			     .state = r->state,
			     .now = disk_now() };
	snprintf(cut->dir, sizeof(cut->dir), "%s/cut%u", r->scratch, r->n_cuts++);
	disk_image(cut->dir);
}

/* Each cut lets the disk catch up, so cuts after every step would hide a later step's fault. */
static void maybe_cut_power(struct run *r)
{
	if (world_draw(&r->world, 3) == 0)
		cut_power(r);
}

static void send_messages(struct run *r)
{
	struct world *w = &r->world;
	for (uint64_t n = 1 + world_draw(w, 50); n > 0; n--) {
		assert_int_equal(world_send(w), 0);
		log_run_end(w->log);
		for (uint64_t i = world_draw(w, 6); i > 0; i--)
			world_turn(w);
	}
	maybe_cut_power(r);
}

static void set_done(struct mosaic_req *req)
{
	*(bool *)req->data = true;
}

static void await_success(struct run *r, struct mosaic_req *req)
{
	assert_true(world_wait(&r->world, req->data));
	assert_int_equal(req->status, 0);
	*(bool *)req->data = false;
}

static void save_next_epoch(struct run *r)
{
	struct epoch_file file;
	bool is_done = false;
	struct mosaic_req req = { .done = set_done, .data = &is_done };
	epoch_file_init(&file, r->world.log);
	epoch_file_load(&file, &req);
	await_success(r, &req);
	epoch_file_add(&file, r->epoch + 1, log_end(r->world.log), &req);
	await_success(r, &req);
	epoch_file_fini(&file);
	r->epoch++;
	maybe_cut_power(r);
}

static void open_log(struct run *r)
{
	if (r->state == STORE_CLOSED)
		r->state = STORE_CHANGING;
	expect_no_fault(r, "opening", world_open(&r->world, r->dir));
	r->state = STORE_IN_USE;
	assert_false(log_has_crashed(r->world.log));
	maybe_cut_power(r);
}

static void close_log(struct run *r, bool keeps_queues)
{
	r->n_index_files = index_count_files(r->world.log->index);
	if (keeps_queues)
		world_keep_queues(&r->world);
	else
		r->state = STORE_CHANGING;
	assert_int_equal(world_close(&r->world), 0);
	assert_int_equal(r->world.reopen.kept != NULL, keeps_queues);
	if (!keeps_queues)
		r->state = STORE_CLOSED;
	r->world.wall_offset_ms += 3600 * 1000; /* each opening restarts the host's clock */
	for (uint32_t i = 0; i < r->world.n_sent; i++)
		if (r->world.sent[i].promised_at == NEVER)
			r->world.sent[i].promised_at = disk_now();
}

static void change_roles(struct run *r, bool keeps_queues)
{
	open_log(r);
	send_messages(r);
	disk_on_point(cut_power, r, 100);
	for (int i = 0; i < ROLE_CHANGES; i++) {
		close_log(r, keeps_queues);
		maybe_cut_power(r);
		open_log(r);
		save_next_epoch(r);
		send_messages(r);
	}
	close_log(r, false);
	cut_power(r);
}

/* ---- checks ---- */

static const char *check_epoch(const struct cut *cut, const char *name)
{
	char path[2 * PATH_BYTES], text[256];
	struct mosaic_error err = { 0 };
	struct epochs epochs = { 0 };
	snprintf(path, sizeof(path), "%s/%s", cut->dir, name);
	FILE *file = fopen(path, "r");
	if (!file)
		return cut->epoch == 0 ? NULL : "an epoch file is missing";
	size_t len = fread(text, 1, sizeof(text), file);
	fclose(file);
	int rc = epochs_parse(&epochs, slice(text, len), &err);
	bool has_epoch = rc == 0 && epochs.highest >= cut->epoch;
	epochs_free(&epochs);
	return has_epoch ? NULL : "an epoch file is damaged, or lacks a saved epoch";
}

/* Recovery rebuilds lost queues and index files, which would hide a missing sync of a close. */
static const char *check_recovery(const struct cut *cut, const struct log *log)
{
	if (cut->state == STORE_IN_USE && !log_has_crashed(log))
		return "a store that was in use counts as closed";
	if (cut->state != STORE_CLOSED)
		return NULL;
	if (log_has_crashed(log) || log->stats.recovered > 0)
		return "a closed store needs a recovery";
	return index_count_files(log->index) < cut->n_index_files ? "an index file is lost" : NULL;
}

static void check_cut(const struct run *r, const struct cut *cut)
{
	struct world w;
	expect_no_fault(r, cut->dir, check_epoch(cut, EPOCH_DOC));
	expect_no_fault(r, cut->dir, check_epoch(cut, EPOCH_DOC ".bak"));
	world_init(&w, r->world.store_plugin, r->world.flush_plugin, r->world.seed);
	w.index = shape;
	w.wall_offset_ms = r->world.wall_offset_ms;
	memcpy(w.sent, r->world.sent, cut->n_sent * sizeof(*w.sent));
	expect_no_fault(r, cut->dir, world_open(&w, cut->dir));
	expect_no_fault(r, cut->dir, check_recovery(cut, w.log));
	expect_no_fault(r, cut->dir, world_check(&w, cut->n_sent, cut->now));
	assert_int_equal(world_close(&w), 0);
	world_fini(&w);
}

/* The seed's low bits select the store and the kind of file system. */
static void run_seed(uint64_t seed, bool keeps_queues)
{
	struct run r = { .seed = seed };
	world_init(&r.world, seed & 1 ? &mosaic_plugin_store_uring : &mosaic_plugin_store_mmap,
		   &mosaic_plugin_flush_async, seed);
	r.world.index = shape;
	r.world.reopen_extension = (struct mosaic_ext_reopen){
		.struct_size = sizeof(r.world.reopen_extension), .state = &r.world.reopen
	};
	scratch_make_fast(r.scratch, "role");
	snprintf(r.dir, sizeof(r.dir), "%s/store", r.scratch);
	assert_int_equal(__real_mkdir(r.dir, 0750), 0);
	fibers_forget();
	uring_forget();
	disk_attach(r.dir, seed, (seed & 6) != 0);
	change_roles(&r, keeps_queues);
	disk_detach();
	for (uint32_t i = 0; i < r.n_cuts; i++)
		check_cut(&r, &r.cuts[i]);
	world_fini(&r.world);
	scratch_remove(r.scratch);
}

static void run_seeds(bool keeps_queues)
{
	uint64_t seed = case_number("FAULT_SEED", FIRST_SEED);
	for (uint64_t n = getenv("FAULT_SEED") ? 1 : RUNS; n > 0; n--)
		run_seed(seed++, keeps_queues);
}

static void a_role_change_that_syncs_the_queues_survives_a_power_loss(void **state)
{
	(void)state;
	run_seeds(false);
}

static void a_role_change_that_keeps_the_queues_survives_a_power_loss(void **state)
{
	(void)state;
	run_seeds(true);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_role_change_that_syncs_the_queues_survives_a_power_loss),
		cmocka_unit_test(a_role_change_that_keeps_the_queues_survives_a_power_loss),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
