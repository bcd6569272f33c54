/* Descriptors that plugins watch without knowing libuv. */
#include "loop/watch.h"
#include "base/mem.h"
#include "loop/host_loop.h"
#include <stdlib.h>
#include <string.h>

/* A watched descriptor. Lives until libuv let go of it, which may be after unwatch(). */
struct host_poll {
	uv_poll_t uv;
	struct mosaic_watch *watch; /* NULL once unwatched */
	void (*ready)(struct mosaic_watch *watch, uint32_t events); /* see watch_owner() */
};

static int wanted_events(const struct mosaic_watch *watch)
{
	return ((watch->events & MOSAIC_WATCH_READ) != 0 ? UV_READABLE : 0) |
	       ((watch->events & MOSAIC_WATCH_WRITE) != 0 ? UV_WRITABLE : 0);
}

static void on_poll(uv_poll_t *uv, int status, int events)
{
	struct host_poll *poll = CONTAINER_OF(uv, struct host_poll, uv);
	uint32_t ready = 0;
	if ((events & UV_READABLE) != 0)
		ready |= MOSAIC_WATCH_READ;
	if ((events & UV_WRITABLE) != 0)
		ready |= MOSAIC_WATCH_WRITE;
	if (status < 0) /* a broken descriptor is ready: the next read or write tells why */
		ready = poll->watch->events;
	poll->watch->ready(poll->watch, ready);
	/* libuv stops after an error. Some pass, such as that of one datagram. */
	if (status < 0 && poll->watch && poll->watch->events != 0)
		(void)uv_poll_start(&poll->uv, wanted_events(poll->watch), on_poll);
}

void watch_closed(uv_handle_t *handle)
{
	free(CONTAINER_OF(handle, struct host_poll, uv));
}

int host_loop_watch(struct host_loop *loop, struct mosaic_watch *watch)
{
	struct host_poll *poll = watch->reserved;
	int events = wanted_events(watch);
	if (!poll) {
		poll = mem_alloc(sizeof(*poll));
		if (uv_poll_init(&loop->uv, &poll->uv, watch->fd) != 0) {
			free(poll);
			return MOSAIC_E_INVAL;
		}
		poll->watch = watch;
		poll->ready = watch->ready;
		watch->reserved = poll;
	}
	int rc = events != 0 ? uv_poll_start(&poll->uv, events, on_poll) : uv_poll_stop(&poll->uv);
	return rc == 0 ? 0 : MOSAIC_E_INVAL;
}

void host_loop_unwatch(struct host_loop *loop, struct mosaic_watch *watch)
{
	struct host_poll *poll = watch->reserved;
	(void)loop;
	if (!poll)
		return;
	watch->reserved = NULL;
	poll->watch = NULL;
	uv_close((uv_handle_t *)&poll->uv, watch_closed); /* no callback from here on */
}

void *watch_owner(uv_handle_t *handle)
{
	void *function = NULL;
	if (handle->type == UV_POLL && ((uv_poll_t *)handle)->poll_cb == on_poll)
		memcpy(&function, &CONTAINER_OF(handle, struct host_poll, uv)->ready,
		       sizeof(function));
	return function;
}
