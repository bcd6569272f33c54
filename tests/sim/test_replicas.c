/* Both replication plugins, in single scenes: REPL-01 to 07 of mosaic/replication.h. */
#include "sim/replicas.h"
#include "sim/simheap.h"
#include "wire.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

extern const struct mosaic_plugin mosaic_plugin_repl_async, mosaic_plugin_repl_sync;

/* r1 leads, the others follow it. */
static struct world *begin(const struct mosaic_plugin *plugin, uint32_t n,
			   const char *const *options)
{
	struct world *w = malloc(sizeof(*w));
	world_init(w, plugin, n, 1, options);
	w->sim.is_verbose = getenv("VERBOSE") != NULL;
	replica_lead(&w->replicas[0], 1);
	for (uint32_t i = 1; i < n; i++)
		replica_follow(&w->replicas[i], w->master, 0);
	return w;
}

static void start_all(struct world *w)
{
	for (uint32_t i = 0; i < w->n_replicas; i++)
		if (!w->replicas[i].is_up)
			replica_start(&w->replicas[i]);
	world_run(w, 1000);
}

static void end(struct world *w)
{
	for (uint32_t i = 0; i < w->n_replicas; i++)
		if (w->replicas[i].is_up)
			replica_stop(&w->replicas[i]);
	if (w->sim.has_failed) {
		sim_print_lines(&w->sim);
		fail_msg("%s", w->sim.failure);
	}
	world_fini(w);
	free(w);
}

static void append(struct world *w, uint32_t times, uint32_t len)
{
	for (uint32_t i = 0; i < times; i++)
		assert_true(replica_append(w->master, len));
}

static void a_slave_copies_from_the_first_byte_and_goes_on_after_a_stop(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_async, 2, NULL);
	struct replica *slave = &w->replicas[1];
	(void)state;
	replica_start(&w->replicas[0]);
	append(w, 100, 1000);
	start_all(w);
	world_check_equal(w);
	assert_int_equal(replica_row(w->master, 0).state, MOSAIC_REPLICA_LEVEL);
	assert_int_equal(replica_row(w->master, 0).received, w->master->disk.end);
	assert_int_equal(replica_row(slave, 0).state, MOSAIC_REPLICA_LEVEL);
	replica_stop(slave);
	append(w, 100, 1000);
	replica_start(slave);
	world_run(w, 2000);
	world_check_equal(w);
	assert_int_equal(slave->n_cuts, 0);
	end(w);
}

/* Nothing runs between the last message and the stop. */
static void a_master_that_stops_leaves_nothing_behind(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_async, 3, NULL);
	(void)state;
	start_all(w);
	append(w, 1000, 1000);
	replica_stop(w->master);
	assert_int_equal(w->replicas[1].disk.end, w->master->disk.end);
	assert_int_equal(w->replicas[2].disk.end, w->master->disk.end);
	end(w);
}

static void an_acknowledgement_waits_for_a_slave(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_sync, 2, NULL);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	replica_start(master);
	world_run(w, 1);
	assert_int_equal(master->promise, MOSAIC_PROMISE_NOT_NOW); /* REPL-03 */
	assert_false(replica_append(master, 100));
	start_all(w);
	assert_int_equal(master->promise, MOSAIC_PROMISE_KEPT);
	append(w, 10, 100);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 0);
	world_run(w, 1000);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 1000);
	assert_int_equal(master->upto[MOSAIC_VISIBLE], 1000);
	assert_int_equal(slave->upto[MOSAIC_VISIBLE], 1000);
	simnet_block(w->sim.net, master->node, slave->node);
	append(w, 1, 100);
	world_run(w, 1000);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 1000);
	assert_int_equal(master->promise, MOSAIC_PROMISE_KEPT); /* who waits is answered 12 */
	world_run(w, 3000);
	assert_int_equal(master->promise, MOSAIC_PROMISE_NOT_NOW);
	assert_int_equal(replica_row(master, 0).state, MOSAIC_REPLICA_BEHIND);
	simnet_heal(w->sim.net);
	world_run(w, 5000);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 1100);
	assert_int_equal(master->promise, MOSAIC_PROMISE_KEPT);
	end(w);
}

static struct mosaic_replication_status status_of(const struct replica *r)
{
	struct mosaic_replication_status status = { .struct_size = sizeof(status) };
	const struct mosaic_replication_ops *ops = r->world->plugin->ops;
	ops->status(r->repl, &status);
	return status;
}

