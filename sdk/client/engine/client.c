/* The thread of a client around its engine, its life, and what it has. */
#include "engine/client.h"
#include "base/log_level.h"
#include "base/mem.h"
#include "engine/memory.h"
#include "engine/options.h"
#include "engine/plugin_open.h"
#include "engine/thread.h"
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

extern const struct mosaic_plugin mosaic_plugin_transport_tcp;
extern const struct mosaic_plugin mosaic_plugin_lb_roundrobin, mosaic_plugin_lb_hash;

static const struct plugin_builtin builtins[] = {
	{ &mosaic_plugin_lb_roundrobin },
	{ &mosaic_plugin_lb_hash },
};

const char *mosaic_status_text(int32_t status)
{
	return status_text(status);
}

/* ---- create ---- */

static int take_options(struct mosaic_client *c, const struct mosaic_client_options *options,
			struct mosaic_error *error)
{
	struct mosaic_client_options *o = &c->options;
	char ip_text[INET_ADDRSTRLEN], id[sizeof(c->engine.client_id)], instance[64];
	uint64_t random = host_loop_now_ns() * UINT64_C(0x9E3779B97F4A7C15) ^ (uintptr_t)c;
	uint8_t ip[4];
	*o = *options;
	o->route_refresh_ms = o->route_refresh_ms ? o->route_refresh_ms : 30000;
	o->heartbeat_ms = o->heartbeat_ms ? o->heartbeat_ms : 30000;
	o->max_message = o->max_message ? o->max_message : 4u << 20;
	if (o->max_message > 15u << 20)
		return err_set(error, MOSAIC_E_INVAL,
			       "the client option \"max_message\" must be at most 15 MiB");
	if (o->instance && strlen(o->instance) > ENGINE_INSTANCE_MAX)
		return err_set(error, MOSAIC_E_INVAL,
			       "the client option \"instance\" must be at most %d bytes long",
			       ENGINE_INSTANCE_MAX);
	if (o->plugin_path)
		c->plugin_path = mem_strdup(o->plugin_path);
	id_own_address(ip);
	id_init(&c->ids, ip, getpid(), (uint32_t)(random >> 32));
	inet_ntop(AF_INET, ip, ip_text, sizeof(ip_text));
	snprintf(instance, sizeof(instance), "%d#%llx", (int)getpid(), (unsigned long long)random);
	snprintf(id, sizeof(id), "%s@%s", ip_text, o->instance ? o->instance : instance);
	int rc = engine_init(&c->engine, &c->host.api, o->namesrv, o->route_refresh_ms * MS_NS,
			     o->heartbeat_ms * MS_NS, id, error);
	o->namesrv = o->instance = o->plugin_path = NULL; /* theirs */
	return rc;
}

int32_t mosaic_client_create(const struct mosaic_client_options *options,
			     struct mosaic_client **out, struct mosaic_error *error)
{
	struct mosaic_client_options given;
	int rc = OPTIONS_TAKE(&given, options, MOSAIC_CLIENT_OPTIONS_LEAST, error);
	if (rc == 0)
		rc = memory_check(error);
	if (rc != 0)
		return rc;
	struct mosaic_client *c = mem_alloc(sizeof(*c));
	pthread_mutex_init(&c->lock, NULL);
	pthread_cond_init(&c->changed, NULL);
	pthread_mutex_init(&c->plugins_lock, NULL);
	pthread_mutex_init(&c->fork.lock, NULL);
	sem_init(&c->fork.paused, 0, 0);
	sem_init(&c->fork.resumed, 0, 0);
	list_init(&c->members);
	list_init(&c->calls);
	logger_init(&c->logger, -1);
	rc = take_options(c, &given, error);
	if (rc == 0)
		rc = plugin_adopt(&mosaic_plugin_transport_tcp, "(built in)", NULL, &c->tcp, error);
	if (rc != 0) {
		mosaic_client_destroy(&c);
		return rc;
	}
	*out = c;
	return 0;
}

const char *mosaic_client_id(const struct mosaic_client *c)
{
	return c->engine.client_id;
}

struct namesrv_change {
	const char *namesrv;
	struct mosaic_error *error;
};

static void change_namesrv(struct client_task *task)
{
	const struct namesrv_change *change = task->data;
	struct engine *e = &task->client->engine;
	client_task_end(task, engine_set_namesrv(e, change->namesrv, change->error));
}

int32_t mosaic_client_set_namesrv(struct mosaic_client *c, const char *namesrv,
				  struct mosaic_error *error)
{
	struct mosaic_error why = ERR_INIT;
	struct namesrv_change change = { namesrv, &why };
	struct client_task task = { .begin = change_namesrv, .data = &change };
	int rc = client_task_run(c, &task);
	return rc == 0 ? 0 : err_set(error, rc, "%s", why.code != 0 ? why.text : status_text(rc));
}

/* ---- log ---- */

