/* Queries and actions that the other failover*.c files share. */
#include "base/num.h"
#include "cluster/address_holder.h"
#include "log/epochs.h"
#include "automatic/failover_priv.h"
#include "automatic/reachability.h"
#include <stdio.h>
#include <string.h>

uint32_t failover_minimum(const struct replication *r)
{
	uint32_t minimum = log_replication(r->log).minimum;
	/* The group of a lost record may still run, and grant the same locks and queue offsets. */
	uint32_t least = election_is_provisional(failover_record(r)) ? 2 : 1;
	return minimum > least ? minimum : least;
}

bool failover_has_coordinator(const struct replication *r)
{
	return record_client_has_read(&r->failover->client, failover_recent_ns(r));
}

bool failover_misses_record(const struct replication *r)
{
	const struct failover *f = r->failover;
	return f->missing_ns != 0 && failover_now(r) - f->missing_ns >= FAILOVER_RECENT_NS;
}

bool failover_has_won(const struct replication *r)
{
	const struct group_record *record = failover_record(r);
	const struct group_member *master = group_record_member(record, record->master);
	return master && master->incarnation == r->session->incarnation &&
	       master->store == replication_store_number(r) &&
	       record->term > r->session->led_term;
}

bool failover_has_no_messages(const struct replication *r)
{
	return log_revealed(r->log) == 0 || replica_has_only_changes(&r->replica);
}

bool failover_has_served(const struct replication *r)
{
	return r->part == PART_LEADS && log_gate(r->log)->ackable > r->tables->changes->quiet_end;
}

bool failover_is_log_due(const struct replication *r, uint64_t *logged_ns)
{
	return host_is_due(r->host, logged_ns, FAILOVER_LOG_AGAIN_NS);
}

struct peer_view failover_poll(struct replication *r, const struct group_replica *entry,
			       uint64_t period_ns)
{
	uint32_t slot = (uint32_t)(entry - failover_record(r)->replicas);
	return peer_poll_ask(&r->failover->poll, slot, entry->address, period_ns);
}

void failover_poll_all(struct replication *r, uint64_t period_ns, struct peer_view *views)
{
	const struct group_record *record = failover_record(r);
	for (uint32_t i = 0; i < record->n_replicas; i++) {
		const struct group_replica *entry = &record->replicas[i];
		views[i] = (struct peer_view){ .state = PEER_DOWN };
		if (entry->store != r->replica.config.replica)
			views[i] = failover_poll(r, entry, period_ns);
	}
}

/* ---- proposing a record ---- */

struct group_replica failover_own_entry(const struct replication *r, int64_t id)
{
	struct group_replica entry = { .id = id,
				       .store = replication_store_number(r),
				       .ha_port = (int32_t)r->replica.listen_port };
	snprintf(entry.address, sizeof(entry.address), "%s", r->address);
	return entry;
}

struct candidacy failover_draw_candidacy(const struct replication *r)
{
	const struct mosaic_host *host = r->host;
	const struct epochs known = {
		.highest = (uint32_t)num_max(num_max(r->roster.epoch, failover_record(r)->epoch),
					     r->replica.file.epochs.highest),
	};
	int64_t last_term = num_max(r->roster.term, failover_record(r)->term);
	return (struct candidacy){ num_max((int64_t)host_wall_ms(host), last_term + 1),
				   epochs_next(&known, host->random(host)) };
}

const char *failover_address_to_list(const struct replication *r, bool is_successor)
{
	const char *address = r->options->group_address ? r->options->group_address : "";
	const struct address_holder *holder = r->options->holder;
	if (!holder)
		return address;
	bool is_listed = strcmp(failover_record(r)->group_address, address) == 0;
	if (holder->status.state == ADDRESS_IDLE) /* it is about to be taken */
		return is_listed && !is_successor ? address : "";
	const struct reachability *check = r->failover->reachability;
	bool works = is_listed ? !reachability_problem(check) : reachability_is_confirmed(check);
	return holder->status.state == ADDRESS_HELD && works ? address : "";
}

void failover_put_options(const struct replication *r, struct group_record *record)
{
	const struct failover_options *o = r->options;
	group_record_set_cluster(record, r->self->cluster);
	record->timeout_ms = (int64_t)(o->timeout_ns / MS_NS);
	snprintf(record->group_address, sizeof(record->group_address), "%s",
		 failover_address_to_list(r, r->failover->is_successor));
}

void failover_put_group_id(const struct replication *r, struct group_record *record)
{
	uint64_t known = r->self->group_id;
	if (record->group_id == 0 && !election_is_provisional(record))
		record->group_id = known != 0 ? known : identity_draw_id(r->host);
}

bool failover_may_swap(const struct replication *r)
{
	return record_client_may_swap(&r->failover->client,
				      record_stamp_of(failover_record(r)));
}

void failover_swap(struct replication *r, struct group_record *next)
{
	struct failover *f = r->failover;
	next->version = f->memory.record.version + 1;
	/* Every provisional record must count as earlier than this one, whatever its version. */
	if (next->created_ms == 0 && !election_is_provisional(next))
		next->created_ms = (int64_t)host_wall_ms(r->host);
	failover_put_group_id(r, next);
	record_client_swap(&f->client, record_stamp_of(&f->memory.record),
			   buf_slice(&f->memory.text), next);
}

/* ---- waking and reopening ---- */

void failover_wake(struct replication *r)
{
	struct failover *f = r->failover;
	if (f->is_running)
		r->host->timer_start(r->host, &f->step, 0);
}

void failover_reopen(struct replication *r, enum machine_reason reason)
{
	r->failover->is_running = false;
	r->host->timer_stop(r->host, &r->failover->step);
	DECIDE(r, .reason = reason);
}

void failover_copy_back(struct replication *r, const char *address, uint32_t ha_port,
			uint64_t end)
{
	struct replica_session *session = r->session;
	snprintf(session->copy_back.address, sizeof(session->copy_back.address), "%s", address);
	session->copy_back.ha_port = ha_port;
	session->copy_back.end = end;
	failover_reopen(r, REASON_RESTORE);
}
