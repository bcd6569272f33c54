/*
 * Host names. getaddrinfo() blocks for as long as a name server does not answer, and cannot be
 * stopped, so each name has a thread of its own: it holds up nobody but those who wait for that
 * name. Who comes while a name is being looked up joins the wait.
 *
 * The transport does not wait for a thread when it closes: the look-up is the thread's then, which
 * frees it. Whoever comes second to `state` knows what the other one has done.
 */
#include "tcp.h"

#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum {
	LOOKUP_RUNS,
	LOOKUP_ENDED /* posted */,
	LOOKUP_ABANDONED
};

struct tcp_lookup {
	struct mosaic_req req;
	struct mosaic_transport *transport;
	struct link link, waits;
	_Atomic int state;
	int status;
	struct addrinfo *addresses;
	char host[];
};

static void lookup_free(struct tcp_lookup *l)
{
	if (l->status == 0 && l->addresses)
		freeaddrinfo(l->addresses);
	free(l);
}

static void *run(void *lookup)
{
	const struct addrinfo hints = { .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM };
	struct tcp_lookup *l = lookup;
	l->status = getaddrinfo(l->host, NULL, &hints, &l->addresses);
	if (atomic_exchange(&l->state, LOOKUP_ENDED) == LOOKUP_ABANDONED)
		lookup_free(l);
	else /* the transport lives until the request has run */
		l->transport->host->post(l->transport->host, &l->req);
	return NULL;
}

static void on_ended(struct mosaic_req *req)
{
	struct tcp_lookup *l = CONTAINER(req, struct tcp_lookup, req);
	struct mosaic_transport *t = l->transport;
	link_remove(&l->link);
	while (!link_alone(&l->waits)) {
		struct tcp_wait *w = CONTAINER(l->waits.next, struct tcp_wait, link);
		link_remove(&w->link);
		w->found(w, l->status, l->addresses);
	}
	lookup_free(l);
	tcp_handle_closed(t);
}

/* Signals go to the program's own threads, but for those that a fault raises. */
static int start_thread(struct tcp_lookup *l)
{
	static const int faults[] = { SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT };
	sigset_t most, old;
	pthread_t thread;
	sigfillset(&most);
	for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++)
		sigdelset(&most, faults[i]);
	pthread_sigmask(SIG_SETMASK, &most, &old);
	int rc = pthread_create(&thread, NULL, run, l);
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	if (rc == 0)
		pthread_detach(thread);
	return rc;
}

static struct tcp_lookup *find(struct mosaic_transport *t, const char *host)
{
	for (struct link *it = t->lookups.next; it != &t->lookups; it = it->next) {
		struct tcp_lookup *l = CONTAINER(it, struct tcp_lookup, link);
		if (strcmp(l->host, host) == 0)
			return l;
	}
	return NULL;
}

int tcp_resolve(struct mosaic_transport *t, const char *host, struct tcp_wait *wait)
{
	struct tcp_lookup *l = find(t, host);
	if (!l) {
		size_t size = strlen(host) + 1;
		l = calloc(1, sizeof(*l) + size);
		if (!l)
			return MOSAIC_E_NOMEM;
		memcpy(l->host, host, size);
		l->transport = t;
		l->req.done = on_ended;
		link_init(&l->waits);
		link_init(&l->link);
		if (start_thread(l) != 0) {
			free(l);
			return MOSAIC_E_NOMEM;
		}
		link_move(&t->lookups, &l->link);
		t->n_handles++;
	}
	link_move(&l->waits, &wait->link);
	return 0;
}

void tcp_abandon_lookups(struct mosaic_transport *t)
{
	struct link *next;
	for (struct link *it = t->lookups.next; it != &t->lookups; it = next) {
		struct tcp_lookup *l = CONTAINER(it, struct tcp_lookup, link);
		next = it->next;
		link_remove(it);
		if (atomic_exchange(&l->state, LOOKUP_ABANDONED) == LOOKUP_RUNS)
			tcp_handle_closed(t);
	}
}
