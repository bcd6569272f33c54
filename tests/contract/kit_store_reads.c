/*
 * Cold reads: who makes those of the commit log, and what it means that they fail.
 */
#include "store_kit.h"

#include <errno.h>
#include <fcntl.h>
#include <liburing.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <cmocka.h>

#define SEGMENT (1 << 20)
#define BYTES (SEGMENT + 300000) /* tests look at the first segment, which is closed */
#define PAGE 4096
#define LARGE_PAGE 65536
#define UNIT 20 /* of a consume queue */
#define BELIEF_NS 50000000 /* how long store-mmap believes the kernel */

#ifndef IORING_NOP_INJECT_RESULT
#define IORING_NOP_INJECT_RESULT (1U << 0) /* kernels before 6.10 answer EINVAL: an error too */
#endif

extern const struct mosaic_plugin mosaic_plugin_store_mmap, mosaic_plugin_store_uring;

/* Reads of segments that fail, and who has read; workers change it: __atomic. */
static struct {
	_Atomic uint64_t from, upto; /* in the file */
	_Atomic int os_errno, nothing_is_resident, queues_fail, has_large_pages;
	int n_left;
	uint32_t n_probes, n_by_core, n_by_reader, n_by_others, n_by_ring;
	uint64_t n_bytes;
	_Atomic off_t advice_limit; /* to which the kernel shortens POSIX_FADV_WILLNEED */
	_Atomic bool is_advised[SEGMENT / PAGE];
	pthread_t core;
} disk;

static void count(uint32_t *n)
{
	__atomic_add_fetch(n, 1, __ATOMIC_SEQ_CST);
}

long __real_sysconf(int name);
long __wrap_sysconf(int name);
long __wrap_sysconf(int name)
{
	return name == _SC_PAGESIZE && disk.has_large_pages ? LARGE_PAGE : __real_sysconf(name);
}

static uint64_t memory_page(void)
{
	return (uint64_t)__wrap_sysconf(_SC_PAGESIZE);
}

/* As the kernel does it: the pages that it needs. */
static bool read_fails(uint64_t at, uint64_t len, uint64_t page)
{
	uint64_t from = at / page * page, upto = (at + len + page - 1) / page * page;
	__atomic_add_fetch(&disk.n_bytes, upto - from, __ATOMIC_SEQ_CST);
	return from < disk.upto && upto > disk.from &&
	       __atomic_sub_fetch(&disk.n_left, 1, __ATOMIC_SEQ_CST) >= 0;
}

static bool is_below(int fd, const char *folder)
{
	char link[64], path[256];
	snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	ssize_t n = readlink(link, path, sizeof(path) - 1);
	path[n > 0 ? n : 0] = 0;
	return strstr(path, folder) != NULL;
}

static void count_reader(void)
{
	char name[16] = "";
	pthread_getname_np(pthread_self(), name, sizeof(name));
	count(pthread_equal(pthread_self(), disk.core) ? &disk.n_by_core
	      : strcmp(name, "store-read") == 0        ? &disk.n_by_reader
						       : &disk.n_by_others);
}

ssize_t __real_pread(int fd, void *buf, size_t len, off_t at);
ssize_t __wrap_pread(int fd, void *buf, size_t len, off_t at);
ssize_t __wrap_pread(int fd, void *buf, size_t len, off_t at)
{
	if (disk.queues_fail && is_below(fd, "/consumequeue/")) {
		errno = EIO;
		return -1;
	}
	if (is_below(fd, "/commitlog/")) {
		count_reader();
		bool is_direct = fcntl(fd, F_GETFL) & O_DIRECT;
		if (read_fails((uint64_t)at, len, is_direct ? PAGE : memory_page())) {
			errno = disk.os_errno;
			return -1;
		}
	}
	return __real_pread(fd, buf, len, at);
}

