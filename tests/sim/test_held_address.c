/* Routes list a held group address only while it works. This test supplies the holders. */
#include "cluster/address_holder.h"
#include "sim/failover_scene.h"
#include "sim/fault_scene.h"

#define GROUP_ADDRESS "vip:1"
#define BLOCKED_PORT 1
#define FALLBACK_MS 13000 /* a test's period and timeout, and 6 s of failures */
#define PROBATION_MS 10000

static struct world *w;
static struct subnet {
	struct address_holder holders[C + 1];
	enum who owner; /* the last replica that took the address */
	bool is_blocked[C + 1]; /* this replica's connections to the address get no response */
	bool lacks_holder[C + 1];
	bool has_stranger;
	bool is_unverified; /* the configuration lacks failover.verifyAddress */
	char blocked_address[32];
} net;

static void exchange(struct address_holder *holder, const struct address_request *request)
{
	holder->status = (struct address_status){ .state = ADDRESS_IDLE };
	if (net.has_stranger) {
		holder->status = (struct address_status){ ADDRESS_BLOCKED, "in use" };
	} else if (request->action == ADDRESS_TAKE) {
		holder->status.state = ADDRESS_HELD;
		net.owner = (enum who)(holder - net.holders);
	}
}

void __real_question_ask(struct question *q, uint64_t timeout_ns);
void __wrap_question_ask(struct question *q, uint64_t timeout_ns);

/* The simulated network has no second addresses. The slave closes the connection of a test by the
 * address that it asked for, so this closes the last one. */
void __wrap_question_ask(struct question *q, uint64_t timeout_ns)
{
	for (enum who who = A; who <= C && strcmp(q->address, GROUP_ADDRESS) == 0; who++)
		if (w->members[who]->node == w->cluster.sim.running) {
			q->address = net.is_blocked[who] ? net.blocked_address
							 : w->members[net.owner]->address;
			dialer_close_older(q->dialer, slice_str(q->address), 0);
		}
	__real_question_ask(q, timeout_ns);
}

static void configure(struct member *m, struct broker_service_config *config)
{
	for (enum who who = A; who <= C; who++)
		if (m == w->members[who] && !net.lacks_holder[who]) {
			net.holders[who] = (struct address_holder){ .exchange = exchange };
			config->failover.group_address = GROUP_ADDRESS;
			config->failover.verifies_address = !net.is_unverified;
			config->failover.holder = &net.holders[who];
		}
}

static void block(bool is_blocked)
{
	for (enum who who = A; who <= C; who++)
		net.is_blocked[who] = is_blocked;
}

static void create(void)
{
	w = group_create_stopped(TRIO);
	w->cluster.config.configure = configure;
	const char *silent = w->members[NAMESRV]->address;
	snprintf(net.blocked_address, sizeof(net.blocked_address), "%.*s:%d",
		 (int)strcspn(silent, ":"), silent, BLOCKED_PORT);
	start(w, NAMESRV);
	for (enum who who = A; who <= C; who++) {
		break_port(w, who, NAMESRV, BLOCKED_PORT, PORT_DROPS_INBOUND);
		start(w, who);
	}
	await_set(w, 3);
	make_topic(w, A);
}

static int end_scene(void **state)
{
	(void)state;
	if (w)
		world_destroy(w);
	w = NULL;
	net = (struct subnet){ 0 };
	return 0;
}

static bool is_listed(void)
{
	return strcmp(current_record(w).group_address, GROUP_ADDRESS) == 0;
}

static void stays(bool listed, uint64_t ms)
{
	for (uint64_t passed = 0; passed < ms; passed += 100) {
		assert_int_equal(is_listed(), listed);
		pass_ms(w, 100);
	}
}

static void becomes(bool listed, uint64_t limit_ms)
{
	for (uint64_t passed = 0; is_listed() != listed; passed += 100) {
		assert_true(passed < limit_ms);
		pass_ms(w, 100);
	}
}

static void create_listed(void)
{
	create();
	becomes(true, 3000);
	pass_ms(w, 3000);
}

/* ---- scenes ---- */

static void blocked_address_is_never_listed_by_any_master(void **state)
{
	(void)state;
	block(true);
	create();
	stays(false, FALLBACK_MS);
	assert_true(was_logged(w, "address_unavailable"));
	crash(w, A, MOSAIC_CRASH_PROCESS);
	stays(false, FALLBACK_MS);
	assert_int_not_equal(serving_master(w), NOBODY);
	block(false);
	becomes(true, 5000);
}

static void each_failure_doubles_the_wait_for_the_next_listing(void **state)
{
	(void)state;
	create_listed();
	for (uint64_t i = 0; i < 3; i++) {
		net.has_stranger = i == 1;
		block(i != 1);
		becomes(false, FALLBACK_MS);
		stays(false, 5000);
		assert_int_equal(metric_of(w, A, "mosaicAddressFallback"), 1);
		assert_int_equal(metric_of(w, B, "mosaicAddressFallback"), 0);
		net.has_stranger = false;
		block(false);
		stays(false, (uint64_t)PROBATION_MS << i);
		becomes(true, 5000);
		pass_ms(w, 1000);
		assert_int_equal(metric_of(w, A, "mosaicAddressFallback"), 0);
	}
}

