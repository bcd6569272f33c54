/*
 * Tests the system calls that make consume queues durable, and their failures. The linker
 * redirects the calls to here. Every file system is reported as ext4, where the store uses syncfs.
 */
#include "store_kit.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <mosaic/draft/reopen.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>
#include <cmocka.h>

#define MANY_QUEUES 300 /* enough for the store to use syncfs */
#define FEW_QUEUES 3
#define ENTRY_BYTES 20

extern const struct mosaic_plugin mosaic_plugin_store_mmap, mosaic_plugin_store_uring;

enum call { OPEN, WRITE, START_WRITEBACK, SYNCFS, CHECK_WRITEBACK, FDATASYNC, FSYNC, N_CALLS };

static atomic_uint n_calls[N_CALLS], n_started_before_syncfs;
static atomic_int next_errno[N_CALLS]; /* like the kernel, the test reports an error only once */
static atomic_uint_fast64_t clock_ns;
static atomic_int held_call = N_CALLS; /* it blocks while the test has locked `hold` */
static pthread_mutex_t hold = PTHREAD_MUTEX_INITIALIZER;

static atomic_uint n_syncs_awaited, n_syncs_blocked, n_syncs_together;

/* Blocks a sync until n_syncs_awaited of them are in progress, but for at most 20 s. */
static void await_other_syncs(void)
{
	if (n_syncs_awaited == 0)
		return;
	if (++n_syncs_blocked == n_syncs_awaited)
		n_syncs_together = atomic_exchange(&n_syncs_awaited, 0);
	for (int i = 0; i < 20000 && n_syncs_awaited > 0; i++)
		usleep(1000);
	n_syncs_awaited = 0;
	n_syncs_blocked--;
}

/* Counts a call that writes or syncs queues. Returns true, with errno set, if it must fail. */
static bool fails(enum call call)
{
	char name[16] = "";
	prctl(PR_GET_NAME, name);
	bool is_write = call == WRITE || call == START_WRITEBACK;
	if (strcmp(name, is_write ? "store-queues" : "store-slow") != 0)
		return false;
	int error = atomic_exchange(&next_errno[call], 0);
	n_calls[call]++;
	if (call == FDATASYNC || call == FSYNC)
		await_other_syncs();
	if (held_call == (int)call) {
		pthread_mutex_lock(&hold);
		pthread_mutex_unlock(&hold);
	}
	errno = error;
	return errno != 0;
}

#define WRAP(name, ...)                                                                            \
	int __real_##name(__VA_ARGS__);                                                            \
	int __wrap_##name(__VA_ARGS__);                                                            \
	int __wrap_##name(__VA_ARGS__)

WRAP(openat, int dir_fd, const char *path, int flags, mode_t mode)
{
	return fails(OPEN) ? -1 : __real_openat(dir_fd, path, flags, mode);
}

WRAP(sync_file_range, int fd, off_t from, off_t len, unsigned flags)
{
	enum call call = flags == SYNC_FILE_RANGE_WRITE ? START_WRITEBACK : CHECK_WRITEBACK;
	return fails(call) ? -1 : __real_sync_file_range(fd, from, len, flags);
}

WRAP(syncfs, int fd)
{
	n_started_before_syncfs = n_calls[START_WRITEBACK];
	return fails(SYNCFS) ? -1 : __real_syncfs(fd);
}

WRAP(fdatasync, int fd)
{
	return fails(FDATASYNC) ? -1 : __real_fdatasync(fd);
}

WRAP(fsync, int fd)
{
	return fails(FSYNC) ? -1 : __real_fsync(fd);
}

ssize_t __real_pwritev(int fd, const struct iovec *iov, int n, off_t at);
ssize_t __wrap_pwritev(int fd, const struct iovec *iov, int n, off_t at);
ssize_t __wrap_pwritev(int fd, const struct iovec *iov, int n, off_t at)
{
	return fails(WRITE) ? -1 : __real_pwritev(fd, iov, n, at);
}

WRAP(fstatfs, int fd, struct statfs *fs)
{
	int rc = __real_fstatfs(fd, fs);
	fs->f_type = EXT4_SUPER_MAGIC;
	return rc;
}

/* The clock moves only when a test moves it, so the store counts as busy until then. */
static uint64_t now_ns(const struct mosaic_host *host)
{
	(void)host;
	return clock_ns;
}

static struct mosaic_reopen_state reopening;

static const void *extension(const struct mosaic_host *host, const char *id)
{
	static const struct mosaic_ext_reopen reopen = { sizeof(reopen), 0, &reopening };
	(void)host;
	return strcmp(id, MOSAIC_EXT_REOPEN) == 0 ? &reopen : NULL;
}

