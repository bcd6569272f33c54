/* The buffers of store-mmap after allow_buffering(), together with each other operation. */
#include "faults.h"
#include "store_kit.h"
#include "support/cases.h"
#include "support/scratch.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define KIB UINT64_C(1024)
#define MIB (KIB * KIB)
#define SEGMENT (6 * MIB)
#define LARGE_SYNC (512 * KIB + 100)

extern const struct mosaic_plugin mosaic_plugin_store_mmap;

static void configure(struct store_kit *k)
{
	kit_option(k, "dir", k->dir);
	kit_option(k, "segment", "6MiB");
	kit_option(k, "prefault", "1MiB");
}

static void make_directory(char dir[SCRATCH_MAX])
{
	struct statfs fs;
	scratch_make(dir, "buffers");
	assert_int_equal(statfs(dir, &fs), 0);
	if ((fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC) &&
	    sysconf(_SC_PAGESIZE) == 4096)
		return;
	scratch_remove(dir);
	case_skip("buffers are used only on ext4 and XFS, with 4 KiB pages");
}

static void init_in(struct store_kit *k, const char dir[SCRATCH_MAX])
{
	kit_init(k, &mosaic_plugin_store_mmap);
	scratch_remove(k->dir);
	memcpy(k->dir, dir, sizeof(k->dir));
	configure(k);
}

static void init_on_disk(struct store_kit *k)
{
	char dir[SCRATCH_MAX] = "";
	make_directory(dir);
	init_in(k, dir);
}

static uint64_t end_of(struct store_kit *k)
{
	return kit_info(k, k->log).end;
}

static void append_and_sync(struct store_kit *k, uint64_t len)
{
	kit_append(k, k->log, len);
	assert_int_equal(kit_sync(k, k->log, end_of(k)), 0);
}

static void read_file(struct store_kit *k, uint64_t offset, uint8_t *bytes, size_t len)
{
	char path[128];
	uint64_t at = offset % kit_info(k, k->log).segment_bytes;
	snprintf(path, sizeof(path), "%s/commitlog/%020" PRIu64, k->dir, offset - at);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	assert_true(fd >= 0);
	assert_int_equal(pread(fd, bytes, len, (off_t)at), len);
	close(fd);
}

/* Appends a byte to a synced log, and returns true if the file lacks it. */
static bool is_buffering(struct store_kit *k)
{
	uint8_t byte;
	kit_append(k, k->log, 1);
	read_file(k, end_of(k) - 1, &byte, 1);
	return byte == 0;
}

/* Returns false if 12 MiB in large syncs do not make the store use buffers. */
static bool becomes_buffered(struct store_kit *k)
{
	for (uint64_t limit = end_of(k) + 12 * MIB; end_of(k) < limit;) {
		append_and_sync(k, LARGE_SYNC);
		if (is_buffering(k))
			return true;
	}
	return false;
}

static void start_buffered(struct store_kit *k)
{
	init_on_disk(k);
	kit_open_at(k, 0);
	k->ops->allow_buffering(k->log, 1);
	assert_true(becomes_buffered(k));
}

static void start_with_one_segment(struct store_kit *k)
{
	init_on_disk(k);
	kit_option(k, "segment", "64MiB");
	kit_open_at(k, 0);
	k->ops->allow_buffering(k->log, 1);
}

/* Checks the log as it is, and again as the next start finds it in the files. */
static void check_and_stop(struct store_kit *k)
{
	struct mosaic_stream_info info = kit_info(k, k->log);
	kit_check(k, k->log, info.begin, info.end);
	assert_int_equal(kit_close(k), 0);
	kit_open_at(k, info.end);
	kit_check(k, k->log, info.begin, info.end);
	assert_int_equal(kit_close(k), 0);
	assert_int_equal(k->h.n_failed, 0);
	kit_fini(k);
}

/* ---- when buffers are used ---- */

static void nothing_is_buffered_unless_the_host_allows_it(void **)
{
	struct store_kit k;
	start_buffered(&k);
	k.ops->allow_buffering(k.log, 0);
	assert_false(becomes_buffered(&k));
	k.ops->allow_buffering(k.log, 1);
	assert_true(becomes_buffered(&k));
	uint64_t end = end_of(&k);
	assert_int_equal(kit_close(&k), 0);
	kit_open_at(&k, end);
	assert_false(becomes_buffered(&k));
	check_and_stop(&k);
}

