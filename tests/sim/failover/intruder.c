#include "sim/failover/intruder.h"
#include "base/mem.h"
#include "disk.h"
#include "sim/disk_copy.h"
#include "sim/group.h"
#include "support/coord_memory.h"
#include <stdlib.h>
#include <string.h>

#define DAY_MS INT64_C(86400000)
#define REFUSAL_NS (4 * SECOND_NS)
#define STALE_ROUTE_NS (30 * SECOND_NS)

/* ---- the other cluster ---- */

static struct member *add_broker_at(struct cluster *c, uint32_t index, uint32_t node_id)
{
	while (c->sim.n_nodes + 1 < node_id)
		(void)sim_node_add(&c->sim, "unused");
	return cluster_add_broker(c, index);
}

static void fill_group(struct cluster *c, struct agent *client)
{
	const struct agent_request request = { .address = c->brokers[0].address,
					       .code = REQ_SEND_MESSAGE_V2,
					       .body = slice_str("from another cluster") };
	while (!c->sim.has_failed && !(cluster_is_up(c) && group_is_whole(c)))
		cluster_run(c, 100 * MS_NS);
	for (uint64_t n = sim_below(&c->sim, 40); n > 0; n--)
		(void)agent_call(client, &request, "a=p b=Busy c=TBW102 d=2 e=0 f=0 g=1 h=0");
}

/* Runs a pair in a world of its own, a day earlier or later. Returns the disk of the replica that
 * had the spare machine's address. The other replica's address does not exist in this world. */
static struct disk *run_other_cluster(const struct member *spare)
{
	struct sim *s = spare->node->sim;
	struct cluster *c = mem_alloc(sizeof(*c));
	struct cluster_config config = spare->cluster->config;
	struct agent client;
	uint32_t index = sim_chance(s, 3);
	int64_t offset_ms = sim_chance(s, 2) ? DAY_MS : -DAY_MS;
	config.n_brokers = 2;
	cluster_init(c, sim_random(s), &config, false);
	for (uint32_t i = 0; i < CLUSTER_NAMESRVS; i++)
		member_start_in(cluster_add_namesrv(c), 0);
	agent_start(&client, c, "client");
	member_start_in(add_broker_at(c, index, spare->node->id), 0);
	member_start_in(add_broker_at(c, !index, SIM_NODES), 0);
	for (uint32_t i = 0; i < c->sim.n_nodes; i++)
		c->sim.nodes[i].wall_offset_ms = offset_ms;
	fill_group(c, &client);
	if (c->sim.has_failed)
		sim_fail(s, "%s (in the other cluster)", c->sim.failure);
	struct disk *disk = disk_copy(c->brokers[index].node->disk.state);
	cluster_fini(c);
	free(c);
	return disk;
}

/* ---- the spare machine ---- */

void intruder_init(struct intruder *in, struct cluster *c)
{
	struct member *m = cluster_add_broker(c, c->config.n_brokers);
	m->is_replica = m->has_failover = true;
	m->name = c->brokers[0].name;
	m->backup = run_other_cluster(m);
	*in = (struct intruder){ .member = m };
}

bool intruder_is_running(const struct intruder *in)
{
	return in->member->node->disk.state != NULL;
}

bool intruder_needs_record(const struct intruder *in)
{
	return intruder_is_running(in) && (!in->member->original || in->may_be_admitted);
}

/* `model` is a replica that has a disk, whose operations the new disk gets. */
static void start_on(struct intruder *in, const struct member *model, const struct disk *disk)
{
	struct member *m = in->member;
	m->node->disk = model->node->disk;
	m->node->disk.state = disk_copy(disk);
	member_set_disk_full(m, false);
	in->log_end = 0;
	member_start_in(m, 0);
}

void intruder_start_copy(struct intruder *in, const struct member *original, bool may_be_admitted)
{
	struct member *m = in->member;
	sim_say(m->node->sim, "%s gets a copy of the store of %s", m->node->name,
		original->node->name);
	in->may_be_admitted = may_be_admitted;
	m->original = original;
	start_on(in, original, original->node->disk.state);
	if (!may_be_admitted)
		cluster_run(m->cluster, REFUSAL_NS);
}

void intruder_start_stranger(struct intruder *in)
{
	struct member *m = in->member;
	const struct member *model = m->cluster->brokers;
	while (!model->node->disk.state)
		model++;
	sim_say(m->node->sim, "%s of another cluster gets these NameServers", m->node->name);
	m->has_master_id = sim_chance(m->node->sim, 2);
	start_on(in, model, m->backup);
}

bool intruder_is_in_record(const struct intruder *in)
{
	const struct member *m = in->member;
	struct mosaic_slice record = coord_memory_get(m->cluster->coordinator, m->name);
	return record.len > 0 && memmem(record.ptr, record.len, m->address, strlen(m->address));
}

/* Returns what shows that the group has admitted the intruder, or NULL. */
static const char *find_admission(struct intruder *in, const struct agent *client)
{
	const struct member *m = in->member;
	if (intruder_is_in_record(in))
		return "the group record lists it";
	for (int id = 0; id < AGENT_BROKER_IDS; id++)
		if (client->route[id] == m->address &&
		    m->node->sim->now_ns > in->stale_route_until_ns)
			return "a route lists it";
	if (m->state != MEMBER_UP || m->broker->is_between)
		return NULL;
	if (in->log_end == 0)
		in->log_end = member_log(m)->end;
	return member_log(m)->end != in->log_end ? "its commit log has changed" : NULL;
}

void intruder_check(struct intruder *in, const struct agent *client, struct exemptions *x)
{
	if (!intruder_is_running(in) || in->is_admitted)
		return;
	const char *evidence = find_admission(in, client);
	in->is_admitted = evidence != NULL;
	if (evidence && !exemptions_use(x, EXEMPT_COPY_ADMITTED, in->may_be_admitted))
		sim_fail(in->member->node->sim, "intruder: the %s was admitted: %s",
			 in->member->original ? "copy" : "stranger", evidence);
}

void intruder_stop(struct intruder *in)
{
	if (!intruder_is_running(in))
		return;
	sim_cancel(in->member->node->sim, &in->member->event);
	member_lose_disk(in->member);
	if (in->may_be_admitted)
		in->stale_route_until_ns = in->member->node->sim->now_ns + STALE_ROUTE_NS;
	in->member->original = NULL;
	in->may_be_admitted = in->is_admitted = false;
}
