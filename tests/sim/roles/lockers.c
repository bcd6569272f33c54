#include "sim/roles/lockers.h"
#include <stdio.h>
#include <string.h>

#define PERIOD_NS (800 * MS_NS)
#define VALID_NS (30 * SECOND_NS) /* the Java client trusts a lock for this long */

/* Each episode uses other queue ids, so a lock that an earlier one lost has no effect. */
static void enter_episode(struct lockers *l)
{
	if (l->number == l->episode->number)
		return;
	l->number = l->episode->number;
	memset(l->is_contested, 0, sizeof(l->is_contested));
	for (int i = 0; i < 2; i++)
		memset(l->clients[i].locks, 0, sizeof(l->clients[i].locks));
}

/* A replica cannot tell a dead peer from an unreachable one, nor a lost disk from a new group. */
static bool may_lose_lock(const struct episode *e)
{
	return exemptions_use(e->exemptions, EXEMPT_LOCK, e->has_isolation || e->has_blank_master);
}

static void check_granted(struct locker *self, uint32_t queue)
{
	struct lockers *l = self->both;
	struct sim *sim = self->agent.sim;
	const struct locker *other = &l->clients[self == l->clients];
	const struct held_lock *lock = &other->locks[queue];
	if (lock->since_ns == 0 || lock->renewed_ns + VALID_NS < sim->now_ns)
		return;
	if (!l->is_contested[queue] && !may_lose_lock(l->episode))
		sim_fail(sim, "lock: %s is granted queue %u, which %s has held for %.3f s",
			 self->agent.node->name, queue, other->agent.node->name,
			 (double)(sim->now_ns - lock->since_ns) / 1e9);
	l->is_contested[queue] = true;
}

static void on_unlocked(void *ctx, uint32_t queue_id, const struct response *response)
{
	struct locker *self = ctx;
	(void)queue_id;
	(void)response;
	agent_schedule(&self->agent, &self->timer, PERIOD_NS);
}

static void on_locked(void *ctx, uint32_t queue_id, const struct response *response)
{
	struct locker *self = ctx;
	struct held_lock *lock = &self->locks[queue_id % LOCKED_QUEUES];
	enter_episode(self->both);
	agent_schedule(&self->agent, &self->timer, PERIOD_NS);
	if (response->code != RES_SUCCESS || queue_id / LOCKED_QUEUES != self->both->number)
		return;
	if (!memmem(response->body.ptr, response->body.len, "queueId", strlen("queueId"))) {
		lock->since_ns = 0;
		return;
	}
	check_granted(self, queue_id % LOCKED_QUEUES);
	lock->renewed_ns = self->requested_ns;
	if (lock->since_ns == 0)
		lock->since_ns = self->agent.sim->now_ns;
}

/* Acquires, renews or releases the lock of a random queue. */
static void next_request(struct mosaic_timer *timer)
{
	struct locker *self = timer->data;
	struct agent *a = &self->agent;
	uint32_t queue = sim_below(a->sim, LOCKED_QUEUES);
	char body[200];
	enter_episode(self->both);
	bool releases = self->locks[queue].since_ns != 0 && sim_chance(a->sim, 2);
	uint32_t queue_id = self->both->number * LOCKED_QUEUES + queue;
	snprintf(body, sizeof(body),
		 "{\"consumerGroup\":\"orderly\",\"clientId\":\"%s\",\"mqSet\":[{\"topic\":"
		 "\"Busy\",\"brokerName\":\"b0\",\"queueId\":%u}]}", a->node->name, queue_id);
	const struct agent_request request = {
		.address = a->route[0],
		.code = releases ? REQ_UNLOCK_BATCH_MQ : REQ_LOCK_BATCH_MQ,
		.body = slice_str(body),
		.done = releases ? on_unlocked : on_locked, .ctx = self, .tag = queue_id,
	};
	if (releases)
		self->locks[queue].since_ns = 0;
	self->requested_ns = a->sim->now_ns;
	agent_send(a, &request, " ");
}

void lockers_start(struct lockers *l, struct cluster *c, const struct episode *e)
{
	*l = (struct lockers){ .episode = e };
	for (struct locker *self = l->clients; self < l->clients + 2; self++) {
		agent_start(&self->agent, c, self == l->clients ? "locker0" : "locker1");
		self->both = l;
		self->timer = (struct mosaic_timer){ .fire = next_request, .data = self };
		agent_schedule(&self->agent, &self->timer, PERIOD_NS);
	}
}