int __real_mincore(void *at, size_t len, unsigned char *present);
int __wrap_mincore(void *at, size_t len, unsigned char *present);
int __wrap_mincore(void *at, size_t len, unsigned char *present)
{
	count(&disk.n_probes);
	if (!disk.nothing_is_resident)
		return __real_mincore(at, len, present);
	memset(present, 0, (len + memory_page() - 1) / memory_page());
	return 0;
}

int __real_posix_fadvise(int fd, off_t at, off_t len, int advice);
int __wrap_posix_fadvise(int fd, off_t at, off_t len, int advice);
int __wrap_posix_fadvise(int fd, off_t at, off_t len, int advice)
{
	for (off_t n = 0; advice == POSIX_FADV_WILLNEED && n < len && n < disk.advice_limit;
	     n += PAGE)
		disk.is_advised[(at + n) / PAGE] = true;
	return __real_posix_fadvise(fd, at, len, advice);
}

int __real_io_uring_submit(struct io_uring *ring);
int __wrap_io_uring_submit(struct io_uring *ring);
int __wrap_io_uring_submit(struct io_uring *ring)
{
	for (unsigned at = ring->sq.sqe_head; at != ring->sq.sqe_tail; at++) {
		struct io_uring_sqe *sqe = &ring->sq.sqes[at & *ring->sq.kring_mask];
		if (sqe->opcode != IORING_OP_READ)
			continue;
		count(&disk.n_by_ring);
		if (!read_fails(sqe->off, sqe->len, PAGE))
			continue;
		sqe->opcode = IORING_OP_NOP;
		sqe->flags &= (__u8)~IOSQE_FIXED_FILE;
		sqe->rw_flags = IORING_NOP_INJECT_RESULT;
		sqe->len = (__u32)-disk.os_errno;
		sqe->off = sqe->addr = 0;
		sqe->buf_index = 0;
		sqe->fd = -1;
	}
	return __real_io_uring_submit(ring);
}

static void break_disk(uint64_t from, uint64_t upto, int os_errno, int n_times)
{
	disk.from = from;
	disk.upto = upto;
	disk.os_errno = os_errno;
	__atomic_store_n(&disk.n_left, n_times, __ATOMIC_SEQ_CST);
}

static void heal_disk(void)
{
	break_disk(0, 0, 0, 0);
}

static bool is_mapped(const struct store_kit *k)
{
	return k->plugin == &mosaic_plugin_store_mmap;
}

/* A log that was written in another life, none of it in memory; `rate` is that of cold reads. */
static void start_cold_with(struct store_kit *k, void **state, const char *rate)
{
	memset(&disk, 0, sizeof(disk));
	disk.core = pthread_self();
	kit_init(k, *state);
	kit_option(k, "segment", "1048576");
	kit_option(k, "coldRead", rate);
	if (!is_mapped(k))
		kit_option(k, "cache", "1MiB"); /* less than the log */
	kit_open_at(k, 0);
	kit_append(k, k->log, BYTES);
	assert_int_equal(kit_sync(k, k->log, BYTES), 0);
	assert_int_equal(kit_close(k), 0);
	disk.nothing_is_resident = 1;
	kit_open_at(k, BYTES);
}

static void start_cold(struct store_kit *k, void **state)
{
	start_cold_with(k, state, "64MiB");
}

static void stop(struct store_kit *k)
{
	heal_disk();
	assert_int_equal(k->h.n_failed, 0); /* it goes on serving */
	assert_int_equal(kit_close(k), 0);
	kit_fini(k);
}

static void assert_lost(struct store_kit *k, uint64_t offset, uint32_t len, uint64_t from,
			uint64_t upto)
{
	struct mosaic_read read = { 0 };
	assert_int_equal(kit_read(k, k->log, offset, len, &read), MOSAIC_E_LOST);
	assert_int_equal(read.offset, from);
	assert_int_equal(read.len, upto - from);
	assert_null(read.ptr);
}

/* ---- what a failure means ---- */

