#include "records/damage_sites.h"
#include "records/commit_log.h"

static bool overlaps(const struct damage_site *site, uint64_t from, uint64_t upto)
{
	return site->from < upto && from < site->upto;
}

/*
 * Returns true if a report adds nothing to an existing site. Unreadable pages must be rewritten
 * whole, so they always need a site of their own. So does a message inside a larger site whose
 * repair has failed: another replica may have that message although it lacks the rest.
 */
static bool covers(const struct damage_site *site, const struct damage_site *report)
{
	if (!overlaps(site, report->from, report->upto))
		return false;
	if (report->kind == DAMAGE_UNREADABLE)
		return site->kind == DAMAGE_UNREADABLE && site->from <= report->from &&
		       site->upto >= report->upto;
	return site->kind == DAMAGE_UNREADABLE || !site->has_failed ||
	       (site->from == report->from && site->kind == report->kind);
}

static uint64_t add_site(struct commit_log *log, struct damage_site report)
{
	struct damage_sites *s = &log->damage.sites;
	uint64_t until_ns = s->found ? s->found(s->ctx) : 0;
	damage_prune(log);
	if (s->n == DAMAGE_SITES_MAX) {
		if (s->n_unlisted++ == 0)
			s->unlisted_wait_until_ns = until_ns;
		return s->unlisted_wait_until_ns;
	}
	report.id = ++s->last_id;
	report.wait_until_ns = report.has_failed ? 0 : until_ns;
	s->list[s->n++] = report;
	return report.wait_until_ns;
}

bool damage_report(struct commit_log *log, uint64_t offset, uint64_t len, enum damage_kind kind)
{
	const struct damage_sites *s = &log->damage.sites;
	struct damage_site report = { .from = offset, .upto = offset + len, .kind = kind };
	const struct damage_site *site = s->list;
	if (offset < log->begin)
		return false;
	/* Only a damaged consume-queue entry describes such a range. */
	if (len == 0 || len > commit_log_segment_left(log, offset) || offset > INT64_MAX ||
	    (kind == DAMAGE_MISMATCH && report.upto > log->end)) {
		report.from = offset < log->end ? offset : log->begin;
		report.upto = report.from + 1;
		report.has_failed = true;
		report.next_try_ns = UINT64_MAX;
	}
	while (site < s->list + s->n && !covers(site, &report))
		site++;
	uint64_t until_ns = site < s->list + s->n ? site->wait_until_ns : add_site(log, report);
	return !log->is_copy && until_ns > 0 && host_now_ns(log->host) < until_ns;
}

uint32_t damage_count(const struct commit_log *log)
{
	const struct damage_sites *s = &log->damage.sites;
	uint32_t count = s->n_unlisted > 0;
	for (uint32_t i = 0; i < s->n; i++)
		count += s->list[i].upto > log->begin;
	return count;
}

bool damage_overlaps(const struct commit_log *log, uint64_t from, uint64_t upto)
{
	const struct damage_sites *s = &log->damage.sites;
	for (uint32_t i = 0; i < s->n; i++)
		if (overlaps(&s->list[i], from, upto))
			return true;
	return false;
}

struct damage_site *damage_site_by_id(struct commit_log *log, uint64_t id)
{
	struct damage_sites *s = &log->damage.sites;
	for (uint32_t i = 0; i < s->n; i++)
		if (s->list[i].id == id)
			return &s->list[i];
	return NULL;
}

void damage_site_remove(struct commit_log *log, struct damage_site *site)
{
	struct damage_sites *s = &log->damage.sites;
	*site = s->list[--s->n];
}

void damage_prune(struct commit_log *log)
{
	struct damage_sites *s = &log->damage.sites;
	for (uint32_t i = s->n; i-- > 0;)
		if (s->list[i].upto <= log->begin)
			damage_site_remove(log, &s->list[i]);
}

void damage_repaired(struct commit_log *log, uint64_t from, uint64_t upto)
{
	struct damage *d = &log->damage;
	d->n_repairs++;
	d->repaired_bytes += upto - from;
	for (struct lost_bytes *lost = d->lost; lost < d->lost + LOST_MOST; lost++)
		if (lost->from < upto && from < lost->upto)
			lost->until_ns = 0;
	for (uint32_t i = d->sites.n; i-- > 0;) {
		struct damage_site *site = &d->sites.list[i];
		if (!overlaps(site, from, upto))
			continue;
		site->was_rewritten = true;
		if (site->from >= from && (site->upto <= upto || upto == log->end))
			damage_site_remove(log, site);
		else if (site->from >= from && site->kind != DAMAGE_UNREADABLE)
			site->from = upto;
		else if (site->from >= from)
			site->from = upto - upto % DAMAGE_PAGE_BYTES;
	}
	/* Repairs are making progress, so unlisted damage will get its turn. */
	if (d->sites.n_unlisted > 0 && d->sites.found)
		d->sites.unlisted_wait_until_ns = d->sites.found(d->sites.ctx);
}
