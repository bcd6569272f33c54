/*
 * One archive through many failovers, while masters are paused, cut off or killed and requests to
 * the bucket stall. FAILOVERS sets their number, and SEED the seed. Two scenes each hold back an
 * index to produce a rare order of events. With MUTANTS=1, the program instead checks that the
 * rules below catch a plugin without A2, A3 or A6 (CMakeLists.txt).
 *
 *   abandoned  the chain contains every batch that a replica has reported as committed
 *   skipped    a lagging consumer gets every offset once, with the acknowledged message
 *   stalled    the master archives its whole log once the faults have ended
 *   leaked     the bucket then holds only the chain, one claim and one copy of the metadata
 */
#include "base/buf.h"
#include "object_names.h"
#include "sim/archive/archive_scene.h"
#include <stdio.h>
#include <stdlib.h>

#define STEP_MS 50
#define FAILOVERS_PER_CHECK 10
#define KEEP_MS 900000
#define PREFIX "b0/"

/* The number of the invariant that the plugin ignores, or 0. With -1, it never sweeps. */
int archive_mutant;

struct run {
	struct world *w;
	struct sim *sim;
	int64_t n_sent, consumed, last_number, n_from_archive;
	struct buf acknowledged; /* one byte for each number */
	struct buf committed;    /* the ends of batches that replicas have reported */
	uint64_t last_end[C + 1];
	struct buf chain; /* struct object_id, newest first */
	char failure[200];
};

static void PRINTF_LIKE(2, 3) report(struct run *r, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	if (r->failure[0] == '\0')
		vsnprintf(r->failure, sizeof(r->failure), format, args);
	va_end(args);
}

/* ---- the clients and the faults ---- */

static bool is_responsive(const struct run *r, enum who who)
{
	const struct member *m = who == NOBODY ? NULL : r->w->members[who];
	return m && m->state == MEMBER_UP && !m->broker->is_between &&
	       m->node->paused_until <= r->sim->now_ns;
}

static void note_committed(struct run *r)
{
	for (enum who who = A; who <= C; who++) {
		if (!is_responsive(r, who))
			continue;
		uint64_t end = archive_status_of(r->w, who).archived_end;
		if (end > 0 && end != r->last_end[who])
			buf_append(&r->committed, &end, sizeof(end));
		r->last_end[who] = end;
	}
}

static void send_next(struct run *r, enum who master)
{
	int32_t code = send_numbered(r->w, master, TOPIC, 0, r->n_sent++);
	buf_append_byte(&r->acknowledged, code == RES_SUCCESS);
}

static void run_for(struct run *r, uint64_t ms, bool sends)
{
	for (uint64_t end_ns = r->sim->now_ns + ms * MS_NS; r->sim->now_ns < end_ns;) {
		enum who master = sends && sim_chance(r->sim, 3) ? serving_master(r->w) : NOBODY;
		if (is_responsive(r, master))
			send_next(r, master);
		pass_ms(r->w, STEP_MS);
		note_committed(r);
	}
}

/* Removes the master until another replica has taken over. */
static void fail_over(struct run *r)
{
	struct world *w = r->w;
	await_set(w, 3);
	run_for(r, sim_below(r->sim, 4000), true);
	await_set(w, 3);
	enum who old = serving_master(w);
	uint64_t fault = sim_below(r->sim, 4);
	if (fault == 0)
		isolate(w, old);
	else if (fault == 1)
		crash(w, old, sim_chance(r->sim, 2) ? MOSAIC_CRASH_POWER : MOSAIC_CRASH_PROCESS);
	else
		sim_node_pause(w->members[old]->node, sim_between(r->sim, 4000, 7000) * MS_NS);
	for (int i = 0; serving_master(w) == old || serving_master(w) == NOBODY; i++) {
		assert_true(i < 1000);
		run_for(r, STEP_MS, false);
	}
	run_for(r, sim_below(r->sim, 3000), true);
	if (fault == 0)
		heal(w);
	else if (fault == 1)
		start(w, old);
	while (w->members[old]->node->paused_until > r->sim->now_ns)
		run_for(r, STEP_MS, true);
	run_for(r, 500, false);
}

/* ---- the checks ---- */

static bool object_at(uint32_t i, struct object_id *id)
{
	return object_parse(setup.bucket.objects[i].name + strlen(PREFIX), id);
}

