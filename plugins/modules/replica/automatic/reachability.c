#include "automatic/reachability.h"
#include "automatic/failover_priv.h"
#include "base/mem.h"
#include "base/num.h"
#include "cluster/address_holder.h"
#include "wire/codes.h"
#include <stdlib.h>

#define TEST_PERIOD_NS (3 * SECOND_NS) /* while the address works; a test may cost a handshake */
#define RETEST_NS (500 * MS_NS)
/* The master's own address gets less time, so that a slow master causes no REACH_FAILS. */
#define GROUP_TIMEOUT_NS (2 * SECOND_NS)
#define OWN_TIMEOUT_NS SECOND_NS
#define POLL_PERIOD_NS (500 * MS_NS)
#define FAILURE_NS (6 * SECOND_NS)  /* at least two more tests of each failing slave */
#define MEMORY_NS (300 * SECOND_NS) /* for which the last result of a restarting slave counts */
#define FIRST_PROBATION_NS (10 * SECOND_NS)
#define LONGEST_PROBATION_NS (320 * SECOND_NS)

/* A slave's test of the address. */
struct address_test {
	struct dialer dialer;
	struct question question;
	char master[GROUP_RECORD_ADDRESS_BYTES]; /* its own address */
	int64_t term;
	enum { TEST_IDLE, TEST_ASKS_GROUP, TEST_ASKS_MASTER } phase;
	enum address_reach reach;
	bool has_reached; /* in this term */
	uint64_t due_ns;
};

struct reachability {
	struct replication *replication;
	struct address_test test;
	/* The other members are a master's. The shared poll must stay idle, because its users rely
	 * on results that are no older than their first request. */
	struct peer_poll poll;
	struct slave_result {
		enum address_reach reach; /* the last that was REACH_WORKS or REACH_FAILS */
		uint64_t until_ns;
	} results[GROUP_RECORD_MAX_REPLICAS]; /* in the order of the record's entries */
	uint64_t working_ns, failing_ns;      /* since when; 0 if it is not */
	bool is_unreachable;                  /* and no slave has reached it since */
	uint64_t probation_ns;                /* for which it must work to be listed again */
	bool has_failed;                      /* since it was last listed */
};

static uint32_t holder_state(const struct reachability *c)
{
	return c->replication->options->holder->status.state;
}

/* Returns true if slaves should be able to reach the address, whichever replica is the master. */
static bool expects_access(const struct replication *r)
{
	return r->options->verifies_address || r->session->address.has_lost_access;
}

/* ---- the slave ---- */

/* Returns false if a failed test proves nothing, because a firewall may admit only clients. */
static bool is_test_valid(const struct reachability *c)
{
	return expects_access(c->replication) || c->test.has_reached;
}

static void put_group(struct question *q, struct call_writer *cw)
{
	const struct reachability *c = q->data;
	header_put_str(&cw->w, PEER_POLL_FIELD, c->replication->self->name);
}

static void test_responded(struct question *q, enum question_outcome outcome);

static void ask(struct reachability *c, const char *address, uint64_t timeout_ns)
{
	c->test.question = (struct question){ .dialer = &c->test.dialer,
					      .address = address,
					      .code = REQ_GET_BROKER_HA_STATUS,
					      .room = registration_room(c->replication->self),
					      .put_fields = put_group,
					      .done = test_responded,
					      .data = c };
	question_ask(&c->test.question, timeout_ns);
}

/* A rejection shows that packets arrive. Its cause may be a certificate that does not name the
 * address, which most clients do not check. */
static void test_responded(struct question *q, enum question_outcome outcome)
{
	struct reachability *c = q->data;
	struct address_test *t = &c->test;
	if (t->phase == TEST_ASKS_GROUP && outcome != QUESTION_ANSWERED && !q->is_rejected &&
	    is_test_valid(c)) {
		t->phase = TEST_ASKS_MASTER;
		ask(c, t->master, OWN_TIMEOUT_NS);
		return;
	}
	json_t *root = question_json(q, outcome);
	bool is_master =
		replica_report_read(json_object_get(root, PEER_POLL_FIELD)).leads_term == t->term;
	json_decref(root);
	if (t->phase == TEST_ASKS_GROUP)
		t->reach = is_master || q->is_rejected ? REACH_WORKS : REACH_UNKNOWN;
	else
		t->reach = is_master ? REACH_FAILS : REACH_UNKNOWN;
	if (t->reach != REACH_UNKNOWN)
		c->replication->session->address.has_lost_access = t->reach == REACH_FAILS;
	t->has_reached |= t->reach == REACH_WORKS;
	t->phase = TEST_IDLE;
	bool is_urgent = t->reach != REACH_WORKS && is_test_valid(c);
	t->due_ns = failover_now(c->replication) + (is_urgent ? RETEST_NS : TEST_PERIOD_NS);
}

static void step_as_slave(struct reachability *c)
{
	const struct replication *r = c->replication;
	const struct group_record *record = failover_record(r);
	const struct group_replica *master = group_record_replica(record, record->master);
	struct address_test *t = &c->test;
	/* With a fault of its own, or with the address, this replica could not tell. */
	bool can_test = master && r->failover->watch.state == MASTER_ALIVE &&
			holder_state(c) == ADDRESS_IDLE;
	if (!can_test || t->term != record->term) {
		question_cancel(&t->question);
		t->phase = TEST_IDLE;
		t->reach = REACH_UNKNOWN;
		t->has_reached &= t->term == record->term;
		t->term = record->term;
		t->due_ns = 0;
	}
	if (t->phase != TEST_IDLE)
		return;
	/* A firewall may pass an established connection, so each test opens new ones. */
	dialer_close_older(&t->dialer, slice_str(r->options->group_address), 0);
	dialer_close_older(&t->dialer, slice_str(t->master), 0);
	if (!can_test || failover_now(r) < t->due_ns)
		return;
	memcpy(t->master, master->address, sizeof(t->master));
	t->phase = TEST_ASKS_GROUP;
	ask(c, r->options->group_address, GROUP_TIMEOUT_NS);
}

