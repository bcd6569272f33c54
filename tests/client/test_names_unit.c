/* Dialling host names while DNS is slow, down or changing. The test replaces getaddrinfo(). */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../../plugins/common/resolver/name_cache.h"
#include "base/mem.h"
#include "loop/host.h"
#include "plugin/plugins.h"
#include "rpc/dialer_names.h"
#include <arpa/inet.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <string.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

extern const struct mosaic_plugin mosaic_plugin_transport_tcp;

static struct {
	pthread_mutex_t lock;
	pthread_cond_t changed;
	uint32_t n_asked, n_waiting;
	bool is_over;
	/* The response for every name that begins with "moving". */
	const char *ips[2];
	int error;
	bool is_silent;
} names = { .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER };

int __wrap_getaddrinfo(const char *node, const char *service, const struct addrinfo *hints,
		       struct addrinfo **out);
int __real_getaddrinfo(const char *node, const char *service, const struct addrinfo *hints,
		       struct addrinfo **out);

static void set_dns(const char *first, const char *second, int error, bool is_silent)
{
	pthread_mutex_lock(&names.lock);
	names.ips[0] = first;
	names.ips[1] = second;
	names.error = error;
	names.is_silent = is_silent;
	pthread_cond_broadcast(&names.changed);
	pthread_mutex_unlock(&names.lock);
}

static int resolve_moving(const struct addrinfo *hints, struct addrinfo **out)
{
	pthread_mutex_lock(&names.lock);
	while (names.is_silent)
		pthread_cond_wait(&names.changed, &names.lock);
	int rc = names.error ? names.error : __real_getaddrinfo(names.ips[0], NULL, hints, out);
	if (rc == 0 && names.ips[1])
		rc = __real_getaddrinfo(names.ips[1], NULL, hints, &(*out)->ai_next);
	names.n_asked++;
	pthread_cond_broadcast(&names.changed);
	pthread_mutex_unlock(&names.lock);
	return rc;
}

int __wrap_getaddrinfo(const char *node, const char *service, const struct addrinfo *hints,
		       struct addrinfo **out)
{
	if (strncmp(node, "moving", 6) == 0)
		return resolve_moving(hints, out);
	bool is_dead = strncmp(node, "dead", 4) == 0;
	pthread_mutex_lock(&names.lock);
	names.n_asked++;
	names.n_waiting += is_dead;
	pthread_cond_broadcast(&names.changed);
	while (is_dead && !names.is_over)
		pthread_cond_wait(&names.changed, &names.lock);
	names.n_waiting -= is_dead;
	pthread_cond_broadcast(&names.changed);
	pthread_mutex_unlock(&names.lock);
	return is_dead ? EAI_AGAIN : __real_getaddrinfo("127.0.0.1", service, hints, out);
}

struct rig {
	struct host_loop loop;
	struct logger logger;
	struct host host;
	struct loaded_plugin tcp;
	struct plugin_instance place;
	struct mosaic_transport *transport;
};

static void rig_open(struct rig *r)
{
	logger_init(&r->logger, -1);
	assert_int_equal(host_loop_init(&r->loop, &r->logger, NULL), 0);
	host_init(&r->host, &r->loop, "test", NULL, NULL);
	assert_int_equal(
		plugin_adopt(&mosaic_plugin_transport_tcp, "(built in)", NULL, &r->tcp, NULL), 0);
	plugin_instance_init(&r->place, &r->tcp);
	assert_int_equal(
		r->tcp.ops.transport.create(&r->host.api, r->place.options, &r->transport, NULL),
		0);
}

struct dialed {
	struct mosaic_connect connect;
	struct mosaic_error error;
	bool is_done, is_closed;
};

static void done(struct mosaic_req *req)
{
	((struct dialed *)req->data)->is_done = true;
}

static void closed(void *user, struct mosaic_conn *conn, int32_t status, const char *why)
{
	((struct dialed *)user)->is_closed = true;
	(void)conn;
	(void)status;
	(void)why;
}

