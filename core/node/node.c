/*
 *   node_run       make the threads and their services, start the first (brokers may ask for its
 *                  NameServer's port), then the others; tell the service manager; run; stop in
 *                  reverse order
 *
 * Failure modes: a thread that does not start stops all others; the first error is reported.
 */
#include "node/node.h"
#include "base/err.h"
#include "base/known_servers.h"
#include "base/log_level.h"
#include "base/mem.h"
#include "base/memory_budgets.h"
#include "loop/signals.h"
#include "node/manager.h"
#include "node/certificates.h"
#include "node/memory_need.h"
#include "node/monitor_module.h"
#include "node/own_names.h"
#include "node/reload.h"
#include "node/start_check.h"
#include <fcntl.h>
#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#define NODE_MAGIC OBJECT_WORD('n', 'o', 'd', 'e')
#define DESCRIPTOR_TABLE_MAX 65536 /* entries; 512 KiB of kernel memory */
#define READY_POLL_NS (5 * MS_NS)
#define REGISTRATION_WAIT_NS (3 * SECOND_NS) /* a NameServer may never respond */

struct node {
	uint32_t magic;
	const struct config *config;
	struct logger *logger;
	const struct node_hooks *hooks;
	struct core_thread *threads;
	uint32_t n_threads, n_starting, n_stopping;
	uint32_t *broker_ports;
	struct roles roles;
	struct mosaic_ext_certificates *certificates;
	struct own_names names;
	struct known_servers servers;
	struct manager manager; /* of the service */
	struct mosaic_timer ready_poll;
	uint64_t started_ns;
	struct reload reload;
	struct start_check start_check;
	struct memory_watch memory;
	struct web web;
	const struct monitor_module *monitoring;
	struct monitor *monitor; /* NULL without an HTTP listener */
	uv_signal_t signals[5];
	uint32_t n_signals, n_signals_open;
	bool was_ready, is_stopping, wants_reload;
	int status;
	struct mosaic_error *err;
};

static void node_stop(struct node *n);

static void node_failed(struct node *n, int status, const struct mosaic_error *err)
{
	if (n->status != 0)
		return;
	n->status = status;
	if (n->err && err && err->text[0] != 0)
		*n->err = *err;
	else
		(void)err_set(n->err, status, "%s", status_text(status));
}

static void on_service_started(struct core_thread *t, const struct service *service)
{
	struct node *n = OBJECT_OF(t->owner, node, NODE_MAGIC);
	if (service->kind == &namesrv_service_kind)
		roles_namesrv_bound(&n->roles);
}

static void name_core_thread(const struct core_thread *t, uint32_t number)
{
	char name[16];
	snprintf(name, sizeof(name), "core-%u", number);
	pthread_setname_np(t->thread, name);
}

/* The first thread has the NameServer, and each has one broker. */
static int make_threads(struct node *n, struct mosaic_error *err)
{
	const struct config *c = n->config;
	uint32_t count = c->n_brokers > 1 ? c->n_brokers : 1;
	n->certificates = certificate_uses_create(c);
	known_servers_init(&n->servers);
	n->threads = mem_array(count, sizeof(*n->threads));
	n->broker_ports = mem_array(c->n_brokers + 1, sizeof(*n->broker_ports));
	roles_init(&n->roles, c);
	start_check_init(&n->start_check, n->hooks, &n->threads[0].loop,
			 &n->threads[0].core_host.api);
	for (uint32_t i = 0; i < count; i++) {
		struct core_thread *t = &n->threads[i];
		int rc = thread_init(t, n->logger, i == 0 ? NULL : &n->threads[0].loop,
				     c->memory_share, err);
		n->n_threads = i + 1;
		t->owner = n;
		t->start_check = &n->start_check;
		t->memory = &n->memory;
		t->loop.names = &n->names.api;
		t->started = on_service_started;
		t->loop.certificates = n->certificates;
		t->loop.servers = &n->servers.api;
		if (i > 0)
			snprintf(t->loop.log_field, sizeof(t->loop.log_field), "instance=%s",
				 c->brokers[i].name);
		if (rc == 0 && i == 0 && c->has_namesrv)
			rc = roles_add_namesrv(&n->roles, t, err);
		if (i == 0)
			n->roles.n_namesrv_hosts = t->n_hosts;
		if (rc == 0 && i < c->n_brokers)
			rc = roles_add_broker(&n->roles, t, i, err);
		if (rc == 0 && i > 0)
			rc = thread_spawn(t, err);
		if (rc != 0)
			return rc;
		if (i > 0) /* the name of the first thread is that of the process */
			name_core_thread(t, i + 1);
	}
	return 0;
}

/* ---- life ---- */

static void tell_manager(struct node *n, const char *state, bool takes_time)
{
	manager_tell(&n->manager, &n->threads[0].core_host.api, state, takes_time);
}