/* ---- the master ---- */

/* Combines the slaves' results. One slave that reaches the address outweighs all others. If no
 * slave can test it, holding it is all that can be known. */
static enum address_reach poll_slaves(struct reachability *c)
{
	const struct replication *r = c->replication;
	const struct group_record *record = failover_record(r);
	bool now[REACH_FAILS + 1] = { false }, lately[REACH_FAILS + 1] = { false };
	for (uint32_t i = 0; i < record->n_replicas; i++) {
		const struct group_replica *entry = &record->replicas[i];
		struct slave_result *last = &c->results[i];
		if (entry->store == replication_store_number(r))
			continue;
		struct peer_view view = peer_poll_ask(&c->poll, i, entry->address, POLL_PERIOD_NS);
		if (view.state == PEER_ANSWERED && view.report.store == entry->store) {
			enum address_reach reach = view.report.reach;
			now[reach] = true;
			if (reach == REACH_WORKS || reach == REACH_FAILS)
				*last = (struct slave_result){ reach, failover_now(r) + MEMORY_NS };
		}
		lately[last->reach] |= failover_now(r) < last->until_ns;
	}
	if (lately[REACH_WORKS])
		return REACH_WORKS;
	if (now[REACH_FAILS])
		return REACH_FAILS;
	bool is_untested = (now[REACH_UNTESTED] || !expects_access(r)) && !now[REACH_UNKNOWN] &&
			   !lately[REACH_FAILS];
	return is_untested ? REACH_WORKS : REACH_UNKNOWN;
}

static bool has_lasted(const struct reachability *c, uint64_t since_ns, uint64_t duration_ns)
{
	return since_ns != 0 && failover_now(c->replication) - since_ns >= duration_ns;
}

static void adjust_probation(struct reachability *c)
{
	if (failover_record(c->replication)->group_address[0] == '\0')
		return;
	bool has_failed = reachability_problem(c) != NULL;
	if (has_failed && !c->has_failed)
		c->probation_ns = num_min(num_max(2 * c->probation_ns, FIRST_PROBATION_NS),
					  LONGEST_PROBATION_NS);
	else if (has_lasted(c, c->working_ns, 2 * LONGEST_PROBATION_NS))
		c->probation_ns = 0;
	c->has_failed = has_failed;
}

static void step_as_master(struct reachability *c)
{
	uint64_t now_ns = failover_now(c->replication);
	enum address_reach reach = REACH_UNKNOWN;
	if (holder_state(c) == ADDRESS_HELD)
		reach = poll_slaves(c);
	else
		memset(c->results, 0, sizeof(c->results));
	if (reach != REACH_WORKS || c->working_ns == 0)
		c->working_ns = reach == REACH_WORKS ? now_ns : 0;
	if (reach != REACH_FAILS || c->failing_ns == 0)
		c->failing_ns = reach == REACH_FAILS ? now_ns : 0;
	if (reach == REACH_WORKS || has_lasted(c, c->failing_ns, FAILURE_NS))
		c->is_unreachable = reach == REACH_FAILS;
	if (reach == REACH_WORKS || c->is_unreachable)
		c->replication->session->address.has_lost_access = c->is_unreachable;
	adjust_probation(c);
}

/* ---- the interface ---- */

struct reachability *reachability_create(struct replication *r)
{
	const struct registrar_config *config = r->registrar_config;
	if (!r->options->holder)
		return NULL;
	struct reachability *c = mem_alloc(sizeof(*c));
	c->replication = r;
	c->test.reach = REACH_UNKNOWN;
	dialer_init(&c->test.dialer, r->host, config->transport_ops, config->transport, NULL);
	c->poll.tables = r->tables;
	c->poll.replica = &r->replica;
	peer_poll_init(&c->poll, config);
	return c;
}

void reachability_step(struct reachability *c)
{
	if (c && c->replication->part == PART_LEADS)
		step_as_master(c);
	else if (c)
		step_as_slave(c);
}

enum address_reach reachability_reach(const struct reachability *c)
{
	return c && is_test_valid(c) ? c->test.reach : REACH_UNTESTED;
}

const char *reachability_problem(const struct reachability *c)
{
	if (c && holder_state(c) == ADDRESS_BLOCKED)
		return c->replication->options->holder->status.problem;
	if (!c || !c->is_unreachable)
		return NULL;
	return "the slaves reach this master at its own address, but not at the group address; "
	       "check that no firewall or switch blocks it";
}

bool reachability_is_confirmed(const struct reachability *c)
{
	return c && has_lasted(c, c->working_ns, c->probation_ns);
}

void reachability_stop(struct reachability *c)
{
	if (!c)
		return;
	question_cancel(&c->test.question);
	c->test.phase = TEST_IDLE;
	dialer_close(&c->test.dialer);
	peer_poll_stop(&c->poll);
}

void reachability_destroy(struct reachability *c)
{
	if (!c)
		return;
	dialer_free(&c->test.dialer);
	peer_poll_free(&c->poll);
	free(c);
}