static void the_option_turns_buffers_off(void **)
{
	struct store_kit k;
	init_on_disk(&k);
	kit_option(&k, "direct", "false");
	kit_open_at(&k, 0);
	k.ops->allow_buffering(k.log, 1);
	assert_false(becomes_buffered(&k));
	check_and_stop(&k);
}

static void another_file_system_keeps_the_mapping(void **)
{
	struct store_kit k;
	kit_init(&k, &mosaic_plugin_store_mmap);
	scratch_remove(k.dir);
	snprintf(k.dir, sizeof(k.dir), "/dev/shm/mosaic-buffers-%d", (int)getpid());
	configure(&k);
	kit_open_at(&k, 0);
	k.ops->allow_buffering(k.log, 1);
	assert_false(becomes_buffered(&k));
	check_and_stop(&k);
}

static void a_lack_of_descriptors_suspends_the_buffers(void **)
{
	struct store_kit k;
	start_with_one_segment(&k);
	append_and_sync(&k, 1); /* the first sync opens the directory */
	__atomic_store_n(&faults.only_thread, "store-sync", __ATOMIC_SEQ_CST);
	fault_set(&faults.openat, EMFILE);
	assert_false(becomes_buffered(&k));
	fault_set(&faults.openat, 0);
	assert_true(becomes_buffered(&k));
	check_and_stop(&k);
}

static void small_syncs_return_to_the_mapping(void **)
{
	struct store_kit k;
	start_buffered(&k);
	for (int i = 0; i < 80; i++)
		append_and_sync(&k, 300);
	assert_false(is_buffering(&k));
	assert_true(becomes_buffered(&k));
	check_and_stop(&k);
}

/* ---- with other operations ---- */

static void a_sync_writes_nothing_beyond_the_end(void **)
{
	static const uint8_t zeros[4096];
	struct store_kit k;
	uint8_t rest[sizeof(zeros)];
	start_buffered(&k);
	for (int i = 0; i < 40; i++) /* each buffer now has stale bytes */
		append_and_sync(&k, LARGE_SYNC);
	append_and_sync(&k, 4096 - end_of(&k) % 4096 + 100);
	read_file(&k, end_of(&k), rest, 4096 - 100);
	assert_memory_equal(rest, zeros, 4096 - 100);
	assert_true(is_buffering(&k));
	check_and_stop(&k);
}

static void appends_need_no_sync_of_the_host(void **)
{
	struct store_kit k;
	start_buffered(&k);
	kit_append(&k, k.log, 20 * MIB);
	check_and_stop(&k);
}

static void append_at_once(struct store_kit *k, uint32_t len)
{
	struct mosaic_span room;
	uint64_t at = end_of(k);
	while (k->ops->reserve(k->log, len, &room) != 0) {
		struct mosaic_req req;
		uint32_t n_done;
		kit_expect(&req, &n_done);
		assert_int_equal(k->ops->room(k->log, &req), MOSAIC_PENDING);
		kit_wait(k, &n_done);
		assert_int_equal(req.status, 0);
	}
	for (uint32_t i = 0; i < len; i++)
		room.ptr[i] = kit_byte(at + i);
	k->ops->commit(k->log, len);
}

static void an_append_may_be_larger_than_all_buffers(void **)
{
	struct store_kit k;
	start_with_one_segment(&k);
	assert_true(becomes_buffered(&k));
	append_at_once(&k, 17 * MIB);
	check_and_stop(&k);
}

static bool is_in_memory(const uint8_t *byte)
{
	unsigned char state = 0;
	assert_int_equal(mincore((void *)((uintptr_t)byte & ~(uintptr_t)4095), 1, &state), 0);
	return state & 1;
}

static void pinned_bytes_stay_in_memory_when_their_buffer_moves(void **)
{
	struct store_kit k;
	struct mosaic_read read = {};
	start_with_one_segment(&k);
	assert_true(becomes_buffered(&k));
	uint64_t offset = end_of(&k) - 1;
	assert_int_equal(k.ops->read(k.log, offset, 1, &read), 0);
	for (int i = 0; i < 70; i++)
		append_and_sync(&k, LARGE_SYNC);
	assert_true(is_in_memory(read.ptr));
	assert_false(is_in_memory(read.ptr + 16 * MIB)); /* the same buffer's next place */
	assert_int_equal(read.ptr[0], kit_byte(offset));
	k.ops->unpin(k.log, &read);
	check_and_stop(&k);
}

static void a_truncation_keeps_the_unsynced_bytes_below_it(void **)
{
	struct store_kit k;
	uint8_t byte;
	start_buffered(&k);
	kit_append(&k, k.log, 3000);
	uint64_t to = end_of(&k) - 1000;
	assert_int_equal(kit_truncate(&k, k.log, to), 0);
	read_file(&k, to, &byte, 1);
	assert_int_equal(byte, 0);
	assert_true(becomes_buffered(&k));
	check_and_stop(&k);
}