static void without_slaves_it_goes_on_when_it_may(void **state)
{
	static const char *const options[] = { "withoutSlaves=go-on", NULL };
	struct world *w = begin(&mosaic_plugin_repl_sync, 2, options);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	replica_start(master);
	append(w, 10, 100);
	world_run(w, 1);
	assert_int_equal(master->promise, MOSAIC_PROMISE_KEPT);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 1000);
	assert_int_equal(status_of(master).is_alone, 1);
	start_all(w);
	assert_int_equal(status_of(master).is_alone, 0);
	simnet_block(w->sim.net, slave->node, master->node);
	append(w, 1, 100);
	world_run(w, 1000);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 1000); /* it counts on the slave again */
	world_run(w, 3000);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 1100);
	assert_int_equal(status_of(master).is_alone, 1);
	simnet_heal(w->sim.net);
	end(w);
}

static void two_acknowledgements_are_of_two_replicas(void **state)
{
	static const char *const options[] = { "acks=2", NULL };
	struct world *w = begin(&mosaic_plugin_repl_sync, 3, options);
	struct replica *master = &w->replicas[0];
	(void)state;
	start_all(w);
	append(w, 1, 100);
	world_run(w, 1000);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 100);
	simnet_block(w->sim.net, master->node, w->replicas[2].node);
	append(w, 1, 100);
	world_run(w, 1000);
	assert_int_equal(replica_row(master, 0).received, 200);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 100);
	simnet_heal(w->sim.net);
	end(w);
}

static void durable_means_on_the_slaves_disk(void **state)
{
	static const char *const options[] = { "level=durable", NULL };
	struct world *w = begin(&mosaic_plugin_repl_sync, 2, options);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	start_all(w);
	append(w, 20, 500);
	for (uint32_t i = 0; i < 200; i++) {
		world_run(w, 1);
		assert_true(master->upto[MOSAIC_ACKABLE] <= slave->disk.durable);
	}
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 10000);
	end(w);
}

static void report_flush(struct world *w, uint64_t upto)
{
	const struct mosaic_replication_ops *ops = w->plugin->ops;
	struct sim_node *was = sim_enter(&w->sim, w->master->node);
	ops->flushed(w->master->repl, upto);
	sim_leave(&w->sim, was);
}

/* The master's own sync is pending, and so is the slave's confirmation of the first 100 bytes. */
static struct world *begin_two_syncs(const char *level)
{
	const char *const options[] = { level, NULL };
	struct world *w = begin(&mosaic_plugin_repl_sync, 2, options);
	start_all(w);
	report_flush(w, 0);
	simnet_block(w->sim.net, w->replicas[1].node, w->master->node);
	append(w, 3, 100);
	world_run(w, 100);
	return w;
}

static void small_appends_are_coalesced_until_either_sync_ends(void **state)
{
	enum { MASTER_SYNCS, SLAVE_CONFIRMS, FRAME_FILLS, N_EVENTS };
	(void)state;
	for (int event = 0; event < N_EVENTS; event++) {
		struct world *w = begin_two_syncs("level=durable");
		assert_int_equal(w->replicas[1].disk.end, 100);
		if (event == MASTER_SYNCS)
			report_flush(w, 100);
		else if (event == SLAVE_CONFIRMS)
			simnet_heal(w->sim.net);
		while (event == FRAME_FILLS && w->master->disk.end < 100 + (64u << 10))
			append(w, 1, 1000);
		world_run(w, 1000);
		assert_in_range(w->replicas[1].disk.end, 300, w->master->disk.end);
		simnet_heal(w->sim.net);
		end(w);
	}
}

static void appends_are_not_coalesced_for_a_slave_that_does_not_sync(void **state)
{
	struct world *w = begin_two_syncs("level=received");
	(void)state;
	assert_int_equal(w->replicas[1].disk.end, 300);
	simnet_heal(w->sim.net);
	end(w);
}

static void store_that_cannot_sync_confirms_nothing_as_durable(void **state)
{
	static const char *const levels[][2] = { { "level=received" }, { "level=durable" } };
	(void)state;
	for (uint32_t is_durable = 0; is_durable < 2; is_durable++) {
		struct world *w = begin(&mosaic_plugin_repl_sync, 2, levels[is_durable]);
		replica_start(&w->replicas[1]);
		w->replicas[1].port.store_caps = 0;
		start_all(w);
		world_run(w, 5000);
		assert_int_equal(replica_append(w->master, 100), !is_durable);
		assert_int_equal(replica_row(&w->replicas[1], 0).state,
				 is_durable ? MOSAIC_REPLICA_STUCK : MOSAIC_REPLICA_LEVEL);
		end(w);
	}
}