static void dial(struct rig *r, struct dialed *d, const char *address, uint64_t timeout_ns)
{
	static const struct mosaic_conn_events events = { .struct_size = sizeof(events),
							  .closed = closed };
	*d = (struct dialed){ .connect = { .req = { .done = done, .data = d },
					   .address = address,
					   .max_frame = 1000,
					   .timeout_ns = timeout_ns,
					   .events = &events,
					   .user = d,
					   .error = &d->error },
			      .error = { .struct_size = sizeof(d->error) } };
	assert_int_equal(r->tcp.ops.transport.connect(r->transport, &d->connect),
			 MOSAIC_PENDING);
}

static void run_until(struct rig *r, const bool *is_done)
{
	while (!*is_done)
		host_loop_turn(&r->loop);
}

static uint16_t listen_somewhere(int *fd)
{
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t size = sizeof(at);
	*fd = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(bind(*fd, (struct sockaddr *)&at, size), 0);
	assert_int_equal(listen(*fd, 16), 0);
	assert_int_equal(getsockname(*fd, (struct sockaddr *)&at, &size), 0);
	return ntohs(at.sin_port);
}

static void rig_close(struct rig *r)
{
	struct dialed end = { .connect = { .req = { .done = done, .data = &end } } };
	assert_int_equal(r->tcp.ops.transport.close(r->transport, &end.connect.req),
			 MOSAIC_PENDING);
	run_until(r, &end.is_done);
	r->tcp.ops.transport.destroy(r->transport);
	plugin_instance_free(&r->place);
	host_loop_fini(&r->loop);
	free(r->tcp.file);
}

static void dead_names_hold_up_neither_others_nor_the_end(void **state)
{
	struct rig r = { .transport = NULL };
	struct dialed dead[6], live, late;
	char address[32], text[6][16];
	int fd;
	(void)state;
	rig_open(&r);
	for (int i = 0; i < 6; i++) {
		snprintf(text[i], sizeof(text[i]), "dead%d.test:9", i);
		dial(&r, &dead[i], text[i], 60 * SECOND_NS);
	}
	snprintf(address, sizeof(address), "live.test:%u", listen_somewhere(&fd));
	dial(&r, &live, address, 60 * SECOND_NS);
	run_until(&r, &live.is_done);
	assert_int_equal(live.connect.req.status, 0);
	/* Whoever asks again for a name that is being looked up waits with the first. */
	dial(&r, &late, "dead0.test:8", MS_NS);
	run_until(&r, &late.is_done);
	assert_int_equal(late.connect.req.status, MOSAIC_E_TIMEOUT);
	pthread_mutex_lock(&names.lock);
	while (names.n_asked < 7) /* each is asked by a thread of its own */
		pthread_cond_wait(&names.changed, &names.lock);
	assert_int_equal(names.n_asked, 7);
	pthread_mutex_unlock(&names.lock);

	rig_close(&r);
	for (int i = 0; i < 6; i++)
		assert_true(dead[i].is_done);
	close(fd);
	/* The name servers answer after all. */
	pthread_mutex_lock(&names.lock);
	assert_int_equal(names.n_waiting, 6);
	names.is_over = true;
	pthread_cond_broadcast(&names.changed);
	while (names.n_waiting > 0)
		pthread_cond_wait(&names.changed, &names.lock);
	pthread_mutex_unlock(&names.lock);
}

/* Two servers with the same port, and a name that resolves to the first. */
struct scene {
	struct rig rig;
	int fds[2];
	struct sockaddr_in second;
	char address[32];
	struct dialed dials[8];
	uint32_t n_dials;
};

#define FIRST "127.0.0.1"
#define SECOND "127.0.0.2"

/* Returns 0 if another socket has the first address's port at the second address. */
static uint16_t bind_both(struct scene *s)
{
	uint16_t port = listen_somewhere(&s->fds[0]);
	s->second = (struct sockaddr_in){ .sin_family = AF_INET,
					  .sin_port = htons(port),
					  .sin_addr.s_addr = inet_addr(SECOND) };
	s->fds[1] = socket(AF_INET, SOCK_STREAM, 0);
	if (bind(s->fds[1], (struct sockaddr *)&s->second, sizeof(s->second)) == 0)
		return port;
	assert_int_equal(errno, EADDRINUSE);
	close(s->fds[0]);
	close(s->fds[1]);
	return 0;
}