/* A signal that comes during the start or another reload is not lost. */
static void reload_if_wanted(struct node *n)
{
	if (!n->wants_reload || !n->was_ready || n->is_stopping || n->reload.is_running)
		return;
	n->wants_reload = false;
	reload_start(&n->reload);
}

static void on_reloaded(struct mosaic_req *req)
{
	struct node *n = OBJECT_OF(req->data, node, NODE_MAGIC);
	if (n->is_stopping)
		node_stop(n);
	else
		reload_if_wanted(n);
}

static void call_with_ports(struct node *n, void (*hook)(void *ctx, const struct node_ports *ports))
{
	const char *gateways[CONFIG_BROKERS_MAX][CONFIG_GATEWAYS_MAX] = { 0 };
	struct node_ports ports = { .n_brokers = n->config->n_brokers, .brokers = n->broker_ports };
	ports.http = n->web.port;
	if (n->roles.namesrv)
		ports.namesrv = n->roles.namesrv->endpoint.port;
	for (uint32_t i = 0; i < n->config->n_brokers; i++) {
		n->broker_ports[i] = n->roles.brokers[i]->endpoint.port;
		ports.endpoints[i] = roles_endpoint_port(&n->roles, i);
		for (uint32_t g = 0; g < n->config->brokers[i].n_gateways; g++)
			gateways[i][g] = roles_gateway_address(&n->roles, i, g);
	}
	ports.gateways = gateways;
	hook(n->hooks->ctx, &ports);
}

/* Scripts start clients as soon as the process reports that it is ready. */
static void report_when_ready(struct mosaic_timer *timer)
{
	struct node *n = OBJECT_OF(timer->data, node, NODE_MAGIC);
	const struct mosaic_host *host = &n->threads[0].core_host.api;
	const struct namesrv_service *own = n->roles.namesrv;
	bool is_registering = own && roles_await_registration(&n->roles);
	if ((own && namesrv_delays_routes(own->namesrv)) ||
	    (is_registering && host_now_ns(host) - n->started_ns < REGISTRATION_WAIT_NS)) {
		host->timer_start(host, timer, READY_POLL_NS);
		return;
	}
	if (is_registering)
		LOG_INFO(host, "ready_before_registration", "text=\"a broker is still waiting for "
			 "a NameServer's response\"");
	tell_manager(n, "READY=1\nSTATUS=serving", false);
	if (n->hooks && n->hooks->ready)
		call_with_ports(n, n->hooks->ready);
}

/* A start or stop may take any time, and the service manager has its own timeouts for them. */
static void set_serving(struct node *n, bool is_serving)
{
	for (uint32_t i = 0; i < n->n_threads; i++)
		for (struct watchdog *w = &n->threads[i].watchdog; w; w = w->next)
			atomic_store_explicit(&w->may_exit, is_serving, memory_order_relaxed);
}

static void node_ready(struct node *n)
{
	set_serving(n, true);
	n->was_ready = n->memory.has_started = true;
	n->started_ns = host_now_ns(&n->threads[0].core_host.api);
	if (n->hooks && n->hooks->started)
		call_with_ports(n, n->hooks->started);
	n->ready_poll = (struct mosaic_timer){ .fire = report_when_ready, .data = n };
	report_when_ready(&n->ready_poll);
	start_check_start(&n->start_check);
	reload_if_wanted(n);
}

static void on_thread_started(struct core_thread *t, int status)
{
	struct node *n = OBJECT_OF(t->owner, node, NODE_MAGIC);
	n->n_starting--;
	if (status != 0)
		node_failed(n, status, &t->err);
	if (n->n_starting > 0)
		return;
	if (n->status != 0 || n->is_stopping)
		node_stop(n);
	else
		node_ready(n);
}

static void on_first_started(struct core_thread *t, int status)
{
	struct node *n = OBJECT_OF(t->owner, node, NODE_MAGIC);
	if (status == 0)
		for (uint32_t i = 1; i < n->n_threads; i++) {
			n->n_starting++;
			thread_start(&n->threads[i], on_thread_started);
		}
	on_thread_started(t, status);
}

static void on_signal_closed(uv_handle_t *handle)
{
	struct node *n = OBJECT_OF(handle->data, node, NODE_MAGIC);
	manager_end(&n->manager);
	memory_watch_stop(&n->memory);
	if (--n->n_signals_open == 0)
		host_loop_stop(&n->threads[0].loop);
}

