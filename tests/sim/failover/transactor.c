#include "sim/failover/transactor.h"
#include "base/bytes.h"
#include "base/num.h"
#include <inttypes.h>
#include <stdio.h>

#define PERIOD_NS (1500 * MS_NS)
#define SYS_FLAG_HALF 4
#define COMMIT 8
#define HEARTBEAT                                                                                 \
	"{\"clientID\":\"transactor\",\"producerDataSet\":[{\"groupName\":\"transactor\"}]}"

static void commit(struct transactor *t, uint32_t id, int64_t log_offset, int64_t queue_offset)
{
	const struct agent_request request = { .address = t->agent.route[0],
					       .code = REQ_END_TRANSACTION };
	agent_send(&t->agent, &request,
		   "producerGroup=transactor msgId=T%u commitLogOffset=%" PRId64
		   " tranStateTableOffset=%" PRId64 " commitOrRollback=%d",
		   id, log_offset, queue_offset, COMMIT);
}

/* An acknowledged half message must become a message, whatever happens to the commit request. */
static void on_half_sent(void *ctx, uint32_t id, const struct response *response)
{
	struct transactor *t = ctx;
	uint8_t message_id[16];
	if (response->code != RES_SUCCESS)
		return;
	history_acked(t->history, id, -1);
	ASSERT(num_parse_hex(header_str(response->header, "msgId"), message_id,
			     sizeof(message_id)) == 0);
	if (!sim_chance(t->agent.sim, 4))
		commit(t, id, (int64_t)get_be64(message_id + 8),
		       response_number(response, "queueOffset"));
}

static void on_request(void *ctx, struct request *req)
{
	struct mosaic_slice key = header_str(&req->header, "msgId");
	int64_t log_offset, queue_offset;
	int32_t id;
	if (req->header.code == REQ_CHECK_TRANSACTION_STATE && key.len > 1 &&
	    num_parse_i32(slice(key.ptr + 1, key.len - 1), &id) == 0 &&
	    header_i64(&req->header, "commitLogOffset", &log_offset) == 0 &&
	    header_i64(&req->header, "tranStateTableOffset", &queue_offset) == 0)
		commit(ctx, (uint32_t)id, log_offset, queue_offset);
}

static void begin_transaction(struct transactor *t)
{
	char body[16];
	uint32_t id = history_send(t->history, QUEUE_BUSY_1);
	snprintf(body, sizeof(body), "%u", id);
	const struct agent_request request = { .address = t->agent.route[0],
					       .code = REQ_SEND_MESSAGE_V2,
					       .body = slice_str(body),
					       .done = on_half_sent, .ctx = t, .tag = id };
	t->budget--;
	agent_send(&t->agent, &request,
		   "a=transactor b=%s e=%d f=%d g=1 h=0 "
		   "i=TRAN_MSG\1true\2PGROUP\1transactor\2UNIQ_KEY\1T%u\2",
		   queue_topics[QUEUE_BUSY_1], queue_id_of(QUEUE_BUSY_1), SYS_FLAG_HALF, id);
}

/* The heartbeat lets a new master check the open transactions. */
static void next_request(struct mosaic_timer *timer)
{
	struct transactor *t = timer->data;
	const struct agent_request heartbeat = { .address = t->agent.route[0],
						 .code = REQ_HEART_BEAT,
						 .body = slice_str(HEARTBEAT) };
	agent_schedule(&t->agent, timer, PERIOD_NS);
	agent_send(&t->agent, &heartbeat, " ");
	if (t->budget > 0 && t->agent.is_writable)
		begin_transaction(t);
}

void transactor_start(struct transactor *t, struct cluster *c, struct history *h)
{
	*t = (struct transactor){ .history = h,
				  .handler = { .ctx = t, .request = on_request },
				  .timer = { .fire = next_request, .data = t } };
	agent_start(&t->agent, c, "transactor");
	t->agent.dialer.handler = &t->handler;
	agent_schedule(&t->agent, &t->timer, PERIOD_NS);
}