static void append_to_queues(struct store_kit *k, int32_t n_queues)
{
	for (int32_t i = 0; i < n_queues; i++)
		kit_append(k, kit_queue(k, "T", i), ENTRY_BYTES);
	for (int call = 0; call < N_CALLS; call++)
		n_calls[call] = 0;
}

static void start(struct store_kit *k, void **state, int32_t n_queues)
{
	kit_init(k, *state);
	reopening = (struct mosaic_reopen_state){ 0 };
	k->h.host.now_ns = now_ns;
	k->h.host.extension = extension;
	kit_open_at(k, 0);
	kit_append(k, k->log, 100);
	append_to_queues(k, n_queues);
	assert_int_equal(kit_sync_queues(k), 0); /* creates the files */
	append_to_queues(k, n_queues);
}

static void expect_success(struct store_kit *k, unsigned n_fdatasyncs)
{
	assert_int_equal(kit_sync_queues(k), 0);
	assert_int_equal(n_calls[FDATASYNC], n_fdatasyncs);
	assert_int_equal(kit_close(k), 0);
	kit_fini(k);
}

static void expect_final_failure(struct store_kit *k, int32_t status)
{
	assert_int_equal(kit_sync_queues(k), status);
	assert_int_equal(kit_close(k), MOSAIC_E_FATAL);
	assert_int_equal(kit_open(k), 0);
	assert_false(k->open_req.was_clean);
	assert_int_equal(kit_close(k), 0);
	kit_fini(k);
}

static void a_busy_store_starts_each_write_before_syncfs(void **state)
{
	struct store_kit k;
	start(&k, state, MANY_QUEUES);
	assert_int_equal(kit_sync_queues(&k), 0);
	assert_int_equal(n_started_before_syncfs, MANY_QUEUES);
	assert_int_equal(n_calls[SYNCFS], 1);
	assert_int_equal(n_calls[CHECK_WRITEBACK], MANY_QUEUES);
	clock_ns += UINT64_C(100000000);
	append_to_queues(&k, MANY_QUEUES);
	expect_success(&k, 0);
	assert_int_equal(n_calls[START_WRITEBACK], 0); /* an idle store takes the fastest way */
}

static void a_write_that_cannot_start_early_is_left_to_syncfs(void **state)
{
	static const int errors[] = { ENOSYS, EPERM, ENOMEM };
	for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++) {
		struct store_kit k;
		start(&k, state, MANY_QUEUES);
		next_errno[START_WRITEBACK] = errors[i];
		expect_success(&k, 0);
		assert_int_equal(next_errno[START_WRITEBACK], 0);
	}
}

static void after_an_error_of_syncfs_each_file_is_synced(void **state)
{
	struct store_kit k;
	start(&k, state, MANY_QUEUES);
	next_errno[SYNCFS] = EIO;
	expect_success(&k, MANY_QUEUES);
}

static void a_shortage_of_descriptors_only_delays_the_sync(void **state)
{
	struct store_kit k;
	start(&k, state, FEW_QUEUES);
	next_errno[OPEN] = EMFILE;
	expect_success(&k, FEW_QUEUES);
	assert_int_equal(next_errno[OPEN], 0);
}

static void a_write_error_is_final_also_after_a_shortage_of_descriptors(void **state)
{
	static const enum call calls[] = { START_WRITEBACK, CHECK_WRITEBACK, FDATASYNC };
	for (size_t i = 0; i < 2 * sizeof(calls) / sizeof(calls[0]); i++) {
		struct store_kit k;
		enum call call = calls[i / 2];
		start(&k, state, call == FDATASYNC ? FEW_QUEUES : MANY_QUEUES);
		next_errno[OPEN] = i % 2 ? EMFILE : 0;
		next_errno[call] = EIO;
		expect_final_failure(&k, call == START_WRITEBACK ? MOSAIC_E_FATAL : MOSAIC_E_IO);
	}
}

static void a_full_disk_during_write_back_is_final(void **state)
{
	struct store_kit k;
	start(&k, state, MANY_QUEUES);
	next_errno[START_WRITEBACK] = ENOSPC;
	expect_final_failure(&k, MOSAIC_E_FATAL);
}

static void await_calls(struct store_kit *k, enum call call, unsigned n)
{
	for (int i = 0; i < 6000 && n_calls[call] < n; i++)
		loop_host_turn(&k->h, 10);
	assert_int_equal(n_calls[call], n);
}