/* The master is lost before it hears of the slave's copy, or can say that it has. */
static void a_slave_shows_what_its_own_copy_releases(void **state)
{
	static const char *const levels[][2] = { { "level=received" }, { "level=durable" } };
	(void)state;
	for (uint32_t i = 0; i < 2; i++) {
		struct world *w = begin(&mosaic_plugin_repl_sync, 2, levels[i]);
		struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
		start_all(w);
		append(w, 10, 100);
		while (slave->disk.end < 1000 && !w->sim.has_failed)
			sim_run_until(&w->sim, w->sim.now_ns + 1000);
		replica_kill(master, MOSAIC_CRASH_PROCESS);
		for (uint32_t ms = 0; ms < 100; ms++) {
			assert_true(i == 0 || slave->upto[MOSAIC_VISIBLE] <= slave->disk.durable);
			world_run(w, 1);
		}
		assert_int_equal(slave->upto[MOSAIC_VISIBLE], 1000);
		end(w);
	}
}

/* Whether the other slave has it too only the master knows. */
static void with_two_wanted_copies_a_slave_shows_what_the_master_says(void **state)
{
	static const char *const options[] = { "acks=2", NULL };
	struct world *w = begin(&mosaic_plugin_repl_sync, 3, options);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	start_all(w);
	append(w, 10, 100);
	world_run(w, 3000);
	simnet_block(w->sim.net, master->node, w->replicas[2].node);
	append(w, 1, 100);
	world_run(w, 1000);
	assert_int_equal(slave->disk.end, 1100);
	assert_int_equal(slave->upto[MOSAIC_VISIBLE], 1000);
	simnet_heal(w->sim.net);
	world_run(w, 3000);
	assert_int_equal(slave->upto[MOSAIC_VISIBLE], 1100);
	end(w);
}

/* After a start nothing there is known to be durable, and yet the stream goes on at the end. */
static void where_a_kill_may_lose_bytes_only_durable_ones_count(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_sync, 2, NULL);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	w->may_lose = true;
	start_all(w);
	append(w, 10, 100);
	world_run(w, 1000);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 1000);
	assert_int_equal(slave->disk.durable, 1000);
	replica_kill(slave, MOSAIC_CRASH_PROCESS);
	slave->disk.durable = 0;
	replica_start(slave);
	world_run(w, 1000);
	append(w, 10, 100);
	for (uint32_t i = 0; i < 200; i++) {
		world_run(w, 1);
		assert_true(master->upto[MOSAIC_ACKABLE] <= 1000 ||
			    master->upto[MOSAIC_ACKABLE] <= slave->disk.durable);
	}
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 2000);
	world_check_equal(w);
	end(w);
}

/* Kills the slave after 0, 1, 2 ... ms of copying. */
static void a_slave_with_write_out_confirms_written_bytes_without_a_sync(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_sync, 2, NULL);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	w->may_lose = w->has_write_out = w->is_rough = true;
	start_all(w);
	for (uint32_t ms = 0; ms < 40; ms++) {
		append(w, 10, 100);
		world_run(w, ms);
		assert_true(slave->upto[MOSAIC_VISIBLE] <= slave->disk.written);
		replica_kill(slave, MOSAIC_CRASH_PROCESS);
		world_run(w, 100);
		assert_true(master->upto[MOSAIC_ACKABLE] <= slave->disk.end);
		replica_start(slave);
		world_run(w, 2000);
		assert_int_equal(master->upto[MOSAIC_ACKABLE], master->disk.end);
		assert_int_equal(slave->upto[MOSAIC_VISIBLE], master->disk.end);
	}
	assert_int_equal(slave->disk.durable, 0);
	world_check_equal(w);
	end(w);
}

static void (*real_commit)(struct mosaic_conn *conn, uint32_t len);
static uint32_t n_commits;

static void count_commit(struct mosaic_conn *conn, uint32_t len)
{
	n_commits++;
	real_commit(conn, len);
}

static void a_slow_disk_means_few_acknowledgements_but_no_disconnection(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_sync, 2, NULL);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	w->may_lose = w->has_write_out = true;
	w->write_out_ns = 20000 * MS_NS;
	start_all(w);
	real_commit = slave->port.commit;
	slave->port.commit = count_commit;
	for (uint32_t ms = 0; ms < 100; ms++) {
		append(w, 1, 100);
		world_run(w, 1);
	}
	assert_in_range(n_commits, 1, 11);
	for (uint32_t i = 0; i < 150; i++) {
		struct mosaic_replica row = { .struct_size = sizeof(row) };
		const struct mosaic_replication_ops *ops = w->plugin->ops;
		world_run(w, 100);
		assert_int_equal(ops->replica_at(master->repl, 0, &row), 0);
		assert_in_range(row.state, MOSAIC_REPLICA_BEHIND, MOSAIC_REPLICA_LEVEL);
	}
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 0);
	w->write_out_ns = 0;
	world_run(w, 10000);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 10000);
	end(w);
}

