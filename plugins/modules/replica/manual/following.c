/*
 * A slave follows the master that NameServers name: its log by the plugin, its tables by
 * tables/state_copy.h. It gives up no message before a roll call has shown that the master will
 * not come for it.
 */
#include "base/mem.h"
#include "metadata/earlier_life.h"
#include "manual/manual.h"
#include <inttypes.h>
#include <stdlib.h>

/* A slave that lacks a feature copies nothing before it has seen that the feature is unused.
 * After a promotion, it could not process that feature's records. */
static bool lacks_features(const struct replication *r)
{
	return r->tables->absent_features != 0;
}

/* After a promotion, this slave's consumers would skip the archived messages. Most groups have no
 * archive, so a slave without one neither waits for the master's response nor repeats the request:
 * its peer poll reports a change. */
static bool lacks_archive(const struct replication *r, bool master_has_one)
{
	return master_has_one && !r->has_archive;
}

static const char *missing_feature(const struct replication *r, const struct master_log *master)
{
	if (lacks_archive(r, master->has_archive))
		return "the master has an archive: add its section 'archive' to this slave";
	return features_explain_lack(master->features, r->tables->absent_features);
}

/* Returns true for a master that missed a promotion. This slave must not confirm its writes. */
static bool is_replaced(const struct replication *r, const struct master_log *master)
{
	return !master->is_classic && master->term < r->roster.log_term &&
	       strcmp(r->look.address, r->roster.leader) != 0;
}

/* RocketMQ's masters cannot say where two logs have parted: what can be seen is looked at here. */
static const char *why_not_follow(const struct replication *r, const struct master_log *master)
{
	if (missing_feature(r, master))
		return missing_feature(r, master);
	if (!master->is_classic)
		return NULL; /* the plugins agree among themselves */
	if (master->segment_bytes != log_segment_bytes(r->log))
		return "the master has a different segment size: set 'store.segment' to the "
		       "master's 'mappedFileSizeCommitLog' and start with an empty store";
	return master->has_parted ? "the master's commit log is shorter than this slave's: start "
		"the slave with an empty store" : NULL;
}

static void master_known(void *ctx, const struct master_log *master)
{
	struct replication *r = OBJECT_OF(ctx, replication, REPLICATION_MAGIC);
	const char *why =
		failover_governs(r) ? missing_feature(r, master) : why_not_follow(r, master);
	if (why && why != r->why_not)
		LOG_ERROR(r->host, "master_not_followed",
			  "address=%s end=%" PRIu64 " own_end=%" PRIu64 " why=\"%s\" text=\"this "
			  "slave cannot replicate from the master at this address. See 'why' for "
			  "the cause\"",
			  r->ha_address, master->end, log_end(r->log), why);
	r->why_not = why;
	if (log_bytes(r->log)->tier && master->archived_end > 0)
		log_bytes(r->log)->tier->group_end = master->archived_end;
	if (failover_governs(r)) {
		if (why)
			DECIDE(r, .link = REASON_MASTER_INCOMPATIBLE);
		return;
	}
	if (is_replaced(r, master)) {
		r->candidate.has_master = false;
		DECIDE(r, .link = REASON_MASTER_REPLACED);
		master_look_again(&r->look); /* it may be promoted again */
		return;
	}
	if (!why && epoch_adoption_holds(r, master)) {
		r->candidate.has_master = false;
		DECIDE(r, .link = REASON_DISCONNECTED);
		return;
	}
	if (!why && lacks_features(r))
		state_copy_from(r->state_copy, r->look.address);
	r->candidate.has_master = !why;
	enum machine_reason link =
		candidate_wait_is_active(r) ? REASON_PROMOTION_PENDING : REASON_REPLICATING;
	DECIDE(r, .link = why ? REASON_MASTER_INCOMPATIBLE : link, .source = r->ha_address,
	       .source_log = master);
	slave_progress_update(r);
}

