/* Pauses a client for fork(). The child then inherits no lock that the client's threads hold in
 * OpenSSL or the C library, and finds a consistent list of the sockets that it must close. */
#include "engine/client.h"
#include <unistd.h>

static void await(sem_t *semaphore)
{
	while (sem_wait(semaphore) != 0)
		continue; /* a signal */
}

static void pause_when_idle(struct mosaic_timer *retry)
{
	struct mosaic_client *c = retry->data;
	if (c->loop.workers.n_busy > 0) {
		host_loop_timer_start(&c->loop, retry, MS_NS);
		return;
	}
	sem_post(&c->fork.paused);
	await(&c->fork.resumed);
}

static void on_pause(struct mosaic_req *req)
{
	struct mosaic_client *c = CONTAINER_OF(req, struct mosaic_client, fork.pause);
	c->fork.retry = (struct mosaic_timer){ .fire = pause_when_idle, .data = c };
	pause_when_idle(&c->fork.retry);
}

void mosaic_client_before_fork(struct mosaic_client *c)
{
	if (client_on_thread(c))
		return;
	pthread_mutex_lock(&c->fork.lock);
	c->fork.pause.done = on_pause;
	if (client_post(c, &c->fork.pause) == 0)
		await(&c->fork.paused);
	pthread_mutex_lock(&c->lock); /* client_make_id() locks the time zone under it */
}

/* uv_close() would remove the descriptor from the epoll set, which the parent shares. */
static void close_descriptor(uv_handle_t *handle, void *unused)
{
	(void)unused;
	uv_os_fd_t fd;
	if (uv_fileno(handle, &fd) == 0)
		close(fd);
}

void mosaic_client_after_fork(struct mosaic_client *c, int32_t is_child)
{
	if (client_on_thread(c))
		return;
	if (c->is_running && is_child) {
		uv_walk(&c->loop.uv, close_descriptor, NULL);
		close(uv_backend_fd(&c->loop.uv));
		/* If a local transaction has forked, the rest of that send fails in the child. */
		c->loop.wake_fd = -1;
		c->is_running = false;
		pthread_cond_init(&c->changed, NULL);
	} else if (c->is_running) {
		sem_post(&c->fork.resumed);
	}
	pthread_mutex_unlock(&c->lock);
	pthread_mutex_unlock(&c->fork.lock);
}