static void level_durable_syncs_although_the_store_has_write_out(void **state)
{
	static const char *const options[] = { "level=durable", NULL };
	struct world *w = begin(&mosaic_plugin_repl_sync, 2, options);
	(void)state;
	w->may_lose = w->has_write_out = true;
	start_all(w);
	append(w, 10, 100);
	world_run(w, 1000);
	assert_int_equal(w->replicas[0].upto[MOSAIC_ACKABLE], 1000);
	assert_int_equal(w->replicas[1].disk.durable, 1000);
	end(w);
}

static void a_slave_buffers_only_if_its_master_waits_for_the_sync(void **state)
{
	static const char *const durable[] = { "level=durable", NULL };
	(void)state;
	for (int waits = 0; waits <= 1; waits++) {
		struct world *w = begin(&mosaic_plugin_repl_sync, 2, waits ? durable : NULL);
		struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
		start_all(w);
		for (uint32_t ms = 0; ms < 20; ms++) {
			append(w, 10, 100);
			world_run(w, ms);
			assert_int_equal(slave->is_buffering, waits);
			replica_kill(slave, MOSAIC_CRASH_PROCESS);
			world_run(w, 100);
			assert_true(master->upto[MOSAIC_ACKABLE] <= slave->disk.end);
			replica_start(slave);
			world_run(w, 2000);
		}
		assert_false(master->is_buffering);
		assert_int_equal(master->upto[MOSAIC_ACKABLE], master->disk.end);
		world_check_equal(w);
		end(w);
	}
}

/* What was appended by a master that nobody could reach is of no history any more. */
static void the_tail_of_a_deposed_master_is_cut(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_sync, 3, NULL);
	struct replica *old = &w->replicas[0];
	(void)state;
	start_all(w);
	append(w, 10, 100);
	world_run(w, 1000);
	for (uint32_t i = 1; i < 3; i++) {
		simnet_block(w->sim.net, old->node, w->replicas[i].node);
		simnet_block(w->sim.net, w->replicas[i].node, old->node);
	}
	append(w, 5, 100);
	assert_true(world_promote(w, old));
	world_run(w, 4000);
	append(w, 20, 300);
	world_run(w, 1000);
	assert_int_equal(old->disk.end, 1500);
	assert_int_equal(old->upto[MOSAIC_ACKABLE], 1000);
	simnet_heal(w->sim.net);
	replica_follow(old, w->master, 0);
	world_run(w, 5000);
	assert_int_equal(old->n_cuts, 1);
	assert_int_equal(w->master->n_cuts, 0);
	world_check_equal(w);
	end(w);
}

/* It was started as a master again and again before somebody made it a slave. */
static void an_old_master_with_newer_epochs_follows_the_new_one(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_async, 2, NULL);
	struct replica *old = &w->replicas[0], *master = &w->replicas[1];
	(void)state;
	start_all(w);
	append(w, 10, 100);
	world_run(w, 1000);
	replica_stop(old);
	replica_lead(master, 2);
	append(w, 10, 100);
	for (uint32_t epoch = 3; epoch < 5; epoch++) {
		replica_lead(old, epoch);
		replica_start(old);
		append(w, 2, 100);
		replica_stop(old);
	}
	w->master = master;
	w->epoch = 0; /* nobody elects masters here */
	replica_follow(old, master, 0);
	replica_start(old);
	world_run(w, 3000);
	append(w, 10, 100);
	world_run(w, 1000);
	assert_int_equal(old->n_cuts, 1);
	world_check_equal(w);
	end(w);
}

/* Its epochs begin again below those that its slave has seen. */
static void a_master_with_an_older_copy_of_its_log_is_followed(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_async, 2, NULL);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	start_all(w);
	append(w, 10, 100);
	world_run(w, 1000);
	replica_stop(master);
	replica_lead(master, 9);
	w->epoch = 0; /* nobody elects masters here */
	replica_follow(slave, master, 0);
	replica_start(master);
	append(w, 10, 100);
	world_run(w, 2000);
	assert_int_equal(slave->disk.end, 2000);
	replica_stop(master);
	master->disk.end = 1000;
	master->disk.n_epochs = 1;
	replica_lead(master, 5);
	replica_start(master);
	append(w, 2, 100);
	world_run(w, 3000);
	assert_int_equal(slave->n_cuts, 1);
	w->epoch = 0;
	world_check_equal(w);
	end(w);
}