static void a_trim_takes_the_buffers_out_of_its_segments(void **)
{
	struct store_kit k;
	start_buffered(&k);
	append_and_sync(&k, SEGMENT - end_of(&k) % SEGMENT - 100);
	kit_append(&k, k.log, 200);
	assert_int_equal(kit_trim(&k, k.log, end_of(&k)), 0);
	assert_int_equal(kit_info(&k, k.log).begin, end_of(&k) - 100);
	check_and_stop(&k);
}

static void start_repair(struct store_kit *k, struct mosaic_write *write, uint32_t *n_done)
{
	int32_t rc;
	kit_expect(&write->req, n_done);
	while ((rc = k->ops->repair(k->log, write)) == MOSAIC_E_AGAIN)
		loop_host_turn(&k->h, 1);
	assert_int_equal(rc, MOSAIC_PENDING);
}

static int32_t repair(struct store_kit *k, uint64_t offset)
{
	const uint8_t byte = kit_byte(offset);
	struct mosaic_write write = { .offset = offset, .ptr = &byte, .len = 1 };
	uint32_t n_done;
	start_repair(k, &write, &n_done);
	kit_wait(k, &n_done);
	return write.req.status;
}

static void the_next_sync_does_not_undo_a_repair(void **)
{
	struct store_kit k;
	struct mosaic_read read = {};
	start_buffered(&k);
	uint64_t offset = end_of(&k) - 1;
	assert_int_equal(k.ops->read(k.log, offset, 1, &read), 0);
	*(uint8_t *)(uintptr_t)read.ptr ^= 1;
	k.ops->unpin(k.log, &read);
	assert_int_equal(kit_sync(&k, k.log, end_of(&k)), 0);
	assert_int_equal(repair(&k, offset), 0);
	append_and_sync(&k, 1);
	check_and_stop(&k);
}

/* ---- failures ---- */

static void assert_failure_is_final(int *call, int os_errno)
{
	struct store_kit k;
	start_buffered(&k);
	append_and_sync(&k, SEGMENT - end_of(&k) % SEGMENT + 100);
	kit_append(&k, k.log, 100);
	__atomic_store_n(&faults.only_thread, "store-sync", __ATOMIC_SEQ_CST);
	fault_set(call, os_errno);
	assert_true(kit_sync(&k, k.log, end_of(&k)) < 0);
	fault_set(call, 0);
	assert_int_equal(kit_sync(&k, k.log, end_of(&k)), MOSAIC_E_FATAL);
	assert_int_equal(k.h.n_failed, 1);
	kit_check(&k, k.log, 0, end_of(&k));
	assert_int_equal(kit_close(&k), MOSAIC_E_FATAL);
	kit_fini(&k);
}

static void store_04_a_failed_write_or_sync_of_buffers_is_final(void **)
{
	assert_failure_is_final(&faults.pwritev, EIO);
	assert_failure_is_final(&faults.pwritev, ENOMEM);
	assert_failure_is_final(&faults.fdatasync, EIO);
}

static void await_disk(struct store_kit *k, bool is_full)
{
	struct mosaic_span room;
	time_t deadline = time(NULL) + 20;
	while ((k->ops->reserve(k->log, 1, &room) == MOSAIC_E_NOSPACE) != is_full) {
		assert_true(time(NULL) < deadline);
		loop_host_turn(&k->h, 1);
	}
}

static void sync_on_a_full_disk(struct store_kit *k, struct mosaic_sync *sync, uint32_t *n_done)
{
	start_buffered(k);
	kit_append(k, k->log, 100);
	__atomic_store_n(&faults.only_thread, "store-sync", __ATOMIC_SEQ_CST);
	fault_set(&faults.pwritev, ENOSPC);
	*sync = (struct mosaic_sync){ .upto = end_of(k) };
	kit_expect(&sync->req, n_done);
	assert_int_equal(k->ops->sync(k->log, sync), MOSAIC_PENDING);
	await_disk(k, true);
	assert_int_equal(*n_done, 0);
}

static void a_write_to_a_full_disk_waits_for_space(void **)
{
	struct store_kit k;
	struct mosaic_sync sync;
	uint32_t n_done;
	sync_on_a_full_disk(&k, &sync, &n_done);
	fault_set(&faults.pwritev, 0);
	kit_wait(&k, &n_done);
	assert_int_equal(sync.req.status, 0);
	await_disk(&k, false);
	append_and_sync(&k, LARGE_SYNC);
	check_and_stop(&k);
}