static bool is_newer(const struct object_id *a, const struct object_id *b)
{
	int order = writer_compare(&a->writer, &b->writer);
	return order > 0 || (order == 0 && a->seq > b->seq);
}

/* Follows the names from the newest index of the highest writer backwards. */
static void find_chain(struct run *r)
{
	uint32_t first = bucket_seek(&setup.bucket, PREFIX "index/");
	uint32_t end = first + bucket_count(&setup.bucket, PREFIX "index/");
	struct object_id wanted = { 0 }, id;
	for (uint32_t i = first; i < end; i++)
		if (object_at(i, &id) && is_newer(&id, &wanted))
			wanted = id;
	buf_clear(&r->chain);
	for (uint32_t i = end; i-- > first;) {
		if (!object_at(i, &id) || id.seq != wanted.seq ||
		    writer_compare(&id.writer, &wanted.writer) != 0)
			continue;
		buf_append(&r->chain, &id, sizeof(id));
		wanted = (struct object_id){ .seq = id.seq - 1, .writer = id.previous };
	}
}

static const struct object_id *chain_of(const struct run *r, size_t *n)
{
	*n = r->chain.len / sizeof(struct object_id);
	return (const void *)r->chain.data;
}

static void check_committed(struct run *r)
{
	size_t n;
	find_chain(r);
	const struct object_id *chain = chain_of(r, &n);
	for (size_t at = 0; at < r->committed.len; at += sizeof(uint64_t)) {
		uint64_t end;
		size_t i = 0;
		memcpy(&end, r->committed.data + at, sizeof(end));
		while (i < n && chain[i].end != end)
			i++;
		if (i == n && (n == 0 || end > chain[n - 1].end)) /* older ones may have expired */
			report(r, "abandoned: the chain has no batch that ends at %llu",
			       (unsigned long long)end);
	}
	buf_clear(&r->committed);
}

static void take_message(struct run *r, const struct message *m)
{
	if (m->queue_offset != r->consumed++ || number_of(m) <= r->last_number)
		report(r, "skipped: offset %lld came out of order", (long long)m->queue_offset);
	while (++r->last_number < number_of(m))
		if (r->acknowledged.data[r->last_number])
			report(r, "skipped: the message %lld is lost", (long long)r->last_number);
}

static void consume(struct run *r, enum who who)
{
	struct message m;
	int64_t end = count_messages(r->w, who);
	for (int n_retries = 0; r->consumed < end && r->failure[0] == '\0';) {
		r->n_from_archive += r->consumed < local_min_offset(r->w, who, TOPIC, 0);
		int32_t code = pull_from(r->w, who, TOPIC, r->consumed, "*");
		for (size_t at = 0; code == RES_SUCCESS && next_record(r->w, &at, &m);)
			take_message(r, &m);
		if (code != RES_SUCCESS && (code != RES_SYSTEM_BUSY || ++n_retries > 20))
			report(r, "skipped: the pull at offset %lld got the code %d",
			       (long long)r->consumed, code);
	}
}

/* Ends the faults, and waits until the master has archived what it has. */
static enum who calm_down(struct run *r)
{
	setup.bucket.stall_one_in = setup.bucket.throttle_one_in = 0;
	setup.bucket.hides_fence = false;
	await_set(r->w, 3);
	enum who master = serving_master(r->w);
	uint64_t end = log_end(log_of(r->w, master));
	run_for(r, setup.bucket.stall_ns / MS_NS, false);
	for (int i = 0; i < 60 && archive_status_of(r->w, master).archived_end < end; i++)
		run_for(r, 1000, false);
	if (archive_status_of(r->w, master).archived_end < end)
		report(r, "stalled: %s", archive_status_of(r->w, master).detail);
	return master;
}

