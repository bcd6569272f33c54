/*
 * Before a fork, every client is paused and lookups are awaited, so the child inherits no lock that
 * this library holds in libuv, OpenSSL or the C library. None of these steps waits for a callback,
 * which may need a lock of the forking thread, such as Python's GIL. The child closes the inherited
 * connections and forgets the clients. It cannot free them: other threads may have been using them.
 *
 * At exit nothing is torn down, so the library's threads can run until the process ends.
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

/* Keeps an inherited client reachable for leak checkers. */
struct inherited {
	struct inherited *next;
	void *client, *watch;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards what follows */
static struct rmq_session *sessions;
static struct inherited *volatile inherited;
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

static struct timespec wait_deadline(void)
{
	struct timespec deadline;
	clock_gettime(CLOCK_REALTIME, &deadline);
	deadline.tv_sec += MAX_WAIT_S;
	return deadline;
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

static bool is_active(const struct rmq_session *s)
{
	return s->client && !s->is_paused_for_exit;
}

static void before_fork(void)
{
	process_lock();
	for (struct rmq_session *s = sessions; s; s = s->next)
		if (is_active(s))
			mosaic_client_before_fork(s->client);
	/* A lookup that takes longer is waiting for a DNS server, and holds no lock meanwhile. */
	struct timespec deadline = wait_deadline();
	holds_lookups = pthread_rwlock_timedwrlock(&lookups, &deadline) == 0;
	log_lock();
}

static void after_fork_in_parent(void)
{
	log_unlock();
	if (holds_lookups)
		pthread_rwlock_unlock(&lookups);
	for (struct rmq_session *s = sessions; s; s = s->next)
		if (is_active(s))
			mosaic_client_after_fork(s->client, false);
	process_unlock();
}

static void forget_client(struct rmq_session *s)
{
	mosaic_client_after_fork(s->client, true);
	struct inherited *kept = malloc(sizeof(*kept));
	if (kept) {
		*kept = (struct inherited){ inherited, s->client, s->watch };
		inherited = kept;
	}
	s->client = NULL;
	s->watch = NULL;
}

static void after_fork_in_child(void)
{
	log_unlock();
	pthread_rwlock_init(&lookups, NULL);
	has_handlers = true;
	callback_after_fork();
	for (struct rmq_session *s = sessions; s; s = s->next) {
		if (is_active(s))
			forget_client(s);
		pthread_mutex_init(&s->lock, NULL);
		if (s->after_fork)
			s->after_fork(s);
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

bool process_has_instance(const char *instance)
{
	for (const struct rmq_session *s = sessions; s; s = s->next) {
		const char *at = s->client ? strchr(mosaic_client_id(s->client), '@') : NULL;
		if (at && strcmp(at + 1, instance) == 0)
			return true;
	}
	return false;
}

static void *pause_tls_clients(void *unused)
{
	process_lock();
	for (struct rmq_session *s = sessions; s; s = s->next) {
		if (!is_active(s) || !s->client_uses_tls)
			continue;
		s->is_paused_for_exit = true;
		mosaic_client_before_fork(s->client);
	}
	process_unlock();
	return unused;
}

/* Uses another thread, because a signal handler may call exit() while this one holds a lock. */
void process_pause_tls(void)
{
	pthread_t thread;
	struct timespec deadline = wait_deadline();
	if (session_start_thread(&thread, pause_tls_clients, NULL) == 0)
		pthread_timedjoin_np(thread, NULL, &deadline);
}