static bool routes_list_address(void)
{
	assert_int_equal(ask(w, NAMESRV, REQ_GET_ROUTEINFO_BY_TOPIC, FIELDS("topic", TOPIC), ""),
			 RES_SUCCESS);
	return answer_has(w, GROUP_ADDRESS);
}

static void routes_fall_back_before_the_record_changes(void **state)
{
	(void)state;
	create_listed();
	assert_true(routes_list_address());
	ignore_requests(w, NAMESRV, REQ_MOSAIC_SWAP_RECORD);
	net.has_stranger = true;
	stays(true, 1000);
	assert_false(routes_list_address());
	accept_requests();
}

static void short_failure_causes_no_fallback(void **state)
{
	(void)state;
	create_listed();
	for (int i = 0; i < 10; i++) {
		block(i % 2 == 0);
		stays(true, 4000);
	}
}

static void one_blocked_slave_causes_no_fallback_while_the_other_restarts(void **state)
{
	(void)state;
	create_listed();
	net.is_blocked[B] = true;
	stays(true, FALLBACK_MS);
	stop(w, C);
	stays(true, 2 * FALLBACK_MS);
	start(w, C);
	stays(true, FALLBACK_MS);
}

static void master_that_accepts_no_connection_causes_no_fallback(void **state)
{
	(void)state;
	create_listed();
	for (enum who who = B; who <= C; who++)
		break_port(w, who, A, BROKER_PORT, PORT_DROPS_INBOUND);
	stays(true, 2 * FALLBACK_MS);
	assert_int_equal(serving_master(w), A);
}

static void election_keeps_the_address_listed(void **state)
{
	(void)state;
	create_listed();
	crash(w, A, MOSAIC_CRASH_POWER);
	stays(true, 2 * FALLBACK_MS);
	assert_int_not_equal(serving_master(w), NOBODY);
}

static void slaves_that_run_no_test_do_not_prevent_the_listing(void **state)
{
	(void)state;
	net.lacks_holder[B] = net.lacks_holder[C] = true;
	create_listed();
	stays(true, FALLBACK_MS);
}

/* Slaves are blocked, as by a firewall that admits only clients. */
static void unverified_address_is_listed_although_no_slave_reaches_it(void **state)
{
	(void)state;
	net.is_unverified = true;
	block(true);
	create_listed();
	for (enum who who = A; who <= C; who++) {
		stop(w, who);
		start(w, who);
		await_set(w, 3);
		becomes(true, 5000);
		stays(true, FALLBACK_MS);
	}
	assert_false(was_logged(w, "address_unavailable"));
}

static void unverified_address_falls_back_if_slaves_lose_their_access(void **state)
{
	(void)state;
	net.is_unverified = true;
	create_listed();
	block(true);
	becomes(false, FALLBACK_MS);
	crash(w, A, MOSAIC_CRASH_PROCESS);
	stays(false, FALLBACK_MS);
	assert_int_not_equal(serving_master(w), NOBODY);
	block(false);
	becomes(true, 5000);
}

/* The hosts' firewalls may differ. */
static void access_to_one_master_proves_nothing_about_the_next(void **state)
{
	(void)state;
	net.is_unverified = true;
	create_listed();
	crash(w, A, MOSAIC_CRASH_PROCESS);
	block(true);
	stays(true, 2 * FALLBACK_MS);
	assert_int_not_equal(serving_master(w), NOBODY);
}

static void master_without_slaves_lists_an_unverified_address(void **state)
{
	(void)state;
	net.is_unverified = true;
	create_listed();
	stop(w, B);
	stop(w, C);
	stays(true, FALLBACK_MS);
	net.has_stranger = true; /* which makes the master forget the slaves' results */
	becomes(false, FALLBACK_MS);
	net.has_stranger = false;
	becomes(true, PROBATION_MS + 5000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define SCENE(name) cmocka_unit_test_teardown(name, end_scene)
		SCENE(blocked_address_is_never_listed_by_any_master),
		SCENE(each_failure_doubles_the_wait_for_the_next_listing),
		SCENE(routes_fall_back_before_the_record_changes),
		SCENE(short_failure_causes_no_fallback),
		SCENE(one_blocked_slave_causes_no_fallback_while_the_other_restarts),
		SCENE(master_that_accepts_no_connection_causes_no_fallback),
		SCENE(election_keeps_the_address_listed),
		SCENE(slaves_that_run_no_test_do_not_prevent_the_listing),
		SCENE(unverified_address_is_listed_although_no_slave_reaches_it),
		SCENE(unverified_address_falls_back_if_slaves_lose_their_access),
		SCENE(access_to_one_master_proves_nothing_about_the_next),
		SCENE(master_without_slaves_lists_an_unverified_address),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
