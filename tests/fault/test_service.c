/*
 * The real program as a service manager starts it: under the limits of dist/mosaic.service, under
 * those of a unit that forbids more, and without the three standard descriptors.
 */
#include "base/own_address.h"
#include "robust/robust.h"
#include "unit_filter.h"

#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { GET_ROUTE = 105 };

static char *read_unit(void)
{
	char path[512];
	snprintf(path, sizeof(path), "%s/dist/mosaic.service", getenv("MOSAIC_SOURCE"));
	FILE *file = fopen(path, "r");
	assert_non_null(file);
	char *text = calloc(1, 65536);
	assert_true(fread(text, 1, 65535, file) > 0);
	fclose(file);
	return text;
}

/* Everywhere, as a service listens, so that an address has to be found. */
static void config(struct child *c, const char *store)
{
	char text[1024];
	snprintf(text, sizeof(text),
		 "{ \"roles\": [\"namesrv\", \"broker\"],\n"
		 "  \"namesrv\": { \"listen\": \"127.0.0.1:0\", \"kvConfig\": \"kv.json\" },\n"
		 "  \"broker\": {\n"
		 "    \"transport\": { \"plugin\": \"transport-tcp\", "
		 "\"listen\": \"0.0.0.0:0\" },\n"
		 "    \"store\": { \"dir\": \"store\", \"segment\": 1048576, %s },\n"
		 "    \"flush\": { \"plugin\": \"flush-sync\" } } }\n",
		 store);
	child_config_text(c, text);
}

static uint32_t n_pulled;

static void count(void *ctx, int64_t offset, const uint8_t *body, uint32_t len)
{
	(void)ctx;
	(void)offset;
	(void)body;
	(void)len;
	n_pulled++;
}

/* Messages are stored and read, over a restart too. */
static void serves(struct child *c, uint32_t before)
{
	struct client client;
	static const char body[20000];
	client_open(&client, c->broker[0]);
	for (int i = 0; i < 100; i++)
		assert_int_equal(client_send_wait(&client, "Service", 0, body, sizeof(body), NULL),
				 0);
	n_pulled = 0;
	client_pull_all(&client, "Service", 0, count, NULL);
	assert_int_equal(n_pulled, before + 100);
	client_close(&client);
}

static void announces_an_address_for_others(const struct child *c)
{
	struct client client;
	struct answer a;
	uint8_t ip[16];
	char own[INET6_ADDRSTRLEN] = "127.0.0.1";
	uint32_t len = own_address(ip);
	if (len != 0)
		inet_ntop(len == 4 ? AF_INET : AF_INET6, ip, own, sizeof(own));
	else
		case_leave_out("which address is announced: there is only loopback");
	client_open(&client, c->namesrv);
	client_call(&client, &a, GET_ROUTE, NULL, 0, "topic", "Service", NULL);
	assert_int_equal(a.code, 0);
	char *route = strndup((const char *)a.body, a.body_len);
	if (!strstr(route, own))
		fail_msg("%s is not in %s", own, route);
	free(route);
	answer_free(&a);
	client_close(&client);
}

static void runs_under(const char *unit, const char *store, const char *told)
{
	static struct unit_filter filter;
	struct child c;
	if (!unit_filter_make(&filter, unit))
		return;
	child_init(&c);
	config(&c, store);
	c.before = unit_filter_apply;
	c.before_arg = &filter;
	child_start(&c);
	serves(&c, 0);
	announces_an_address_for_others(&c);
	child_stop(&c);
	child_start(&c);
	serves(&c, 100);
	child_stop(&c);
	uint32_t n_open_port = child_log_count(&c, "level=warn", "there is no access control");
	assert_int_equal(n_open_port, 2); /* one for each start */
	assert_int_equal(child_log_count(&c, "level=warn", "") > n_open_port, told != NULL);
	if (told)
		assert_true(child_log_count(&c, "level=warn", told) > 0);
	child_fini(&c);
}

static void store_mmap_runs_under_its_unit(void **state)
{
	(void)state;
	char *unit = read_unit();
	runs_under(unit, "\"plugin\": \"store-mmap\"", NULL);
	free(unit);
}

static void store_uring_runs_under_its_unit(void **state)
{
	(void)state;
	char *unit = read_unit();
	setenv("ROBUST_STORE", "store-uring", 1);
	if (child_store_is_usable())
		runs_under(unit, "\"plugin\": \"store-uring\"", NULL);
	unsetenv("ROBUST_STORE");
	free(unit);
}

/* Neither mincore nor netlink nor rings: slower, and told. */
static const char strict_unit[] = "RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX\n"
				  "SystemCallFilter=@system-service\n"
				  "SystemCallFilter=~mincore io_uring_setup\n";

static void what_a_unit_forbids_is_done_in_another_way(void **state)
{
	(void)state;
	runs_under(strict_unit, "\"plugin\": \"store-mmap\"", "mincore_forbidden");
}

static void without_a_ring_the_fallback_is_taken(void **state)
{
	(void)state;
	runs_under(strict_unit, "\"plugin\": \"store-uring\", \"fallback\": \"store-mmap\"",
		   "store_fallback");
}

/* ---- descriptors ---- */

static void close_standard(void *arg)
{
	(void)arg;
	close(STDIN_FILENO); /* standard output tells the test that it is ready */
	close(STDERR_FILENO);
}

static void missing_descriptors_are_nobodys_place(void **state)
{
	struct child c;
	char path[64], file[256];
	(void)state;
	child_init(&c);
	child_config(&c, "", "flush-async", "", "");
	c.before = close_standard;
	child_start(&c);
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd += STDERR_FILENO) {
		snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)c.pid, fd);
		ssize_t n = readlink(path, file, sizeof(file) - 1);
		assert_true(n > 0);
		file[n] = '\0';
		assert_string_equal(file, "/dev/null");
	}
	check_serves(c.broker[0]);
	child_stop(&c);
	child_fini(&c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(store_mmap_runs_under_its_unit),
		cmocka_unit_test(store_uring_runs_under_its_unit),
		cmocka_unit_test(what_a_unit_forbids_is_done_in_another_way),
		cmocka_unit_test(without_a_ring_the_fallback_is_taken),
		cmocka_unit_test(missing_descriptors_are_nobodys_place),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
