/*
 * An episode has three phases, and faults strike during the first two:
 *
 * 1. Some groups stop reading until the flood has filled the disk. If the flood's own group is
 *    among them, sends are refused.
 * 2. They catch up. The flood must resume, and replace the whole log.
 * 3. The pop consumer receives the messages that it has postponed, and roles/settle.c checks.
 *
 * The small backlogs of backlogs.h last through all episodes.
 */
#include "sim/small_disk/overrun.h"
#include "base/mem.h"
#include "base/num.h"
#include "memory.h"
#include "sim/failover/disk_faults.h"
#include "sim/group.h"
#include "sim/roles/run.h"
#include "sim/small_disk/backlogs.h"
#include "sim/small_disk/flooder.h"
#include "sim/small_disk/ledger.h"
#include "sim/small_disk/rescue_files.h"
#include <inttypes.h>

#define EPISODES 2
#define MOST_EPISODES 6 /* if the first ones have missed a mechanism */
#define MESSAGES_PER_EPISODE 400
/* A group that has stopped stays live for 90 s, of which a power cut may take back some. */
#define MOST_LAG_NS (65 * SECOND_NS)
#define WRITE_BACK_NS (5 * SECOND_NS) /* as on ext4, for a file that replaces another */
#define WARM_UP_NS (12 * SECOND_NS)   /* until every disk knows that the groups are live */
#define RESUME_NS (30 * SECOND_NS)
#define RELEASE_NS (60 * SECOND_NS)

struct overrun {
	struct run run; /* first, for roles_exemptions() */
	struct flooder flooder;
	struct backlogs backlogs;
	struct ledger ledger;
	struct rescue_cut cut;
	struct sim_event write_back, watch;
	uint64_t calm_ns;     /* when the group recovered from the last fault */
	uint64_t lag_end_ns;  /* when the flood's group last lagged */
};

static bool goes_on(const struct run *r)
{
	return !r->sim->has_failed && !r->is_beyond_guarantee;
}

/* ---- faults ---- */

/* Otherwise, a power cut would take back the offsets and live times of the whole run. */
static void write_back(struct sim_event *event)
{
	struct cluster *c = event->data;
	for (uint32_t i = 0; i < c->config.n_brokers; i++)
		disk_faults_write_back(&c->brokers[i]);
	sim_at(&c->sim, event, c->sim.now_ns + WRITE_BACK_NS);
}

static void watch(struct sim_event *event)
{
	struct overrun *o = event->data;
	struct run *r = &o->run;
	if (r->cluster->config.has_failover)
		faults_note_unsure_master(r);
	sim_at(r->sim, event, r->sim->now_ns + 50 * MS_NS);
}

static void check_ledger(void *overrun, const struct sim_node *node)
{
	struct overrun *o = overrun;
	if (goes_on(&o->run))
		ledger_check(&o->ledger, node);
}

/* Other files take the last free bytes of the disk for a while. */
static void fill_disk(struct run *r, struct member *m, uint64_t ns)
{
	struct disk *disk = m->node->disk.state;
	bool is_smaller = r->cluster->config.second_disk_size && m->index == 1;
	uint64_t total = is_smaller ? SMALLER_DISK_BYTES : SMALL_DISK_BYTES;
	uint64_t bytes = minus(total, member_disk_used(m));
	sim_say(r->sim, "other files fill the disk of %s", m->node->name);
	episode_add_fault(&r->episode, r->sim->now_ns);
	disk->used += bytes;
	cluster_run(r->cluster, ns);
	member_free_disk(m, bytes);
}

static void swap_roles(struct run *r)
{
	episode_add_hand_over(&r->episode, r->sim->now_ns);
	(void)promoter_run(r, &(struct promote_command){ 0 });
}

