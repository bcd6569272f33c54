/* Requests to the broker's NameServers, or to those of the option "proxyFor". */
#include "endpoint/state.h"

#define TIMEOUT_NS SECOND_NS

void ep_query_start(struct client_endpoint *e, struct namesrv_query *q)
{
	q->registrar = e->broker.registrar;
	q->foreign = &e->proxied;
	q->timeout_ns = TIMEOUT_NS;
	namesrv_query_start(q);
}

void ep_query_abort(struct namesrv_query *q)
{
	if (!q->is_running)
		return;
	namesrv_query_cancel(q);
	q->done(q, &(struct namesrv_result){ .outcome = NAMESRV_UNREACHABLE });
}

void ep_refresh_masters(struct client_endpoint *e, uint64_t age_ns)
{
	uint64_t now_ns = host_now_ns(e->host);
	if (!e->is_attached || e->closing || now_ns - e->masters_asked_ns < age_ns)
		return;
	e->masters_asked_ns = now_ns;
	if (!e->masters.is_running)
		ep_query_start(e, &e->masters);
}
