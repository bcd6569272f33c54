/*
 * Before a fork, every client is paused and lookups are awaited, so the child inherits no lock that
 * this library holds in libuv, OpenSSL or the C library. None of these steps waits for a callback,
 * which may need a lock of the forking thread, such as Python's GIL. The child closes the inherited
 * connections and forgets the clients. It cannot free them: other threads may have been using them.
 */
#include "process.h"
#include "callback.h"
#include "log.h"
#include <netdb.h>
#include <resolv.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#define MAX_WAIT_S 2

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards what follows */
static struct rmq_session *sessions;
static struct connection *connections;
static struct connection *volatile inherited; /* stays reachable for leak checkers */
static bool has_handlers, holds_lookups;
static pthread_rwlock_t lookups = PTHREAD_RWLOCK_INITIALIZER; /* read-locked by each lookup */

void process_lock(void)
{
	pthread_mutex_lock(&lock);
}

void process_unlock(void)
{
	pthread_mutex_unlock(&lock);
}

struct rmq_session *process_sessions(void)
{
	return sessions;
}

struct connection **process_connections(void)
{
	return &connections;
}

/* The linker sends the library's own calls of getaddrinfo() to the wrapper. */
__typeof__(getaddrinfo) real_lookup __asm__("__real_getaddrinfo");
__typeof__(getaddrinfo) guarded_lookup __asm__("__wrap_getaddrinfo");

int guarded_lookup(const char *host, const char *port, const struct addrinfo *hints,
		   struct addrinfo **out)
{
	pthread_rwlock_rdlock(&lookups);
	bool had_resolver = _res.nscount > 0;
	int rc = real_lookup(host, port, hints, out);
	/* Otherwise glibc would do this when the thread ends, under a global lock. */
	if (!had_resolver && _res.nscount > 0) {
		res_nclose(&_res);
		memset(&_res, 0, sizeof(_res));
	}
	pthread_rwlock_unlock(&lookups);
	return rc;
}

static void before_fork(void)
{
	process_lock();
	for (struct connection *c = connections; c; c = c->next)
		if (!c->is_paused_for_exit)
			mosaic_client_before_fork(c->client);
	/* A lookup that takes longer is waiting for a DNS server, and holds no lock meanwhile. */
	struct timespec deadline;
	clock_gettime(CLOCK_REALTIME, &deadline);
	deadline.tv_sec += MAX_WAIT_S;
	holds_lookups = pthread_rwlock_timedwrlock(&lookups, &deadline) == 0;
	log_lock();
}

static void after_fork_in_parent(void)
{
	log_unlock();
	if (holds_lookups)
		pthread_rwlock_unlock(&lookups);
	for (struct connection *c = connections; c; c = c->next)
		if (!c->is_paused_for_exit)
			mosaic_client_after_fork(c->client, false);
	process_unlock();
}

static void forget_connections(void)
{
	while (connections) {
		struct connection *c = connections;
		if (!c->is_paused_for_exit)
			mosaic_client_after_fork(c->client, true);
		connections = c->next;
		c->next = inherited;
		inherited = c;
	}
}

static void after_fork_in_child(void)
{
	log_unlock();
	pthread_rwlock_init(&lookups, NULL);
	has_handlers = true;
	callback_after_fork();
	forget_connections();
	for (struct rmq_session *s = sessions; s; s = s->next) {
		pthread_mutex_init(&s->lock, NULL);
		s->client = NULL;
		s->user.connection = NULL;
		s->n_callbacks = 0;
		s->has_exit_thread = false;
		s->ops->after_fork(s);
	}
	process_unlock();
}

static void install_handlers(void)
{
	if (has_handlers)
		return; /* a fork interrupted pthread_once(), which starts again in the child */
	/* libuv calls pthread_atfork() for its first loop. Before glibc 2.36, doing so under our
	 * lock would deadlock with a fork in another thread. */
	uv_loop_t loop;
	if (uv_loop_init(&loop) == 0)
		uv_loop_close(&loop);
	pthread_atfork(before_fork, after_fork_in_parent, after_fork_in_child);
}

void process_add(struct rmq_session *session)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, install_handlers);
	process_lock();
	session->next = sessions;
	sessions = session;
	process_unlock();
}

void process_remove(struct rmq_session *session)
{
	process_lock();
	struct rmq_session **link = &sessions;
	while (*link != session)
		link = &(*link)->next;
	*link = session->next;
	process_unlock();
}