static void appends_resume_after_a_truncation_of_the_bytes_that_found_no_space(void **)
{
	struct store_kit k;
	start_buffered(&k);
	append_and_sync(&k, KIB - end_of(&k) % KIB);
	uint64_t synced = end_of(&k);
	__atomic_store_n(&faults.only_thread, "store-sync", __ATOMIC_SEQ_CST);
	fault_set(&faults.pwritev, ENOSPC);
	/* At the end of its buffers, the store starts a sync that nobody has requested. */
	struct mosaic_span room;
	for (int32_t rc; (rc = k.ops->reserve(k.log, KIB, &room)) != MOSAIC_E_NOSPACE;) {
		assert_true(end_of(&k) < synced + 32 * MIB);
		if (rc == 0)
			k.ops->commit(k.log, KIB);
		else
			loop_host_turn(&k.h, 1);
	}
	assert_int_equal(kit_truncate(&k, k.log, synced), 0);
	fault_set(&faults.pwritev, 0);
	await_disk(&k, false);
	append_and_sync(&k, LARGE_SYNC);
	check_and_stop(&k);
}

static void closing_does_not_wait_for_space(void **)
{
	struct store_kit k;
	struct mosaic_sync sync;
	uint32_t n_done;
	sync_on_a_full_disk(&k, &sync, &n_done);
	assert_int_equal(kit_close(&k), MOSAIC_E_FATAL);
	assert_true(n_done == 1 && sync.req.status < 0);
	kit_fini(&k);
}

static void a_truncation_ends_if_the_store_breaks_while_it_waits_for_space(void **)
{
	struct store_kit k;
	struct mosaic_sync sync;
	struct mosaic_req cut;
	uint32_t n_synced, n_cut;
	sync_on_a_full_disk(&k, &sync, &n_synced);
	kit_expect(&cut, &n_cut);
	assert_int_equal(k.ops->truncate(k.log, end_of(&k) - 1, &cut), MOSAIC_PENDING);
	kit_append(&k, kit_queue(&k, "T", 0), 20);
	fault_set(&faults.pwritev, 0);
	__atomic_store_n(&faults.only_thread, NULL, __ATOMIC_SEQ_CST);
	fault_set(&faults.fdatasync, EIO);
	fault_set(&faults.fsync, EIO);
	assert_true(kit_sync_queues(&k) < 0);
	kit_wait(&k, &n_cut);
	assert_int_equal(cut.status, MOSAIC_E_FATAL);
	assert_int_equal(kit_close(&k), MOSAIC_E_FATAL);
	kit_fini(&k);
}

static void a_truncation_ends_if_the_repair_that_it_waits_for_breaks_the_store(void **)
{
	struct store_kit k;
	uint32_t n_repaired;
	start_buffered(&k);
	kit_append(&k, k.log, 100);
	const uint8_t byte = kit_byte(end_of(&k) - 50);
	struct mosaic_write write = { .offset = end_of(&k) - 50, .ptr = &byte, .len = 1 };
	fault_set(&faults.fdatasync, EIO);
	start_repair(&k, &write, &n_repaired);
	assert_int_equal(kit_truncate(&k, k.log, end_of(&k) - 1), MOSAIC_E_FATAL);
	assert_true(n_repaired == 1 && write.req.status < 0);
	assert_int_equal(kit_close(&k), MOSAIC_E_FATAL);
	kit_fini(&k);
}

/* ---- all of it in random order, and a kill ---- */

struct life {
	char dir[SCRATCH_MAX];
	uint64_t seed;
	volatile uint64_t synced; /* the next life must find the log up to here */
	volatile uint32_t n_buffered;
};

static uint64_t draw(struct life *life, uint64_t below)
{
	life->seed = life->seed * 6364136223846793005U + 1442695040888963407U;
	return (life->seed >> 33) % below;
}

static void take_step(struct store_kit *k, struct life *life)
{
	struct mosaic_stream_info info = kit_info(k, k->log);
	uint64_t back = draw(life, 3 * MIB), choice = draw(life, 100);
	uint64_t recent = info.end - info.begin > back ? info.end - back : info.end;
	uint64_t durable = life->synced < recent ? life->synced : recent;
	if (choice < 2) {
		life->synced = durable;
		assert_int_equal(kit_truncate(k, k->log, recent), 0);
	} else if (choice < 8) {
		assert_int_equal(kit_trim(k, k->log, durable), 0);
	} else if (choice < 20) {
		kit_check(k, k->log, recent, info.end);
	} else if (choice < 24 && life->synced > info.begin) {
		assert_int_equal(repair(k, life->synced - 1), 0);
	} else if (choice < 60) {
		kit_append(k, k->log, draw(life, 600 * KIB));
	} else {
		append_and_sync(k, draw(life, 600 * KIB));
		life->synced = end_of(k);
		life->n_buffered += is_buffering(k);
	}
}