/* A master that has lost acknowledged messages does not make its slave forget them. */
static void what_was_promised_is_not_cut_unless_somebody_says_so(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_sync, 2, NULL);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	start_all(w);
	append(w, 10, 100);
	world_run(w, 3000);
	assert_int_equal(slave->disk.promised, 1000);
	replica_kill(master, MOSAIC_CRASH_POWER); /* nothing was synced there */
	master->disk.end = 0;
	w->acked.end = w->acked.n_epochs = 0;
	replica_lead(master, 2);
	master->disk.n_epochs = 0;
	replica_start(master);
	world_run(w, 10000);
	assert_int_equal(slave->disk.end, 1000);
	assert_int_equal(slave->n_cuts, 0);
	assert_int_equal(replica_row(slave, 0).state, MOSAIC_REPLICA_STUCK);
	replica_follow(slave, master, MOSAIC_ROLE_MAY_FORGET);
	world_run(w, 3000);
	assert_int_equal(slave->n_cuts, 1);
	world_check_equal(w);
	end(w);
}

static void a_master_gets_back_what_only_its_slave_has_kept(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_sync, 2, NULL);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	start_all(w);
	append(w, 100, 1000);
	world_run(w, 3000);
	uint64_t end_before = master->disk.end;
	master->disk.durable = end_before / 2;
	replica_kill(master, MOSAIC_CRASH_POWER);
	master->disk.end = end_before / 2;
	replica_follow(master, slave, MOSAIC_ROLE_FROM_SLAVE);
	replica_start(master);
	world_run(w, 3000);
	assert_int_equal(master->disk.end, end_before);
	assert_int_equal(replica_row(master, 0).state, MOSAIC_REPLICA_LEVEL);
	replica_lead(master, 2);
	world_run(w, 3000);
	append(w, 10, 100);
	world_run(w, 1000);
	world_check_equal(w);
	assert_int_equal(slave->n_cuts, 0);
	end(w);
}

static void a_slave_that_was_away_too_long_begins_anew(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_async, 2, NULL);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	start_all(w);
	append(w, 30, 1000);
	world_run(w, 1000);
	replica_stop(slave);
	append(w, 100, 1000);
	master->disk.begin = 4 * SEGMENT_BYTES;
	replica_start(slave);
	world_run(w, 3000);
	assert_int_equal(slave->n_cuts, 1);
	assert_int_equal(slave->disk.begin, 4 * SEGMENT_BYTES);
	world_check_equal(w);
	end(w);
}

static uint32_t count_lines(const struct world *w, const char *text)
{
	uint32_t n = 0;
	for (uint32_t i = 0; i < SIM_LINES; i++)
		n += strstr(w->sim.lines[i], text) != NULL;
	return n;
}

static void a_slave_that_does_not_come_level_says_so_once(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_async, 2, NULL);
	(void)state;
	replica_start(&w->replicas[1]); /* its master does not listen */
	world_run(w, 50000);
	assert_int_equal(count_lines(w, "slave_behind"), 0);
	world_run(w, 200000);
	assert_int_equal(count_lines(w, "slave_behind"), 1);
	start_all(w);
	world_run(w, 100000);
	assert_int_equal(count_lines(w, "slave_behind"), 1);
	replica_stop(&w->replicas[0]);
	world_run(w, 70000);
	assert_int_equal(count_lines(w, "slave_behind"), 2);
	end(w);
}

static void damage_is_not_copied_and_said_once(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_async, 2, NULL);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	replica_start(master);
	append(w, 10, 100);
	master->damaged_at = 500;
	replica_start(slave);
	world_run(w, 20000);
	assert_int_equal(slave->disk.end, 500);
	assert_int_equal(count_lines(w, "replica_not_served"), 1);
	assert_int_equal(count_lines(w, "is=away"), 1);
	master->damaged_at = 0;
	world_run(w, 3000);
	assert_int_equal(replica_row(master, 0).state, MOSAIC_REPLICA_LEVEL);
	world_check_equal(w);
	end(w);
}