static void log_loop(const struct core_thread *t)
{
	const struct loop_stats s = t->stats;
	LOG_INFO(
		&t->core_host.api, "loop",
		"turns=%llu busy_ms=%llu p50_us=%llu p99_us=%llu max_us=%llu stalls_above_1ms=%llu "
		"displaced_above_1ms=%llu",
		(unsigned long long)s.turns, (unsigned long long)(s.busy_ns / MS_NS),
		(unsigned long long)(s.p50_ns / 1000), (unsigned long long)(s.p99_ns / 1000),
		(unsigned long long)(s.max_ns / 1000), (unsigned long long)s.stalls,
		(unsigned long long)s.displaced);
}

static bool finishes_stop(const struct node *n)
{
	return n->hooks && n->hooks->finishes_stop;
}

static void close_signals(struct node *n)
{
	for (uint32_t i = 0; i < n->n_signals; i++) {
		int number = n->signals[i].signum;
		uv_close((uv_handle_t *)&n->signals[i], on_signal_closed);
		if (finishes_stop(n)) /* libuv has restored the default action, which kills */
			(void)signal(number, SIG_IGN);
	}
}

static void on_thread_stopped(struct core_thread *t, int status)
{
	struct node *n = OBJECT_OF(t->owner, node, NODE_MAGIC);
	if (status != 0)
		node_failed(n, status, NULL);
	if (n->was_ready)
		log_loop(t);
	if (--n->n_stopping == 0)
		close_signals(n);
}

static void stop_threads(struct node *n)
{
	n->n_stopping = n->n_threads;
	for (uint32_t i = n->n_threads; i-- > 0;)
		thread_stop(&n->threads[i], on_thread_stopped);
}

static void on_thread_left(struct core_thread *t, int status)
{
	struct node *n = OBJECT_OF(t->owner, node, NODE_MAGIC);
	(void)status;
	if (--n->n_stopping == 0)
		stop_threads(n);
}

static void node_stop(struct node *n)
{
	const struct mosaic_host *host = &n->threads[0].core_host.api;
	n->is_stopping = true;
	set_serving(n, false);
	host->timer_stop(host, &n->ready_poll);
	start_check_stop(&n->start_check);
	if (n->monitor)
		n->monitoring->begin_stop(n->monitor);
	if (n->n_starting > 0 || n->reload.is_running)
		return; /* on_thread_started or on_reloaded comes back here */
	tell_manager(n, "STOPPING=1", true);
	if (!n->was_ready) {
		stop_threads(n);
		return;
	}
	n->n_stopping = n->n_threads;
	for (uint32_t i = 0; i < n->n_threads; i++)
		thread_leave(&n->threads[i], on_thread_left);
}

static void change_level(struct node *n, int step)
{
	int level = (int)atomic_load_explicit(&n->logger->level, memory_order_relaxed) + step;
	if (level < MOSAIC_LOG_ERROR || level > MOSAIC_LOG_DEBUG)
		return;
	logger_set_level(n->logger, (uint32_t)level);
	host_log(&n->threads[0].core_host.api, (uint32_t)level, "log_level_changed", "to=%s",
		 log_level_name((uint32_t)level));
}

static void on_signal(uv_signal_t *handle, int number)
{
	struct node *n = OBJECT_OF(handle->data, node, NODE_MAGIC);
	loop_watch_skip(&n->threads[0].loop.watch);
	if (number == SIGUSR1 || number == SIGUSR2) {
		change_level(n, number == SIGUSR1 ? 1 : -1);
		return;
	}
	if (number == SIGHUP) {
		n->wants_reload = n->hooks && n->hooks->load;
		reload_if_wanted(n);
		return;
	}
	if (n->is_stopping && finishes_stop(n))
		return;
	if (n->is_stopping)
		_exit(130); /* asked twice: at once; what was acknowledged is on disk or mapped */
	LOG_INFO(&n->threads[0].core_host.api, "stopping", "signal=%d", number);
	node_stop(n);
}

static void listen_to_signals(struct node *n)
{
	static const int numbers[] = { SIGTERM, SIGINT, SIGUSR1, SIGUSR2, SIGHUP };
	for (uint32_t i = 0; i < ARRAY_LEN(numbers); i++) {
		uv_signal_t *s = &n->signals[n->n_signals];
		if (uv_signal_init(&n->threads[0].loop.uv, s) != 0)
			continue;
		s->data = n;
		n->n_signals++;
		signal_listen(s, on_signal, numbers[i]);
	}
	n->n_signals_open = n->n_signals;
}

static int load_monitoring(struct node *n, struct mosaic_error *err)
{
	const void *table = NULL;
	int rc = plugins_open_module(n->config->http.module_file, "monitor", &table, err);
	n->monitoring = table;
	return rc;
}

