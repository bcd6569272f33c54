/* Compares a master's slaves with each other, and marks the slow ones (election/slave_speed.h). */
#include "automatic/failover_priv.h"
#include "base/num.h"
#include "plugin/guard.h"
#include <inttypes.h>

/* Only the master can be compared with the last slave, whose removal also leaves a single copy. */
#define LAST_SLAVE_TOLERANCES 4

static void peak_add(struct recent_peak *p, uint64_t value, uint64_t now_ns)
{
	if (p->second != now_ns / SECOND_NS)
		*p = (struct recent_peak){ .second = now_ns / SECOND_NS, .previous = p->current };
	p->current = larger(p->current, value);
}

static uint64_t peak_of(const struct recent_peak *p)
{
	return larger(p->current, p->previous);
}

/* Sends also wait for the master's disk, and a stalled master reads all confirmations late. */
static void measure_master(struct replication *r)
{
	struct group_speed *g = &r->failover->speed;
	uint64_t now_ns = failover_now(r), due_ns = g->stepped_ns + FAILOVER_STEP_NS;
	peak_add(&g->master_wait_ns, g->stepped_ns != 0 && now_ns > due_ns ? now_ns - due_ns : 0,
		 now_ns);
	uint64_t disk_ns = guard_longest_wait_ns(r->store_guard);
	if (disk_ns >= FAILOVER_STEP_NS / 2)
		disk_ns += FAILOVER_STEP_NS; /* sampling misses the operation's start and end */
	if (log_gate(r->log)->flush_gates)
		peak_add(&g->master_wait_ns, disk_ns, now_ns);
	g->stepped_ns = now_ns;
}

/* Fills `sorted` with the confirmation times of the other healthy members. Returns their number. */
static uint32_t times_of_others(const struct in_sync_view *v, const struct slave_link *self,
				uint64_t *sorted)
{
	uint32_t n = 0;
	for (const struct slave_link *link = v->links; link < v->links + v->n_links; link++) {
		const struct group_member *member = membership_member(v->record, link->store);
		if (link == self || !member || !in_sync_is_healthy(v, member))
			continue;
		uint32_t at = n++;
		for (; at > 0 && sorted[at - 1] > link->confirm_ns; at--)
			sorted[at] = sorted[at - 1];
		sorted[at] = link->confirm_ns;
	}
	return n;
}

static void add_sample(const struct replication *r, const struct in_sync_view *v,
		       const struct slave_link *link, struct watched_slave *slave)
{
	uint64_t others[GROUP_RECORD_MAX_REPLICAS];
	uint32_t n = times_of_others(v, link, others);
	uint64_t master_ns = peak_of(&r->failover->speed.master_wait_ns);
	/* The master's time is a peak, so only half of it is compared with the slaves' averages.
	 * A slave with an equal disk may need two syncs, because one is already running. */
	const struct speed_sample sample = {
		.at_ns = link->measured_ns,
		.own_ns = link->confirm_ns,
		.others_ns = n > 0 ? larger(others[(n - 1) / 2], master_ns / 2) : 2 * master_ns,
		.tolerance_ns =
			r->options->slave_tolerance_ns * (n > 0 ? 1 : LAST_SLAVE_TOLERANCES),
		.backlog_bytes = peak_of(&slave->backlog_bytes),
	};
	bool was_slow = slave->speed.is_slow;
	slave_speed_add(&slave->speed, &sample);
	if (slave->speed.is_slow && !was_slow)
		LOG_WARN(r->host, "slave_slow",
			 "address=%s confirm_ms=%" PRIu64 " others_ms=%" PRIu64 " text=\"this "
			 "slave confirms messages much later than the other replicas. It leaves "
			 "the in-sync set until it recovers, if enough replicas remain. Check its "
			 "disk, CPU and network\"",
			 group_record_store(v->record, link->store)->address, sample.own_ns / MS_NS,
			 sample.others_ns / MS_NS);
}

/* A slave is not judged before it has first joined, because it is slow while it catches up. */
static bool judge_slave(struct replication *r, const struct in_sync_view *v,
			const struct slave_link *link, struct watched_slave *slave)
{
	const struct group_member *member = membership_member(v->record, link->store);
	if (slave->incarnation != link->incarnation)
		*slave = (struct watched_slave){ .incarnation = link->incarnation };
	slave->has_joined |= member && member->incarnation == link->incarnation;
	peak_add(&slave->backlog_bytes, v->log_end - link->position, failover_now(r));
	if (slave->has_joined && slave->measured_ns != link->measured_ns)
		add_sample(r, v, link, slave);
	slave->measured_ns = link->measured_ns;
	slave_speed_expire(&slave->speed, failover_now(r));
	return slave->speed.is_slow;
}

/* Returns true if the minimum needs a slow slave once the members that are stopping have left. */
static bool will_lack_members(struct replication *r, const struct in_sync_view *v)
{
	struct peer_view peers[GROUP_RECORD_MAX_REPLICAS];
	uint32_t n_staying = 1, n_leaving = 0;
	failover_poll_all(r, FAILOVER_RELAXED_NS, peers);
	for (const struct slave_link *link = v->links; link < v->links + v->n_links; link++) {
		const struct peer_view *peer =
			&peers[group_record_store(v->record, link->store) - v->record->replicas];
		if (link->is_slow || !membership_member(v->record, link->store))
			continue;
		if (peer->state == PEER_DOWN || (peer->report.ailments & AILMENT_STALLED))
			n_leaving++;
		else
			n_staying++;
	}
	return n_leaving > 0 && n_staying < v->minimum;
}

void failover_mark_slow_slaves(struct replication *r, const struct in_sync_view *v,
			       struct slave_link *links)
{
	if (r->options->slave_tolerance_ns == 0)
		return;
	measure_master(r);
	/* A successor must be a member, and a master that cannot write needs one. */
	bool needs_successor =
		failover_ailments(r) & (AILMENT_SLOW | AILMENT_FULL | AILMENT_BROKEN);
	bool has_slow = false;
	for (struct slave_link *link = links; link < links + v->n_links; link++) {
		const struct group_replica *entry = group_record_store(v->record, link->store);
		struct watched_slave *slave =
			&r->failover->speed.slaves[entry - v->record->replicas];
		link->is_slow = judge_slave(r, v, link, slave) && entry->id != v->record->wanted &&
				!needs_successor;
		has_slow |= link->is_slow;
	}
	if (has_slow && v->minimum > 1 && will_lack_members(r, v))
		for (uint32_t i = 0; i < v->n_links; i++)
			links[i].is_slow = false;
}

bool failover_is_slave_slow(const struct replication *r, const struct mosaic_replica *slave)
{
	const struct group_record *record = failover_record(r);
	const struct group_replica *entry = group_record_store(record, slave->replica);
	return entry && r->failover->speed.slaves[entry - record->replicas].speed.is_slow;
}