static void who_takes_nothing_costs_little(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_async, 2, NULL);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	start_all(w);
	sim_node_pause(slave->node, 3 * SECOND_NS);
	for (uint32_t i = 0; i < 1000; i++) {
		append(w, 1, 3000);
		world_run(w, 2);
		assert_true(master->n_pinned <= 8);
	}
	world_run(w, 10000);
	world_check_equal(w);
	end(w);
}

static void wrong_neighbours_are_refused_by_name(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_async, 2, NULL);
	struct replica *slave = &w->replicas[1];
	(void)state;
	start_all(w);
	append(w, 1, 100);
	slave->port.group = "other";
	replica_follow(slave, w->master, 0);
	world_run(w, 3000);
	assert_int_equal(slave->disk.end, 0);
	assert_non_null(strstr(replica_row(slave, 0).why, "different broker name"));
	slave->port.group = "group";
	slave->port.replica = 1;
	replica_follow(slave, w->master, 0);
	world_run(w, 3000);
	assert_non_null(strstr(replica_row(slave, 0).why, "the same id"));
	slave->port.replica = 2;
	w->master->port.group_id = &(const uint64_t){ 7 };
	slave->port.group_id = &(const uint64_t){ 8 };
	world_run(w, 3000);
	assert_int_equal(slave->disk.end, 0);
	assert_non_null(strstr(replica_row(slave, 0).why, "another replica group"));
	slave->port.group_id = w->master->port.group_id;
	world_run(w, 3000);
	world_check_equal(w);
	end(w);
}

static void a_set_of_replicas_must_have_it_whole(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_sync, 3, NULL);
	struct replica *master = &w->replicas[0];
	const struct mosaic_replication_ops *ops = w->plugin->ops;
	const uint64_t numbers[] = { 1, 2, 3 }, incarnations[] = { 0, 0, 0 };
	struct mosaic_replica_set set = { .struct_size = sizeof(set), .n = 3, .least = 2,
					  .replicas = numbers, .incarnations = incarnations };
	(void)state;
	start_all(w);
	assert_int_equal(ops->require(master->repl, &set), 0);
	simnet_block(w->sim.net, master->node, w->replicas[2].node);
	append(w, 1, 100);
	world_run(w, 1000);
	assert_int_equal(replica_row(master, 0).received, 100);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 0);
	set.n = 2;
	assert_int_equal(ops->require(master->repl, &set), 0);
	world_run(w, 1);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], 100);
	set.n = 1;
	assert_int_equal(ops->require(master->repl, &set), 0);
	world_run(w, 1);
	assert_int_equal(master->promise, MOSAIC_PROMISE_NOT_NOW);
	simnet_heal(w->sim.net);
	end(w);
}

/* Both ends speak RocketMQ's protocol: the master because its slave does. */
static void rocketmqs_slaves_and_masters_are_understood(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_sync, 3, NULL);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	replica_follow(slave, master, MOSAIC_ROLE_CLASSIC);
	replica_start(master);
	replica_start(slave);
	world_run(w, 1000);
	append(w, 100, 1000);
	world_run(w, 1000);
	assert_int_equal(slave->disk.end, master->disk.end);
	assert_int_equal(slave->upto[MOSAIC_VISIBLE], slave->disk.end);
	assert_int_equal(master->upto[MOSAIC_ACKABLE], master->disk.end);
	assert_int_equal(replica_row(master, 0).replica, 0); /* it has no name */
	world_run(w, 60000); /* nothing is new, and neither thinks that the other is gone */
	assert_int_equal(replica_row(master, 0).state, MOSAIC_REPLICA_LEVEL);
	replica_stop(slave);
	replica_start(slave);
	world_run(w, 1000);
	append(w, 100, 1000);
	world_run(w, 1000);
	master->disk.begin = 2 * SEGMENT_BYTES; /* the third one cannot have the first segments */
	replica_follow(&w->replicas[2], master, MOSAIC_ROLE_CLASSIC);
	replica_start(&w->replicas[2]);
	world_run(w, 2000);
	assert_int_equal(w->replicas[2].disk.begin, 2 * SEGMENT_BYTES);
	world_check_equal(w);
	end(w);
}

/* Starts a pair at the default level, whose master waits for its own disk. */
static struct world *begin_with_gating_flush(uint32_t slave_flags)
{
	struct world *w = begin(&mosaic_plugin_repl_sync, 2, NULL);
	replica_follow(&w->replicas[1], &w->replicas[0], slave_flags);
	replica_start(&w->replicas[0]);
	report_flush(w, 0);
	replica_start(&w->replicas[1]);
	world_run(w, 1000);
	append(w, 20, 500);
	return w;
}