/* Returns the end of the log, and checks that only zeros follow it (STORE-05). */
static uint64_t find_end(struct store_kit *k, uint64_t from)
{
	uint64_t end = UINT64_MAX, limit = end_of(k);
	while (from < limit) {
		struct mosaic_read read = {};
		assert_int_equal(kit_read(k, k->log, from, MIB, &read), 0);
		for (uint32_t i = 0; i < read.len; i++, from++) {
			end = end == UINT64_MAX && read.ptr[i] == 0 ? from : end;
			if (read.ptr[i] != (from < end ? kit_byte(from) : 0))
				fail_msg("byte %" PRIu64 " is %u", from, read.ptr[i]);
		}
		k->ops->unpin(k->log, &read);
	}
	return end < limit ? end : limit;
}

static void live_until_killed(void **state)
{
	struct life *life = *state;
	struct store_kit k;
	init_in(&k, life->dir);
	assert_int_equal(kit_open(&k), 0);
	uint64_t end = find_end(&k, kit_info(&k, k.log).begin);
	assert_true(end >= life->synced);
	assert_int_equal(kit_truncate(&k, k.log, end), 0);
	k.ops->allow_buffering(k.log, 1);
	for (uint64_t n = 40 + draw(life, 60); n > 0; n--)
		take_step(&k, life);
	kit_append(&k, k.log, draw(life, 4 * MIB));
	kill(getpid(), SIGKILL);
}

static void store_05_a_kill_keeps_the_synced_bytes_and_leaves_no_gap(void **)
{
	struct life *life = mmap(NULL, sizeof(*life), PROT_READ | PROT_WRITE,
				 MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (life == MAP_FAILED)
		abort();
	make_directory(life->dir); /* no kit here, because its threads must not precede a fork */
	life->seed = case_number("CRASH_SEED", 1);
	for (uint64_t round = 0; round < case_number("CRASH_ROUNDS", 6); round++) {
		int status = 0;
		pid_t child = case_fork("a life", live_until_killed, life);
		assert_int_equal(waitpid(child, &status, 0), child);
		if (!WIFSIGNALED(status) || WTERMSIG(status) != SIGKILL)
			fail_msg("round %" PRIu64 " failed", round);
	}
	assert_true(life->n_buffered > 0);
	scratch_remove(life->dir);
	munmap(life, sizeof(*life));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(nothing_is_buffered_unless_the_host_allows_it),
		cmocka_unit_test(the_option_turns_buffers_off),
		cmocka_unit_test(another_file_system_keeps_the_mapping),
		cmocka_unit_test(a_lack_of_descriptors_suspends_the_buffers),
		cmocka_unit_test(small_syncs_return_to_the_mapping),
		cmocka_unit_test(a_sync_writes_nothing_beyond_the_end),
		cmocka_unit_test(appends_need_no_sync_of_the_host),
		cmocka_unit_test(an_append_may_be_larger_than_all_buffers),
		cmocka_unit_test(pinned_bytes_stay_in_memory_when_their_buffer_moves),
		cmocka_unit_test(a_truncation_keeps_the_unsynced_bytes_below_it),
		cmocka_unit_test(a_trim_takes_the_buffers_out_of_its_segments),
		cmocka_unit_test(the_next_sync_does_not_undo_a_repair),
		cmocka_unit_test(store_04_a_failed_write_or_sync_of_buffers_is_final),
		cmocka_unit_test(a_write_to_a_full_disk_waits_for_space),
		cmocka_unit_test(
			appends_resume_after_a_truncation_of_the_bytes_that_found_no_space),
		cmocka_unit_test(closing_does_not_wait_for_space),
		cmocka_unit_test(a_truncation_ends_if_the_store_breaks_while_it_waits_for_space),
		cmocka_unit_test(
			a_truncation_ends_if_the_repair_that_it_waits_for_breaks_the_store),
		cmocka_unit_test(store_05_a_kill_keeps_the_synced_bytes_and_leaves_no_gap),
	};
	return cases_run_alone("buffers", tests, sizeof(tests) / sizeof(tests[0]), NULL);
}
