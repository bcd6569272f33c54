/* Loading a plugin does not disturb the application, even if its constructor ends the process. */
#include <dlfcn.h>
#include <ltdl.h>
#include <mosaic/producer.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

static int32_t create_producer(const char *name, struct mosaic_error *error)
{
	char folder[4096];
	snprintf(folder, sizeof(folder), "%s/plugins-bad", getenv("MOSAIC_BUILD"));
	struct mosaic_client_options options = { .struct_size = sizeof(options),
						 .namesrv = "127.0.0.1:1", /* never asked */
						 .plugin_path = folder };
	struct mosaic_producer_options with_plugin = { .struct_size = sizeof(with_plugin),
						       .group = "g", .balance = name };
	struct mosaic_client *client;
	struct mosaic_producer *producer;
	assert_int_equal(mosaic_client_create(&options, &client, error), 0);
	assert_int_equal(mosaic_client_start(client, error), 0);
	int32_t status = mosaic_producer_create(client, &with_plugin, &producer, error);
	mosaic_client_destroy(&client);
	return status;
}

static void refused(const char *name)
{
	struct mosaic_error error = { .struct_size = sizeof(error) };
	assert_int_equal(create_producer(name, &error), MOSAIC_E_FATAL);
	assert_non_null(strstr(error.text, name));
	assert_non_null(strstr(error.text, "while loading it"));
}

static atomic_uint n_forks;

static void count_fork(void)
{
	n_forks++;
}

static void *load_and_unload(void *is_done)
{
	while (!atomic_load((atomic_bool *)is_done))
		dlclose(dlopen("libm.so.6", RTLD_NOW));
	return NULL;
}

static void a_plugin_is_loaded_without_forking_while_other_threads_load_libraries(void **state)
{
	atomic_bool is_done = false;
	pthread_t thread;
	int32_t status = 0;
	(void)state;
	assert_int_equal(pthread_atfork(count_fork, NULL, NULL), 0);
	assert_int_equal(pthread_create(&thread, NULL, load_and_unload, &is_done), 0);
	for (int i = 0; i < 5 && status == 0; i++)
		status = create_producer("good", NULL);
	is_done = true;
	pthread_join(thread, NULL);
	assert_int_equal(status, 0);
	assert_int_equal(n_forks, 0);
}

static void the_libltdl_of_the_application_keeps_its_loader(void **state)
{
	(void)state;
	assert_int_equal(lt_dlinit(), 0);
	assert_int_equal(create_producer("good", NULL), 0);
	assert_non_null(lt_dlloader_find("lt_dlopen"));
	assert_null(lt_dlloader_find("mosaic"));
	assert_int_equal(lt_dlexit(), 0);
}

static void a_constructor_that_dies_is_an_error(void **state)
{
	(void)state;
	refused("crashes");
	refused("exits");
	signal(SIGCHLD, SIG_IGN); /* as daemons do: no status of a child can be had */
	refused("crashes");
	assert_int_equal(create_producer("good", NULL), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(
			a_plugin_is_loaded_without_forking_while_other_threads_load_libraries),
		cmocka_unit_test(the_libltdl_of_the_application_keeps_its_loader),
		cmocka_unit_test(a_constructor_that_dies_is_an_error),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
