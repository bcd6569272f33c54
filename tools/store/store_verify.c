/*
 * mosaic store verify: one walk over the log, each record against its unit and its index entries;
 * then each unit against its record; then the small files.
 */
#include "base/err.h"
#include "base/mem.h"
#include "records/delay.h"
#include "store/store.h"
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct verify {
	struct store_dir *dir;
	struct report *report;
	struct store_checks *checks;
	struct index_check index;
	int64_t newest_ms; /* store time of the last whole record so far */
};

/* ---- segments ---- */

/* In front of the i-th segment. */
static void verify_gap(struct store_dir *d, uint32_t i, struct report *r,
		       struct store_checks *checks)
{
	uint64_t n = store_missing_before(d, i);
	*(n > 0 ? &checks->has_gap : &checks->has_stranger) = true;
	report_add(r, &(struct finding){
		.file = d->log.files[i].path,
		.at = -1,
		.what = n == 1  ? "the segment before it is missing"
			: n > 0 ? report_text(r, "%" PRIu64 " segments before it are missing", n)
				: "it does not begin where the one before it ends",
		.cost = "Consumers do not get what is missing, and no broker opens the directory",
		.action = n > 0 ? "Bring the files back, from a backup or a slave. If there is "
				  "none, repair puts empty ones in their place: all other "
				  "messages are there"
				: "Move it away, if it is of another broker. Repair does nothing "
				  "about it, nor about missing segments of more than 2 GiB" });
}

static void verify_segments(struct store_dir *d, struct report *r, struct store_checks *checks)
{
	for (uint32_t i = 0; i < d->log.n; i++) {
		const struct store_file *file = &d->log.files[i];
		const struct store_file *before = i > 0 ? &d->log.files[i - 1] : NULL;
		if (file->size == 0 && before && i + 1 == d->log.n) {
			report_add(r, &(struct finding){
				.is_note = true,
				.file = file->path,
				.at = -1,
				.what = "the last segment is empty",
				.cost = "Nothing: it had only been made",
				.action = "The next start removes it" });
		} else if (file->size != d->log.file_bytes) {
			checks->log = true;
			report_add(r, &(struct finding){
				.file = file->path,
				.at = -1,
				.what = report_text(r, "the segment has %" PRIu64 " bytes, the "
						    "others have %" PRIu64,
						    file->size, d->log.file_bytes),
				.cost = "No broker opens the directory like this; records behind "
					"its end are lost",
				.action = "repair gives it its size back, with zeros" });
		}
		if (before && file->start != before->start + d->log.file_bytes)
			verify_gap(d, i, r, checks);
		if (store_is_lost(d, file->start))
			report_add(r, &(struct finding){
				.is_note = true,
				.file = file->path,
				.at = -1,
				.what = "the segment was lost, and an empty one is in its place",
				.cost = "Its messages are skipped",
				.action = "If the file is found, put it there while the broker is "
					  "stopped" });
	}
}

void store_verify_odd(const struct store_dir *d, struct report *r)
{
	for (uint32_t i = 0; i < d->n_odd; i++)
		report_add(r, &(struct finding){
			.file = d->odd[i].path,
			.at = -1,
			.what = report_text(r, "it cannot be looked at: %s", d->odd[i].what),
			.cost = "What it holds is not seen, here and by a broker, which may not "
				"start",
			.action = "Make it readable, or bring it back from a copy: repair does "
				  "nothing before" });
}

/* All that this command has touched so far. */
static void verify_readable(const struct store_dir *d, const struct store_list *list,
			    struct report *r, bool *is_bad, const char *cost, const char *action)
{
	for (uint32_t i = 0; i < list->n; i++) {
		const struct store_file *file = &list->files[i];
		for (uint64_t at = 0, n; (n = unreadable_next(d, file, &at)) > 0; at += n) {
			*is_bad = true;
			report_add(r, &(struct finding){
				.file = file->path,
				.at = (int64_t)at,
				.what = report_text(r, "the disk cannot read %" PRIu64 " bytes", n),
				.cost = cost,
				.action = action });
		}
	}
}

static void verify_all_readable(const struct store_dir *d, struct report *r,
				struct store_checks *checks)
{
	verify_readable(d, &d->log, r, &checks->log, "The messages that lie there",
			"repair reads it again, and else takes them out and writes over it, which "
			"heals a sector. Copy the directory to another disk: this one fails");
	for (uint32_t i = 0; i < d->n_queues; i++)
		verify_readable(d, &d->queues[i]->list, r, &checks->queues,
				"Messages are not delivered until the queue is made again; none is "
				"lost", "repair makes the queue again from the log");
	verify_readable(d, &d->index, r, &checks->index,
			"Messages are not found by some of their keys; sending and consuming do "
			"not need the index", "repair makes the index again from the log");
}

