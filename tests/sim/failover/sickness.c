#include "sim/failover/sickness.h"
#include "sim/failover/disk_faults.h"
#include "sim/group.h"

#define HANDOVER_NS (10 * SECOND_NS)
#define GIVE_WAY_NS (15 * SECOND_NS) /* slaves may still receive until the plugin's `silence` */
#define SERVING_NS (30 * SECOND_NS)
#define PROBES 20
#define PROBE_NS (100 * MS_NS)

enum sickness { SICK_FULL_DISK, SICK_HUNG_DISK, SICK_NO_NAMESRV, SICK_BLOCKED_PORT, N_SICKNESSES };

static const char *const symptoms[N_SICKNESSES] = { "has a full disk", "has a disk that hangs",
						    "reaches no NameServer",
						    "has a blocked replication port" };

static void infect(struct run *r, struct member *m, enum sickness sickness)
{
	struct cluster *c = r->cluster;
	sim_say(r->sim, "%s %s", m->node->name, symptoms[sickness]);
	if (sickness == SICK_FULL_DISK)
		member_set_disk_full(m, true);
	else if (sickness == SICK_HUNG_DISK)
		disk_faults_set_delay(m, DISK_HANGS_NS);
	for (uint32_t i = 0; sickness == SICK_NO_NAMESRV && i < c->n_namesrvs; i++) {
		simnet_block(r->sim->net, m->node, c->namesrvs[i].node);
		simnet_block(r->sim->net, c->namesrvs[i].node, m->node);
	}
	for (uint32_t i = 0; sickness == SICK_BLOCKED_PORT && i < c->config.n_brokers; i++)
		simnet_break_port(r->sim->net, c->brokers[i].node, m->node, REPLICATION_PORT,
				  sim_chance(r->sim, 2) ? PORT_DROPS_INBOUND : PORT_DROPS_OUTBOUND);
}

/* Returns true if a producer that has no cached route gets an acknowledgement. */
static bool serves_new_producer(struct run *r)
{
	struct agent *producer = &r->producer.agent;
	uint32_t ids[PROBES]; /* 0: not sent. The history also has the messages of other clients */
	for (int i = 0; i < PROBES; i++) {
		producer->is_writable = false;
		agent_schedule(producer, &producer->route_timer, 0);
		cluster_run(r->cluster, PROBE_NS / 2);
		ids[i] = producer_send(&r->producer, QUEUE_BUSY_0);
		cluster_run(r->cluster, PROBE_NS / 2);
		for (int k = 0; k <= i; k++)
			if (ids[k] != 0 && r->history.messages[ids[k]].acked_ns != 0)
				return true;
	}
	return false;
}

/* Fails the run unless a group without faults acknowledges a send. */
static void await_serving(struct run *r)
{
	uint64_t deadline_ns = r->sim->now_ns + SERVING_NS;
	while (r->sim->now_ns < deadline_ns && !r->sim->has_failed)
		if (serves_new_producer(r))
			return;
	sim_fail(r->sim, "stalled: the group is whole, but no send succeeds");
}

static void check_handover(struct run *r, struct member *master, enum sickness sickness)
{
	const struct cluster_config *config = &r->cluster->config;
	uint64_t limit_ns = sickness == SICK_BLOCKED_PORT ? GIVE_WAY_NS : HANDOVER_NS;
	/* Otherwise its successor may be passed over for a failure in an earlier incident. */
	if (sickness == SICK_BLOCKED_PORT)
		await_serving(r);
	infect(r, master, sickness);
	(void)producer_send(&r->producer, QUEUE_BUSY_0);
	cluster_run(r->cluster, limit_ns);
	/* A pair that needs both copies cannot acknowledge without the sick replica's disk. */
	bool can_serve = config->n_brokers > 2 || config->goes_on || sickness == SICK_BLOCKED_PORT;
	if (can_serve && !serves_new_producer(r))
		sim_fail(r->sim, "sick: master %s %s, and no send succeeds after %d s",
			 master->node->name, symptoms[sickness], (int)(limit_ns / SECOND_NS));
}

/* The replicas notice the fault one after the other, so each may get the role once. After a
 * blocked port, the role also returns to the first master. */
static void check_no_flapping(struct run *r, enum sickness sickness)
{
	struct cluster *c = r->cluster;
	const struct member *last = group_find_master(c);
	uint32_t n_changes = 0;
	for (uint32_t i = 0; i < c->config.n_brokers; i++)
		infect(r, &c->brokers[i], sickness);
	for (uint64_t ns = 0; ns < 2 * HANDOVER_NS; ns += PROBE_NS) {
		cluster_run(c, PROBE_NS);
		const struct member *master = group_find_master(c);
		n_changes += master && master != last;
		last = master ? master : last;
	}
	if (n_changes >= c->config.n_brokers + (sickness == SICK_BLOCKED_PORT))
		sim_fail(r->sim, "sick: each replica %s, and the master changes %u times",
			 symptoms[sickness], n_changes);
}

void sickness_play(struct run *r)
{
	struct member *master = group_find_master(r->cluster);
	enum sickness sickness = sim_below(r->sim, N_SICKNESSES);
	episode_add_fault(&r->episode, r->sim->now_ns);
	r->episode.n_restarts++;
	if (sim_chance(r->sim, 5))
		check_no_flapping(r, sickness);
	else
		check_handover(r, master, sickness);
}
