/*
 * Independent random faults rarely line up to a role change at a bad moment. So an episode plays
 * one incident with random details: the group may be weakened first, clients write in a burst just
 * before it, and further faults may hit the recovery.
 */
#include "disk.h"
#include "sim/group.h"
#include "sim/roles/run.h"
#include <string.h>

#define FILLER_BYTES 15000

static bool is_async(const struct run *r)
{
	return r->cluster->config.copies == COPIES_ASYNC;
}

static struct member *any_replica(struct run *r)
{
	return &r->cluster->brokers[sim_below(r->sim, r->cluster->config.n_brokers)];
}

static struct member *any_replica_but(struct run *r, const struct member *excluded)
{
	uint32_t n = r->cluster->config.n_brokers;
	return &r->cluster->brokers[(excluded->index + 1 + sim_below(r->sim, n - 1)) % n];
}

static void wait_up_to(struct run *r, uint64_t max_ns)
{
	cluster_run(r->cluster, sim_below(r->sim, max_ns));
}

/* ---- before the incident ---- */

static void disturb_consumers(struct run *r)
{
	for (struct consumer *c = r->consumers; c < r->consumers + ARRAY_LEN(r->consumers); c++)
		if (sim_chance(r->sim, 3))
			c->stalled_until_ns = r->sim->now_ns + sim_below(r->sim, 15 * SECOND_NS);
		else if (sim_chance(r->sim, 6))
			consumer_restart(c);
}

static void weaken_group(struct run *r, struct member *master)
{
	struct sim *s = r->sim;
	struct member *slave = any_replica_but(r, master);
	uint64_t kind = sim_below(s, 4), ns = sim_between(s, 100 * MS_NS, 8 * SECOND_NS);
	if ((r->scenario->faults & FAULT_FULL_DISK) && !sim_chance(s, 4))
		fault_full_disk(r, sim_chance(s, 4) ? slave : master);
	else if (kind < 2)
		fault_outage(r, slave, kind == 0 ? OUTAGE_KILL : OUTAGE_STOP, ns);
	else if (kind < 3)
		fault_pause(r, slave, ns);
	else
		fault_partition(r, slave);
	administrator_hurry(&r->administrator, sim_below(s, 4));
	wait_up_to(r, ns);
	if (sim_chance(s, 2))
		simnet_heal(s->net);
}

static void write_burst(struct run *r)
{
	if (sim_chance(r->sim, 3))
		return;
	producer_hurry(&r->producer, sim_below(r->sim, 30));
	administrator_hurry(&r->administrator, sim_below(r->sim, 6));
	cluster_run(r->cluster, draw_duration(r->sim, 500 * MS_NS));
}

/* Holds back all that the master sends to its slaves while offsets are reset or deleted. A slave
 * may then receive the change before the response to an earlier poll for offsets. */
static void reorder_replication(struct run *r, const struct member *master)
{
	struct cluster *c = r->cluster;
	episode_add_fault(&r->episode, r->sim->now_ns);
	r->episode.has_isolation = true;
	administrator_pause(&r->administrator);
	cluster_run(c, 100 * MS_NS);
	sim_say(r->sim, "data from %s to its slaves is delayed", master->node->name);
	for (const struct member *m = c->brokers; m < c->brokers + c->config.n_brokers; m++)
		if (m != master)
			simnet_block(r->sim->net, master->node, m->node);
	cluster_run(c, 1100 * MS_NS);
	administrator_change_offsets(&r->administrator, master->address);
	cluster_run(c, 50 * MS_NS);
	simnet_heal(r->sim->net);
	wait_up_to(r, 100 * MS_NS);
	administrator_resume(&r->administrator);
}

/* With repl-async, makes the slave lag, so that the next fault loses acknowledged messages. */
static void let_slave_lag(struct run *r, const struct member *master)
{
	if (!is_async(r) || r->episode.n_faults > 0 || sim_chance(r->sim, 3))
		return;
	sim_say(r->sim, "the slave lags");
	r->episode.has_isolation = true;
	simnet_block(r->sim->net, master->node, any_replica_but(r, master)->node);
	producer_hurry(&r->producer, sim_below(r->sim, 30));
	wait_up_to(r, 2 * SECOND_NS);
}

/* ---- incidents ---- */

static void recover_with_more_faults(struct run *r, uint64_t down_ns)
{
	if (!is_async(r) || !r->impaired)
		faults_schedule_more(r, down_ns);
	cluster_run(r->cluster, down_ns);
	wait_up_to(r, 6 * SECOND_NS);
}

static uint32_t draw_interruption(struct sim *s)
{
	return sim_chance(s, 3) ? 1 + sim_below(s, 1 << sim_below(s, 6)) : 0;
}

static void play_hand_over(struct run *r)
{
	const struct promote_command command = { .max_requests = draw_interruption(r->sim),
						 .has_more_faults = !is_async(r) || !r->impaired };
	(void)promoter_run(r, &command);
	wait_up_to(r, 5 * SECOND_NS);
}