static void what_cannot_be_read_is_lost_and_its_neighbours_are_not(void **state)
{
	struct store_kit k;
	start_cold(&k, state);
	break_disk(2 * PAGE + 512, 4 * PAGE - 512, EIO, INT32_MAX);
	assert_lost(&k, 2 * PAGE + 9, 1, 2 * PAGE, 3 * PAGE);
	assert_lost(&k, PAGE, 20 * PAGE, 2 * PAGE, 4 * PAGE);
	kit_check(&k, k.log, 0, 2 * PAGE);
	kit_check(&k, k.log, 4 * PAGE, SEGMENT);
	assert_true(loop_host_logged(&k.h, "log_unreadable"));
	stop(&k);
}

static void a_deleted_segment_is_lost_as_a_whole(void **state)
{
	struct store_kit k;
	char path[200];
	const uint32_t never = 0;
	start_cold(&k, state);
	snprintf(path, sizeof(path), "%s/commitlog/00000000000000000000", k.dir);
	assert_int_equal(remove(path), 0);
	for (int i = 0; i < 600 && !loop_host_logged(&k.h, "store_file_removed"); i++)
		(void)loop_host_until(&k.h, &never, 100);
	assert_true(loop_host_logged(&k.h, "store_file_removed"));
	assert_lost(&k, 2 * PAGE + 9, 1, 0, SEGMENT);
	kit_check(&k, k.log, SEGMENT, SEGMENT + PAGE);
	stop(&k);
}

static void a_bad_sector_costs_its_whole_memory_page(void **state)
{
	struct store_kit k;
	start_cold(&k, state);
	assert_int_equal(kit_close(&k), 0);
	disk.has_large_pages = 1;
	kit_open_at(&k, BYTES);
	break_disk(LARGE_PAGE + 5 * PAGE, LARGE_PAGE + 5 * PAGE + 512, EIO, INT32_MAX);
	for (int block = 4; block <= 6; block++) /* before, in and after the bad one */
		assert_lost(&k, LARGE_PAGE + block * PAGE, 100, LARGE_PAGE, 2 * LARGE_PAGE);
	kit_check(&k, k.log, 0, LARGE_PAGE);
	kit_check(&k, k.log, 2 * LARGE_PAGE, SEGMENT);
	stop(&k);
}

static void a_disk_that_reads_nothing_has_lost_nothing(void **state)
{
	struct store_kit k;
	struct mosaic_read read = { 0 };
	start_cold(&k, state);
	break_disk(0, UINT64_MAX, EIO, INT32_MAX);
	assert_int_equal(kit_read(&k, k.log, 9000, 100, &read), MOSAIC_E_IO);
	assert_true(loop_host_logged(&k.h, "disk_unreadable"));
	heal_disk();
	kit_check(&k, k.log, 0, BYTES);
	stop(&k);
}

/* The disk reads other places, from a cache of its own perhaps, and says that it is gone. */
static void a_device_that_is_gone_has_lost_nothing(void **state)
{
	struct store_kit k;
	struct mosaic_read read = { 0 };
	start_cold(&k, state);
	break_disk(2 * PAGE, 3 * PAGE, ENXIO, INT32_MAX);
	assert_int_equal(kit_read(&k, k.log, 9000, 100, &read), MOSAIC_E_IO);
	stop(&k);
}

static void a_failure_that_passes_is_not_noticed(void **state)
{
	struct store_kit k;
	for (int n_times = 1; n_times <= 3; n_times++) {
		start_cold(&k, state);
		break_disk(2 * PAGE, 3 * PAGE, EIO, n_times);
		kit_check(&k, k.log, 9000, 9100);
		kit_check(&k, k.log, 0, BYTES);
		stop(&k);
	}
}