/* The listener starts first, so that health checks get responses during a long recovery. */
static int start_web(struct node *n, struct mosaic_error *err)
{
	const struct http_routes none = { 0 };
	if (!n->config->has_http)
		return 0;
	int rc = load_monitoring(n, err);
	if (rc != 0)
		return rc;
	struct http_routes own;
	for (uint32_t i = 0; i < n->n_threads; i++)
		n->threads[i].web = &n->web;
	n->monitor = n->monitoring->create(&n->roles, n->threads, &n->web, &own);
	const struct node_claims claims = { n->monitor, n->monitoring->write_claim };
	if (n->hooks && n->hooks->offer_claims)
		n->hooks->offer_claims(n->hooks->ctx, claims);
	return web_start(&n->web, &n->config->http, own, n->hooks ? n->hooks->routes : none,
			 &n->names.api, &n->threads[0].core_host.api, err);
}

/* Without responses to its probes, an orchestrator would restart a process that waits for DNS. The
 * listener may need the missing name itself. start_web() reports other failures later. */
static void serve_health_while_waiting(void *node)
{
	struct node *n = OBJECT_OF(node, node, NODE_MAGIC);
	struct mosaic_error ignored = ERR_INIT;
	if (n->config->has_http && !n->web.server && load_monitoring(n, &ignored) == 0)
		(void)!web_start(&n->web, &n->config->http, n->monitoring->routes_while_waiting(),
				 (struct http_routes){ 0 }, &n->names.api, NULL, &ignored);
}

static void node_free(struct node *n)
{
	if (n->monitor)
		n->monitoring->close(n->monitor);
	web_stop(&n->web);
	for (uint32_t i = n->n_threads; i-- > 0;)
		thread_fini(&n->threads[i]);
	if (n->monitor)
		n->monitoring->destroy(n->monitor);
	roles_fini(&n->roles);
	own_names_fini(&n->names);
	certificate_uses_free(n->certificates);
	free(n->broker_ports);
	free(n->threads);
}

/*
 * The heap keeps what it has had, up to a bound: giving memory back and taking it again are system
 * calls that wait for whoever else changes the memory map, and the core thread must not wait.
 */
static void keep_heap(uint64_t memory_limit)
{
#ifdef __GLIBC__
	(void)mallopt(M_TRIM_THRESHOLD,
		      (int)budget_for_limit(BUDGET_BUFFER, memory_limit, 64 << 20, 4 << 20));
	(void)mallopt(M_TOP_PAD, 1 << 20);
	/* Above the largest default frame, but below the 20 MB slot table of an index file, which
	 * calloc() might otherwise have to clear during a send. */
	(void)mallopt(M_MMAP_THRESHOLD, 18 << 20);
#else
	(void)memory_limit;
#endif
}

/*
 * Grows the kernel's descriptor table before threads share it. With threads, each doubling waits
 * for an RCU grace period, which blocks accept() on the core thread for 10 to 20 ms. If this
 * function fails, the table still grows on demand.
 */
static void grow_descriptor_table(int open_fd)
{
	struct rlimit limit;
	if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return;
	int n = limit.rlim_cur < DESCRIPTOR_TABLE_MAX ? (int)limit.rlim_cur : DESCRIPTOR_TABLE_MAX;
	int fd = fcntl(open_fd, F_DUPFD_CLOEXEC, n - 1);
	if (fd >= 0)
		close(fd);
}

int node_run(struct config *config, struct logger *logger, const struct node_hooks *hooks,
	     struct mosaic_error *err)
{
	struct node n = { .magic = NODE_MAGIC, .config = config, .logger = logger,
			  .hooks = hooks, .err = err };
	n.memory.limit = config->memory_limit;
	n.memory.needed = memory_need_of(config).bytes;
	grow_descriptor_table(logger->fd);
	int rc = own_names_init(&n.names, config, err);
	enum own_names_result names = OWN_NAMES_STOP;
	if (rc == 0)
		names = own_names_await(&n.names, logger, serve_health_while_waiting, &n);
	web_stop(&n.web);
	if (names == OWN_NAMES_STOP) {
		own_names_fini(&n.names);
		return rc;
	}
	n.wants_reload = names == OWN_NAMES_RELOAD && hooks && hooks->load;
	rc = make_threads(&n, err);
	/* Until here, large allocations get fresh mappings, which calloc() need not clear. The
	 * roles' tables are sized for their limits, and so their unused parts take no memory. */
	keep_heap(config->memory_limit);
	if (rc == 0)
		rc = start_web(&n, err);
	if (rc == 0) {
		n.reload = (struct reload){ .config = config, .hooks = hooks, .roles = &n.roles,
					    .threads = n.threads, .web = &n.web,
					    .ended = { .done = on_reloaded, .data = &n } };
		listen_to_signals(&n);
		tell_manager(&n, NULL, true); /* a recovery may be long */
		memory_watch_start(&n.memory, &n.threads[0].core_host.api);
		n.n_starting = 1;
		thread_start(&n.threads[0], on_first_started);
		thread_run(&n.threads[0]);
		rc = n.status;
	}
	node_free(&n);
	return rc;
}