static const char *log_path(struct store_dir *d, uint64_t at, uint64_t *in_file)
{
	for (uint32_t i = d->log.n; i > 0; i--) {
		const struct store_file *file = &d->log.files[i - 1];
		*in_file = at - file->start;
		if (file->start <= at)
			return file->path;
	}
	return "commitlog";
}

/* What a crash leaves: the write of the last record had only begun. It is damage where the
 * checkpoint knows of newer records that were durable. */
static bool is_torn_by_crash(const struct verify *v)
{
	const struct store_dir *d = v->dir;
	int64_t durable_ms = d->checkpoint_bytes >= 8 ? (int64_t)get_be64(d->checkpoint) : 0;
	return d->is_crashed && v->newest_ms >= durable_ms;
}

static void verify_damage(struct verify *v, const struct walk_item *item)
{
	uint64_t in_file = 0;
	const char *path = log_path(v->dir, item->at, &in_file);
	bool is_tail = item->kind == WALK_TAIL;
	struct report *r = v->report;
	char cost[512];
	v->checks->log = true;
	if (is_tail)
		snprintf(cost, sizeof(cost), "A broker cuts it off at its next start, with the "
			 "message that it was to be");
	else if (item->has_message)
		snprintf(cost, sizeof(cost), "One message, offset %" PRId64 " of queue %d of topic "
			 "%.*s, which is skipped; Apache's broker cuts off everything behind it "
			 "when it recovers over it",
			 item->m.queue_offset, item->m.queue_id, SLICE_ARG(item->m.topic));
	else
		snprintf(cost, sizeof(cost), "The message that was here, or the few that were; "
			 "Apache's broker cuts off everything behind it when it recovers over it");
	report_add(r, &(struct finding){
		.is_note = is_tail && is_torn_by_crash(v),
		.file = path,
		.at = (int64_t)in_file,
		.what = report_text(r, "%" PRIu64 " bytes are no whole record: %s", item->len,
				    item->what),
		.cost = cost,
		.action = is_tail ? "repair puts zeros there"
				  : "repair takes it out and keeps what follows; the queue keeps "
				    "its offset free" });
}

static void see(void *ctx, const struct walk_item *item)
{
	struct verify *v = ctx;
	if (item->kind != WALK_RECORD) {
		verify_damage(v, item);
		return;
	}
	v->checks->n_records++;
	v->newest_ms = item->m.store_ms;
	queue_check_record(v->dir, &item->m, item->len);
	index_check_record(&v->index, &item->m);
}

static bool is_made_by_brokers(const char *topic)
{
	static const char *const prefixes[] = { "%", "RMQ_SYS_", "rmq_sys_", DELAY_TOPIC,
						"TRANS_CHECK_MAX_TIME_TOPIC" };
	for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
		if (slice_has_prefix(slice_str(topic), prefixes[i]))
			return true;
	return false;
}

/* Queues of a topic that nobody knows of: topics.json was lost, or is an old one. */
static void verify_topics(const struct verify *v)
{
	const char *before = "";
	for (uint32_t i = 0; i < v->dir->n_queues; i++) {
		const struct store_queue *q = v->dir->queues[i];
		if (q->end == q->begin || strcmp(q->topic, before) == 0 ||
		    is_made_by_brokers(q->topic) || store_topic(v->dir, slice_str(q->topic)))
			continue;
		before = q->topic;
		report_add(v->report, &(struct finding){
			.is_note = true,
			.file = "config/topics.json",
			.at = -1,
			.what = report_text(v->report, "it does not name the topic %s, of which "
					    "there are messages", q->topic),
			.cost = "Nobody can consume them",
			.action = "Create the topic again, with as many queues, and they are there"
		});
	}
}

void store_verify(struct store_dir *d, struct report *r, struct store_checks *checks)
{
	struct verify v = { .dir = d, .report = r, .checks = checks };
	if (!store_verify_log_is_here(d, r))
		return;
	for (uint32_t i = 0; i < d->n_queues; i++)
		queue_check_begin(d->queues[i]);
	if (d->is_crashed)
		report_add(r, &(struct finding){
			.is_note = true,
			.file = "abort",
			.at = -1,
			.what = "the broker that used this directory was not stopped properly",
			.cost = "What is not in queues and index yet is made at the next start",
			.action = "Nothing to do" });
	verify_segments(d, r, checks);
	index_check_begin(&v.index, d, r, checks);
	checks->end = store_walk(d, 0, see, &v);
	index_check_end(&v.index, r, checks);
	for (uint32_t i = 0; i < d->n_queues; i++)
		queue_check_end(d, d->queues[i], r, checks);
	verify_topics(&v);
	verify_all_readable(d, r, checks);
	store_verify_small(d, r, checks);
	store_verify_unfinished(d, r);
	store_verify_odd(d, r);
}
