#include "support/coord_memory.h"
#include "base/host.h"
#include "base/list.h"
#include <stdio.h>

struct mosaic_coordinator {
	const struct mosaic_host *host;
	struct coord_memory *shared;
	uint32_t index;
	struct list delayed;
};

struct delayed_completion {
	struct list link;
	struct mosaic_timer timer;
	const struct mosaic_host *host;
	struct mosaic_req *req;
	struct coord_memory *swaps_in; /* if not NULL, req is a swap that has not run yet */
};

/* ---- the shared store ---- */

static uint32_t draw(struct coord_memory *m, uint32_t below)
{
	m->random = m->random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
	return (uint32_t)(m->random >> 33) % below;
}

static bool happens(struct coord_memory *m, uint32_t percent)
{
	return percent > 0 && draw(m, 100) < percent;
}

static struct mosaic_slice bytes_of(const struct coord_value *value)
{
	return slice(value->bytes, value->len);
}

static void assign(struct coord_value *to, struct mosaic_slice from)
{
	to->len = from.len;
	if (from.len > 0)
		memcpy(to->bytes, from.ptr, from.len);
}

static struct coord_key *key_of(struct coord_memory *m, const char *name)
{
	struct coord_key *key = m->keys;
	while (key->name[0] && strcmp(key->name, name) != 0)
		ASSERT(++key < m->keys + COORD_MEMORY_KEYS);
	snprintf(key->name, sizeof(key->name), "%s", name);
	return key;
}

static struct mosaic_slice value_of(const struct coord_key *key, uint32_t age)
{
	return bytes_of(&key->history[(key->n_swaps - age) % COORD_MEMORY_HISTORY]);
}

static bool run_swap(struct coord_memory *m, struct coord_key *key, struct mosaic_slice expected,
		     struct mosaic_slice value)
{
	if (!slice_eq(value_of(key, 0), expected))
		return false;
	assign(&key->history[++key->n_swaps % COORD_MEMORY_HISTORY], value);
	m->n_done++;
	if (m->on_swap)
		m->on_swap(m->ctx, key->name, value);
	return true;
}

static void run_late_swaps(struct coord_memory *m)
{
	m->n_requests++;
	for (struct coord_late_swap *s = m->late; s < m->late + COORD_MEMORY_LATE; s++) {
		if (!s->key || s->at_request > m->n_requests)
			continue;
		run_swap(m, s->key, bytes_of(&s->expected), bytes_of(&s->value));
		s->key = NULL;
	}
}

/* If all slots are in use, the swap is lost. */
static void postpone_swap(struct coord_memory *m, const struct mosaic_coordinator_request *request)
{
	for (struct coord_late_swap *s = m->late; s < m->late + COORD_MEMORY_LATE; s++) {
		if (s->key)
			continue;
		s->key = key_of(m, request->key);
		s->at_request = m->n_requests + 1 + draw(m, 40);
		assign(&s->expected, request->expected);
		assign(&s->value, request->value);
		return;
	}
}

struct mosaic_slice coord_memory_get(struct coord_memory *m, const char *key)
{
	return value_of(key_of(m, key), 0);
}

void coord_memory_set(struct coord_memory *m, const char *key, struct mosaic_slice value)
{
	run_swap(m, key_of(m, key), coord_memory_get(m, key), value);
}

void coord_memory_wipe(struct coord_memory *m)
{
	for (uint32_t i = 0; i < COORD_MEMORY_KEYS; i++) {
		m->keys[i].name[0] = '\0';
		m->keys[i].n_swaps = 0;
		for (uint32_t k = 0; k < COORD_MEMORY_HISTORY; k++)
			m->keys[i].history[k].len = 0;
	}
	for (uint32_t i = 0; i < COORD_MEMORY_LATE; i++)
		m->late[i].key = NULL;
}

/* ---- the plugin ---- */

static void return_value(struct mosaic_coordinator_request *request, struct mosaic_slice value)
{
	memcpy(request->current, value.ptr, value.len);
	request->current_len = value.len;
}

static uint32_t swap_with_faults(struct coord_memory *m, struct mosaic_coordinator_request *request)
{
	struct coord_key *key = key_of(m, request->key);
	run_late_swaps(m);
	if (happens(m, m->faults.lost_swaps))
		return MOSAIC_SWAP_UNKNOWN;
	if (happens(m, m->faults.late_swaps)) {
		postpone_swap(m, request);
		return MOSAIC_SWAP_UNKNOWN;
	}
	if (happens(m, m->faults.repeated_swaps))
		run_swap(m, key, request->expected, request->value);
	bool is_done = run_swap(m, key, request->expected, request->value);
	if (happens(m, m->faults.lost_outcomes))
		return MOSAIC_SWAP_UNKNOWN;
	if (!is_done)
		return_value(request, value_of(key, 0));
	return is_done ? MOSAIC_SWAP_DONE : MOSAIC_SWAP_CONFLICT;
}

