/* Tests which work on consume-queue files is paced. The linker redirects all pauses to here. */
#include "store_kit.h"
#include "support/cases.h"
#include "support/scratch.h"

#include <linux/magic.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/vfs.h>
#include <time.h>
#include <cmocka.h>

#define N_QUEUES 300 /* enough for the store to use syncfs */
#define ENTRY_BYTES 20
#define LARGE_BYTES 3000
#define CLOCK_STEP_NS 1000000

extern const struct mosaic_plugin mosaic_plugin_store_mmap, mosaic_plugin_store_uring;

static atomic_uint n_write_pauses, n_sync_pauses;
static atomic_int writer_nice, writer_policy;
static _Thread_local uint64_t clock_ns;
static _Thread_local bool is_core_thread;
static struct mosaic_host real_host;

/* Each thread has its own clock. On a worker, every piece of work takes long enough for a pause. */
static uint64_t now_ns(const struct mosaic_host *host)
{
	(void)host;
	clock_ns += is_core_thread ? 1 : CLOCK_STEP_NS;
	return clock_ns;
}

/* Ignores timers of a second or more. Otherwise, in a slow run, the store's periodic check of
 * its files would queue a job, and a worker with another job does not pause. */
static void timer_start(const struct mosaic_host *host, struct mosaic_timer *timer,
			uint64_t delay_ns)
{
	if (delay_ns < SECOND_NS)
		real_host.timer_start(host, timer, delay_ns);
}

int __wrap_nanosleep(const struct timespec *time, struct timespec *left);
int __wrap_nanosleep(const struct timespec *time, struct timespec *left)
{
	char name[16] = "";
	(void)left;
	prctl(PR_GET_NAME, name);
	if (strcmp(name, "store-queues") == 0) {
		n_write_pauses++;
		writer_nice = getpriority(PRIO_PROCESS, 0);
		writer_policy = sched_getscheduler(0);
	}
	n_sync_pauses += strcmp(name, "store-slow") == 0;
	clock_ns += (uint64_t)time->tv_nsec;
	return 0;
}

static void start(struct store_kit *k, void **state)
{
	kit_init(k, *state);
	scratch_remove(k->dir);
	scratch_make(k->dir, "store"); /* the store does not use syncfs on tmpfs */
	kit_option(k, "dir", k->dir);
	is_core_thread = true;
	real_host = k->h.host;
	k->h.host.now_ns = now_ns;
	k->h.host.timer_start = timer_start;
	kit_open_at(k, 0);
	kit_append(k, k->log, 100);
}

static void stop(struct store_kit *k)
{
	assert_int_equal(kit_close(k), 0);
	kit_fini(k);
}

static void append_to_queues(struct store_kit *k, int32_t n_queues, uint64_t len)
{
	for (int32_t i = 0; i < n_queues; i++)
		kit_append(k, kit_queue(k, "T", i), len);
}

/* Returns the number of pauses during the writes for one sync. */
static unsigned pauses_of_sync(struct store_kit *k, int32_t n_queues, uint64_t len)
{
	n_write_pauses = n_sync_pauses = 0;
	append_to_queues(k, n_queues, len);
	assert_int_equal(kit_sync_queues(k), 0);
	return n_write_pauses;
}

static void small_writes_are_paced_while_the_log_grows(void **state)
{
	struct store_kit k;
	start(&k, state);
	assert_int_equal(pauses_of_sync(&k, 3, ENTRY_BYTES), 3); /* creates the files */
	assert_int_equal(pauses_of_sync(&k, 3, ENTRY_BYTES), 3);
	assert_int_equal(pauses_of_sync(&k, 3, LARGE_BYTES), 0);
	clock_ns += UINT64_C(100000000);
	assert_int_equal(pauses_of_sync(&k, 3, ENTRY_BYTES), 0);
	kit_append(&k, k.log, 100);
	assert_int_equal(pauses_of_sync(&k, 3, ENTRY_BYTES), 3);
	stop(&k);
}

static void the_queue_writer_has_a_lower_priority(void **state)
{
	struct store_kit k;
	int nice = getpriority(PRIO_PROCESS, 0), policy = sched_getscheduler(0);
	start(&k, state);
	assert_int_equal(pauses_of_sync(&k, 1, ENTRY_BYTES), 1);
	assert_int_equal(writer_nice, nice + 5 < 19 ? nice + 5 : 19);
	assert_int_equal(writer_policy, policy == SCHED_OTHER ? SCHED_BATCH : policy);
	stop(&k);
}

static void closing_is_not_paced(void **state)
{
	struct store_kit k;
	start(&k, state);
	assert_int_equal(pauses_of_sync(&k, 3, ENTRY_BYTES), 3);
	append_to_queues(&k, 3, ENTRY_BYTES);
	stop(&k);
	assert_int_equal(n_write_pauses, 3);
}

static void the_check_after_syncfs_is_paced_while_the_log_grows(void **state)
{
	struct store_kit k;
	struct statfs fs;
	start(&k, state);
	assert_int_equal(statfs(k.dir, &fs), 0);
	if (fs.f_type != EXT4_SUPER_MAGIC && fs.f_type != XFS_SUPER_MAGIC) {
		stop(&k);
		case_skip("the store uses syncfs only on ext4 and XFS");
	}
	pauses_of_sync(&k, N_QUEUES, ENTRY_BYTES);
	assert_true(n_sync_pauses > N_QUEUES * 3 / 4);
	clock_ns += UINT64_C(100000000);
	pauses_of_sync(&k, N_QUEUES, ENTRY_BYTES);
	assert_int_equal(n_sync_pauses, 0);
	stop(&k);
}

int main(void)
{
	static const struct CMUnitTest rules[] = {
		KIT_RULE(small_writes_are_paced_while_the_log_grows),
		KIT_RULE(the_queue_writer_has_a_lower_priority),
		KIT_RULE(closing_is_not_paced),
		KIT_RULE(the_check_after_syncfs_is_paced_while_the_log_grows),
	};
	size_t n = sizeof(rules) / sizeof(rules[0]);
	return kit_run(&mosaic_plugin_store_mmap, rules, n) +
	       kit_run(&mosaic_plugin_store_uring, rules, n);
}
