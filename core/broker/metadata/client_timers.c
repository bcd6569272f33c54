/* What clients are told by themselves: that their group has changed, and that they were silent too
 * long. */
#include "rpc/call.h"
#include "metadata/clients_priv.h"
#include "wire/codes.h"

#define CLIENT_ID_LOGGED 300 /* bytes of it, and of a group's name */

void clients_notify(struct mosaic_timer *timer)
{
	struct clients *c = timer->data;
	while (!list_empty(&c->notify_list)) {
		struct consumer_group *g =
			LIST_ENTRY(c->notify_list.next, struct consumer_group, notify_link);
		struct mosaic_slice name = slice(g->name, g->name_len);
		list_remove(&g->notify_link);
		LIST_FOR(it, &g->members)
		{
			struct client_member *m = LIST_ENTRY(it, struct client_member, in_group);
			uint32_t room = HEADER_ROOM + (uint32_t)HEADER_FIELD_ROOM(13, name.len);
			struct call_writer cw;
			/* A peer that does not read is told by its own rebalance, each 20 s. */
			if (!call_begin(&cw, m->peer, REQ_NOTIFY_CONSUMER_IDS_CHANGED, true, room,
					0))
				continue;
			header_put(&cw.w, "consumerGroup", name);
			call_end_oneway(&cw, slice(NULL, 0));
		}
	}
}

/* ---- expiry ---- */

static bool has_expired(const struct clients *c, const struct client_member *m)
{
	return host_now_ns(c->host) - m->heard_ns > CLIENT_EXPIRY_MS * MS_NS;
}

/* Silent members: the connection is closed, closed() removes them. As in Apache's broker one silent
 * group ends the whole connection. */
static void expire_silent(struct clients *c, struct list *members, const char *group)
{
	LIST_FOR(it, members)
	{
		struct client_member *m = LIST_ENTRY(it, struct client_member, in_group);
		if (!has_expired(c, m) || !peer_is_open(m->peer))
			continue;
		char client[CLIENT_ID_LOGGED], name[CLIENT_ID_LOGGED];
		LOG_WARN(c->host, "client_expired", "client=%s group=%s peer=%s",
			 host_log_quote(client, sizeof(client), m->client_id),
			 host_log_quote(name, sizeof(name), group), m->peer->address.text);
		peer_close(m->peer, false, "the client sent no heartbeat for 120 s");
	}
}

void clients_expire(struct mosaic_timer *timer)
{
	struct clients *c = timer->data;
	struct map_entry *e;
	for (uint32_t pos = 0; (e = map_next(&c->consumers, &pos));) {
		struct consumer_group *g = e->value;
		expire_silent(c, &g->members, g->name);
	}
	for (uint32_t pos = 0; (e = map_next(&c->producers, &pos));) {
		struct producer_group *g = e->value;
		expire_silent(c, &g->members, g->name);
	}
	if (host_now_ns(c->host) - c->inherited_ns > CLIENT_EXPIRY_MS * MS_NS)
		clients_free_groups(&c->inherited);
	c->host->timer_start(c->host, timer, CLIENT_SCAN_MS * MS_NS);
}