static void complete_now(struct mosaic_timer *timer)
{
	struct delayed_completion *d = timer->data;
	d->host->timer_stop(d->host, timer);
	if (d->swaps_in) {
		struct mosaic_coordinator_request *request =
			CONTAINER_OF(d->req, struct mosaic_coordinator_request, req);
		request->outcome = swap_with_faults(d->swaps_in, request);
	}
	d->host->complete(d->host, d->req, 0, NULL);
	list_remove(&d->link);
	d->host->free(d->host, d);
}

static struct delayed_completion *complete_after(struct mosaic_coordinator *c,
						 struct mosaic_req *req, uint32_t delay_ms)
{
	struct delayed_completion *d = c->host->alloc(c->host, sizeof(*d));
	ASSERT(d);
	*d = (struct delayed_completion){ .timer = { .fire = complete_now, .data = d },
					  .host = c->host,
					  .req = req };
	list_add_tail(&c->delayed, &d->link);
	c->host->timer_start(c->host, &d->timer, delay_ms * MS_NS);
	return d;
}

static int32_t complete_later(struct mosaic_coordinator *c, struct mosaic_req *req)
{
	complete_after(c, req, draw(c->shared, c->shared->faults.max_delay_ms + 1));
	return MOSAIC_PENDING;
}

static int32_t memory_read(struct mosaic_coordinator *c, struct mosaic_coordinator_request *request)
{
	struct coord_memory *m = c->shared;
	if (m->faults.is_down)
		return MOSAIC_E_AGAIN;
	run_late_swaps(m);
	uint32_t age = happens(m, m->faults.stale_reads) ? draw(m, COORD_MEMORY_HISTORY) : 0;
	return_value(request, value_of(key_of(m, request->key), age));
	return complete_later(c, &request->req);
}

static bool is_leader(const struct mosaic_coordinator *c)
{
	return !c->shared->faults.is_down && !(c->shared->faults.followers >> c->index & 1);
}

static int32_t memory_swap(struct mosaic_coordinator *c, struct mosaic_coordinator_request *request)
{
	if (is_leader(c) && c->shared->faults.commit_ms > 0) {
		c->shared->n_slow_swaps++;
		complete_after(c, &request->req, c->shared->faults.commit_ms)->swaps_in = c->shared;
		return MOSAIC_PENDING;
	}
	request->outcome = is_leader(c) ? swap_with_faults(c->shared, request)
					: MOSAIC_SWAP_NOT_LEADER;
	return complete_later(c, &request->req);
}

static void memory_status(struct mosaic_coordinator *c, struct mosaic_coordinator_status *out)
{
	if (!c->shared->faults.is_down)
		out->state = is_leader(c) ? MOSAIC_COORDINATOR_LEADER : MOSAIC_COORDINATOR_FOLLOWER;
}

static int32_t memory_create(const struct mosaic_host *host, const void *options,
			     struct mosaic_coordinator **out, struct mosaic_error *error)
{
	const struct coord_memory_options *o = options;
	(void)error;
	*out = host->alloc(host, sizeof(**out));
	if (!*out)
		return MOSAIC_E_NOMEM;
	**out = (struct mosaic_coordinator){ .host = host, .shared = o->shared, .index = o->index };
	list_init(&(*out)->delayed);
	return 0;
}

static int32_t memory_open(struct mosaic_coordinator *c, struct mosaic_error *error)
{
	(void)c;
	(void)error;
	return 0;
}

static int32_t memory_close(struct mosaic_coordinator *c, struct mosaic_req *req)
{
	LIST_FOR_SAFE(it, &c->delayed)
		complete_now(&LIST_ENTRY(it, struct delayed_completion, link)->timer);
	c->host->complete(c->host, req, 0, NULL);
	return MOSAIC_PENDING;
}

static void memory_destroy(struct mosaic_coordinator *c)
{
	c->host->free(c->host, c);
}

const struct mosaic_coordinator_ops coord_memory_ops = {
	.struct_size = sizeof(coord_memory_ops),
	.create = memory_create,
	.open = memory_open,
	.read = memory_read,
	.swap = memory_swap,
	.status = memory_status,
	.close = memory_close,
	.destroy = memory_destroy,
};

void coord_memory_init(struct coord_memory *m, uint64_t seed)
{
	/* Not a memset of the whole struct: the simulator calls this for each of many runs. */
	memset(m, 0, offsetof(struct coord_memory, keys));
	coord_memory_wipe(m);
	m->random = seed;
	m->plugin.desc = (struct mosaic_plugin){ .name = "coord-memory",
						 .kind = MOSAIC_COORDINATOR };
	m->plugin.ops.coordinator = coord_memory_ops;
}

struct plugin_instance coord_memory_instance(struct coord_memory *m, uint32_t index)
{
	ASSERT(index < COORD_MEMORY_INSTANCES);
	m->options[index] = (struct coord_memory_options){ .shared = m, .index = index };
	return (struct plugin_instance){ .plugin = &m->plugin, .options = &m->options[index] };
}
