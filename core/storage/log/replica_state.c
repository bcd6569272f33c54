/* How far a replica is, and what its plugin knows of the others. */
#include "log/log_priv.h"
#include "log/replica_port.h"

struct replica_tip replica_tip(const struct replica *r)
{
	const struct log *log = r->config.log;
	const struct epochs *epochs = &r->file.epochs;
	uint64_t end = log->bytes.is_copy ? log->copy.scan.record : log->bytes.end;
	uint32_t n = epochs->n;
	if (end == log->bytes.begin)
		return (struct replica_tip){ 0 };
	while (n > 0 && epochs->list[n - 1].start >= end)
		n--;
	return (struct replica_tip){ end, n > 0 ? epochs->list[n - 1].number : 0 };
}

uint64_t replica_epoch_start(const struct replica *r, uint32_t epoch)
{
	for (uint32_t i = r->file.epochs.n; i-- > 0;)
		if (r->file.epochs.list[i].number == epoch)
			return r->file.epochs.list[i].start;
	return 0;
}

bool replica_has(const struct replica *r, uint32_t epoch, uint64_t end)
{
	const struct epochs *epochs = &r->file.epochs;
	uint64_t upto = replica_tip(r).end;
	for (uint32_t i = epochs->n; i-- > 0; upto = epochs->list[i].start)
		if (epochs->list[i].number == epoch)
			return end <= upto;
	return end == 0;
}

uint32_t replica_last_epoch(const struct replica *r)
{
	const struct epochs *epochs = &r->file.epochs;
	return epochs->n > 0 ? epochs->list[epochs->n - 1].number : 0;
}

bool replica_has_tables(const struct replica *r, uint64_t at)
{
	const struct commit_log *bytes = &r->config.log->bytes;
	if (r->is_classic || !r->config.needs_tables)
		return true;
	/* If retention ran after the table copy, it lacks the ends of newly expired queues. */
	bool skips_segments = bytes->begin == bytes->end && at > r->tables_begin;
	return r->tables_epoch > 0 && r->tables_epoch >= replica_last_epoch(r) && !skips_segments;
}

bool replica_may_serve_tables(const struct replica *r, struct replica_tip tip)
{
	bool is_outlived = tip.end > 0 && tip.end < r->config.log->bytes.begin;
	return replica_has(r, tip.epoch, tip.end) && !is_outlived;
}

bool replica_has_only_changes(const struct replica *r)
{
	const struct log *log = r->config.log;
	const struct queue *changes =
		queues_find(&log->queues, slice_str(CHANGES_TOPIC), CHANGES_QUEUE_ID);
	return changes && log->bytes.begin == 0 && log->reveal.end == replica_tip(r).end &&
	       log->queues.n_units == (uint64_t)changes->visible;
}

uint64_t replica_messages_end(const struct replica *r)
{
	const struct queues *queues = &r->config.log->queues;
	const struct queue *changes =
		queues_find(queues, slice_str(CHANGES_TOPIC), CHANGES_QUEUE_ID);
	const struct queue *q;
	uint64_t end = 0;
	for (uint32_t pos = 0; (q = queues_next(queues, &pos));)
		if (q != changes && q->max_phys > end)
			end = q->max_phys;
	return end;
}

struct mosaic_replication_status log_replication(const struct log *log)
{
	struct mosaic_replication_status status = { .struct_size = sizeof(status) };
	if (log->config.repl_ops && log->config.repl_ops->status)
		log->config.repl_ops->status(log->config.repl, &status);
	return status;
}

bool log_replica_at(const struct log *log, uint32_t index, struct mosaic_replica *out)
{
	const struct mosaic_replication_ops *ops = log->config.repl_ops;
	*out = (struct mosaic_replica){ .struct_size = sizeof(*out) };
	return log->is_replicated && ops->replica_at &&
	       ops->replica_at(log->config.repl, index, out) == 0;
}
