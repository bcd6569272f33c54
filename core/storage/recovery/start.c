/*
 * Where the scan starts (CommitLog.recoverNormally and recoverAbnormally of 5.3.3, and our own):
 *
 *   after a clean stop  the segment of the last record that a unit points to; units are believed
 *   after a crash       the last segment whose first record is older than the checkpoint's times by
 *                       3 s; from there on every unit is compared with its record
 *   either              the record that the checkpoint names, when it and its unit are found as the
 *                       checkpoint says; that bounds the scan by what was written since
 */
#include "recovery/recovery_priv.h"

#include <inttypes.h>

/* How much older than the checkpoint a segment must begin (StoreCheckpoint.getMinTimestamp). */
#define BEFORE_MS 3000

/* After a crash: whether everything in earlier segments, units included, is durable. */
static int check_age(struct recovery *r, bool *is_old)
{
	const struct checkpoint_file *c = r->checkpoint;
	int64_t safe_ms = (c->physic_ms < c->logics_ms ? c->physic_ms : c->logics_ms) - BEFORE_MS;
	struct message m;
	uint32_t len = 0;
	int kind;
	*is_old = false;
	if (r->found.max_phys == 0)
		return 0; /* no units at all: all of them are to be made again */
	/* The whole record is verified, because a partly written timestamp looks old. */
	int rc = recovery_record_at(r, r->start.segment, &m, &len, &kind);
	*is_old = rc == 0 && kind == RECORD_MESSAGE && m.store_ms > 0 && m.store_ms <= safe_ms;
	return rc == MOSAIC_E_CORRUPT ? 0 : rc;
}

static void choose_segment(struct recovery *r)
{
	uint64_t resume = r->checkpoint->resume;
	uint64_t first = resume != UINT64_MAX ? resume : r->info.begin;
	while (r->start.segment > first) {
		bool is_enough = r->start.segment <= r->found.max_phys;
		/* Times say little when the clock was set: our own mark is a place. */
		if (r->start.is_crash && resume != UINT64_MAX)
			is_enough = false;
		else if (r->start.is_crash &&
		    !recovery_has(r, check_age(r, &is_enough), "cannot read a commit log segment"))
			return;
		if (is_enough)
			break;
		r->start.segment -= r->info.segment_bytes;
	}
	r->start.at = r->start.segment > first ? r->start.segment : first;
	r->start.units_from = r->start.at == resume ? r->start.resume_end : r->start.at;
	if (!r->start.is_crash && r->found.max_phys > r->start.units_from)
		r->start.units_from = r->found.max_phys;
	r->start.then(r);
}

/* The record that it names and its unit must be there as it says: Apache's broker may have had the
 * store since. */
static void believe_checkpoint(struct recovery *r)
{
	struct checkpoint_file *c = r->checkpoint;
	bool is_there = false;
	r->found.resume_at = c->resume;
	if (c->resume >= r->info.begin && c->resume < r->info.end) {
		struct message m;
		uint32_t len = 0;
		int kind;
		int rc = recovery_record_at(r, c->resume, &m, &len, &kind);
		if (rc == 0 && kind == RECORD_MESSAGE && m.store_ms == c->resume_ms)
			rc = rebuild_find_unit(r, &m, len, &is_there);
		r->start.resume_end = c->resume + len;
		r->start.has_lost_unit = rc == 0 && kind == RECORD_MESSAGE && !is_there &&
				   m.store_ms == c->resume_ms;
		if (rc != MOSAIC_E_CORRUPT &&
		    !recovery_has(r, rc, "cannot read a commit log record"))
			return;
	}
	if (c->resume != UINT64_MAX && !is_there) {
		LOG_WARN(r->log->host, "checkpoint_outdated", "resume=%" PRIu64, c->resume);
		c->resume = UINT64_MAX;
	}
	r->start.segment = r->info.begin;
	if (r->info.end > r->info.begin)
		r->start.segment =
			(r->info.end - 1) / r->info.segment_bytes * r->info.segment_bytes;
	recovery_next(r, choose_segment);
}

void start_choose(struct recovery *r, recovery_step then)
{
	r->start.then = then;
	recovery_next(r, believe_checkpoint);
}