static void the_default_level_follows_the_flush_policy(void **state)
{
	struct world *w = begin_with_gating_flush(0);
	(void)state;
	for (uint32_t i = 0; i < 200; i++) {
		world_run(w, 1);
		assert_true(w->master->upto[MOSAIC_ACKABLE] <= w->replicas[1].disk.durable);
	}
	assert_int_equal(w->master->upto[MOSAIC_ACKABLE], 10000);
	end(w);
}

static void by_default_a_slave_of_rocketmq_counts_without_a_sync(void **state)
{
	struct world *w = begin_with_gating_flush(MOSAIC_ROLE_CLASSIC);
	(void)state;
	report_flush(w, 10000);
	world_run(w, 1000);
	assert_int_equal(w->master->upto[MOSAIC_ACKABLE], 10000);
	end(w);
}

/* Its log and ours have parted: with another one it would go on in the middle of a record. */
static void a_slave_that_is_ahead_gets_nothing(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_async, 2, NULL);
	struct replica *master = &w->replicas[0], *slave = &w->replicas[1];
	(void)state;
	replica_start(master);
	append(w, 10, 100);
	slave->disk.end = 1500;
	replica_follow(slave, master, MOSAIC_ROLE_CLASSIC);
	replica_start(slave);
	world_run(w, 3000);
	append(w, 10, 100);
	world_run(w, 3000);
	assert_int_equal(slave->disk.end, 1500);
	end(w);
}

/* ---- strangers at the port ---- */

struct stranger {
	struct mosaic_connect connect;
	const uint8_t *bytes;
	uint32_t len;
	bool is_closed;
	struct replica *from;
};

static void stranger_closed(void *user, struct mosaic_conn *conn, int32_t status, const char *why)
{
	(void)conn;
	(void)status;
	(void)why;
	((struct stranger *)user)->is_closed = true;
}

static void stranger_hears(void *user, struct mosaic_conn *conn, uint8_t *bytes, uint32_t len)
{
	(void)user;
	(void)conn;
	(void)bytes;
	(void)len;
}

static void stranger_hears_no_more(void *user, struct mosaic_conn *conn)
{
	(void)user;
	(void)conn;
}

static void stranger_speaks(struct mosaic_req *req)
{
	struct stranger *s = req->data;
	assert_int_equal(req->status, 0);
	uint8_t *room = s->from->port.reserve(s->connect.conn, s->len);
	memcpy(room, s->bytes, s->len);
	s->from->port.commit(s->connect.conn, s->len);
}

/* Says this to the first replica, and waits until it is sent away. */
static void say(struct world *w, const void *bytes, uint32_t len)
{
	static const struct mosaic_conn_events events = { .struct_size = sizeof(events),
							  .closed = stranger_closed,
							  .burst_end = stranger_hears_no_more,
							  .bytes = stranger_hears };
	struct stranger s = { .bytes = bytes, .len = len, .from = &w->replicas[1] };
	s.connect = (struct mosaic_connect){ .req = { .done = stranger_speaks, .data = &s },
					     .address = "10.0.0.1:10912", .timeout_ns = SECOND_NS,
					     .events = &events, .user = &s };
	struct sim_node *was = sim_enter(&w->sim, s.from->node);
	assert_true(s.from->port.connect(s.from, &s.connect) >= 0);
	sim_leave(&w->sim, was);
	for (int i = 0; i < 300 && !s.is_closed; i++)
		world_run(w, 100);
	assert_true(s.is_closed);
}

static void who_talks_nonsense_is_sent_away_and_leaves_nothing(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_sync, 3, NULL);
	struct repl_hello hello = { .replica = 9, .segment_bytes = SEGMENT_BYTES,
				    .group = "group" };
	struct repl_have have = { .received = 5000, .epoch = 1 };
	uint8_t bytes[3000];
	(void)state;
	replica_follow(&w->replicas[1], NULL, 0);
	start_all(w);
	append(w, 10, 100);
	world_run(w, 1000);
	uint32_t n_blocks = heap_count(w->master->node->id);
	for (uint32_t seed = 0; seed < 200; seed++) {
		uint32_t len = 1 + (uint32_t)sim_below(&w->sim, sizeof(bytes) - 1);
		for (uint32_t i = 0; i < len; i++)
			bytes[i] = (uint8_t)sim_random(&w->sim);
		uint32_t head = repl_put_hello(bytes, &hello);
		if (seed % 4 == 0) /* a greeting of any length */
			bytes[4 + sim_below(&w->sim, 4)] ^= (uint8_t)(1 + sim_below(&w->sim, 255));
		else if (seed % 4 == 1) /* it begins as RocketMQ's slaves do */
			memset(bytes, 0, sim_below(&w->sim, 8) + 1);
		else if (seed % 4 == 2) /* a slave that has what nobody has sent */
			head += repl_put_have(bytes + head, &have);
		say(w, bytes, len > head ? len : head);
	}
	append(w, 10, 100);
	world_run(w, 1000);
	assert_int_equal(w->master->upto[MOSAIC_ACKABLE], 2000);
	/* What it knows of a replica that was here once may stay. */
	assert_true(heap_count(w->master->node->id) <= n_blocks + 2);
	end(w);
}

