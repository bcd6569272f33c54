#include "pop/journal.h"
#include "base/hash.h"
#include "base/limit_watch.h"
#include "base/mem.h"
#include "wire/codes.h"
#include <stdlib.h>

#define PAGE_BYTES 3072 /* with one more entry, a record fits into any segment */
#define RETRY_NS (2 * MS_NS)

struct page {
	struct list link;
	struct entry_writer writer;
	bool is_forced; /* its entries are already in effect */
};

/* ---- answers ---- */

static struct share_limit wait_limit(const struct journal *j)
{
	return (struct share_limit){ j->limits->max_waiting_acks, UINT64_MAX, "pop_responses" };
}

static void owed_free(struct owed *owed)
{
	peer_share_remove(&owed->journal->waits, owed->to.peer, 0, owed->is_attributed);
	if (owed->release)
		owed->release(owed);
	ticket_drop(&owed->to);
	free(owed);
}

/* A replaced master would hand out messages that were acknowledged at its successor. */
static bool must_replicate(const struct tables *t)
{
	return t->changes->has_failover || t->self->may_be_replaced;
}

static bool is_overdue(const struct journal *j)
{
	const struct gate *gate = log_gate(j->tables->log);
	return gate_lacks_slaves(gate) || !gate_is_open(gate, j->overdue_end);
}

bool journal_is_stalled(const struct journal *j)
{
	return must_replicate(j->tables) && is_overdue(j);
}

/* An overdue pop delivers its messages anyway, so it no longer limits the acks that are at risk. */
static bool may_skip_gate(const struct journal *j)
{
	return !is_overdue(j) && !j->tables->self->may_be_replaced &&
	       !log_gate(j->tables->log)->is_broken;
}

static void owed_kept(struct gate_wait *gate, enum gate_result result)
{
	struct owed *owed = CONTAINER_OF(gate, struct owed, gate);
	if (result != GATE_KEPT)
		owed->journal->overdue_end = gate->end;
	if (result != GATE_KEPT && must_replicate(owed->journal->tables))
		reply_remark(&owed->to, RES_SERVICE_NOT_AVAILABLE,
			     "service not available now: the result of the request was not "
			     "replicated to the slaves in time; try again");
	else
		owed->answer(owed, sends_gate_code(result));
	owed_free(owed);
}

void journal_refuse(const struct journal *j, const struct ticket *to, int error)
{
	sends_answer_failed(j->sends, to, send_status(error));
}

/* All entries are written (0), or given up. */
static void settle(struct journal *j, int status)
{
	struct log *log = j->tables->log;
	while (!list_empty(&j->owed)) {
		struct owed *owed = LIST_ENTRY(j->owed.next, struct owed, gate.link);
		list_remove(&owed->gate.link);
		if (status != 0) {
			journal_refuse(j, &owed->to, status);
			owed_free(owed);
		} else if (gate_is_open(log_gate(log), j->end) ||
			   (owed->skips_gate && may_skip_gate(j))) {
			owed_kept(&owed->gate, GATE_KEPT);
		} else {
			gate_add(log_gate(log), &owed->gate, log_end(log));
		}
	}
}

void journal_owe(struct journal *j, const struct ticket *to, struct owed *owed)
{
	owed->journal = j;
	owed->to = ticket_keep(to);
	owed->gate.done = owed_kept;
	list_add_tail(&j->owed, &owed->gate.link);
	owed->is_attributed = peer_share_add(&j->waits, to->peer, 0, wait_limit(j));
}

bool journal_admits(struct journal *j, const struct ticket *to)
{
	if (!state_leads(j->state))
		reply_remark(to, RES_SERVICE_NOT_AVAILABLE,
			     "service not available now: the broker is changing its role");
	else if (!peer_share_admits(&j->waits, to->peer, wait_limit(j)) ||
		 limit_refuses(j->tables->host, LIMIT_PARKED_BYTES, j->bytes,
			       j->limits->max_parked_bytes))
		reply_remark(to, RES_SYSTEM_BUSY,
			     "too many responses are waiting for a flush or for slaves (options "
			     "\"maxWaitingAcks\", \"maxParkedBytes\"): try again");
	else
		return true;
	return false;
}

/* ---- records ---- */

static struct page *open_page(struct journal *j, bool is_forced)
{
	struct page *page = LIST_ENTRY(j->pages.prev, struct page, link);
	if (list_empty(&j->pages) || page->writer.body.len >= PAGE_BYTES ||
	    page->is_forced != is_forced) {
		page = mem_alloc(sizeof(*page));
		page->is_forced = is_forced;
		list_add_tail(&j->pages, &page->link);
		j->bytes += PAGE_BYTES;
	}
	return page;
}