void following_master_is(void *ctx, const char *address, const char *ha_address)
{
	struct replication *r = OBJECT_OF(ctx, replication, REPLICATION_MAGIC);
	if (!r->replica.is_open)
		return; /* a NameServer has answered while this broker closes */
	if (failover_governs(r) || failover_facts(r).is_seed)
		return;
	if (r->is_leader_up && strcmp(address, r->roster.leader) != 0)
		return; /* that NameServer has not heard of the promotion */
	if (r->ha_address && strcmp(r->ha_address, ha_address) != 0)
		DECIDE(r, .cuts = SET(REPLICA_CUTS_NOTHING));
	free(r->ha_address);
	r->ha_address = mem_strdup(ha_address);
	if (r->look.address && strcmp(r->look.address, address) != 0)
		r->candidate.has_master = false; /* until master_known() has accepted the new one */
	master_look_at(&r->look, address);
	if (!lacks_features(r))
		state_copy_from(r->state_copy, address);
	else if (!r->candidate.has_master)
		DECIDE(r, .link = r->why_not ? REASON_MASTER_INCOMPATIBLE : REASON_DISCONNECTED);
	bool knows_its_term = r->look.is_known || strcmp(address, r->roster.leader) == 0;
	if (r->replica.master[0] && !r->replica.is_classic && knows_its_term)
		DECIDE(r, .link = REASON_REPLICATING, .source = ha_address); /* at a new port */
}

/* It has gone, is no master now, or has another log. */
static bool is_left(void *ctx)
{
	const struct replication *r = OBJECT_OF(ctx, replication, REPLICATION_MAGIC);
	struct mosaic_replica master;
	return log_replica_at(r->log, 0, &master) && !replica_copies(&master);
}

/* Until the opening master reports otherwise, consumers may have read more than it still has. */
static void distrust_offsets(struct replication *r)
{
	DECIDE(r, .is_master_gone = SET(false), .history = SET(LOG_HISTORY_MAY_BE_SHORTER));
	earlier_life_open(r->tables);
}

static const struct standing *master_at(const struct roll *roll, const char *address)
{
	const struct standing *s = address ? roll_find(roll, address) : NULL;
	return s && s->is_master ? s : NULL;
}

void following_elected_master(struct replication *r, const char *address, uint32_t ha_port,
			      enum log_history history)
{
	free(r->ha_address);
	r->ha_address = registrar_ha_address(address, ha_port);
	master_look_at(&r->look, address);
	const struct standing *polled = master_at(&r->roll_call.roll, address);
	if (r->look.is_known ? missing_feature(r, &r->look.found) != NULL
			     : lacks_features(r) || lacks_archive(r, polled && polled->has_archive))
		return; /* the next report of the master calls this function again */
	if (history != LOG_HISTORY_INTACT)
		distrust_offsets(r);
	DECIDE(r, .is_master_gone = SET(false), .history = SET(history));
	state_copy_from_elected(r->state_copy, address);
	DECIDE(r, .link = REASON_REPLICATING, .source = r->ha_address,
	       .source_log = &(const struct master_log){ .is_classic = false });
}

/* A connection to its earlier life may still bring bytes, where the master will write others. */
void following_master_opens(struct roll_call *rc, struct mosaic_slice address)
{
	struct replication *r = OBJECT_OF(rc->data, replication, REPLICATION_MAGIC);
	if (lacks_features(r) && r->part == PART_FOLLOWS && r->replica.is_open &&
	    r->look.address && slice_is(address, r->look.address)) {
		r->look.is_known = false; /* it may have more features now */
		DECIDE(r, .link = REASON_DISCONNECTED);
	}
	if (failover_governs(r))
		return;
	if (r->part == PART_FOLLOWS && r->replica.is_open)
		distrust_offsets(r);
	if (r->part != PART_FOLLOWS || !r->replica.is_open || !r->replica.master[0] || is_left(r) ||
	    !slice_is(address, r->look.address))
		return;
	DECIDE(r, .link = REASON_DISCONNECTED);
	DECIDE(r, .link = REASON_REPLICATING, .source = r->ha_address);
}

static void rebuild_queues(void *ctx)
{
	struct replication *r = OBJECT_OF(ctx, replication, REPLICATION_MAGIC);
	DECIDE(r, .reason = REASON_REBUILD);
}

void following_copy_tables(struct replication *r, bool is_restore)
{
	const struct state_copy_config config = { .tables = r->tables,
						  .levels = r->levels,
						  .timers = r->timers,
						  .registrar = r->registrar,
						  .replica = &r->replica,
						  .is_restore = is_restore,
						  .is_left = is_restore ? NULL : is_left,
						  .reopen = rebuild_queues,
						  .ctx = r };
	r->state_copy = state_copy_create(&config);
}

void following_start(struct replication *r)
{
	r->look.known = master_known;
	r->look.ctx = r;
	r->look.repeats = lacks_features(r);
	r->session->restored_to = 0;
	following_copy_tables(r, false);
	r->stand_in = stand_in_create(&r->roll_call, r->has_balance);
	if (!r->roster.was_slave && log_end(r->log) > 0 && !r->options->is_enabled)
		r->roster.has_own_tail = true;
	if (!failover_facts(r).is_seed) /* the manual rules judge a seed by its earlier role */
		roster_follow(&r->roster, r->roster.log_term);
	DECIDE(r, .cuts = SET(REPLICA_CUTS_NOTHING));
}