static void a_new_directory_is_synced_after_a_sync_that_met_a_full_disk(void **state)
{
	struct store_kit k;
	start(&k, state, 1);
	kit_append(&k, kit_queue(&k, "new", 0), ENTRY_BYTES);
	await_calls(&k, WRITE, 1);
	next_errno[WRITE] = ENOSPC;
	assert_int_equal(kit_sync_queues(&k), MOSAIC_E_NOSPACE);
	assert_int_equal(kit_sync_queues(&k), 0);
	assert_int_equal(n_calls[FSYNC], 4); /* queue, topic, consumequeue and store */
	expect_success(&k, 2);
}

/* ---- concurrent syncs ---- */

static void expect_together(unsigned n_syncs)
{
	n_syncs_together = 0;
	n_syncs_awaited = n_syncs;
}

static void queues_and_their_new_directories_are_synced_concurrently(void **state)
{
	struct store_kit k;
	start(&k, state, FEW_QUEUES);
	kit_append(&k, kit_queue(&k, "new", 0), ENTRY_BYTES);
	expect_together(FEW_QUEUES + 1 + 4);
	expect_success(&k, FEW_QUEUES + 1);
	assert_int_equal(n_syncs_together, FEW_QUEUES + 1 + 4);
}

static void an_index_file_and_its_new_directory_are_synced_concurrently(void **state)
{
	const struct mosaic_stream_name name = { .kind = MOSAIC_INDEX,
						 .topic = "20260102030405006" };
	struct store_kit k;
	struct mosaic_stream *index = NULL;
	start(&k, state, 1);
	assert_int_equal(k.ops->stream_open(k.store, &name, &index), 0);
	assert_int_equal(kit_truncate(&k, index, 4096), 0);
	expect_together(3); /* the file, its directory and the store */
	assert_int_equal(kit_sync(&k, index, 4096), 0);
	assert_int_equal(n_syncs_together, 3);
	expect_success(&k, 2);
}

static void the_failure_of_one_concurrent_sync_is_final(void **state)
{
	static const enum call calls[] = { FDATASYNC, FSYNC };
	for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
		struct store_kit k;
		start(&k, state, 20); /* more than are synced at once */
		kit_append(&k, kit_queue(&k, "new", 0), ENTRY_BYTES);
		next_errno[calls[i]] = EIO;
		expect_final_failure(&k, MOSAIC_E_IO);
	}
}

/* ---- gradual syncs ---- */

struct gradual {
	struct store_kit k;
	struct mosaic_req req;
	uint32_t n_done;
};

static void request_gradual(struct gradual *g)
{
	kit_expect(&g->req, &g->n_done);
	assert_int_equal(g->k.ops->sync_queues_gradually(g->k.store, &g->req), MOSAIC_PENDING);
	loop_host_turn(&g->k.h, 0);
}

static void start_gradual(struct gradual *g, void **state, int32_t n_queues)
{
	start(&g->k, state, n_queues);
	request_gradual(g);
}

static void await_gradual(struct gradual *g, unsigned n_writes)
{
	kit_wait(&g->k, &g->n_done);
	assert_int_equal(g->req.status, 0);
	assert_int_equal(n_calls[WRITE], n_writes);
}

static void a_gradual_sync_follows_the_clock_and_the_log_until_appends_stop(void **state)
{
	struct gradual g;
	start_gradual(&g, state, MANY_QUEUES);
	kit_append(&g.k, kit_queue(&g.k, "new", 0), ENTRY_BYTES); /* gets no file yet */
	kit_append(&g.k, g.k.log, 200 << 10);
	await_calls(&g.k, WRITE, 2);
	clock_ns += UINT64_C(20000000);
	await_calls(&g.k, WRITE, 10);
	assert_int_equal(g.n_done, 0);
	clock_ns += UINT64_C(100000000);
	await_gradual(&g, MANY_QUEUES);
	assert_int_equal(n_calls[CHECK_WRITEBACK], MANY_QUEUES);
	expect_success(&g.k, 1);
}

static void few_queues_are_synced_at_once(void **state)
{
	struct gradual g;
	start(&g.k, state, FEW_QUEUES);
	expect_together(FEW_QUEUES);
	request_gradual(&g);
	await_gradual(&g, FEW_QUEUES);
	assert_int_equal(n_syncs_together, FEW_QUEUES);
	expect_success(&g.k, FEW_QUEUES);
}

