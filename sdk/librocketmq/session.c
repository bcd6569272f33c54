#include "session.h"
#include "callback.h"
#include "error.h"
#include "log.h"
#include "namesrv.h"
#include "process.h"
#include "tls.h"
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TLS_VARIABLE "ROCKETMQ_TLS_PROPERTIES" /* the Python package has no TLS setting */

static bool is_set(const char *text)
{
	return text && text[0] != '\0';
}

/* A daemon may have closed its standard streams. libuv aborts if it gets their descriptors. */
static void reserve_standard_streams(void)
{
	for (int fd = 0; fd <= STDERR_FILENO; fd++)
		if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) < 0)
			return;
}

void session_init(struct rmq_session *s, void (*after_fork)(struct rmq_session *session))
{
	const char *addresses = getenv("NAMESRV_ADDR");
	pthread_mutex_init(&s->lock, NULL);
	s->after_fork = after_fork;
	s->addresses = addresses ? strdup(addresses) : NULL;
	s->uses_tls = is_set(getenv(TLS_VARIABLE));
	reserve_standard_streams();
	process_add(s);
}

void session_free(struct rmq_session *s)
{
	session_close(s);
	process_remove(s);
	free(s->addresses);
	free(s->domain);
	free(s->instance);
	free(s->access_key);
	free(s->secret_key);
	free(s->tls_file);
	pthread_mutex_destroy(&s->lock);
}

static int find_addresses(const struct rmq_session *s, char list[NAMESRV_LIST_BYTES])
{
	if (is_set(s->addresses))
		return namesrv_parse(s->addresses, list);
	if (is_set(s->domain))
		return namesrv_fetch(s->domain, list);
	return error_set(-1, "no NameServer address is set; set one before the start, or set the "
			     "environment variable NAMESRV_ADDR");
}

/* The namespace is part of the first host name, as in "MQ_INST_1_abc.example.com:80". */
static void find_namespace(struct rmq_session *s)
{
	const char *start = s->addresses ? strstr(s->addresses, "MQ_INST_") : NULL;
	const char *dot = start ? strchr(s->addresses, '.') : NULL;
	if (dot && dot > start)
		snprintf(s->name_space, sizeof(s->name_space), "%.*s%%", (int)(dot - start), start);
	else
		s->name_space[0] = '\0';
}

/* In Apache's library, objects with one instance name share their connections. Here each has its
 * own, so the second one gets the id IP@PID#INSTANCE#2. */
static void choose_instance(const struct rmq_session *s, char *out, size_t size)
{
	int len = snprintf(out, size, "%d#%.900s", (int)getpid(),
			   s->instance ? s->instance : "DEFAULT");
	for (int n = 2; process_has_instance(out); n++)
		snprintf(out + len, size - len, "#%d", n);
}

static int start_client(struct rmq_session *s, const char *addresses, struct mosaic_error *error)
{
	char instance[1000];
	choose_instance(s, instance, sizeof(instance));
	const struct mosaic_client_options options = { .struct_size = sizeof(options),
						       .namesrv = addresses,
						       .max_message = s->max_message,
						       .instance = instance,
						       .log = log_from_client };
	const struct mosaic_credentials credentials = { .struct_size = sizeof(credentials),
							.access_key = s->access_key,
							.secret_key = s->secret_key };
	int rc = mosaic_client_create(&options, &s->client, error);
	if (rc == 0 && is_set(s->access_key) && is_set(s->secret_key))
		rc = mosaic_client_use_credentials(s->client, &credentials, error);
	s->client_uses_tls = s->uses_tls;
	if (rc == 0 && s->uses_tls)
		rc = tls_configure(s->client, s->tls_file ? s->tls_file : getenv(TLS_VARIABLE),
				   error);
	if (rc == 0)
		rc = mosaic_client_start(s->client, error);
	if (rc == 0 && !is_set(s->addresses)) {
		s->watch = namesrv_watch_start(s->client, s->domain);
		rc = s->watch ? 0 : MOSAIC_E_NOMEM;
	}
	if (rc != 0)
		mosaic_client_destroy(&s->client);
	return rc;
}

int session_open(struct rmq_session *s, int failure)
{
	char addresses[NAMESRV_LIST_BYTES];
	struct mosaic_error error = { .struct_size = sizeof(error) };
	reserve_standard_streams();
	if (find_addresses(s, addresses) != 0)
		return failure;
	find_namespace(s);
	callback_prepare(s);
	process_lock();
	int rc = start_client(s, addresses, &error);
	process_unlock();
	if (rc != 0)
		return error_set(failure, "%s",
				 is_set(error.text) ? error.text : mosaic_status_text(rc));
	log_event(E_LOG_LEVEL_INFO, "client_started", mosaic_client_id(s->client));
	return OK;
}

int session_check_usable(const struct rmq_session *s, int failure)
{
	if (s->is_paused_for_exit)
		return error_set(failure, "the process is exiting, and OpenSSL has shut down");
	return OK;
}

void session_close(struct rmq_session *s)
{
	struct mosaic_client *client = s->client;
	struct namesrv_watch *watch = s->watch;
	if (!client)
		return;
	mosaic_client_stop(client); /* waits for callbacks, so forks must remain possible */
	process_lock();
	s->client = NULL;
	s->watch = NULL;
	process_unlock();
	if (watch)
		namesrv_watch_stop(watch);
	mosaic_client_destroy(&client);
}

const char *session_add_namespace(const struct rmq_session *s, const char *name,
				  char buffer[SESSION_NAME_BYTES])
{
	if (s->name_space[0] == '\0' || !is_set(name) || strstr(name, s->name_space))
		return name;
	snprintf(buffer, SESSION_NAME_BYTES, "%s%s", s->name_space, name);
	return buffer;
}

const char *session_strip_namespace(const struct rmq_session *s, const char *name)
{
	const char *start = strstr(name, s->name_space);
	return start ? start + strlen(s->name_space) : name;
}