/* No signal either: the mapping is not touched where nothing is behind it. */
static void a_file_that_was_cut_costs_what_it_lacks(void **state)
{
	struct store_kit k;
	char path[128];
	start_cold(&k, state);
	disk.nothing_is_resident = 0;
	snprintf(path, sizeof(path), "%s/commitlog/%020d", k.dir, 0);
	assert_int_equal(truncate(path, 5 * PAGE), 0);
	assert_lost(&k, 10 * PAGE, 10, 10 * PAGE, 11 * PAGE);
	assert_lost(&k, 4 * PAGE, 3 * PAGE, 5 * PAGE, 7 * PAGE);
	kit_check(&k, k.log, 0, 5 * PAGE);
	assert_int_equal(truncate(path, SEGMENT), 0);
	stop(&k);
}

/* ---- consume queues ---- */

static void a_queue_that_cannot_be_read_is_told_of(void **state)
{
	struct store_kit k;
	struct mosaic_read read = { 0 };
	start_cold(&k, state);
	kit_append(&k, kit_queue(&k, "T", 7), 200 * UNIT);
	assert_int_equal(kit_close(&k), 0);
	kit_open_at(&k, BYTES);
	struct mosaic_stream *q = kit_queue(&k, "T", 7);
	disk.queues_fail = 1;
	assert_int_equal(kit_read(&k, q, 0, UNIT, &read), MOSAIC_E_IO);
	assert_true(loop_host_logged(&k.h, "queue_unreadable"));
	assert_true(loop_host_logged(&k.h, "consumequeue/T/7/00000000000000000000 reason=\"Input"));
	disk.queues_fail = 0;
	kit_check(&k, q, 0, 200 * UNIT);
	assert_int_equal(kit_close(&k), 0);
	disk.queues_fail = 1;
	assert_int_equal(kit_open(&k), MOSAIC_E_IO);
	assert_non_null(strstr(k.error.text, "consumequeue/T/7: Input/output error: stop the "
			       "broker and run `mosaic"));
	disk.queues_fail = 0;
	kit_open_at(&k, BYTES);
	stop(&k);
}

/* ---- what is gone ---- */

static uint32_t count_deleted_mappings(void)
{
	FILE *maps = fopen("/proc/self/maps", "r");
	char line[512];
	uint32_t n = 0;
	assert_non_null(maps);
	while (fgets(line, sizeof(line), maps))
		n += strstr(line, "/commitlog/") && strstr(line, "(deleted)");
	fclose(maps);
	return n;
}

/* A read that has failed holds nothing: the deleted segment's room would stay taken. */
static void a_read_that_failed_keeps_no_segment(void **state)
{
	struct store_kit k;
	struct mosaic_read read = { 0 };
	start_cold(&k, state);
	break_disk(0, UINT64_MAX, EIO, INT32_MAX);
	assert_int_equal(kit_read(&k, k.log, 9000, 100, &read), MOSAIC_E_IO);
	heal_disk();
	assert_int_equal(kit_trim(&k, k.log, SEGMENT), 0);
	assert_int_equal(kit_info(&k, k.log).begin, SEGMENT);
	assert_int_equal(count_deleted_mappings(), 0);
	stop(&k);
}

/* The file is read while the queue is cut and grows again: what comes back is of another life. */
static void a_read_of_what_was_cut_meanwhile_is_canceled(void **state)
{
	struct store_kit k;
	struct mosaic_read read = { 0 };
	struct mosaic_req cut = { 0 };
	uint32_t n_read, n_cut;
	start_cold(&k, state);
	kit_append(&k, kit_queue(&k, "T", 7), 200 * UNIT);
	assert_int_equal(kit_close(&k), 0);
	kit_open_at(&k, BYTES);
	struct mosaic_stream *q = kit_queue(&k, "T", 7);
	kit_expect(&read.req, &n_read);
	assert_int_equal(k.ops->read(q, UNIT, UNIT, &read), MOSAIC_PENDING);
	kit_expect(&cut, &n_cut);
	assert_int_equal(k.ops->truncate(q, 0, &cut), MOSAIC_PENDING);
	kit_append(&k, q, 4 * UNIT);
	kit_wait(&k, &n_read);
	kit_wait(&k, &n_cut);
	assert_int_equal(read.req.status, MOSAIC_E_CANCELED);
	kit_check(&k, q, 0, 4 * UNIT);
	stop(&k);
}

