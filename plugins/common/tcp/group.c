/*
 * A transport on I/O threads is a group of instances (mosaic/draft/threads.h). The first one
 * accepts all sockets, and passes each to the member with the fewest connections. The members read
 * each other's atomic counters, so that the limits apply to the whole group.
 */
#include "tcp.h"

void tcp_group_join(struct mosaic_transport *t)
{
	const struct mosaic_ext_threads *threads = t->host->extension(t->host, MOSAIC_EXT_THREADS);
	t->first = t;
	t->threads = threads;
	if (!threads)
		return;
	t->frame_room.group_used = &threads->group->frame_bytes;
	if (threads->index == 0) {
		threads->group->first = t;
		return;
	}
	t->first = threads->group->first;
	t->first->members[t->first->n_members++] = t;
}

uint32_t tcp_group_n_conns(const struct mosaic_transport *t)
{
	uint32_t n = t->first->n_conns;
	for (uint32_t i = 0; i < t->first->n_members; i++)
		n += t->first->members[i]->n_conns;
	return n;
}

void tcp_group_hand_over(struct tcp_listener *l, int fd, mosaic_adopt_fn adopt)
{
	const struct mosaic_transport *t = l->transport;
	uint32_t best = 0;
	for (uint32_t i = 1; i < t->n_members; i++)
		if (t->members[i]->n_conns < t->members[best]->n_conns)
			best = i;
	t->members[best]->n_conns++;
	t->threads->hand_over(l->api, best + 1, fd, adopt);
}