static int scene_open(void **state)
{
	struct scene *s = *state = mem_alloc(sizeof(*s));
	uint16_t port = 0;
	while (port == 0)
		port = bind_both(s);
	assert_int_equal(listen(s->fds[1], 16), 0);
	snprintf(s->address, sizeof(s->address), "moving.test:%u", port);
	set_dns(FIRST, NULL, 0, false);
	rig_open(&s->rig);
	return 0;
}

static int scene_close(void **state)
{
	struct scene *s = *state;
	rig_close(&s->rig);
	set_dns(FIRST, NULL, 0, false);
	close(s->fds[0]);
	close(s->fds[1]);
	free(s);
	return 0;
}

static struct dialed *dial_name(struct scene *s)
{
	struct dialed *d = &s->dials[s->n_dials++];
	dial(&s->rig, d, s->address, 30 * SECOND_NS);
	run_until(&s->rig, &d->is_done);
	return d;
}

static struct dialed *assert_reaches(struct scene *s, const char *ip)
{
	struct dialed *d = dial_name(s);
	assert_string_equal(d->error.text, "");
	assert_memory_equal(d->connect.peer.text, ip, strlen(ip));
	return d;
}

static void a_name_keeps_its_address_while_dns_fails(void **state)
{
	assert_reaches(*state, FIRST);
	set_dns(NULL, NULL, EAI_AGAIN, false);
	assert_reaches(*state, FIRST);
	set_dns(SECOND, NULL, 0, true);
	assert_reaches(*state, FIRST);
}

static void a_cached_address_lasts_only_if_dns_confirms_it(void **state)
{
	struct scene *s = *state;
	struct dialed *resolved = assert_reaches(s, FIRST);
	set_dns(NULL, NULL, EAI_AGAIN, false);
	struct dialed *outdated = assert_reaches(s, FIRST);
	set_dns(SECOND, NULL, 0, false);
	run_until(&s->rig, &outdated->is_closed);
	assert_false(resolved->is_closed);
	assert_reaches(s, SECOND);
}

/* The second name's connection is checked after the first's, and so shows when that is done. */
static void a_confirmed_address_keeps_its_connection(void **state)
{
	struct scene *s = *state;
	struct dialed *cached[2];
	for (int i = 0; i < 2; i++) {
		s->address[strlen("moving")] = ".-"[i];
		set_dns(i == 0 ? FIRST : SECOND, NULL, 0, false);
		assert_reaches(s, i == 0 ? FIRST : SECOND);
	}
	set_dns(FIRST, NULL, 0, true);
	for (int i = 0; i < 2; i++) {
		s->address[strlen("moving")] = ".-"[i];
		cached[i] = assert_reaches(s, i == 0 ? FIRST : SECOND);
	}
	set_dns(FIRST, NULL, 0, false);
	run_until(&s->rig, &cached[1]->is_closed);
	assert_false(cached[0]->is_closed);
}

static void a_deleted_name_loses_its_address(void **state)
{
	struct scene *s = *state;
	assert_reaches(s, FIRST);
	set_dns(NULL, NULL, EAI_NONAME, false);
	/* On a slow machine, the first dial may precede the response. */
	struct dialed *d = dial_name(s);
	if (d->connect.req.status == 0) {
		run_until(&s->rig, &d->is_closed);
		d = dial_name(s);
	}
	assert_int_equal(d->connect.req.status, MOSAIC_E_NOTFOUND);
}

static void a_silent_address_does_not_hide_the_next(void **state)
{
	struct scene *s = *state;
	/* The kernel drops further connections to a listener whose queue is full. */
	int filler = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(listen(s->fds[1], 0), 0);
	assert_int_equal(connect(filler, (struct sockaddr *)&s->second, sizeof(s->second)), 0);
	set_dns(SECOND, FIRST, 0, false);
	assert_reaches(s, FIRST);
	close(filler);
}

static uint32_t await_lookups(uint32_t n)
{
	pthread_mutex_lock(&names.lock);
	while (names.n_asked < n)
		pthread_cond_wait(&names.changed, &names.lock);
	n = names.n_asked;
	pthread_mutex_unlock(&names.lock);
	return n;
}

