/*
 * The real program on machines that are not the developer's (machine.c): messages are stored and
 * read, and a stop is clean, as anywhere.
 */
#include "robust/load.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TOPICS 80 /* of 4 queues: more than are synced one by one */

static void start(struct child *c, const char *machine)
{
	setenv("MACHINE", machine, 1);
	setenv("LD_PRELOAD", MACHINE, 1);
	child_start(c);
	unsetenv("LD_PRELOAD");
}

static void send_to_many_queues(const struct child *c)
{
	struct client client;
	char topic[32];
	client_open(&client, c->broker[0]);
	for (int i = 0; i < TOPICS * 4; i++) {
		snprintf(topic, sizeof(topic), "Machine%d", i / 4);
		assert_int_equal(client_send_wait(&client, topic, i % 4, "x", 1, NULL), 0);
	}
	client_close(&client);
}

static void runs_on(const char *machine, const char *store, bool has_many_queues)
{
	struct child c;
	struct load l;
	setenv("ROBUST_STORE", store, 1);
	if (!child_store_is_usable()) {
		case_leave_out("%s cannot run here", store);
		return;
	}
	child_init(&c);
	child_config(&c, ", \"segment\": 1048576, \"queueSegment\": 60000", "flush-sync", "", "");
	load_init(&l, "Machine", 3000);
	for (int i = 0; i < 2; i++) {
		start(&c, machine);
		load_send(&l, &c, 500); /* more than a segment */
		load_check(&l, c.broker[0]);
		if (i == 0 && has_many_queues)
			send_to_many_queues(&c);
		child_stop(&c);
	}
	assert_int_equal(child_log_count(&c, "level=error", ""), 0);
	start(&c, machine);
	load_check(&l, c.broker[0]);
	child_stop(&c);
	load_free(&l);
	child_fini(&c);
	unsetenv("ROBUST_STORE");
}

static void a_file_system_without_links(void **state)
{
	(void)state;
	runs_on("no-links", "store-mmap", false);
}

static void pages_of_64_kib(void **state)
{
	(void)state;
	runs_on("large-pages", "store-mmap", false);
	runs_on("large-pages", "store-uring", false);
}

static void a_segment_that_ends_inside_a_large_page(void **state)
{
	struct child c;
	struct load l;
	(void)state;
	child_init(&c);
	child_config(&c, ", \"segment\": 1052672", "flush-sync", "", ""); /* 1 MiB and 4 KiB */
	load_init(&l, "Machine", 3000);
	for (int i = 0; i < 2; i++) {
		start(&c, "large-pages");
		load_send(&l, &c, 1200);
		load_check(&l, c.broker[0]);
		child_stop(&c);
		assert_int_equal(child_log_count(&c, "unaligned address", ""), 0);
		assert_int_equal(child_log_count(&c, "level=error", ""), 0);
	}
	load_free(&l);
	child_fini(&c);
}

static void a_ring_of_the_first_kernel_that_has_enough(void **state)
{
	(void)state;
	runs_on("old-ring", "store-uring", false);
}

static void a_ring_that_is_out_of_memory_now_and_then(void **state)
{
	(void)state;
	runs_on("busy-ring", "store-uring", false);
}

/* It is asked before anything is written, so the store that can do without takes the place. */
static void a_disk_of_large_blocks(void **state)
{
	struct child c;
	(void)state;
	setenv("ROBUST_STORE", "store-uring", 1);
	child_init(&c);
	child_config(&c, ", \"fallback\": \"store-mmap\"", "flush-sync", "", "");
	start(&c, "large-blocks");
	check_serves(c.broker[0]);
	assert_int_equal(child_log_count(&c, "store_fallback", "O_DIRECT") == 1 ||
				 !child_store_is_usable(), 1);
	child_stop(&c);
	child_fini(&c);
	unsetenv("ROBUST_STORE");
}

static void linux_5_4_gets_store_mmap_without_populate(void **state)
{
	struct child c;
	struct load l;
	(void)state;
	setenv("ROBUST_STORE", "store-uring", 1);
	child_init(&c);
	child_config(&c, ", \"segment\": 1048576, \"fallback\": \"store-mmap\"", "flush-async", "",
		     "");
	load_init(&l, "Machine", 3000);
	start(&c, "linux-5.4");
	load_send(&l, &c, 2000);
	child_log_wait(&c, "advice refused", "");
	load_check(&l, c.broker[0]);
	child_stop(&c);
	const char *reason = child_store_is_usable() ? "need Linux 5.6" : "";
	assert_int_equal(child_log_count(&c, "store_fallback", reason), 1);
	assert_int_equal(child_log_count(&c, "level=error", ""), 0);
	load_free(&l);
	child_fini(&c);
	unsetenv("ROBUST_STORE");
}

static void errors_of_other_peoples_files(void **state)
{
	(void)state;
	runs_on("their-errors", "store-mmap", true);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_file_system_without_links),
		cmocka_unit_test(pages_of_64_kib),
		cmocka_unit_test(a_segment_that_ends_inside_a_large_page),
		cmocka_unit_test(a_ring_of_the_first_kernel_that_has_enough),
		cmocka_unit_test(a_ring_that_is_out_of_memory_now_and_then),
		cmocka_unit_test(a_disk_of_large_blocks),
		cmocka_unit_test(linux_5_4_gets_store_mmap_without_populate),
		cmocka_unit_test(errors_of_other_peoples_files),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