void journal_add(struct journal *j, const struct entry *e)
{
	entry_write(&open_page(j, false)->writer, e);
}

void journal_add_unawaited(struct journal *j, const struct entry *e)
{
	/* A log can break while it appends the last page, which must then stay unchanged. */
	if (!j->is_started || log_is_broken(j->tables->log))
		return;
	journal_add(j, e);
	j->tables->host->timer_start(j->tables->host, &j->retry, 0);
}

void journal_add_barrier(struct journal *j)
{
	(void)open_page(j, false);
}

void journal_force(struct journal *j, const struct entry *e)
{
	struct ledger_record record = { .at = log_end(j->tables->log) };
	entry_write(&open_page(j, true)->writer, e);
	struct lane *lane = j->ledger ? ledger_apply_entry(j->ledger, e, &record) : NULL;
	if (lane)
		j->tell(j->ctx, e, lane);
}

static void page_free(struct journal *j, struct page *page)
{
	j->bytes -= PAGE_BYTES;
	list_remove(&page->link);
	buf_free(&page->writer.body);
	free(page);
}

static int page_write(struct journal *j, struct page *page)
{
	const struct tables *t = j->tables;
	struct queue *queue = state_queue(j->state);
	struct mosaic_slice body = entry_writer_body(&page->writer);
	struct message m = { .topic = queue_topic(queue),
			     .body = body,
			     .body_crc = hash_crc32(body.ptr, body.len) & INT32_MAX,
			     .prepared_offset = STATE_MARK,
			     .born_ms = (int64_t)host_wall_ms(t->host),
			     .born_host = t->self->store_host,
			     .store_host = t->self->store_host };
	int rc = log_append(t->log, queue, &m, &j->end);
	if (rc != 0)
		return rc;
	struct ledger_record record = { body, m.queue_offset, (uint64_t)m.phys_offset,
					(int64_t)host_now_ns(t->host) };
	if (j->ledger)
		ledger_apply(j->ledger, &record, j->tell, j->ctx);
	else
		j->apply(j->ctx, &record);
	page_free(j, page);
	return 0;
}

/* Discards the entries that are not forced. Returns the error, or 0 if there were none. */
static int give_up(struct journal *j, int error)
{
	int rc = 0;
	LIST_FOR_SAFE(it, &j->pages) {
		struct page *page = LIST_ENTRY(it, struct page, link);
		if (page->is_forced)
			continue;
		page_free(j, page);
		rc = error;
	}
	settle(j, rc);
	return rc;
}

static __attribute__((noinline)) int write_and_settle(struct journal *j)
{
	int rc = 0;
	while (rc == 0 && !list_empty(&j->pages))
		rc = page_write(j, LIST_ENTRY(j->pages.next, struct page, link));
	if (rc == 0)
		settle(j, 0);
	else if (rc == MOSAIC_E_AGAIN)
		j->tables->host->timer_start(j->tables->host, &j->retry, RETRY_NS);
	else
		rc = give_up(j, rc);
	return rc;
}

int journal_write(struct journal *j)
{
	/* This runs after every burst, also on a broker without pop consumers. */
	return list_empty(&j->pages) && list_empty(&j->owed) ? 0 : write_and_settle(j);
}

void journal_flush(struct journal *j)
{
	/* The responses of the first round can add entries. The second round has no responses. */
	for (int round = 0; round < 2; round++)
		if (journal_write(j) == MOSAIC_E_AGAIN)
			give_up(j, MOSAIC_E_AGAIN);
}

static void write_again(struct mosaic_timer *timer)
{
	struct journal *j = timer->data;
	journal_write(j);
	log_run_end(j->tables->log);
}

/* ---- life ---- */

void journal_init(struct journal *j)
{
	list_init(&j->pages);
	list_init(&j->owed);
	j->retry = (struct mosaic_timer){ .fire = write_again, .data = j };
}

void journal_start(struct journal *j)
{
	j->end = log_end(j->tables->log);
	j->overdue_end = 0;
	j->is_started = true;
}

void journal_stop(struct journal *j)
{
	j->is_started = false;
	journal_flush(j);
	LIST_FOR_SAFE(it, &j->pages) /* the next master finds the same corrections */
		page_free(j, LIST_ENTRY(it, struct page, link));
	j->tables->host->timer_stop(j->tables->host, &j->retry);
}
