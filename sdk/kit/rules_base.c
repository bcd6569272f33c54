/* What every kind keeps, tried by whole lives in which one thing goes wrong. */
#include "faults.h"
#include "instances.h"
#include "libc_calls.h"
#include "rules.h"
#include "sanitizer.h"
#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define LIVES_MAX 400
#define GROWING_LIVES 12 /* a cache stops growing before that many lifecycles */

static void live(const struct trial *t, struct mosaic_kit *kit)
{
	switch (t->plugin->desc.kind) {
	case MOSAIC_TRANSPORT:
		life_of_transport(t, kit);
		break;
	case MOSAIC_STORE:
		life_of_store(t, kit);
		break;
	case MOSAIC_FLUSH:
		life_of_flush(t, kit);
		break;
	case MOSAIC_REPLICATION:
		life_of_replication(t, kit);
		break;
	case MOSAIC_BALANCE:
		life_of_balance(t, kit);
		break;
	case MOSAIC_COORDINATOR:
		life_of_coordinator(t, kit);
		break;
	case MOSAIC_AUTH:
		life_of_auth(t, kit);
		break;
	case MOSAIC_HOOK:
		life_of_hook(t, kit);
		break;
	case MOSAIC_GATEWAY:
		life_of_gateway(t, kit);
		break;
	case MOSAIC_ARCHIVE:
		life_of_archive(t, kit);
		break;
	case MOSAIC_FILTER:
		life_of_filter(t, kit);
		break;
	default:
		trial_skip("not tested because this tool has no lifecycle test for this type of "
			   "plugin");
	}
}

/* The n-th allocation of a life fails, for every n that it has. */
static void memory_that_is_out_is_an_error(const struct trial *t)
{
	for (uint64_t n = 1; n <= LIVES_MAX; n++) {
		struct mosaic_kit *kit = trial_kit(t);
		mosaic_kit_fail_alloc(kit, n);
		live(t, kit);
		bool was_met = mosaic_kit_allocs(kit) >= n;
		trial_end(kit);
		if (!was_met && n == 1)
			trial_skip("not tested because the plugin never called host->alloc()");
		if (!was_met)
			return;
	}
}

/* Whether a life has such calls at all. */
static bool fail_each(const struct trial *t, enum fault what)
{
	for (uint64_t n = 1; n <= LIVES_MAX; n++) {
		struct mosaic_kit *kit = trial_kit(t);
		uint64_t before = faults_seen(what);
		faults_set(what, n);
		live(t, kit);
		faults_set(what, 0);
		bool was_met = faults_seen(what) >= before + n;
		trial_end(kit);
		if (!was_met)
			return n > 1;
	}
	return true;
}

static void a_call_that_fails_is_an_error(const struct trial *t)
{
	bool writes = fail_each(t, FAULT_WRITE), syncs = fail_each(t, FAULT_SYNC);
	if (!writes && !syncs)
		trial_skip("not tested because the plugin does not write or sync files through the "
			   "C library, where the kit injects failures");
}

/* What is wrong in it is found by what all trials share. */
void a_plain_life(const struct trial *t)
{
	struct mosaic_kit *kit = trial_kit(t);
	live(t, kit);
	trial_end(kit);
}

static void requests_complete_once(const struct trial *t)
{
	a_plain_life(t);
	if (trial_n_requests() == 0)
		trial_skip("not applicable because no function of the plugin was given a request");
}

static void the_process_is_left_alone(const struct trial *t)
{
	struct sigaction before[SIGSYS + 1] = { 0 }, after;
	int printed = memfd_create("printed", MFD_CLOEXEC);
	dup2(printed, STDOUT_FILENO);
	dup2(printed, STDERR_FILENO);
	unsetenv("MOSAIC_KIT_LOG");
	for (int number = 1; number <= SIGSYS; number++)
		sigaction(number, NULL, &before[number]);
	a_plain_life(t);
	fflush(NULL);
	if (lseek(printed, 0, SEEK_END) > 0)
		trial_broken("the plugin printed output; use host->log() instead");
	for (int number = 1; number <= SIGSYS; number++)
		if (sigaction(number, NULL, &after) == 0 &&
		    after.sa_handler != before[number].sa_handler)
			trial_broken("the plugin installed a handler for signal number %d; a "
				     "plugin must not install signal handlers", number);
}

static int count_entries(const char *path)
{
	DIR *dir = opendir(path);
	int n = 0;
	if (!dir)
		trial_skip("cannot list %s", path);
	while (readdir(dir))
		n++;
	closedir(dir);
	return n;
}