static void write_log(const struct mosaic_host *api, uint32_t level, const char *event,
		      const char *text)
{
	struct mosaic_client *c = CONTAINER_OF(api->ctx, struct mosaic_client, host);
	const struct mosaic_client_options *o = &c->options;
	char line[1200];
	if (level > MOSAIC_LOG_DEBUG)
		level = MOSAIC_LOG_DEBUG;
	int32_t theirs = MOSAIC_CLIENT_LOG_ERROR - (int32_t)level;
	if (!o->log || theirs < o->log_level)
		return;
	snprintf(line, sizeof(line), "level=%s event=%s%s%s", log_level_name(level), event,
		 text && text[0] != '\0' ? " " : "", text ? text : "");
	o->log(o->log_data, theirs, line);
}

/* ---- start ---- */

static void on_started(struct mosaic_req *req)
{
	struct mosaic_client *c = CONTAINER_OF(req, struct mosaic_client, started);
	pthread_mutex_lock(&c->lock);
	c->is_running = true;
	pthread_cond_broadcast(&c->changed);
	pthread_mutex_unlock(&c->lock);
}

static void on_never(struct mosaic_req *req)
{
	(void)req;
}

static void *run(void *client)
{
	struct mosaic_client *c = client;
	host_loop_run(&c->loop);
	return NULL;
}

static void end_loop(struct mosaic_client *c)
{
	plugin_instance_free(&c->place);
	host_loop_fini(&c->loop);
	atomic_store(&c->loop.thread, 0); /* this thread, or another of its number, goes on */
}

int32_t mosaic_client_start(struct mosaic_client *c, struct mosaic_error *error)
{
	if (c->transport)
		return err_set(error, MOSAIC_E_INVAL, "the client has already been started");
	if (c->wants_tls && !c->place.plugin)
		return err_set(error, MOSAIC_E_INVAL,
			       "the client cannot start because its TLS setup has failed");
	int rc = memory_check(error);
	if (rc == 0)
		rc = host_loop_init(&c->loop, &c->logger, error);
	if (rc != 0)
		return rc;
	host_init(&c->host, &c->loop, "client", NULL, NULL);
	c->host.api.log = write_log;
	c->host.has_own_workers = true; /* libuv's pool is global, and a forked child lacks it */
	if (!c->wants_tls)
		plugin_instance_init(&c->place, &c->tcp);
	const struct mosaic_transport_ops *ops = &c->place.plugin->ops.transport;
	rc = ops->create(&c->host.api, c->place.options, &c->transport, error);
	if (rc != 0)
		goto fini_loop;
	engine_dial_with(&c->engine, ops, c->transport);
	/* Posted while the loop is still this thread's; from here on it is the new one's. */
	c->started.done = on_started;
	host_loop_post(&c->loop, &c->started);
	int os = thread_start(&c->thread, run, c);
	if (os != 0) {
		c->started.done = on_never;
		rc = err_set_os(error, MOSAIC_E_NOMEM, os, "cannot start the client's thread");
		ops->destroy(c->transport);
		c->transport = NULL;
		goto fini_loop;
	}
	pthread_mutex_lock(&c->lock);
	while (!c->is_running)
		pthread_cond_wait(&c->changed, &c->lock);
	pthread_mutex_unlock(&c->lock);
	return 0;
fini_loop:
	end_loop(c);
	return rc;
}

/* ---- stop ---- */

static void on_closed(struct mosaic_req *req)
{
	struct mosaic_client *c = CONTAINER_OF(req, struct mosaic_client, closed);
	host_loop_stop(&c->loop);
}

static void on_stop(struct mosaic_req *req)
{
	struct mosaic_client *c = CONTAINER_OF(req, struct mosaic_client, stop);
	engine_close(&c->engine);
	c->closed.done = on_closed;
	int rc = c->place.plugin->ops.transport.close(c->transport, &c->closed);
	ASSERT(rc >= 0); /* it is the first close */
}

/* Each is moved to the end of the list, so that one that stays there is stopped once. */
static void stop_members(struct mosaic_client *c)
{
	struct list done;
	list_init(&done);
	pthread_mutex_lock(&c->lock);
	while (!list_empty(&c->members)) {
		struct client_part *m = LIST_ENTRY(c->members.next, struct client_part, link);
		list_remove(&m->link);
		list_add_tail(&done, &m->link);
		pthread_mutex_unlock(&c->lock);
		m->stop(m);
		pthread_mutex_lock(&c->lock);
	}
	while (!list_empty(&done)) {
		struct list *node = done.next;
		list_remove(node);
		list_add_tail(&c->members, node);
	}
	pthread_mutex_unlock(&c->lock);
}

/* On the client's thread, or on one of a member's. */
static bool is_calling(struct mosaic_client *c)
{
	bool is = client_on_thread(c);
	pthread_mutex_lock(&c->lock);
	LIST_FOR(it, &c->members) {
		struct client_part *m = LIST_ENTRY(it, struct client_part, link);
		is |= m->is_calling && m->is_calling(m);
	}
	pthread_mutex_unlock(&c->lock);
	return is;
}

