/* A plugin whose constructor ends the process does not end the program that names it. */
#include <mosaic/producer.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

static void refused(const char *name)
{
	char folder[4096];
	snprintf(folder, sizeof(folder), "%s/plugins-bad", getenv("MOSAIC_BUILD"));
	struct mosaic_client_options options = { .struct_size = sizeof(options),
						 .namesrv = "127.0.0.1:1", /* never asked */
						 .plugin_path = folder };
	struct mosaic_producer_options bad = { .struct_size = sizeof(bad), .group = "g",
					       .balance = name };
	struct mosaic_error error = { .struct_size = sizeof(error) };
	struct mosaic_client *client;
	struct mosaic_producer *producer;
	assert_int_equal(mosaic_client_create(&options, &client, &error), 0);
	assert_int_equal(mosaic_producer_create(client, &bad, &producer, &error), MOSAIC_E_FATAL);
	assert_non_null(strstr(error.text, name));
	assert_non_null(strstr(error.text, "while loading it"));
	mosaic_client_destroy(&client);
}

static void a_constructor_that_dies_is_an_error(void **state)
{
	(void)state;
	refused("crashes");
	refused("exits");
	signal(SIGCHLD, SIG_IGN); /* as daemons do: no status of a child can be had */
	refused("crashes");
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(a_constructor_that_dies_is_an_error) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
