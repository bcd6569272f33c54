/* END_TRANSACTION 37 (EndTransactionProcessor of 5.3.3): as a rule oneway. */
#include "transaction/transactions_priv.h"

/* After a power cut the offsets that a producer knows may be those of another message. */
static bool names_message(const struct header *h, const struct message *half)
{
	struct mosaic_slice key = props_find(half->props, PROP_UNIQ_KEY);
	struct mosaic_slice message = header_str(h, "msgId");
	struct mosaic_slice transaction = header_str(h, "transactionId");
	uint8_t at[MESSAGE_ID_MAX];
	if (!key.ptr || slice_eq(message, key) || slice_eq(transaction, key))
		return true;
	/* A client that makes no keys knows the message by its place alone. */
	uint32_t len = message_offset_id(at, &half->store_host, half->phys_offset);
	return transaction.len == 0 && (message.len == 0 || slice_eq(message, slice(at, len)));
}

/* NULL, or why the request cannot end this record. */
static const char *fault_of(struct transactions *t, const struct header *h,
			    const struct message *half)
{
	int64_t id;
	if (!slice_is(half->topic, TOPIC_HALVES) || !record_has_unit(half->sys_flag))
		return "Find prepared transaction message failed";
	if (!slice_eq(header_str(h, "producerGroup"), props_find(half->props, PROP_PRODUCER_GROUP)))
		return "The producer group wrong";
	if (header_i64(h, "tranStateTableOffset", &id) != 0 || id != half->queue_offset)
		return "The transaction state table offset wrong";
	if (!names_message(h, half))
		return "the half message at this offset has a different message id";
	if (!window_is_open(t->window, id))
		return "the transaction has already ended";
	return NULL;
}

static void confirm_rollback_again(void *transactions, struct request *req);

/* Responds to a rollback once its op record, the only trace of a rollback, is in the log. */
static void confirm_rollback(struct transactions *t, const struct request *req)
{
	int rc = half_ops_write(t);
	if (rc == 0)
		sends_answer_kept(t->sends, req);
	else if (rc == MOSAIC_E_AGAIN)
		sends_await_space(t->sends, req, confirm_rollback_again, t);
	else
		reply_remark(&req->ticket, RES_FLUSH_DISK_TIMEOUT,
			     "the transaction was rolled back, but the commit log cannot accept "
			     "the rollback record now");
}

static void confirm_rollback_again(void *transactions, struct request *req)
{
	confirm_rollback(OBJECT_OF(transactions, transactions, TRANSACTIONS_MAGIC), req);
}

static struct send_result roll_back(struct transactions *t, const struct request *req,
				    const struct message *half)
{
	const char *fault = fault_of(t, &req->header, half);
	if (fault)
		return send_refused(RES_SYSTEM_ERROR, fault);
	int rc = half_end(t, half->queue_offset, NULL);
	if (rc != 0 || req->ticket.oneway)
		return send_status(rc);
	confirm_rollback(t, req);
	return send_status(MOSAIC_PENDING);
}

static struct send_result commit(struct transactions *t, const struct request *req,
				 const struct message *half)
{
	const char *fault = fault_of(t, &req->header, half);
	if (fault)
		return send_refused(RES_SYSTEM_ERROR, fault);
	if (half_is_orphan(t, half))
		return send_status(MOSAIC_E_NOTFOUND);
	struct message m = *half;
	half_restore(&m);
	m.sys_flag = (m.sys_flag & ~SYS_TRANSACTION_MASK) | SYS_TRANSACTION_COMMIT;
	const struct topic *topic = topics_find(t->tables.topics, m.topic);
	if (topic && topic->write_queues > 0 && m.queue_id >= topic_queue_count(topic))
		m.queue_id %= topic->write_queues; /* its queue was taken away */
	int rc = half_end(t, half->queue_offset, &m);
	/* A half whose topic is gone is given up in the end. A full disk must not lead to that. */
	if (rc == MOSAIC_E_NOSPACE)
		map_remove(&t->checks.counts, NUMBER_KEY(half->queue_offset));
	return send_status(rc);
}

void transactions_on_end(void *transactions, struct request *req)
{
	struct transactions *t = OBJECT_OF(transactions, transactions, TRANSACTIONS_MAGIC);
	int64_t phys_offset;
	int32_t verdict;
	if (header_i64(&req->header, "commitLogOffset", &phys_offset) != 0)
		reply_missing(&req->ticket, "commitLogOffset");
	else if (header_i32(&req->header, "commitOrRollback", &verdict) != 0)
		reply_missing(&req->ticket, "commitOrRollback");
	else if (verdict == SYS_TRANSACTION_COMMIT)
		inbox_add(t, req, phys_offset, commit);
	else if (verdict == SYS_TRANSACTION_ROLLBACK)
		inbox_add(t, req, phys_offset, roll_back);
	else if (verdict == 0) /* the producer does not know yet */
		reply_code(&req->ticket, RES_SUCCESS);
	else
		reply_remark(&req->ticket, RES_SYSTEM_ERROR, "commitOrRollback must be 0, 8 or 12");
}
