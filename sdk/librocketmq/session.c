#include "session.h"
#include "callback.h"
#include "error.h"
#include "namesrv.h"
#include "process.h"
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TLS_VARIABLE "ROCKETMQ_TLS_PROPERTIES" /* the Python package has no TLS setting */
#define TLS_SWITCH "ROCKETMQ_TLS" /* enables TLS with the MOSAIC_TLS_* variables */
#define GROUP_FRAME_BYTES 20 /* around a group's name in a heartbeat */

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

void session_init(struct rmq_session *s, const struct session_ops *ops)
{
	const char *addresses = getenv("NAMESRV_ADDR");
	pthread_mutex_init(&s->lock, NULL);
	s->ops = ops;
	s->addresses = addresses ? strdup(addresses) : NULL;
	s->tls = is_set(getenv(TLS_VARIABLE)) ? TLS_ON : TLS_UNSET;
	reserve_standard_streams();
	process_add(s);
}

void session_free(struct rmq_session *s)
{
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

/* Returns 0, or -1 after setting the error text. An unset or empty variable means false. */
static int read_tls_switch(bool *is_on)
{
	static const char *const words[][2] = {
		{ "false", "true" }, { "no", "yes" }, { "off", "on" }, { "0", "1" }
	};
	const char *value = getenv(TLS_SWITCH);
	*is_on = false;
	if (!is_set(value))
		return 0;
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		*is_on = strcasecmp(value, words[i][1]) == 0;
		if (*is_on || strcasecmp(value, words[i][0]) == 0)
			return 0;
	}
	return error_set(-1, "the environment variable " TLS_SWITCH " must be true or false, "
			     "not \"%s\"", value);
}

static int attach(struct rmq_session *s, const char *addresses, bool is_tls_switch_on,
		  struct mosaic_error *error)
{
	const char *tls_file = s->tls_file ? s->tls_file : getenv(TLS_VARIABLE);
	bool uses_tls = s->tls == TLS_UNSET ? is_tls_switch_on : s->tls == TLS_ON;
	s->may_need_tls = s->tls == TLS_UNSET && !uses_tls && is_set(getenv("MOSAIC_TLS_TRUST"));
	const struct connection_settings settings = {
		.kind = s->ops->kind,
		.addresses = addresses,
		.domain = is_set(s->addresses) ? "" : s->domain,
		.instance = s->instance ? s->instance : "",
		.access_key = s->access_key ? s->access_key : "",
		.secret_key = s->secret_key ? s->secret_key : "",
		.uses_tls = uses_tls,
		.tls_file = tls_file,
		.has_tls_variables = is_tls_switch_on && !is_set(tls_file),
	};
	return connection_attach(&s->user, &settings, error);
}

int session_open(struct rmq_session *s, const char *group, size_t subscription_bytes, int failure)
{
	char addresses[NAMESRV_LIST_BYTES], buffer[SESSION_NAME_BYTES];
	struct mosaic_error error = { .struct_size = sizeof(error) };
	bool is_tls_switch_on;
	reserve_standard_streams();
	if (session_check_usable(s, failure) != OK || read_tls_switch(&is_tls_switch_on) != 0 ||
	    find_addresses(s, addresses) != 0)
		return failure;
	find_namespace(s);
	callback_prepare(s);
	const char *name = session_add_namespace(s, group, buffer);
	snprintf(s->user.group, sizeof(s->user.group), "%s", s->is_group_member ? name : "");
	s->user.heartbeat_bytes = GROUP_FRAME_BYTES + strlen(name) + subscription_bytes;
	int rc = attach(s, addresses, is_tls_switch_on, &error);
	if (rc != 0)
		return error_set(failure, "%s",
				 is_set(error.text) ? error.text : mosaic_status_text(rc));
	s->client = s->user.connection->client;
	return OK;
}

int session_check_usable(const struct rmq_session *s, int failure)
{
	if (s->has_lost_tls)
		return error_set(failure, "the process is exiting, and OpenSSL has shut down");
	return OK;
}

void session_leave(struct rmq_session *s)
{
	connection_leave(s->user.connection);
}

void session_detach(struct rmq_session *s)
{
	s->client = NULL;
	connection_detach(&s->user);
}

void session_close(struct rmq_session *s)
{
	if (!s->client)
		return;
	session_leave(s);
	session_detach(s);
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