static void a_slave_is_known_before_it_is_dialled(void **state)
{
	struct scene *s = *state;
	struct dialer dialer;
	json_t *group =
		json_pack("{s:{s:s, s:s}}", "brokerAddrs", "0", FIRST ":1", "1", s->address);
	uint32_t n_before = await_lookups(0);
	dialer_init(&dialer, &s->rig.host.api, &s->rig.tcp.ops.transport, s->rig.transport, NULL);
	dialer_look_up_replicas(&dialer, group);
	await_lookups(n_before + 1);
	set_dns(NULL, NULL, EAI_AGAIN, false);
	assert_reaches(s, FIRST);
	dialer_close(&dialer);
	dialer_free(&dialer);
	json_decref(group);
}

static int32_t refuse_dial(struct mosaic_transport *scene, struct mosaic_connect *req)
{
	struct scene *s = (struct scene *)(void *)scene;
	assert_string_equal(req->address, s->address);
	s->n_dials++;
	return MOSAIC_E_CLOSED;
}

/* Another transport may complete the attempt. */
static void a_lookup_uses_the_port_of_the_route(void **state)
{
	static const struct mosaic_transport_ops ops = { .connect = refuse_dial };
	struct scene *s = *state;
	struct dialer dialer;
	json_t *group =
		json_pack("{s:{s:s, s:s}}", "brokerAddrs", "0", FIRST ":1", "1", s->address);
	dialer_init(&dialer, &s->rig.host.api, &ops, *state, NULL);
	dialer_look_up_replicas(&dialer, group);
	assert_int_equal(s->n_dials, 1);
	dialer_close(&dialer);
	dialer_free(&dialer);
	json_decref(group);
}

static void start_no_timer(const struct mosaic_host *host, struct mosaic_timer *timer,
			   uint64_t delay_ns)
{
	(void)host, (void)timer, (void)delay_ns;
}

/* The lookup ends before the timer fires. The second dial waits for the same lookup. */
static void an_expired_dial_contacts_no_address(void **state)
{
	struct scene *s = *state;
	struct pollfd listener = { .fd = s->fds[0], .events = POLLIN };
	s->rig.host.api.timer_start = start_no_timer;
	set_dns(FIRST, NULL, 0, true);
	dial(&s->rig, &s->dials[0], s->address, 1);
	dial(&s->rig, &s->dials[1], s->address, 30 * SECOND_NS);
	set_dns(FIRST, NULL, 0, false);
	run_until(&s->rig, &s->dials[1].is_done);
	assert_false(s->dials[0].is_done);
	close(accept(s->fds[0], NULL, NULL));
	assert_int_equal(poll(&listener, 1, 0), 0);
}

static void resolve(struct name_cache *cache, uint32_t number, struct name_result *out)
{
	char name[32];
	snprintf(name, sizeof(name), "name%u.test", number);
	name_cache_get(cache, name, NAME_ANY_AGE, out);
}

static void on_lookup(void *ended)
{
	sem_post(ended);
}

static void a_full_cache_forgets_its_least_recently_used_name(void **state)
{
	struct name_result found;
	sem_t ended;
	(void)state;
	sem_init(&ended, 0, 0);
	struct name_cache *cache = name_cache_create(on_lookup, &ended);
	for (uint32_t i = 0; i <= 1024; i++) {
		resolve(cache, i, &found);
		sem_wait(&ended);
		resolve(cache, 0, &found);
		assert_int_equal(found.n, 1);
	}
	resolve(cache, 2, &found);
	assert_int_equal(found.n, 1);
	resolve(cache, 1, &found);
	assert_int_equal(found.n, 0);
	sem_wait(&ended);
	name_cache_destroy(cache);
	sem_destroy(&ended);
}

#define SCENE(name) cmocka_unit_test_setup_teardown(name, scene_open, scene_close)

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(dead_names_hold_up_neither_others_nor_the_end),
		SCENE(a_slave_is_known_before_it_is_dialled), /* while no earlier lookup runs */
		SCENE(a_name_keeps_its_address_while_dns_fails),
		SCENE(a_cached_address_lasts_only_if_dns_confirms_it),
		SCENE(a_confirmed_address_keeps_its_connection),
		SCENE(a_deleted_name_loses_its_address),
		SCENE(a_silent_address_does_not_hide_the_next),
		SCENE(a_lookup_uses_the_port_of_the_route),
		SCENE(an_expired_dial_contacts_no_address),
		cmocka_unit_test(a_full_cache_forgets_its_least_recently_used_name),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
