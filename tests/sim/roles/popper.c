#include "sim/roles/popper.h"
#include <inttypes.h>

#define INVISIBLE_MS 2000
#define POLL_MS 5000
#define ERROR_PAUSE_NS (1500 * MS_NS)
#define UNACKED_ONE_IN 10

static void on_ack(void *ctx, uint32_t id, const struct response *response)
{
	struct popper *p = ctx;
	/* If the message was popped again meanwhile, this acknowledgement had no effect. */
	if (response->code == RES_SUCCESS && !p->history->messages[id].is_left_unacked)
		p->history->messages[id].pop_acked_ns = p->agent.sim->now_ns;
}

static void acknowledge(struct popped_queue *q, uint32_t id, int64_t offset, int64_t pop_ms)
{
	struct agent *a = &q->popper->agent;
	const struct agent_request request = { .address = a->route[0], .code = REQ_ACK_MESSAGE,
					       .done = on_ack, .ctx = q->popper, .tag = id };
	agent_send(a, &request, "consumerGroup=%s topic=%s queueId=0 offset=%" PRId64
		   " extraInfo=%" PRId64 "+%" PRId64 "+%d+0+0+b0+0+%" PRId64,
		   reader_groups[READER_POP], queue_topics[q->queue], offset, offset, pop_ms,
		   INVISIBLE_MS, offset);
}

static void on_pop(void *ctx, uint32_t tag, const struct response *response)
{
	struct popped_queue *q = ctx;
	struct popper *p = q->popper;
	struct mosaic_slice body = response->body;
	struct message m;
	(void)tag;
	for (uint32_t id; (id = records_next(p->agent.sim, &body, &m));) {
		struct sent_message *sent = history_find(p->history, q->queue, id);
		if (!sent)
			return;
		history_delivered(p->history, READER_POP, sent, m.queue_offset, q->requested_ns);
		sent->is_left_unacked = sim_chance(p->agent.sim, UNACKED_ONE_IN);
		if (!sent->is_left_unacked)
			acknowledge(q, id, m.queue_offset, response_number(response, "popTime"));
	}
	bool is_served = response->code == RES_SUCCESS || response->code == RES_POLLING_TIMEOUT;
	agent_schedule(&p->agent, &q->timer, is_served ? 20 * MS_NS : ERROR_PAUSE_NS);
}

static void pop(struct mosaic_timer *timer)
{
	struct popped_queue *q = timer->data;
	struct agent *a = &q->popper->agent;
	const struct agent_request request = { .address = a->route[0], .code = REQ_POP_MESSAGE,
					       .timeout_ns = (POLL_MS + 3000) * MS_NS,
					       .done = on_pop, .ctx = q };
	q->requested_ns = a->sim->now_ns;
	agent_send(a, &request, "consumerGroup=%s topic=%s queueId=0 maxMsgNums=32 initMode=0 "
		   "invisibleTime=%d pollTime=%d bornTime=0",
		   reader_groups[READER_POP], queue_topics[q->queue], INVISIBLE_MS, POLL_MS);
}

void popper_start(struct popper *p, struct cluster *c, struct history *h)
{
	*p = (struct popper){ .history = h };
	agent_start(&p->agent, c, reader_groups[READER_POP]);
	for (enum test_queue queue = 0; queue < N_QUEUES; queue++) {
		struct popped_queue *q = &p->queues[queue];
		*q = (struct popped_queue){ .popper = p, .queue = queue,
					    .timer = { .fire = pop, .data = q } };
		if (reader_subscribes(READER_POP, queue))
			agent_schedule(&p->agent, &q->timer, SECOND_NS);
	}
}
