/* Whether a NameServer is still there, between two registrations. */
#include "cluster/registrar_priv.h"
#include "wire/codes.h"
#include "wire/route.h"

#define PING_NS (NAMESRV_PING_S * SECOND_NS)
#define PING_TIMEOUT_NS (3 * SECOND_NS)

void nameserver_ping_later(struct nameserver *ns)
{
	const struct mosaic_host *host = ns->registrar->tables.host;
	host->timer_start(host, &ns->ping_timer, PING_NS);
}

static bool has_lost_place(struct nameserver *ns, const struct call *ping)
{
	return ns->is_mosaic ? ping->response->code == RES_QUERY_NOT_FOUND
			     : rival_is_named(ns, ping->body);
}

/* Whatever it answers, it lives. */
static void ping_answered(struct call *call)
{
	struct nameserver *ns = call->data;
	const struct mosaic_host *host = ns->registrar->tables.host;
	if (call->status != MOSAIC_E_CANCELED && !ns->registrar->is_stopping)
		nameserver_ping_later(ns);
	/* If somebody else has it, the next registration finds out who has to go. */
	if (call->status == 0 && ns->told > 0 && ns->state == NS_IDLE &&
	    !ns->registrar->is_stopping && has_lost_place(ns, call)) {
		ns->told = 0;
		host->timer_start(host, &ns->timer, 0);
	}
}

void nameserver_ping(struct mosaic_timer *timer)
{
	struct nameserver *ns = timer->data;
	const struct tables *t = &ns->registrar->tables;
	struct call_writer cw;
	silent_send_heartbeats(ns);
	if (ns->state != NS_IDLE || !ns->peer) { /* a registration finds out too */
		nameserver_ping_later(ns);
		return;
	}
	int32_t code = nameserver_members_code(ns);
	if (!call_begin(&cw, ns->peer, ns->is_mosaic ? REQ_BROKER_HEARTBEAT : code, false,
			registration_room(t->self), 0))
		return;
	registration_identify(&cw, t->self);
	if (ns->is_mosaic)
		header_put_bool(&cw.w, "mosaicAsksIfKnown", true);
	ns->ping.done = ping_answered;
	ns->ping.data = ns;
	call_end(&cw, slice(NULL, 0), &ns->ping, PING_TIMEOUT_NS);
}