static struct mosaic_conn *full_conn;
static uint8_t *(*real_reserve)(struct mosaic_conn *conn, uint32_t len);

/* The transport refuses this length, and therefore calls writable() later. */
static uint8_t *refuse_once(struct mosaic_conn *conn, uint32_t len)
{
	bool is_first = !full_conn;
	full_conn = conn;
	return real_reserve(conn, is_first ? UINT32_MAX : len);
}

static void a_refused_acknowledgement_is_sent_when_the_connection_drains(void **state)
{
	struct world *w = begin(&mosaic_plugin_repl_sync, 2, NULL);
	(void)state;
	start_all(w);
	world_run(w, 100); /* the next heartbeat would cause an acknowledgement too */
	real_reserve = w->replicas[1].port.reserve;
	w->replicas[1].port.reserve = refuse_once;
	append(w, 1, 100);
	world_run(w, 50);
	assert_non_null(full_conn);
	assert_int_equal(replica_row(w->master, 0).received, w->master->disk.end);
	end(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_slave_copies_from_the_first_byte_and_goes_on_after_a_stop),
		cmocka_unit_test(a_master_that_stops_leaves_nothing_behind),
		cmocka_unit_test(an_acknowledgement_waits_for_a_slave),
		cmocka_unit_test(without_slaves_it_goes_on_when_it_may),
		cmocka_unit_test(two_acknowledgements_are_of_two_replicas),
		cmocka_unit_test(durable_means_on_the_slaves_disk),
		cmocka_unit_test(the_default_level_follows_the_flush_policy),
		cmocka_unit_test(by_default_a_slave_of_rocketmq_counts_without_a_sync),
		cmocka_unit_test(small_appends_are_coalesced_until_either_sync_ends),
		cmocka_unit_test(appends_are_not_coalesced_for_a_slave_that_does_not_sync),
		cmocka_unit_test(store_that_cannot_sync_confirms_nothing_as_durable),
		cmocka_unit_test(a_slave_shows_what_its_own_copy_releases),
		cmocka_unit_test(with_two_wanted_copies_a_slave_shows_what_the_master_says),
		cmocka_unit_test(where_a_kill_may_lose_bytes_only_durable_ones_count),
		cmocka_unit_test(a_slave_with_write_out_confirms_written_bytes_without_a_sync),
		cmocka_unit_test(a_slow_disk_means_few_acknowledgements_but_no_disconnection),
		cmocka_unit_test(level_durable_syncs_although_the_store_has_write_out),
		cmocka_unit_test(a_slave_buffers_only_if_its_master_waits_for_the_sync),
		cmocka_unit_test(the_tail_of_a_deposed_master_is_cut),
		cmocka_unit_test(an_old_master_with_newer_epochs_follows_the_new_one),
		cmocka_unit_test(a_master_with_an_older_copy_of_its_log_is_followed),
		cmocka_unit_test(what_was_promised_is_not_cut_unless_somebody_says_so),
		cmocka_unit_test(a_master_gets_back_what_only_its_slave_has_kept),
		cmocka_unit_test(a_slave_that_was_away_too_long_begins_anew),
		cmocka_unit_test(a_slave_that_does_not_come_level_says_so_once),
		cmocka_unit_test(damage_is_not_copied_and_said_once),
		cmocka_unit_test(who_takes_nothing_costs_little),
		cmocka_unit_test(wrong_neighbours_are_refused_by_name),
		cmocka_unit_test(a_set_of_replicas_must_have_it_whole),
		cmocka_unit_test(rocketmqs_slaves_and_masters_are_understood),
		cmocka_unit_test(a_slave_that_is_ahead_gets_nothing),
		cmocka_unit_test(who_talks_nonsense_is_sent_away_and_leaves_nothing),
		cmocka_unit_test(a_refused_acknowledgement_is_sent_when_the_connection_drains),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