static void descriptors_are_closed(const struct trial *t)
{
	a_plain_life(t); /* a library may open descriptors once and keep them for the process */
	int before = count_entries("/proc/self/fd");
	a_plain_life(t);
	int leaked = count_entries("/proc/self/fd") - before;
	if (leaked > 0)
		trial_broken("%d file descriptors were still open after destroy(); the plugin must "
			     "close every descriptor that it opens", leaked);
}

static void live_while_enforcing(const struct trial *t, const char *rule)
{
#ifdef KIT_SANITIZED
	trial_skip("not tested because this build of the kit contains a sanitizer");
#endif
	libc_calls_enforce(t->plugin, rule);
	a_plain_life(t);
}

static void the_core_thread_never_blocks(const struct trial *t)
{
	live_while_enforcing(t, RULE_BLOCKING);
}

static void the_core_thread_never_waits(const struct trial *t)
{
	live_while_enforcing(t, RULE_WAITING);
}

static void services_come_from_the_host(const struct trial *t)
{
	if (t->plugin->desc.caps & MOSAIC_CAP_THREADS)
		trial_skip("not applicable because the plugin declares MOSAIC_CAP_THREADS");
	live_while_enforcing(t, RULE_HOST_SERVICES);
}

static void require_no_files(const struct trial *t)
{
	(void)t;
	if (count_entries(".") > 2) /* "." and ".." */
		trial_broken("create() or usable() created a file or directory; create files "
			     "later, when the instance is opened or first needs them");
}

static void create_changes_nothing(const struct trial *t)
{
	struct mosaic_error error = { .struct_size = sizeof(error) };
	struct mosaic_kit *kit = trial_kit(t);
	libc_calls_permit(true);
	if (t->plugin->desc.kind == MOSAIC_STORE && t->plugin->ops.store.usable)
		t->plugin->ops.store.usable(t->options, &error);
	libc_calls_permit(false);
	void *instance;
	if (t->plugin->desc.kind != MOSAIC_TRANSPORT && instance_create(t, kit, &instance))
		instance_destroy(instance);
	trial_end(kit);
	instances_after_next_create(require_no_files, t);
	a_plain_life(t);
}

/* The second instance of BASE-10. */
static struct {
	struct mosaic_kit *kit;
	void *instance;
	bool exists;
	uint64_t n_allocs, n_bytes;
} neighbour;

static void create_neighbour(const struct trial *t)
{
	neighbour.exists = instance_create(t, neighbour.kit, &neighbour.instance);
	if (!neighbour.exists)
		trial_broken("create() failed while another instance existed");
	neighbour.n_allocs = mosaic_kit_allocs(neighbour.kit);
	neighbour.n_bytes = mosaic_kit_bytes(neighbour.kit);
}

static void instances_are_independent(const struct trial *t)
{
	struct mosaic_kit *kit = trial_kit(t);
	if (t->plugin->desc.kind == MOSAIC_TRANSPORT)
		trial_skip("every test of a transport already uses two instances");
	neighbour.kit = trial_kit(t);
	instances_after_next_create(create_neighbour, t);
	live(t, kit);
	if (mosaic_kit_allocs(neighbour.kit) != neighbour.n_allocs ||
	    mosaic_kit_bytes(neighbour.kit) != neighbour.n_bytes)
		trial_broken("an instance allocated or freed memory with the host of another "
			     "instance; keep the host and all other state in the instance");
	if (!neighbour.exists)
		trial_skip("not tested because create() fails");
	instance_destroy(neighbour.instance);
	trial_end(neighbour.kit);
	trial_end(kit);
}

static uint64_t count_threads(void)
{
	return (uint64_t)count_entries("/proc/self/task");
}

/* The allocator counts the blocks in its per-thread cache as used, so fill that cache first. */
static uint64_t count_heap_bytes(void)
{
	void *volatile blocks[32];
	for (size_t size = 16; size <= 1040; size += 16) {
		for (size_t i = 0; i < ARRAY_LEN(blocks); i++)
			blocks[i] = malloc(size);
		for (size_t i = 0; i < ARRAY_LEN(blocks); i++)
			free(blocks[i]);
	}
	return sanitizer_heap_bytes();
}

static bool grows_with_each_life(const struct trial *t, uint64_t (*measure)(void))
{
	for (int i = 0; i < GROWING_LIVES; i++) {
		uint64_t before = measure();
		a_plain_life(t);
		if (measure() <= before)
			return false;
	}
	return true;
}