/* Such a read ends in another way than one that succeeds. STORE-14 covers those. */
static void close_continues_after_a_read_that_fails(void **state)
{
	struct store_kit k;
	struct mosaic_read read = { 0 };
	uint32_t n_read;
	start_cold(&k, state);
	break_disk(2 * PAGE, 3 * PAGE, EIO, INT32_MAX);
	kit_expect(&read.req, &n_read);
	assert_int_equal(k.ops->read(k.log, 2 * PAGE, 100, &read), MOSAIC_PENDING);
	assert_int_equal(kit_close(&k), 0);
	assert_int_equal(n_read, 1);
	assert_int_equal(read.req.status, MOSAIC_E_LOST);
	heal_disk();
	kit_fini(&k);
}

/* ---- who reads ---- */

static void assert_read_elsewhere(struct store_kit *k, uint64_t offset)
{
	struct mosaic_read read = { 0 };
	uint32_t n_done, n_reads = disk.n_by_reader, n_rings = disk.n_by_ring;
	kit_expect(&read.req, &n_done);
	assert_int_equal(k->ops->read(k->log, offset, 100, &read), MOSAIC_PENDING);
	kit_wait(k, &n_done);
	assert_int_equal(read.req.status, 0);
	assert_int_equal(read.ptr[0], kit_byte(offset));
	k->ops->unpin(k->log, &read);
	assert_int_equal(disk.n_by_core, 0);
	assert_int_equal(disk.n_by_others, 0);
	assert_true(disk.n_by_reader > n_reads || disk.n_by_ring > n_rings);
	assert_int_equal(disk.n_by_reader > n_reads, is_mapped(k));
}

static void cold_reads_leave_the_core_thread_alone(void **state)
{
	struct store_kit k;
	start_cold(&k, state);
	disk.n_by_core = disk.n_by_others = 0; /* opening has looked for the end */
	assert_read_elsewhere(&k, 0);
	stop(&k);
}

/* What this process wrote may have gone out of memory as well; store-uring has its last bytes in
 * memory of its own. */
static void the_last_bytes_may_be_cold_too(void **state)
{
	struct store_kit k;
	struct mosaic_read read = { 0 };
	start_cold(&k, state);
	kit_append(&k, k.log, 10000);
	disk.n_by_core = disk.n_by_others = 0;
	if (is_mapped(&k)) {
		assert_read_elsewhere(&k, BYTES + 9000);
	} else {
		assert_int_equal(k.ops->read(k.log, BYTES + 9000, 100, &read), 0);
		k.ops->unpin(k.log, &read);
	}
	stop(&k);
}

/* One probe for a stretch and a moment. */
static void a_reader_at_the_end_seldom_asks_the_kernel(void **state)
{
	enum { N = 200, STEP = 500 };
	struct store_kit k;
	start_cold(&k, state);
	disk.nothing_is_resident = 0;
	uint64_t from_ns = k.h.host.now_ns(&k.h.host);
	disk.n_probes = 0;
	for (int i = 0; i < N; i++) {
		struct mosaic_read read = { 0 };
		kit_append(&k, k.log, STEP);
		assert_int_equal(k.ops->read(k.log, BYTES + i * STEP, STEP, &read), 0);
		assert_int_equal(read.ptr[0], kit_byte(BYTES + i * STEP));
		k.ops->unpin(k.log, &read);
	}
	uint64_t took_ns = k.h.host.now_ns(&k.h.host) - from_ns;
	assert_in_range(disk.n_probes, 0, 2 * (2 + took_ns / BELIEF_NS)); /* it asks in two steps */
	stop(&k);
}