/* Appends the name of each object that the archive does not need, with its NUL. */
static void list_garbage(struct run *r, struct buf *names)
{
	const struct bucket *b = &setup.bucket;
	struct object_id id;
	size_t n;
	find_chain(r);
	const struct object_id *chain = chain_of(r, &n);
	/* A broker that restarts this often does not count its downtime towards retention. */
	const struct clock *clock = log_clock(log_of(r->w, serving_master(r->w)));
	int64_t expired_ms = clock->last_ms - clock->doubt_ms - KEEP_MS;
	for (uint32_t i = 0; i < b->n_objects; i++) {
		assert_true(object_at(i, &id));
		uint64_t age = chain[0].seq - id.seq;
		bool is_needed = age < n && writer_compare(&chain[age].writer, &id.writer) == 0;
		if (id.kind == OBJECT_CLAIM)
			is_needed = writer_compare(&id.writer, &chain[0].writer) == 0;
		else if (id.kind == OBJECT_META)
			is_needed &= i + 1 == b->n_objects; /* the newest has the last name */
		else
			is_needed = is_needed && chain[age].time_ms >= expired_ms;
		if (!is_needed)
			buf_append(names, b->objects[i].name, strlen(b->objects[i].name) + 1);
	}
}

/* Expiry keeps producing garbage, so this checks that the present garbage disappears. */
static void check_leaks(struct run *r)
{
	const struct bucket *b = &setup.bucket;
	struct buf names = BUF_INIT;
	run_for(r, 5000, false); /* no upload is in progress after that */
	list_garbage(r, &names);
	run_for(r, 120000, false);
	for (size_t at = 0; at < names.len; at += strlen((const char *)names.data + at) + 1)
		if (bucket_count(b, (const char *)names.data + at) > 0)
			report(r, "leaked: %s", (const char *)names.data + at);
	buf_free(&names);
}

/* ---- runs ---- */

static void start_group(struct run *r)
{
	struct world *w = r->w = archive_world((struct cluster_config){
		.copies = COPIES_RECEIVED, .has_failover = true, .flush_sync = true });
	r->sim = &w->cluster.sim;
	r->last_number = -1;
	setup.options.common.time_ns = KEEP_MS * MS_NS;
	setup.options.common.interval_ns = SECOND_NS;
	setup.options.common.grace_ns = 5 * SECOND_NS;
	setup.options.common.uploads = 2;
	setup.bucket.stall_ns = 8 * SECOND_NS;
	start(w, NAMESRV);
	for (enum who who = A; who <= C; who++)
		start(w, who);
	await_set(w, 3);
	make_topic(w, serving_master(w));
}

static void end_run(struct run *r)
{
	if (r->failure[0] != '\0' && archive_mutant == 0)
		sim_print_lines(r->sim);
	archive_world_destroy(r->w);
	buf_free(&r->acknowledged);
	buf_free(&r->committed);
	buf_free(&r->chain);
}

/* Returns the number of failovers before the first violation, which it stores in r->failure. */
static uint64_t run_failovers(struct run *r, uint64_t n_failovers)
{
	uint64_t n = 0;
	start_group(r);
	while (n < n_failovers && r->failure[0] == '\0') {
		for (int i = 0; i < FAILOVERS_PER_CHECK; i++, n++) {
			setup.bucket.stall_one_in = (uint32_t)sim_between(r->sim, 3, 30);
			setup.bucket.throttle_one_in = sim_chance(r->sim, 4) ? 5 : 0;
			setup.bucket.hides_fence = !sim_chance(r->sim, 4);
			fail_over(r);
		}
		enum who master = calm_down(r);
		check_committed(r);
		consume(r, master);
	}
	if (r->failure[0] == '\0')
		check_leaks(r);
	end_run(r);
	return n;
}

/* ---- late indexes ---- */

/* The terms whose indexes stay in transit. */
static struct {
	uint64_t first, last;
} held;

static bool is_held_index(const char *name)
{
	struct object_id id;
	assert_true(object_parse(name + strlen(PREFIX), &id));
	return id.kind == OBJECT_INDEX && id.writer.term >= held.first &&
	       id.writer.term <= held.last;
}

static uint64_t current_term(struct run *r)
{
	return (uint64_t)current_record(r->w).term;
}

/* Starts the group, and lets the master store a batch whose index stays in transit. */
static enum who start_with_held_index(struct run *r)
{
	start_group(r);
	send_next(r, serving_master(r->w));
	enum who master = calm_down(r);
	held.first = held.last = current_term(r);
	setup.bucket.holds_put = is_held_index;
	send_next(r, master);
	run_for(r, 3000, false);
	return master;
}