void mosaic_client_stop(struct mosaic_client *c)
{
	pthread_mutex_lock(&c->lock);
	bool was_running = c->is_running;
	pthread_mutex_unlock(&c->lock);
	if (!was_running || is_calling(c))
		return;
	stop_members(c);
	pthread_mutex_lock(&c->fork.lock);
	pthread_mutex_lock(&c->lock);
	c->is_running = false;
	pthread_mutex_unlock(&c->lock);
	c->stop.done = on_stop;
	host_loop_post(&c->loop, &c->stop);
	pthread_join(c->thread, NULL);
	c->place.plugin->ops.transport.destroy(c->transport);
	end_loop(c);
	pthread_mutex_unlock(&c->fork.lock);
}

void mosaic_client_destroy(struct mosaic_client **client)
{
	struct mosaic_client *c = *client;
	if (!c || is_calling(c) || client_is_in_call(c, NULL))
		return;
	mosaic_client_stop(c);
	while (!list_empty(&c->members)) {
		struct client_part *m = LIST_ENTRY(c->members.next, struct client_part, link);
		m->destroy(m);
	}
	pthread_mutex_lock(&c->lock);
	while (c->n_tasks > 0) /* the stop has ended them, but their threads must still wake up */
		pthread_cond_wait(&c->changed, &c->lock);
	pthread_mutex_unlock(&c->lock);
	engine_free(&c->engine);
	client_free_credentials(c);
	plugin_instance_free(&c->place); /* still set if the client was never started */
	if (c->plugins)
		plugins_destroy(&c->plugins);
	free(c->plugin_path);
	pthread_cond_destroy(&c->changed);
	pthread_mutex_destroy(&c->lock);
	pthread_mutex_destroy(&c->plugins_lock);
	pthread_mutex_destroy(&c->fork.lock);
	sem_destroy(&c->fork.paused);
	sem_destroy(&c->fork.resumed);
	free(c);
	*client = NULL;
}

/* ---- members, ids, numbers ---- */

int client_add(struct mosaic_client *c, struct client_part *member)
{
	int rc = MOSAIC_E_CLOSED;
	list_init(&member->link);
	pthread_mutex_lock(&c->lock);
	if (c->is_running) {
		list_add_tail(&c->members, &member->link);
		rc = 0;
	}
	pthread_mutex_unlock(&c->lock);
	return rc;
}

void client_remove(struct mosaic_client *c, struct client_part *member)
{
	pthread_mutex_lock(&c->lock);
	list_remove(&member->link);
	pthread_mutex_unlock(&c->lock);
}

void client_make_id(struct mosaic_client *c, char *out)
{
	int64_t now = (int64_t)host_wall_ms(&c->host.api);
	pthread_mutex_lock(&c->lock);
	id_make(&c->ids, now, out);
	pthread_mutex_unlock(&c->lock);
}

void mosaic_client_metrics(struct mosaic_client *c, struct mosaic_client_metrics *out)
{
	struct numbers *n = &c->engine.numbers;
	struct mosaic_client_metrics m = { .struct_size = out->struct_size };

#define TAKE(name) m.name = atomic_load_explicit(&n->name, memory_order_relaxed)
	TAKE(connections);
	TAKE(bytes_held);
	TAKE(sent);
	TAKE(send_errors);
	TAKE(send_retries);
	TAKE(pulled);
	TAKE(consumed);
	TAKE(consume_errors);
	TAKE(sent_back);
	TAKE(route_asks);
	TAKE(heartbeats);
	TAKE(requests);
	TAKE(request_errors);
	TAKE(acknowledged);
	TAKE(traces_lost);
#undef TAKE
	memcpy(out, &m, out->struct_size < sizeof(m) ? out->struct_size : sizeof(m));
}

/* ---- plugins ---- */

static int add_folders(struct mosaic_client *c, struct mosaic_error *error)
{
	const char *path = c->plugin_path;
	int rc = 0;
	while (rc == 0 && path && *path != '\0') {
		size_t len = strcspn(path, ":");
		char *folder = slice_dup(slice(path, len));
		if (len > 0)
			rc = plugins_add_folder(c->plugins, folder, error);
		free(folder);
		path += len + (path[len] == ':');
	}
	return rc;
}

int client_open_plugins(struct mosaic_client *c, struct mosaic_error *error)
{
	if (c->plugins)
		return 0;
	c->plugins = plugins_create(builtins, ARRAY_LEN(builtins));
	plugins_set_opener(c->plugins, plugin_open);
	int rc = add_folders(c, error);
	if (rc != 0)
		plugins_destroy(&c->plugins);
	return rc;
}

int client_balancer(struct mosaic_client *c, const char *name, const char *options,
		    struct balancer *out, struct mosaic_error *error)
{
	*out = (struct balancer)BALANCER_INIT;
	pthread_mutex_lock(&c->plugins_lock);
	int rc = client_open_plugins(c, error);
	if (rc == 0)
		rc = plugins_find(c->plugins, name, MOSAIC_BALANCE, &out->plugin, error);
	pthread_mutex_unlock(&c->plugins_lock);
	if (rc != 0)
		return rc;
	if (plugin_is_wrapper(out->plugin)) {
		out->plugin = NULL;
		return err_set(error, MOSAIC_E_UNSUPPORTED,
			       "%s is a wrapper, which only a broker can use", name);
	}
	return balancer_open(out, &c->host.api, options, error);
}