/* A probe of many pages holds the core thread up as a slow send would. */
static void what_a_read_has_fetched_ahead_is_not_asked_for(void **state)
{
	enum { AHEAD = 65536, STEP = 1000 };
	struct store_kit k;
	struct mosaic_read read = { 0 };
	start_cold(&k, state);
	for (int i = 0; i < 2; i++) { /* the second read continues the read-ahead */
		assert_int_equal(kit_read(&k, k.log, 0, STEP, &read), 0);
		k.ops->unpin(k.log, &read);
	}
	uint32_t n_probes = disk.n_probes;
	uint64_t from_ns = k.h.host.now_ns(&k.h.host);
	for (uint64_t at = STEP; at + STEP <= AHEAD; at += STEP) {
		assert_int_equal(kit_read(&k, k.log, at, STEP, &read), 0);
		k.ops->unpin(k.log, &read);
	}
	uint64_t n_beliefs = (k.h.host.now_ns(&k.h.host) - from_ns) / BELIEF_NS;
	assert_in_range(disk.n_probes - n_probes, 0, 2 * (1 + n_beliefs));
	stop(&k);
}

static void scattered_reads_fetch_their_own_pages_alone(void **state)
{
	enum { N = 50, STEP = 5 * PAGE, BAD = 7 };
	struct store_kit k;
	struct mosaic_read reads[N] = { 0 };
	uint32_t n_done[N];
	start_cold(&k, state);
	disk.n_bytes = 0;
	break_disk(BAD * STEP, BAD * STEP + PAGE, EIO, 1000);
	for (uint64_t i = 0; i < N; i++) {
		kit_expect(&reads[i].req, &n_done[i]);
		assert_int_equal(k.ops->read_scattered(k.log, i * STEP + 9, 300, &reads[i]),
				 MOSAIC_PENDING);
	}
	for (uint64_t i = 0; i < N; i++) {
		kit_wait(&k, &n_done[i]);
		assert_int_equal(reads[i].req.status, i == BAD ? MOSAIC_E_LOST : 0);
		if (i == BAD)
			continue;
		for (uint32_t at = 0; at < 300; at++)
			assert_int_equal(reads[i].ptr[at], kit_byte(i * STEP + 9 + at));
		k.ops->unpin(k.log, &reads[i]);
	}
	assert_in_range(disk.n_bytes, N * PAGE, 2 * N * PAGE);
	stop(&k);
}

static void read_and_unpin(struct store_kit *k, uint64_t offset)
{
	struct mosaic_read read = { 0 };
	assert_int_equal(kit_read(k, k->log, offset, 100, &read), 0);
	k->ops->unpin(k->log, &read);
}

static void a_load_ends_where_a_cached_block_begins(void **state)
{
	struct store_kit k;
	start_cold(&k, state);
	disk.n_bytes = 0;
	read_and_unpin(&k, 128 << 10);
	read_and_unpin(&k, 0);
	assert_int_equal(disk.n_bytes, (128 + 64) << 10);
	stop(&k);
}

static void a_scattered_read_does_not_continue_read_ahead(void **state)
{
	struct store_kit k;
	struct mosaic_read read = { 0 };
	start_cold(&k, state);
	read_and_unpin(&k, 0);
	uint32_t n_loads = disk.n_by_ring;
	assert_int_equal(k.ops->read_scattered(k.log, 400 << 10, 100, &read), 0);
	k.ops->unpin(k.log, &read);
	assert_int_equal(disk.n_by_ring, n_loads);
	read_and_unpin(&k, 400 << 10);
	assert_int_equal(disk.n_by_ring, n_loads + 1);
	stop(&k);
}

static void read_ahead_is_complete_on_a_disk_with_small_requests(void **state)
{
	static const off_t limits_kib[] = { 32, 64, 120, 256, 320 };
	for (size_t i = 0; i < sizeof(limits_kib) / sizeof(limits_kib[0]); i++) {
		struct store_kit k;
		start_cold(&k, state);
		disk.advice_limit = limits_kib[i] << 10;
		read_and_unpin(&k, 0);
		for (size_t page = 0; page < SEGMENT / PAGE; page++)
			assert_true(disk.is_advised[page]);
		stop(&k);
	}
}

