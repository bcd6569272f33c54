#include "engine/engine.h"
#include "base/mem.h"
#include "engine/broker_request.h"
#include "rpc/parts.h"
#include <stdio.h>
#include <stdlib.h>

int engine_set_namesrv(struct engine *e, const char *namesrv, struct mosaic_error *err)
{
	struct mosaic_slice addresses[ENGINE_NAMESRV_MAX];
	uint32_t n = 0;
	while (namesrv && *namesrv != '\0') {
		size_t len = strcspn(namesrv, ";");
		if (len > 0 && n == ENGINE_NAMESRV_MAX)
			return err_set(err, MOSAIC_E_INVAL,
				       "too many NameServer addresses; the limit is %d",
				       ENGINE_NAMESRV_MAX);
		if (len >= ENGINE_ADDRESS_MAX)
			return err_set(err, MOSAIC_E_INVAL, "a NameServer address is too long");
		if (len > 0)
			addresses[n++] = slice(namesrv, len);
		namesrv += len + (namesrv[len] == ';');
	}
	if (n == 0)
		return err_set(err, MOSAIC_E_INVAL, "no NameServer address is configured");
	while (e->n_namesrv > 0)
		free(e->namesrv[--e->n_namesrv]);
	for (; e->n_namesrv < n; e->n_namesrv++)
		e->namesrv[e->n_namesrv] = slice_dup(addresses[e->n_namesrv]);
	e->namesrv_at %= n; /* the new list may be shorter */
	return 0;
}

int engine_init(struct engine *e, const struct mosaic_host *host, const char *namesrv,
		uint64_t refresh_ns, uint64_t heartbeat_ns, const char *client_id,
		struct mosaic_error *err)
{
	*e = (struct engine){ .host = host, .refresh_ns = refresh_ns,
			      .heartbeat_ns = heartbeat_ns };
	snprintf(e->client_id, sizeof(e->client_id), "%s", client_id);
	list_init(&e->asks);
	list_init(&e->broker_requests);
	list_init(&e->watches);
	list_init(&e->producers);
	list_init(&e->consumers);
	list_init(&e->checkers);
	list_init(&e->lite_sets);
	return engine_set_namesrv(e, namesrv, err);
}

static void disconnected(void *ctx, struct peer *peer)
{
	struct engine *e = ctx;
	if (peer->is_counted)
		atomic_fetch_sub_explicit(&e->numbers.connections, 1, memory_order_relaxed);
	heartbeat_lost(e); /* the broker has forgotten us with the connection */
}

void engine_dial_with(struct engine *e, const struct mosaic_transport_ops *ops,
		      struct mosaic_transport *transport)
{
	e->handler = (struct peer_handler){ .ctx = e, .request = incoming, .closed = disconnected };
	e->greet = heartbeat_greet;
	dialer_init(&e->dialer, e->host, ops, transport, &e->handler);
	e->dialer.max_frame = TABLE_FRAME_MAX;
	e->dialer.signer = e->signer;
	for (uint32_t i = 0; i < e->n_extra_dialers; i++)
		e->extra_dialers[i] = e->dialer; /* it has no links yet */
	e->namesrv_at = (uint32_t)(e->host->random(e->host) % e->n_namesrv);
	e->refresh = (struct mosaic_timer){ .fire = routes_refresh, .data = e };
	e->beat = (struct mosaic_timer){ .fire = heartbeat_tick, .data = e };
	e->missing = (struct mosaic_timer){ .fire = heartbeat_missing, .data = e };
	e->host->timer_start(e->host, &e->refresh, e->refresh_ns);
	e->host->timer_start(e->host, &e->beat, e->heartbeat_ns);
}

void engine_close(struct engine *e)
{
	e->is_closing = true;
	e->host->timer_stop(e->host, &e->refresh);
	e->host->timer_stop(e->host, &e->beat);
	e->host->timer_stop(e->host, &e->missing);
	while (!list_empty(&e->broker_requests))
		broker_request_cancel(
			LIST_ENTRY(e->broker_requests.next, struct broker_request, link));
	while (!list_empty(&e->asks))
		ask_cancel(LIST_ENTRY(e->asks.next, struct ask, link));
	routes_cancel(e);
	dialer_close(&e->dialer);
	for (uint32_t i = 0; i < e->n_extra_dialers; i++)
		dialer_close(&e->extra_dialers[i]);
}

void engine_free(struct engine *e)
{
	struct map_entry *m;
	if (e->dialer.host)
		dialer_free(&e->dialer);
	for (uint32_t i = 0; i < e->n_extra_dialers; i++)
		dialer_free(&e->extra_dialers[i]);
	free(e->extra_dialers);
	for (uint32_t pos = 0; (m = map_next(&e->routes, &pos));)
		route_free(m->value);
	for (uint32_t pos = 0; (m = map_next(&e->brokers, &pos));)
		free(m->value);
	for (uint32_t pos = 0; (m = map_next(&e->addresses, &pos));)
		free(m->value);
	map_free(&e->routes);
	map_free(&e->brokers);
	map_free(&e->addresses);
	map_free(&e->requests);
	for (uint32_t i = 0; i < e->n_namesrv; i++)
		free(e->namesrv[i]);
}
