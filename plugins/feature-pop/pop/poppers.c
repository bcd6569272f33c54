#include "pop/poppers.h"
#include "base/mem.h"
#include "rpc/caller.h"
#include "wire/gateway_fields.h"
#include <stdlib.h>

/* Longer than a receive waits, and shorter than a gateway takes to call a client silent. */
#define HEARD_NS (25 * SECOND_NS)

static uint64_t client_hash(struct mosaic_slice group, struct mosaic_slice id, const char *user)
{
	const uint64_t parts[] = { hash_bytes(group.ptr, group.len), hash_bytes(id.ptr, id.len),
				   hash_bytes(user, strlen(user)) };
	return hash_bytes(parts, sizeof(parts));
}

static bool is_active(const struct pop_client *one, uint64_t now_ns)
{
	return peer_is_open(one->peer) && now_ns - one->popped_ns < CLIENT_EXPIRY_MS * MS_NS;
}

static void forget(struct poppers *p, struct map *peers, struct pop_client *one)
{
	map_remove(peers, peer_key(&one->peer));
	peer_unref(one->peer);
	free(one);
	p->count--;
}

static void sweep(struct poppers *p, bool forgets_all)
{
	struct map_entry *group, *e;
	for (uint32_t pos = 0; (e = map_next(&p->heard, &pos));)
		if (forgets_all || p->swept_ns - *(uint64_t *)e->value >= HEARD_NS)
			free(map_remove(&p->heard, e->key));
	for (uint32_t pos = 0; (group = map_next(&p->groups, &pos));) {
		struct map *peers = group->value;
		for (uint32_t at = 0; (e = map_next(peers, &at));)
			if (forgets_all || !is_active(e->value, p->swept_ns))
				forget(p, peers, e->value);
		if (map_count(peers) > 0)
			continue;
		map_free(peers);
		free(map_remove(&p->groups, group->key));
	}
}

static struct pop_client *add(struct poppers *p, struct mosaic_slice group,
			      const struct request *req)
{
	struct map *peers = map_get(&p->groups, group);
	if (!peers) {
		peers = mem_alloc(sizeof(*peers));
		map_put(&p->groups, group, peers);
	}
	struct pop_client *one = mem_alloc(sizeof(*one));
	*one = (struct pop_client){ .peer = peer_ref(req->ticket.peer),
				.version = req->header.version,
				.language = req->header.language };
	map_put(peers, peer_key(&one->peer), one);
	p->count++;
	return one;
}

static void note_heard(struct poppers *p, uint64_t client, uint64_t now_ns)
{
	uint64_t *heard_ns = map_get(&p->heard, slice(&client, sizeof(client)));
	if (!heard_ns && map_count(&p->heard) < POPPERS_MAX) {
		heard_ns = mem_alloc(sizeof(*heard_ns));
		map_put(&p->heard, slice(&client, sizeof(client)), heard_ns);
	}
	if (heard_ns)
		*heard_ns = now_ns;
}

struct peer *poppers_find_member(const struct tables *t, struct mosaic_slice group,
				 struct mosaic_slice id, const char *user,
				 const struct peer *except)
{
	const struct consumer_group *g = clients_consumers(t->clients, group);
	const struct client_member *m = NULL;
	while ((m = consumer_group_next_with_id(g, id, m)))
		if (m->peer != except && client_member_is(m, id, user))
			return m->peer;
	return NULL;
}

bool poppers_keep_lease(const struct poppers *p, const struct tables *t, const struct request *req)
{
	struct mosaic_slice group = header_str(&req->header, "consumerGroup");
	struct mosaic_slice id = header_str(&req->header, FIELD_UNLESS_ACTIVE);
	if (id.len == 0)
		return false;
	const char *user = ticket_user(&req->ticket);
	uint64_t client = client_hash(group, id, user);
	const uint64_t *heard_ns = map_get(&p->heard, slice(&client, sizeof(client)));
	return (heard_ns && host_now_ns(t->host) - *heard_ns < HEARD_NS) ||
	       poppers_find_member(t, group, id, user, req->ticket.peer);
}

void poppers_note(struct poppers *p, const struct tables *t, struct mosaic_slice group,
		  const struct request *req)
{
	uint64_t now_ns = host_now_ns(t->host);
	if (now_ns - p->swept_ns >= CLIENT_SCAN_MS * MS_NS) {
		p->swept_ns = now_ns;
		sweep(p, false);
	}
	struct mosaic_slice id = header_str(&req->header, FIELD_RENEWS_FOR);
	if (id.len > 0)
		note_heard(p, client_hash(group, id, ticket_user(&req->ticket)), now_ns);
	struct map *peers = map_get(&p->groups, group);
	struct pop_client *one = peers ? map_get(peers, peer_key(&req->ticket.peer)) : NULL;
	/* A gateway's connection stays open after the members that it pops for have left. */
	if (clients_consumers(t->clients, group)) {
		if (one)
			forget(p, peers, one);
		return;
	}
	if (!one && p->count < POPPERS_MAX)
		one = add(p, group, req);
	if (one)
		one->popped_ns = now_ns;
}

uint32_t poppers_list(const struct poppers *p, const struct mosaic_host *host,
		      struct mosaic_slice group, popper_fn *each, void *ctx)
{
	const struct map *peers = map_get(&p->groups, group);
	const struct map_entry *e;
	uint32_t n = 0;
	for (uint32_t pos = 0; peers && (e = map_next(peers, &pos));) {
		if (!is_active(e->value, host_now_ns(host)))
			continue;
		n++;
		if (each)
			each(ctx, e->value);
	}
	return n;
}

void poppers_free(struct poppers *p)
{
	sweep(p, true);
	map_free(&p->groups);
	map_free(&p->heard);
}