/* A master that becomes a slave takes an id that seems free, and its owner may just be away. */
static void make_id_unique(struct replication *r)
{
	int64_t id = r->self->broker_id;
	if (!succession_is_id_taken(&r->roll_call.roll, id, r->address))
		return;
	int64_t free_id = roster_free_id_other_than(&r->roster, id);
	LOG_WARN(r->roster.host, "slave_takes_free_id",
		 "was=%" PRId64 " id=%" PRId64 " text=\"another slave already uses this slave's "
		 "broker id ('was'), so this slave has switched to an unused id ('id')\"",
		 id, free_id);
	DECIDE(r, .reason = REASON_NEW_ID, .id = SET(free_id));
}

/* Returns true if this slave reopens to replace a provisional master (README.md, 9). */
static bool inherit_promotion(struct replication *r)
{
	struct replica_tip tip = replica_tip(&r->replica);
	if (r->options->is_enabled || !log_gate(r->log)->repl_gates || r->roster.n < 2)
		return false;
	const struct standing *promoted = roll_find(&r->roll_call.roll, r->roster.leader);
	struct standing own = { .term = r->roster.term, .log_term = r->roster.log_term,
				.epoch = tip.epoch, .end = tip.end };
	if (promoted && succession_is_provisional_copy(&r->roster, &own, promoted)) {
		roster_follow(&r->roster, promoted->log_term);
		own.log_term = promoted->log_term;
	}
	if (!succession_inherits(&r->roster, &r->roll_call.roll, &own, r->address))
		return false;
	LOG_WARN(r->roster.host, "promotion_inherited",
		 "from=%s text=\"the broker in 'from' was promoted by force, but has stepped down. "
		 "This slave has the newest commit log of all replicas, and becomes the master\"",
		 r->roster.leader);
	DECIDE(r, .reason = REASON_PROMOTED, .id = SET(BROKER_MASTER_ID));
	return true;
}

/* A master with an empty disk writes metadata changes before a late slave restores it. A new slave
 * that has copied only these has nothing in common with the restored log, and nothing to lose. */
static enum replica_cuts cuts_for(const struct replication *r, const struct standing *master)
{
	struct replica_tip tip = replica_tip(&r->replica);
	enum replica_cuts cuts = succession_cuts(&r->roster, tip.epoch, master);
	bool is_expendable = replica_has_only_changes(&r->replica) && master->end > tip.end;
	return cuts == REPLICA_CUTS_UNPROMISED && is_expendable ? REPLICA_CUTS_ANYTHING : cuts;
}

void following_judge(struct replication *r)
{
	const struct standing *master = master_at(&r->roll_call.roll, r->look.address);
	struct mosaic_replica link;
	DECIDE(r, .is_master_gone = SET(roll_call_is_master_gone(&r->roll_call)));
	if (master)
		DECIDE(r, .history = SET(master->history));
	if (master && r->look.is_known && master->has_archive != r->look.found.has_archive) {
		r->look.found.has_archive = master->has_archive;
		master_known(r, &r->look.found);
	}
	if (inherit_promotion(r))
		return;
	if (!failover_governs(r)) {
		make_id_unique(r);
		candidate_wait_judge(r);
	}
	r->is_leader_up = master_at(&r->roll_call.roll, r->roster.leader) != NULL;
	bool is_linked = master && log_replica_at(r->log, 0, &link);
	/* A master of RocketMQ would not hear of what was delivered for it. */
	stand_in_judge(r->stand_in, is_linked && link.state == MOSAIC_REPLICA_LEVEL &&
					    !r->replica.is_classic &&
					    state_copy_counts(r->state_copy).rounds > 0);
	if (failover_governs(r))
		return; /* failover_slave.c decides what may be truncated */
	if (!is_linked) {
		DECIDE(r, .cuts = SET(REPLICA_CUTS_NOTHING));
	} else if (replica_copies(&link)) {
		if (!master->is_provisional)
			roster_follow(&r->roster, master->log_term);
		roster_set_epoch_before(&r->roster, master->epoch_before);
		slave_progress_update(r);
		DECIDE(r, .cuts = SET(REPLICA_CUTS_NOTHING));
	} else if (link.state == MOSAIC_REPLICA_STUCK) {
		DECIDE(r, .cuts = SET(cuts_for(r, master)));
	}
}