static void another_sync_ends_the_pauses_of_a_gradual_sync(void **state)
{
	struct gradual g;
	struct mosaic_req drop;
	uint32_t n_dropped;
	start_gradual(&g, state, MANY_QUEUES);
	kit_expect(&drop, &n_dropped);
	assert_true(g.k.ops->stream_drop(kit_queue(&g.k, "T", MANY_QUEUES - 1), &drop) >= 0);
	kit_wait(&g.k, &n_dropped);
	assert_int_equal(kit_sync_queues(&g.k), 0);
	await_gradual(&g, MANY_QUEUES - 1);
	expect_success(&g.k, 0);
}

static void closing_ends_the_pauses_of_a_gradual_sync(void **state)
{
	struct gradual g;
	start_gradual(&g, state, MANY_QUEUES);
	assert_int_equal(kit_close(&g.k), 0);
	await_gradual(&g, MANY_QUEUES);
	kit_fini(&g.k);
}

/* ---- role changes ---- */

static void release_call(struct mosaic_req *req)
{
	(void)req;
	held_call = N_CALLS;
	pthread_mutex_unlock(&hold);
}

/* Closes the store while a gradual sync is inside `call`. syncfs() stays blocked throughout. */
static int32_t close_during(struct gradual *g, void **state, enum call call, int error)
{
	struct mosaic_req release = { .done = release_call };
	start_gradual(g, state, MANY_QUEUES);
	pthread_mutex_lock(&hold);
	held_call = (int)call;
	next_errno[call] = error;
	clock_ns += UINT64_C(100000000);
	await_calls(&g->k, call, 1);
	reopening.should_keep = 1;
	if (call != SYNCFS)
		g->k.h.host.post(&g->k.h.host, &release);
	int32_t status = kit_close(&g->k);
	reopening.should_keep = 0;
	if (call == SYNCFS)
		release_call(&release);
	return status;
}

static void a_role_change_leaves_a_gradual_sync_to_the_next_instance(void **state)
{
	static const enum call calls[] = { WRITE, SYNCFS, CHECK_WRITEBACK };
	for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
		struct gradual g;
		assert_int_equal(close_during(&g, state, calls[i], 0), 0);
		assert_int_equal(g.req.status, MOSAIC_E_CANCELED);
		assert_int_equal(n_calls[calls[i]], 1);
		assert_int_equal(kit_open(&g.k), 0);
		n_calls[CHECK_WRITEBACK] = 0;
		expect_success(&g.k, 0);
		assert_int_equal(n_calls[WRITE], MANY_QUEUES);
		assert_int_equal(n_calls[CHECK_WRITEBACK], MANY_QUEUES);
	}
}

static void a_role_change_hides_no_write_error(void **state)
{
	struct gradual g;
	assert_int_equal(close_during(&g, state, CHECK_WRITEBACK, EIO), MOSAIC_E_FATAL);
	assert_null(reopening.kept);
	assert_int_equal(kit_open(&g.k), 0);
	assert_false(g.k.open_req.was_clean);
	assert_int_equal(kit_close(&g.k), 0);
	kit_fini(&g.k);
}

int main(void)
{
	static const struct CMUnitTest rules[] = {
		KIT_RULE(a_busy_store_starts_each_write_before_syncfs),
		KIT_RULE(a_write_that_cannot_start_early_is_left_to_syncfs),
		KIT_RULE(after_an_error_of_syncfs_each_file_is_synced),
		KIT_RULE(a_shortage_of_descriptors_only_delays_the_sync),
		KIT_RULE(a_write_error_is_final_also_after_a_shortage_of_descriptors),
		KIT_RULE(a_full_disk_during_write_back_is_final),
		KIT_RULE(a_new_directory_is_synced_after_a_sync_that_met_a_full_disk),
		KIT_RULE(queues_and_their_new_directories_are_synced_concurrently),
		KIT_RULE(an_index_file_and_its_new_directory_are_synced_concurrently),
		KIT_RULE(the_failure_of_one_concurrent_sync_is_final),
		KIT_RULE(a_gradual_sync_follows_the_clock_and_the_log_until_appends_stop),
		KIT_RULE(few_queues_are_synced_at_once),
		KIT_RULE(another_sync_ends_the_pauses_of_a_gradual_sync),
		KIT_RULE(closing_ends_the_pauses_of_a_gradual_sync),
		KIT_RULE(a_role_change_leaves_a_gradual_sync_to_the_next_instance),
		KIT_RULE(a_role_change_hides_no_write_error),
	};
	size_t n = sizeof(rules) / sizeof(rules[0]);
	return kit_run(&mosaic_plugin_store_mmap, rules, n) +
	       kit_run(&mosaic_plugin_store_uring, rules, n);
}