static void strike(struct run *r)
{
	struct cluster *c = r->cluster;
	struct member *master = group_find_master(c);
	struct member *other = &c->brokers[sim_below(r->sim, c->config.n_brokers)];
	struct member *m = master && sim_chance(r->sim, 2) ? master : other;
	uint64_t ns = sim_between(r->sim, 0, sim_chance(r->sim, 2) ? SECOND_NS : 8 * SECOND_NS);
	uint64_t kind = sim_below(r->sim, c->config.has_failover ? 8 : 4 + c->config.n_brokers);
	if (m->state == MEMBER_DOWN)
		return;
	bool may_fill = (r->scenario->faults & FAULT_FULL_DISK) && m->state == MEMBER_UP;
	if (may_fill && sim_chance(r->sim, 3)) {
		fill_disk(r, m, ns);
	} else if (kind < 4) {
		fault_outage(r, m, num_min(kind, OUTAGE_POWER_CUT), ns);
	} else if (kind < 5) {
		fault_pause(r, m, ns);
	} else if (!c->config.has_failover) {
		swap_roles(r);
	} else if (kind < 6) {
		fault_partition(r, m);
	} else if (kind < 7) {
		r->history.has_late_copy = true;
		fault_outage(r, m, OUTAGE_LOST_DISK, ns);
	} else {
		episode_add_hand_over(&r->episode, r->sim->now_ns);
		fault_request_handover(r, other);
	}
	cluster_run(c, ns);
}

static void recover(struct overrun *o)
{
	struct run *r = &o->run;
	do {
		o->cut.has_struck = false;
		faults_repair(r);
		settle_await_group(r);
	} while (goes_on(r) && o->cut.has_struck);
	r->impaired = NULL;
	o->calm_ns = r->sim->now_ns;
}

/* Plays a few seconds. All replicas are in sync again afterwards. */
static void play_step(struct overrun *o)
{
	struct run *r = &o->run;
	bool is_settled = r->sim->now_ns > num_max(o->calm_ns, o->lag_end_ns) + RESUME_NS / 2;
	uint32_t n_refused = o->flooder.n_refused;
	backlogs_step(&o->backlogs, o->calm_ns);
	o->cut.is_armed = true;
	cluster_run(r->cluster, sim_below(r->sim, 4 * SECOND_NS));
	if (is_settled && !o->flooder.lags && !o->cut.has_struck &&
	    o->flooder.n_refused > n_refused)
		sim_fail(r->sim, "stopped: all backlogs are small, but a send is refused for one");
	if (sim_chance(r->sim, 30))
		consumer_restart(&r->consumers[sim_below(r->sim, ARRAY_LEN(r->consumers))]);
	bool strikes = sim_chance(r->sim, 8);
	for (bool again = strikes; again; again = sim_chance(r->sim, 3))
		strike(r);
	if (strikes || o->cut.has_struck)
		recover(o);
	o->cut.is_armed = false;
}

/* ---- the phases ---- */

/* groups: a bit for each enum reader. The others read. */
static void stall(struct run *r, uint32_t groups, uint64_t until_ns)
{
	sim_say(r->sim, "the groups that lag are now %#x", groups);
	for (enum reader i = 0; i < READER_POP; i++)
		r->consumers[i].stalled_until_ns = groups >> i & 1 ? until_ns : 0;
	r->popper.stalled_until_ns = groups >> READER_POP & 1 ? until_ns : 0;
}

/* A replica with a smaller disk gives up a large backlog, and may then become the master. */
static void check_large_backlog(struct overrun *o)
{
	struct run *r = &o->run;
	const struct member *master = group_find_master(r->cluster);
	if (!goes_on(r) || !master || r->cluster->config.second_disk_size)
		return;
	int64_t first = snapshot_first_offset(&r->operator, master->address, FLOOD_TOPIC, 0);
	if (first > o->flooder.position)
		sim_fail(r->sim, "lost: group bulk is at offset %" PRId64 ", but its queue begins "
			 "at %" PRId64, o->flooder.position, first);
}

static void lag(struct overrun *o)
{
	struct run *r = &o->run;
	uint64_t until_ns = r->sim->now_ns + MOST_LAG_NS;
	uint32_t enough = o->flooder.n_refused + sim_between(r->sim, 1, 40);
	stall(r, sim_between(r->sim, 1, (1 << N_READERS) - 1), until_ns);
	o->flooder.lags = o->flooder.n_refused == 0 || sim_chance(r->sim, 2);
	while (goes_on(r) && r->sim->now_ns < until_ns && o->flooder.n_refused < enough)
		play_step(o);
	if (o->flooder.lags) {
		check_large_backlog(o);
		o->lag_end_ns = r->sim->now_ns;
	}
	o->flooder.lags = false;
	stall(r, 0, 0);
}