static void play_restart(struct run *r, struct member *master)
{
	struct member *m = sim_chance(r->sim, 4) ? any_replica(r) : master;
	uint64_t down_ns = draw_duration(r->sim, 16 * SECOND_NS);
	let_slave_lag(r, master);
	fault_outage(r, m, sim_below(r->sim, OUTAGE_LOST_DISK), down_ns);
	if (is_async(r))
		simnet_heal(r->sim->net);
	recover_with_more_faults(r, down_ns);
}

/* Kills a replica with a new disk at the moment when it has copied all or a part of the log. */
static void interrupt_copy(struct run *r, struct member *m)
{
	const struct mosaic_stream *source = member_log(any_replica_but(r, m));
	uint64_t deadline_ns = r->sim->now_ns + 12 * SECOND_NS;
	uint64_t end = source->end;
	if (sim_chance(r->sim, 2))
		end = sim_between(r->sim, source->begin, end);
	while (r->sim->now_ns < deadline_ns && !r->sim->has_failed &&
	       !(member_log(m) && member_log(m)->end >= end))
		cluster_run(r->cluster, MS_NS);
	fault_outage(r, m, sim_chance(r->sim, 3) ? OUTAGE_POWER_CUT : OUTAGE_KILL, 0);
}

/* A machine with an empty disk takes over a replica's address. It may be promoted afterwards. */
static void play_replacement(struct run *r, struct member *master)
{
	struct cluster *c = r->cluster;
	struct member *m = sim_chance(r->sim, 2) ? any_replica_but(r, master) : master;
	uint64_t down_ns = draw_duration(r->sim, 8 * SECOND_NS);
	fault_outage(r, m, OUTAGE_LOST_DISK, down_ns);
	bool restarts_namesrvs = !is_async(r) && sim_chance(r->sim, 4);
	for (uint32_t i = 0; restarts_namesrvs && i < c->n_namesrvs; i++)
		fault_namesrv(r, &c->namesrvs[i]);
	if (!is_async(r) && sim_chance(r->sim, 2))
		interrupt_copy(r, m);
	recover_with_more_faults(r, down_ns);
	if (m != master && sim_chance(r->sim, 2))
		play_hand_over(r);
}

/* The operator runs --force after a dry run. A warning about losses is accepted with repl-async,
 * where there always is one, and now and then with repl-sync if no replica has lost data. */
static void force_promotion(struct run *r, const struct member *lost_master)
{
	struct promote_command command = { .is_forced = true, .is_dry_run = true };
	bool is_intact = !r->impaired || r->impaired == lost_master;
	enum promote_result result = promoter_run(r, &command);
	bool accepts_loss = is_async(r) ? is_intact : !r->impaired && sim_chance(r->sim, 2);
	if (result == PROMOTE_FAILED || (result == PROMOTE_RISKY && !accepts_loss))
		return;
	command.is_dry_run = false;
	command.max_requests = draw_interruption(r->sim);
	command.has_more_faults = !is_async(r);
	(void)promoter_run(r, &command);
}

static void lose_master(struct run *r, struct member *master)
{
	struct sim *s = r->sim;
	uint64_t kind = sim_below(s, is_async(r) ? 2 : 6);
	let_slave_lag(r, master);
	if (kind == 5)
		fault_partition(r, master);
	else if (kind == 4)
		fault_pause(r, master, sim_between(s, 10 * SECOND_NS, 25 * SECOND_NS));
	else if (kind == 3 && (r->scenario->faults & FAULT_DISK))
		fault_outage(r, master, OUTAGE_LOST_DISK, NEVER);
	else
		fault_outage(r, master, kind == 1 ? OUTAGE_POWER_CUT : OUTAGE_KILL, NEVER);
}

/* The master is lost and a slave is promoted. The new master may be lost too, at once. */
static void play_fail_over(struct run *r, struct member *master)
{
	struct sim *s = r->sim;
	for (int round = 0; round < 2 && master && !r->is_beyond_guarantee; round++) {
		struct member *lost = master;
		lose_master(r, lost);
		if (!is_async(r) && sim_chance(s, 4))
			fault_outage(r, any_replica_but(r, lost), OUTAGE_KILL,
				     draw_duration(s, 16 * SECOND_NS));
		wait_up_to(r, 4 * SECOND_NS);
		force_promotion(r, lost);
		if (!group_find_master(r->cluster)) /* it returns into an unfinished promotion */
			episode_add_fault(&r->episode, s->now_ns);
		simnet_heal(s->net);
		r->return_ns[lost->index] = s->now_ns + draw_duration(s, 8 * SECOND_NS);
		cluster_run(r->cluster, draw_duration(s, 8 * SECOND_NS));
		write_burst(r);
		master = !is_async(r) && sim_chance(s, 3) ? group_find_master(r->cluster) : NULL;
	}
	wait_up_to(r, 4 * SECOND_NS);
}