/* The heap's size is exact only without other threads, and the tests of a transport keep memory. */
static void nothing_else_leaks(const struct trial *t)
{
#ifdef KIT_SANITIZED
	trial_skip("not tested because this build of the kit contains a sanitizer");
#endif
	bool has_threads = t->plugin->desc.caps & MOSAIC_CAP_THREADS;
	if (has_threads && grows_with_each_life(t, count_threads))
		trial_broken("each instance left a thread running after destroy(); stop and join "
			     "every thread");
	if (!has_threads && t->plugin->desc.kind != MOSAIC_TRANSPORT &&
	    grows_with_each_life(t, count_heap_bytes))
		trial_broken("each instance left memory from malloc() allocated after destroy()");
}

const struct rule base_rules[] = {
	{ "BASE-01", "a failed allocation causes an error and no leak",
	  "host->alloc() can return NULL. The plugin must then report an error instead of "
	  "crashing. It must have freed all of its memory when destroy() returns or create() "
	  "fails. The kit runs the plugin many times, and makes a different allocation fail each "
	  "time.",
	  memory_that_is_out_is_an_error },
	{ "BASE-03", "each request completes exactly once",
	  "If a function returns MOSAIC_PENDING, the plugin must later call host->complete() for "
	  "the request, exactly once. If the function returns anything else, the plugin must not "
	  "complete the request. The host frees a request when it completes, so a second "
	  "completion corrupts memory. The plugin must also leave the request's input unchanged. "
	  "Every test checks this rule.",
	  requests_complete_once },
	{ "BASE-04", "the host's functions are used as documented",
	  "Call functions that are marked [core] only on the core thread. Report only the "
	  "watermarks that belong to your kind of plugin. Do not write beyond the end of an "
	  "allocated block. Before destroy() returns, all timers, descriptor watches, work items "
	  "and requests must have ended. Every test checks this rule.",
	  a_plain_life },
	{ "BASE-05", "the plugin does not exit, print or install signal handlers",
	  "The process belongs to the broker or to a client application. Return errors to the "
	  "host, and write messages with host->log(). A C++ exception must not leave a function "
	  "of the plugin.",
	  the_process_is_left_alone },
	{ "BASE-06", "destroy() leaves no file descriptor open",
	  "A broker creates new instances of some plugins whenever its role changes. Leaked "
	  "descriptors would accumulate until the broker cannot open files or accept connections.",
	  descriptors_are_closed },
	{ "BASE-07", "a [core] function does not block",
	  "While such a function runs, the broker serves no client. The kit reports sleeps, "
	  "syncs, fopen(), DNS lookups, system(), popen(), and poll() or select() with a timeout. "
	  "Pass such work to host->work(). Every test checks this rule.",
	  the_core_thread_never_blocks },
	{ "BASE-08", "time, random numbers and threads come from the host",
	  "On the core thread, use host->now_ns(), host->wall_ms() and host->random() instead of "
	  "the C library's functions, so that tests can control them. A plugin that starts threads "
	  "must declare MOSAIC_CAP_THREADS, and is then exempt from this rule.",
	  services_come_from_the_host },
	{ "BASE-09", "create() creates no files, and destroy() may follow it directly",
	  "`mosaic check` creates and destroys an instance without opening it, possibly while a "
	  "broker is using the same configuration.",
	  create_changes_nothing },
	{ "BASE-10", "instances share no state",
	  "One process can run several brokers, each with its own instance of the plugin. Keep the "
	  "host pointer and all other state in the instance, not in global variables.",
	  instances_are_independent },
	{ "BASE-11", "destroy() leaves no heap memory or thread behind",
	  "The kit creates and destroys instances repeatedly. The memory from malloc() must not "
	  "grow each time. For a plugin with MOSAIC_CAP_THREADS, the kit counts threads instead.",
	  nothing_else_leaks },
	{ "BASE-12", "a [core] function does not wait for another service",
	  "Sockets and pipes on the core thread must be non-blocking, however fast the peer is. "
	  "For hook, auth, filter and balance plugins, the kit also reports waitpid(), "
	  "pthread_join(), sem_wait() and waits inside libraries. Use "
	  "host->work(), and in a hook, defer(). Every test checks this rule.",
	  the_core_thread_never_waits },
	{ NULL, NULL, NULL, NULL },
};

const struct rule fault_rules[] = {
	{ "BASE-02", "a failed write or sync causes an error, not a crash or a hang",
	  "If a file write or a sync fails, every request must still complete, and close() and "
	  "destroy() must still work. Data that can be read afterwards must be correct. With "
	  "--faults, the kit runs the plugin many times, and makes a different write or sync fail "
	  "each time.",
	  a_call_that_fails_is_an_error },
	{ NULL, NULL, NULL, NULL },
};