/* A3: the index of a deposed master arrives after its successor has archived the same range. */
static void run_superseded_index(struct run *r)
{
	enum who old = start_with_held_index(r);
	send_next(r, old); /* so that the successor's batch ends elsewhere */
	setup.bucket.hides_fence = true;
	isolate(r->w, old);
	await_set(r->w, 2);
	run_for(r, 3000, false);
	setup.bucket.holds_put = NULL;
	run_for(r, 1000, false);
	heal(r->w);
	enum who master = calm_down(r);
	check_committed(r);
	consume(r, master);
	end_run(r);
}

static void await_successor_and_restart(struct run *r, enum who old)
{
	await_set(r->w, 2);
	start(r->w, old);
	await_set(r->w, 3);
}

/*
 * A6: the first master dies while an index is in transit. To the second master, that batch's data
 * looks like garbage, but it dies before its own first commit. The index arrives then, so the third
 * master continues the chain from that batch. A consumer reads it once the local log has lost it.
 */
static void run_inherited_index(struct run *r)
{
	enum who first = start_with_held_index(r);
	held.last = UINT64_MAX;
	crash(r->w, first, MOSAIC_CRASH_PROCESS);
	await_successor_and_restart(r, first);
	run_for(r, 3 * setup.options.common.grace_ns / MS_NS, false); /* time for a sweep */

	enum who second = serving_master(r->w);
	held.first = held.last = current_term(r);
	crash(r->w, second, MOSAIC_CRASH_PROCESS);
	await_successor_and_restart(r, second);

	enum who master = serving_master(r->w);
	for (int i = 0; local_min_offset(r->w, master, TOPIC, 0) < 2; i++) {
		assert_true(i < 1000);
		run_for(r, 1000, true);
	}
	consume(r, calm_down(r));
	end_run(r);
}

static void one_archive_survives_the_failovers(void **state)
{
	struct run r = { 0 };
	(void)state;
	uint64_t n = run_failovers(&r, case_number("FAILOVERS", 20));
	if (r.failure[0] != '\0')
		fail_msg("after %llu failovers: %s", (unsigned long long)n, r.failure);
	assert_true(r.n_from_archive > 0);
	printf("%llu failovers, %lld messages, %lld pulls from the archive\n",
	       (unsigned long long)n, (long long)r.consumed, (long long)r.n_from_archive);
}

static void expect_every_message(void (*scene)(struct run *r))
{
	struct run r = { 0 };
	scene(&r);
	assert_string_equal(r.failure, "");
	assert_int_equal(r.consumed, r.n_sent);
}

static void a_superseded_index_is_not_committed(void **state)
{
	(void)state;
	expect_every_message(run_superseded_index);
}

static void an_inherited_index_keeps_its_data(void **state)
{
	(void)state;
	expect_every_message(run_inherited_index);
}

static void run_random_failovers(struct run *r)
{
	run_failovers(r, 3000);
}

static void each_mutant_is_caught(void **state)
{
	static const struct {
		int invariant;
		void (*scene)(struct run *r);
	} mutants[] = {
		{ 2, run_random_failovers },
		{ 3, run_superseded_index },
		{ 6, run_inherited_index },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(mutants); i++) {
		struct run r = { 0 };
		archive_mutant = mutants[i].invariant;
		mutants[i].scene(&r);
		if (r.failure[0] == '\0')
			fail_msg("a plugin without A%d passes", archive_mutant);
		printf("A%d: %s\n", archive_mutant, r.failure);
	}
}

static void a_plugin_that_never_sweeps_is_caught(void **state)
{
	struct run r = { 0 };
	(void)state;
	archive_mutant = -1;
	run_failovers(&r, FAILOVERS_PER_CHECK);
	assert_non_null(strstr(r.failure, "leaked"));
}

int main(void)
{
	const struct CMUnitTest plain[] = {
		cmocka_unit_test(one_archive_survives_the_failovers),
		cmocka_unit_test(a_superseded_index_is_not_committed),
		cmocka_unit_test(an_inherited_index_keeps_its_data),
	};
	const struct CMUnitTest mutants[] = {
		cmocka_unit_test(each_mutant_is_caught),
		cmocka_unit_test(a_plugin_that_never_sweeps_is_caught),
	};
	return case_number("MUTANTS", 0) ? cmocka_run_group_tests(mutants, NULL, NULL)
					 : cmocka_run_group_tests(plain, NULL, NULL);
}
