#include "sim/roles/producer.h"
#include <stdio.h>

/* Keeps the records of an episode well below the size that retention keeps. */
#define MESSAGES_PER_EPISODE 150

static void on_sent(void *ctx, uint32_t tag, const struct response *response)
{
	struct producer *p = ctx;
	uint32_t id = tag / 2;
	bool is_delayed = tag % 2;
	p->n_in_flight--;
	if (response->code == RES_SUCCESS)
		history_acked(p->history, id,
			      is_delayed ? -1 : response_number(response, "queueOffset"));
}

static const char *draw_delay(struct sim *s, enum test_queue queue)
{
	if (queue != QUEUE_BUSY_1 || !sim_chance(s, 4))
		return "";
	return sim_chance(s, 2) ? "DELAY\1" "1\2" : "TIMER_DELAY_MS\1" "1500\2";
}

uint32_t producer_send(struct producer *p, enum test_queue queue)
{
	char body[16];
	if (!p->agent.is_writable)
		return 0;
	uint32_t id = history_send(p->history, queue);
	const char *delay = draw_delay(p->agent.sim, queue);
	snprintf(body, sizeof(body), "%u", id);
	const struct agent_request request = { .address = p->agent.route[0],
					       .code = REQ_SEND_MESSAGE_V2,
					       .body = slice_str(body),
					       .done = on_sent,
					       .ctx = p,
					       .tag = 2 * id + (delay[0] != 0) };
	p->n_in_flight++;
	agent_send(&p->agent, &request, "a=producer b=%s e=%d f=0 g=1 h=0 i=%s %s",
		   queue_topics[queue], queue_id_of(queue), delay,
		   queue == QUEUE_AUTO ? "c=TBW102 d=1" : "");
	return id;
}

static void send_next(struct mosaic_timer *timer)
{
	struct producer *p = timer->data;
	enum test_queue queue = sim_below(p->agent.sim, N_QUEUES);
	if (p->budget == 0)
		return;
	if (producer_send(p, p->uses[queue] ? queue : QUEUE_BUSY_0) != 0)
		p->budget--;
	p->n_hurried -= p->n_hurried > 0;
	agent_schedule(&p->agent, timer, p->n_hurried > 0 ? 2 * MS_NS : p->period_ns);
}

void producer_resume(struct producer *p)
{
	struct sim *s = p->agent.sim;
	p->uses[QUEUE_QUIET] = sim_chance(s, 5);
	p->uses[QUEUE_AUTO] |= sim_chance(s, 2);
	p->period_ns = sim_between(s, 80 * MS_NS, 400 * MS_NS);
	p->budget = MESSAGES_PER_EPISODE;
	agent_schedule(&p->agent, &p->timer, p->period_ns);
}

void producer_pause(struct producer *p)
{
	p->budget = 0;
}

void producer_hurry(struct producer *p, uint32_t n_messages)
{
	p->n_hurried = n_messages;
	agent_schedule(&p->agent, &p->timer, 0);
}

void producer_start(struct producer *p, struct cluster *c, struct history *h)
{
	*p = (struct producer){
		.history = h,
		.timer = { .fire = send_next, .data = p },
		.uses = { [QUEUE_BUSY_1] = true, [QUEUE_TEMP_A] = true, [QUEUE_TEMP_B] = true },
	};
	agent_start(&p->agent, c, "producer");
}