static uint64_t (*real_now_ns)(const struct mosaic_host *host);

static uint64_t a_second_later(const struct mosaic_host *host)
{
	return real_now_ns(host) + 1000000000;
}

static void an_existing_log_does_not_count_as_new_writes(void **state)
{
	struct store_kit k;
	start_cold(&k, state);
	real_now_ns = k.h.host.now_ns;
	k.h.host.now_ns = a_second_later;
	disk.advice_limit = SEGMENT;
	read_and_unpin(&k, 0);
	assert_true(disk.is_advised[SEGMENT / PAGE - 1]); /* a writer would shorten read-ahead */
	stop(&k);
}

static uintptr_t address_of(struct store_kit *k, uint64_t offset)
{
	struct mosaic_read read = { 0 };
	assert_int_equal(kit_read(k, k->log, offset, 100, &read), 0);
	uintptr_t address = (uintptr_t)read.ptr;
	k->ops->unpin(k->log, &read);
	return address;
}

static void await_new_mapping(struct store_kit *k, uint64_t offset)
{
	uintptr_t before = address_of(k, offset);
	for (int turn = 0; address_of(k, offset) == before; turn++) {
		assert_true(turn < 1000);
		loop_host_turn(&k->h, 100);
	}
}

/* Unmapping is the only way to free page tables on every kernel. */
static void a_finished_segment_is_mapped_again_unless_it_is_pinned(void **state)
{
	struct store_kit k;
	struct mosaic_read pinned = { 0 };
	start_cold(&k, state);
	disk.nothing_is_resident = 0;
	kit_append(&k, k.log, SEGMENT);
	assert_int_equal(kit_sync(&k, k.log, BYTES + SEGMENT), 0);
	assert_int_equal(kit_read(&k, k.log, 0, 100, &pinned), 0);
	await_new_mapping(&k, SEGMENT);
	assert_int_equal(pinned.ptr[99], kit_byte(99));
	k.ops->unpin(k.log, &pinned);
	await_new_mapping(&k, 0);
	kit_check(&k, k.log, 0, BYTES + SEGMENT);
	stop(&k);
}

static void many_readers_near_the_end_share_their_probes(void **state)
{
	enum { READERS = 8, APART = 300000, ROUNDS = 50 };
	struct store_kit k;
	start_cold(&k, state);
	disk.nothing_is_resident = 0;
	kit_append(&k, k.log, READERS * APART);
	uint64_t from_ns = k.h.host.now_ns(&k.h.host);
	disk.n_probes = 0;
	for (uint64_t i = 0; i < ROUNDS * READERS; i++)
		read_and_unpin(&k, BYTES + i % READERS * APART);
	uint64_t n_beliefs = 1 + (k.h.host.now_ns(&k.h.host) - from_ns) / BELIEF_NS;
	assert_in_range(disk.n_probes, 1, 2 * READERS * n_beliefs);
	stop(&k);
}

static void a_reader_that_skips_far_probes_only_its_own_pages(void **state)
{
	struct store_kit k;
	start_cold(&k, state);
	disk.nothing_is_resident = 0;
	kit_append(&k, k.log, 35 * SEGMENT); /* readers near the end probe differently */
	disk.n_probes = 0;
	read_and_unpin(&k, 2 * SEGMENT);
	read_and_unpin(&k, 2 * SEGMENT + SEGMENT / 2);
	assert_int_equal(disk.n_probes, 2);
	stop(&k);
}

static void read_ahead_continues_before_it_is_used_up(void **state)
{
	enum { AHEAD = 512 << 10 };
	struct store_kit k;
	start_cold(&k, state);
	disk.n_bytes = 0;
	read_and_unpin(&k, 0);
	read_and_unpin(&k, AHEAD - PAGE);
	assert_int_equal(kit_close(&k), 0); /* waits for the store's own reads */
	assert_true(disk.n_bytes > AHEAD + PAGE);
	kit_fini(&k);
}

