/* A transport that does nothing by itself: who has the instance plays its part. */
#ifndef TESTS_IDLE_TRANSPORT_H
#define TESTS_IDLE_TRANSPORT_H

#include "plugin/loaded.h"

struct mosaic_conn {
	const struct mosaic_conn_events *events;
	void *user;
	uint64_t n_committed;
	uint8_t room[64];
};

/* Given to create() in the place of options. */
struct mosaic_transport {
	struct mosaic_listen *listener;
	struct mosaic_connect *dial;
	uint32_t n_unlistens;
};

static int32_t idle_create(const struct mosaic_host *host, const void *options,
			   struct mosaic_transport **out, struct mosaic_error *error)
{
	(void)host, (void)error;
	*out = (void *)(uintptr_t)options;
	return 0;
}

static int32_t idle_listen(struct mosaic_transport *t, struct mosaic_listen *listener,
			   struct mosaic_error *error)
{
	(void)error;
	t->listener = listener;
	return 0;
}

static void idle_unlisten(struct mosaic_transport *t, struct mosaic_listen *listener)
{
	(void)listener;
	t->n_unlistens++;
}

static int32_t idle_connect(struct mosaic_transport *t, struct mosaic_connect *req)
{
	t->dial = req;
	return MOSAIC_PENDING;
}

static int32_t idle_close(struct mosaic_transport *t, struct mosaic_req *req)
{
	(void)t, (void)req;
	return 0;
}

static void idle_destroy(struct mosaic_transport *t)
{
	(void)t;
}

static uint8_t *idle_reserve(struct mosaic_conn *c, uint32_t len)
{
	return len <= sizeof(c->room) ? c->room : NULL;
}

static void idle_commit(struct mosaic_conn *c, uint32_t len)
{
	c->n_committed += len;
}

/* Against TRANS-02. */
static void idle_close_at_once(struct mosaic_conn *c, int32_t flush, const char *why)
{
	(void)flush;
	c->events->closed(c->user, c, 0, why);
}

static int32_t idle_accept(struct mosaic_transport *t, struct mosaic_conn *c, uint32_t ip_len)
{
	struct mosaic_address peer = { .ip_len = ip_len };
	return t->listener->accepted(t->listener->user, c, &peer, &c->events, &c->user);
}

static const struct loaded_plugin idle_transport = {
	.desc = { .name = "transport-idle", .kind = MOSAIC_TRANSPORT },
	.ops.transport = { .create = idle_create, .listen = idle_listen, .connect = idle_connect,
			   .unlisten = idle_unlisten, .close = idle_close, .destroy = idle_destroy,
			   .reserve = idle_reserve, .commit = idle_commit,
			   .conn_close = idle_close_at_once },
};

#endif