static void await_flood(struct overrun *o)
{
	struct run *r = &o->run;
	uint64_t before = o->flooder.acked_bytes, deadline_ns = r->sim->now_ns + RESUME_NS;
	while (goes_on(r) && o->flooder.acked_bytes == before) {
		cluster_run(r->cluster, 200 * MS_NS);
		if (r->sim->now_ns < deadline_ns)
			continue;
		sim_fail(r->sim, "stalled: all backlogs are small, but sends fail with %s",
			 o->flooder.last_error);
		r->is_beyond_guarantee = true;
	}
}

static void replace_log(struct overrun *o)
{
	uint64_t enough = o->flooder.acked_bytes + SMALL_DISK_BYTES;
	while (goes_on(&o->run) && o->flooder.acked_bytes < enough) {
		play_step(o);
		await_flood(o);
	}
}

static void play_episode(struct overrun *o)
{
	struct run *r = &o->run;
	producer_resume(&r->producer);
	r->producer.budget = MESSAGES_PER_EPISODE;
	r->producer.period_ns = sim_between(r->sim, 400 * MS_NS, SECOND_NS);
	r->consumers[READER_PUSH].sends_back = true;
	r->popper.postpones = true;
	/* A broker measures its disk once a second, and a slave spares only 7 % more. */
	o->flooder.bytes_per_second = sim_between(r->sim, 18, 25) * SMALL_DISK_BYTES / 1000;
	lag(o);
	replace_log(o);
	o->flooder.bytes_per_second = 0;
	r->popper.postpones = false;
	producer_pause(&r->producer);
	sim_run_until(r->sim, r->popper.postponed_until_ns);
	if (goes_on(r))
		settle_episode(r);
	if (goes_on(r))
		backlogs_check(&o->backlogs);
}

/* ---- the run ---- */

/* Returns what the clients have not observed yet, or NULL. */
static const char *missed_mechanism(const struct overrun *o)
{
	if (!backlogs_were_rescued(&o->backlogs))
		return "a kind of backlog was not rescued";
	if (o->run.popper.n_carried == 0)
		return "no retry was carried";
	return o->flooder.n_refused == 0 ? "no send was refused for a group" : NULL;
}

static void await_release(struct overrun *o)
{
	struct run *r = &o->run;
	uint64_t deadline_ns = r->sim->now_ns + RELEASE_NS;
	backlogs_finish(&o->backlogs);
	for (const struct member *m; goes_on(r) && (m = rescue_files_find_holder(r->cluster));) {
		if (r->sim->now_ns > deadline_ns) {
			sim_fail(r->sim, "leaked: nobody needs a message, but %s has rescue files",
				 m->node->name);
			return;
		}
		cluster_run(r->cluster, SECOND_NS);
	}
}

static void watch_save(struct member *m, struct mosaic_doc *doc)
{
	struct overrun *o = m->cluster->scenario_state;
	rescue_cut_watch(&o->cut, m, doc);
}

void overrun_run(struct cluster *c, const struct scenario *sc)
{
	struct overrun *o = mem_alloc(sizeof(*o));
	struct run *r = &o->run;
	c->scenario_state = o;
	run_start(r, c, sc);
	backlogs_start(&o->backlogs, &r->operator);
	backlogs_create_pair(&o->backlogs, FLOOD_TOPIC, FLOOD_GROUP);
	flooder_start(&o->flooder, c);
	rescue_cut_init(&o->cut, r);
	c->config.watch_save = watch_save;
	o->write_back = (struct sim_event){ .fire = write_back, .data = c, .kind = 'w' };
	o->watch = (struct sim_event){ .fire = watch, .data = o, .kind = 'w' };
	write_back(&o->write_back);
	o->ledger = (struct ledger){ r, &o->backlogs, .flooder = &o->flooder };
	watch(&o->watch);
	c->sim.after_event = check_ledger;
	c->sim.after_event_ctx = o;
	/* Creates the topic before any lag, because a group holds only topics that it has read. */
	(void)producer_send(&r->producer, QUEUE_AUTO);
	cluster_run(c, WARM_UP_NS);
	for (int i = 0; goes_on(r) && i < (missed_mechanism(o) ? MOST_EPISODES : EPISODES); i++)
		play_episode(o);
	if (goes_on(r) && missed_mechanism(o))
		sim_fail(r->sim, "vacuous: %s", missed_mechanism(o));
	if (goes_on(r))
		await_release(o);
	c->sim.after_event = NULL;
	c->model.n_ok = r->history.n_acked;
	c->model.n_refused = o->flooder.n_refused;
	c->model.n_seen = r->history.n_delivered;
}