/* Milliseconds to read what was written in another life, while somebody writes. */
static uint64_t read_beside_a_writer(struct store_kit *k)
{
	enum { STEP = 131072 };
	uint64_t from_ns = k->h.host.now_ns(&k->h.host) + BELIEF_NS;
	while (k->h.host.now_ns(&k->h.host) < from_ns) /* until the last pass counts as cold */
		loop_host_turn(&k->h, 1);
	for (uint64_t at = 0; at + STEP < BYTES; at += STEP) {
		struct mosaic_read read = { 0 };
		assert_int_equal(kit_read(k, k->log, at, STEP, &read), 0);
		k->ops->unpin(k->log, &read);
		kit_append(k, k->log, 10000);
	}
	return (k->h.host.now_ns(&k->h.host) - from_ns) / 1000000;
}

static void who_reads_from_far_back_has_a_rate_beside_a_writer(void **state)
{
	struct store_kit k;
	start_cold_with(&k, state, "1MiB");
	uint64_t took_ms = 0, from_ns = k.h.host.now_ns(&k.h.host);
	/* The writer is seen after a tenth of a second, and its rate depends on the reader's. */
	while (took_ms < 500 && k.h.host.now_ns(&k.h.host) - from_ns < 3000000000)
		took_ms = read_beside_a_writer(&k);
	assert_in_range(took_ms, 500, 100000);
	stop(&k);
}

static const struct CMUnitTest rules[] = {
	KIT_RULE(what_cannot_be_read_is_lost_and_its_neighbours_are_not),
	KIT_RULE(a_disk_that_reads_nothing_has_lost_nothing),
	KIT_RULE(a_device_that_is_gone_has_lost_nothing),
	KIT_RULE(a_failure_that_passes_is_not_noticed),
	KIT_RULE(a_file_that_was_cut_costs_what_it_lacks),
	KIT_RULE(a_queue_that_cannot_be_read_is_told_of),
	KIT_RULE(a_read_that_failed_keeps_no_segment),
	KIT_RULE(a_read_of_what_was_cut_meanwhile_is_canceled),
	KIT_RULE(close_continues_after_a_read_that_fails),
	KIT_RULE(cold_reads_leave_the_core_thread_alone),
	KIT_RULE(the_last_bytes_may_be_cold_too),
	KIT_RULE(a_reader_at_the_end_seldom_asks_the_kernel),
	KIT_RULE(what_a_read_has_fetched_ahead_is_not_asked_for),
	KIT_RULE(read_ahead_continues_before_it_is_used_up),
	KIT_RULE(scattered_reads_fetch_their_own_pages_alone),
	KIT_RULE(who_reads_from_far_back_has_a_rate_beside_a_writer),
};

static const struct CMUnitTest mmap_rules[] = {
	KIT_RULE(a_deleted_segment_is_lost_as_a_whole),
		KIT_RULE(a_bad_sector_costs_its_whole_memory_page),
	KIT_RULE(read_ahead_is_complete_on_a_disk_with_small_requests),
	KIT_RULE(an_existing_log_does_not_count_as_new_writes),
	KIT_RULE(a_finished_segment_is_mapped_again_unless_it_is_pinned),
	KIT_RULE(many_readers_near_the_end_share_their_probes),
	KIT_RULE(a_reader_that_skips_far_probes_only_its_own_pages),
};

static const struct CMUnitTest uring_rules[] = {
	KIT_RULE(a_load_ends_where_a_cached_block_begins),
	KIT_RULE(a_scattered_read_does_not_continue_read_ahead),
};

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

int main(void)
{
	return kit_run(&mosaic_plugin_store_mmap, rules, COUNT(rules)) +
	       kit_run(&mosaic_plugin_store_mmap, mmap_rules, COUNT(mmap_rules)) +
	       kit_run(&mosaic_plugin_store_uring, rules, COUNT(rules)) +
	       kit_run(&mosaic_plugin_store_uring, uring_rules, COUNT(uring_rules));
}