/* Makes the producer follow a new master at once, and waits for its first acknowledgement. */
static void await_first_acknowledgement(struct run *r)
{
	uint32_t n_acked = r->history.n_acked;
	for (int i = 0; i < 40 && r->history.n_acked == n_acked; i++) {
		agent_schedule(&r->producer.agent, &r->producer.agent.route_timer, 0);
		(void)producer_send(&r->producer, QUEUE_BUSY_0);
		cluster_run(r->cluster, 200 * MS_NS);
	}
}

/* The master dies with a long tail that no slave has. Its successor dies after its first
 * acknowledgement, and the old master returns. A silent NameServer delays the news meanwhile. */
static void play_double_fail_over(struct run *r, struct member *master)
{
	struct sim *s = r->sim;
	fault_partition(r, master);
	producer_hurry(&r->producer, 40);
	cluster_run(r->cluster, 200 * MS_NS);
	fault_outage(r, master, OUTAGE_KILL, NEVER);
	for (uint32_t i = 1; i < r->cluster->config.n_brokers; i++)
		fault_outage(r, any_replica_but(r, master), OUTAGE_KILL, 0);
	simnet_heal(s->net);
	wait_up_to(r, 3 * SECOND_NS);
	fault_pause(r, &r->cluster->namesrvs[1], sim_below(s, 20 * SECOND_NS));
	const struct promote_command command = { .is_forced = true, .max_requests = 1 };
	(void)promoter_run(r, &command);
	await_first_acknowledgement(r);
	struct member *successor = group_find_master(r->cluster);
	if (!successor)
		return;
	fault_outage(r, successor, OUTAGE_KILL, NEVER);
	r->return_ns[master->index] = 0;
	wait_up_to(r, 6 * SECOND_NS);
	force_promotion(r, successor);
	wait_up_to(r, 4 * SECOND_NS);
}

/* Consumers fall behind until only the master has the messages that they need next. */
static void play_short_history(struct run *r, const struct member *master)
{
	for (struct consumer *c = r->consumers; c < r->consumers + ARRAY_LEN(r->consumers); c++)
		c->stalled_until_ns = NEVER;
	cluster_run(r->cluster, 6 * SECOND_NS);
	for (int i = 0; i < 3; i++) {
		producer_hurry(&r->producer, 50);
		cluster_run(r->cluster, 200 * MS_NS);
	}
	incident_expire_messages(r);
	if (sim_chance(r->sim, 2))
		fault_outage(r, any_replica_but(r, master), sim_below(r->sim, OUTAGE_POWER_CUT), 0);
}

void incident_expire_messages(struct run *r)
{
	const struct cluster_config *config = &r->cluster->config;
	const struct member *master = group_find_master(r->cluster);
	uint64_t keep_bytes = config->keep_bytes + config->slave_keep_bytes;
	char body[FILLER_BYTES];
	memset(body, 'x', sizeof(body));
	const struct agent_request request = { .address = master ? master->address : NULL,
					       .code = REQ_SEND_MESSAGE_V2,
					       .body = slice(body, sizeof(body)) };
	sim_say(r->sim, "old messages expire");
	for (uint64_t bytes = 0; bytes < keep_bytes + 64 * UINT64_C(1024); bytes += sizeof(body))
		(void)agent_call(&r->operator, &request,
				 "a=operator b=Filler c=TBW102 d=1 e=0 f=0 g=1 h=0");
	cluster_run(r->cluster, 2 * SECOND_NS);
}

void incident_play(struct run *r)
{
	struct member *master = group_find_master(r->cluster);
	uint32_t faults = r->scenario->faults;
	uint64_t kind = sim_below(r->sim, 13);
	if (!master) {
		sim_fail(r->sim, "stalled: the group lost its master without a fault");
		return;
	}
	if (r->cluster->config.slave_keep_bytes) {
		play_short_history(r, master);
		return;
	}
	disturb_consumers(r);
	wait_up_to(r, 3 * SECOND_NS);
	bool is_weakened = (faults & FAULT_FULL_DISK) || sim_chance(r->sim, 3);
	/* With repl-async a lost master is the only fault of its episode: see faults.c. */
	if (is_weakened && !(is_async(r) && kind >= 9))
		weaken_group(r, master);
	if (!is_weakened && !is_async(r) && sim_chance(r->sim, 4))
		reorder_replication(r, master);
	else
		write_burst(r);
	if (kind < 1)
		wait_up_to(r, 5 * SECOND_NS);
	else if (kind < 4 || (kind < 6 && !(faults & FAULT_DISK)))
		play_restart(r, master);
	else if (kind < 6)
		play_replacement(r, master);
	else if (kind < 9)
		play_hand_over(r);
	else if (kind < 10 && r->cluster->config.n_brokers > 2)
		play_double_fail_over(r, master);
	else
		play_fail_over(r, master);
	if (sim_chance(r->sim, 4))
		consumer_restart(&r->consumers[sim_below(r->sim, ARRAY_LEN(r->consumers))]);
}
