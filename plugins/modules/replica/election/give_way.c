#include "election/give_way.h"
#include "base/host.h"
#include "election/health.h"

/* The fault may be corrected on only one replica, so a failure does not count forever. */
#define FIRST_HOLD_NS (300 * SECOND_NS)
#define HOLD_FACTOR 4
#define LONGEST_HOLD_NS (24 * 3600 * SECOND_NS)

/* A replica with a sick disk, or without the coordinator, would not help under any master. */
static bool can_store(const struct peer_view *peer)
{
	return peer->state == PEER_ANSWERED && !peer->report.is_broken &&
	       (peer->report.ailments & ~(uint32_t)AILMENT_UNROUTED) == 0;
}

/* A less healthy successor would resign again. If the master has acknowledged a message, its fault
 * is a new one, and earlier failures do not count. */
static bool may_succeed(const struct group_record *record, const struct replica_report *slave,
			const struct replica_report *master)
{
	return membership_is_proven(record, slave) && !slave->lacks_tables &&
	       (slave->ailments & ~master->ailments) == 0 &&
	       (master->has_served || !slave->has_failed_as_master);
}

/* Returns true if a slave that the master waits for, or that may join the set, has copied more. */
static bool notes_progress(struct give_way_watch *w, const struct give_way_view *v)
{
	bool has_progress = false;
	for (uint32_t i = 0; i < v->record->n_replicas; i++) {
		const struct peer_view *peer = &v->peers[i];
		bool is_awaited = (v->cut_off >> i & 1) ||
				  !group_record_member(v->record, v->record->replicas[i].id);
		if (!is_awaited || peer->state != PEER_ANSWERED)
			continue;
		has_progress |= peer->report.tip.end != w->ends[i];
		w->ends[i] = peer->report.tip.end;
	}
	return has_progress;
}

const struct group_replica *give_way_choose(struct give_way_watch *w, const struct give_way_view *v)
{
	const struct group_record *record = v->record;
	const struct replica_report *master =
		&v->peers[group_record_replica(record, record->master) - record->replicas].report;
	const struct group_replica *successor = NULL;
	uint64_t earliest = 0;
	uint32_t n_storing = 0;
	for (uint32_t i = 0; i < record->n_replicas; i++) {
		const struct peer_view *peer = &v->peers[i];
		if (!can_store(peer) || peer->report.store != record->replicas[i].store)
			continue;
		n_storing++;
		if ((v->cut_off >> i & 1) && may_succeed(record, &peer->report, master) &&
		    (!successor || (uint64_t)peer->report.log_begin < earliest)) { /* rule F15 */
			successor = &record->replicas[i];
			earliest = (uint64_t)peer->report.log_begin;
		}
	}
	if (notes_progress(w, v) || w->since_ns == 0)
		w->since_ns = v->now_ns;
	if (!successor || n_storing < v->minimum)
		w->since_ns = 0;
	return w->since_ns != 0 && v->now_ns - w->since_ns >= v->wait_ns ? successor : NULL;
}

void give_way_note_failure(struct failed_term *failure, uint64_t now_ns)
{
	bool is_repeated = failure->hold_ns != 0 && now_ns < failure->until_ns + LONGEST_HOLD_NS;
	if (!is_repeated)
		failure->hold_ns = FIRST_HOLD_NS;
	else if (failure->hold_ns * HOLD_FACTOR <= LONGEST_HOLD_NS)
		failure->hold_ns *= HOLD_FACTOR;
	failure->until_ns = now_ns + failure->hold_ns;
}
