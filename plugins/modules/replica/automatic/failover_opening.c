/*
 * The winner of an election closes and opens its store before it serves, and does not listen
 * meanwhile. It sends heartbeats to the NameServers instead, which pass them on to the slaves.
 *
 * Failure modes: if the winner dies, or one operation of its store takes too long, the heartbeats
 * end and a slave replaces it. The limit then doubles for the next time, so that a group whose
 * disks are all slow still gets a master.
 */
#include "automatic/failover_priv.h"
#include "plugin/guard.h"

#define HEARTBEAT_NS (250 * MS_NS)
#define STALL_TIMEOUTS 3
#define STALL_DOUBLINGS 5

static void beat(struct mosaic_timer *timer)
{
	struct replication *r = OBJECT_OF(timer->data, replication, REPLICATION_MAGIC);
	struct replica_session *session = r->session;
	uint64_t limit_ns = STALL_TIMEOUTS * r->options->timeout_ns << session->n_stalls;
	/* An open broker that has no term left to open either serves or has lost its term. */
	if (session->is_stopping ||
	    (*r->is_listening && *r->is_open && !failover_has_won(r))) {
		session->is_winner_opening = false;
		return;
	}
	if (guard_longest_wait_ns(r->store_guard) > limit_ns) {
		session->n_stalls += session->n_stalls < STALL_DOUBLINGS;
		session->is_winner_opening = false;
		return;
	}
	record_client_read(&r->failover->opening.client, 0, false);
	r->host->timer_start(r->host, timer, HEARTBEAT_NS);
}

void failover_opening_resume(struct replication *r)
{
	struct opening_heartbeat *o = &r->failover->opening;
	if (!r->session->is_winner_opening)
		return;
	o->timer = (struct mosaic_timer){ .fire = beat, .data = r };
	r->host->timer_start(r->host, &o->timer, HEARTBEAT_NS);
}

void failover_opening_begin(struct replication *r)
{
	struct opening_heartbeat *o = &r->failover->opening;
	if (o->term == failover_record(r)->term)
		return;
	o->term = failover_record(r)->term;
	r->host->timer_stop(r->host, &o->timer);
	r->session->is_winner_opening = true;
	failover_opening_resume(r);
}

void failover_opening_create(struct replication *r)
{
	struct record_client *client = &r->failover->opening.client;
	*client = (struct record_client){ .tables = r->tables,
					  .config = r->registrar_config,
					  .is_opening = true };
	record_client_init(client);
}

void failover_opening_stop(struct replication *r)
{
	struct opening_heartbeat *o = &r->failover->opening;
	r->host->timer_stop(r->host, &o->timer);
	record_client_stop(&o->client);
}
