/*
 * The ways in which a holder stops holding its address. holder.c runs in virtual time, and this
 * test supplies the broker, the interface and the other hosts.
 */
#include "address/holder.h"
#include "base/host.h"
#include "cluster/address_holder.h"
#include "common/progress.h"
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>
#include <cmocka.h>

#define LEASE_MS UINT64_C(4000)
#define REQUEST_MS UINT64_C(100) /* the broker's interval */
#define RENEWAL_MS 500
#define TERM 7

/* A period in which the other processes behave in one way, and the holder's state at its end. */
struct phase {
	uint64_t ms;
	enum address_action action;
	bool is_broker_silent;
	bool is_holder_frozen;
	bool fails_to_add, lacks_link, has_stranger;
	uint64_t other_rank; /* of another replica that announces the address; 0: none */
	/* Expected at the end. The counts are those of this phase. */
	enum address_state state;
	int n_releases, n_takes;
};

static struct {
	const struct phase *phase, *end;
	uint64_t now_ms, phase_end_ms;
	int broker; /* the broker's end of the socket, or -1 if the broker has ended */
	struct address_status status;
	uint64_t expires_ms; /* of the address on the interface; 0 after a removal */
	int n_releases, n_takes, n_probes, n_resets, n_farewells;
	bool has_heard_stranger; /* in response to the last probe */
} world;

static bool has_address(void)
{
	return world.now_ms < world.expires_ms;
}

/* ---- the surroundings of holder.c ---- */

uint64_t progress_now_ns(void)
{
	return world.now_ms * MS_NS;
}

int interface_check_link(const struct interface *i, struct mosaic_error *err)
{
	(void)i;
	return world.phase->lacks_link ? err_set(err, MOSAIC_E_AGAIN, "no carrier") : 0;
}

int interface_find(struct interface *i, struct mosaic_error *err)
{
	return interface_check_link(i, err);
}

int interface_add_address(const struct interface *i, struct mosaic_error *err)
{
	(void)i;
	if (world.phase->fails_to_add)
		return err_set(err, MOSAIC_E_IO, "the interface is gone");
	if (!has_address()) {
		assert_true(world.n_probes >= 3); /* another host may have the address by now */
		world.n_takes++;
	}
	world.n_probes = 0;
	world.expires_ms = world.now_ms + INTERFACE_LIFETIME_S * UINT64_C(1000);
	return 0;
}

void interface_remove_address(const struct interface *i)
{
	(void)i;
	world.expires_ms = 0;
	world.n_releases++;
}

void interface_reset_connections(const struct interface *i)
{
	(void)i;
	world.n_resets += world.expires_ms != 0; /* a later reset would reach no client */
}

void arp_probe(const struct arp *a)
{
	(void)a;
	world.n_probes++;
	world.has_heard_stranger = world.phase->has_stranger;
}

void arp_announce(const struct arp *a, const struct arp_mark *mark, bool redirects)
{
	(void)a;
	world.n_farewells += mark->rank == 0;
	assert_true(has_address() || !redirects);
}

bool arp_is_outranked(const struct arp *a, const struct arp_mark *own, uint64_t since_ns)
{
	(void)a, (void)since_ns;
	return world.phase->other_rank > own->rank;
}

bool arp_receive(struct arp *a, const struct arp_mark *own)
{
	return own && own->rank != 0 && arp_is_outranked(a, own, 0);
}

int arp_find_stranger(const struct arp *a, uint64_t group_id, bool is_strict,
		      struct mosaic_error *err)
{
	(void)a, (void)group_id, (void)is_strict;
	return world.has_heard_stranger ? err_set(err, MOSAIC_E_DENIED, "in use") : 0;
}

/* ---- the passing of time ---- */

static void end_phase(void)
{
	const struct phase *p = world.phase;
	while (recv(world.broker, &world.status, sizeof(world.status), MSG_DONTWAIT) > 0)
		continue;
	assert_int_equal(world.status.state, p->state);
	assert_int_equal(has_address(), p->state == ADDRESS_HELD && !p->is_holder_frozen);
	assert_int_equal(world.n_takes, p->n_takes);
	assert_int_equal(world.n_releases, p->n_releases);
	assert_int_equal(world.n_resets, p->n_releases);
	assert_int_equal(world.n_farewells, p->n_releases);
	world.n_takes = world.n_releases = world.n_resets = world.n_farewells = 0;
	if (p + 1 < world.end) {
		world.phase_end_ms += (++world.phase)->ms;
		return;
	}
	close(world.broker);
	world.broker = -1;
}

/* Returns true if the holder has input. */
static bool pass_one_ms(void)
{
	if (++world.now_ms > world.phase_end_ms)
		end_phase();
	if (world.broker < 0)
		return true;
	if (world.phase->is_broker_silent || world.now_ms % REQUEST_MS != 0)
		return false;
	const struct address_request request = { world.phase->action, true, 1, TERM };
	assert_int_equal(send(world.broker, &request, sizeof(request), MSG_DONTWAIT),
			 sizeof(request));
	return true;
}

int __wrap_poll(struct pollfd *fds, nfds_t n, int timeout_ms);

int __wrap_poll(struct pollfd *fds, nfds_t n, int timeout_ms)
{
	(void)fds, (void)n;
	assert_true(world.broker >= 0); /* the holder must end with its broker */
	bool has_input = false;
	while ((!has_input && timeout_ms-- > 0) ||
	       (world.broker >= 0 && world.phase->is_holder_frozen))
		has_input = pass_one_ms();
	return has_input;
}

/* Lets the holder take the address, and then runs the phases. The broker ends after the last. */
static void run(const struct phase *phases, size_t n)
{
	struct phase all[8] = { { 1000, ADDRESS_TAKE, .state = ADDRESS_HELD, .n_takes = 1 } };
	struct arp arp = { 0 };
	int ends[2];
	assert_true(n < ARRAY_LEN(all));
	memcpy(all + 1, phases, n * sizeof(*phases));
	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
	memset(&world, 0, sizeof(world));
	world.phase = all;
	world.end = all + 1 + n;
	world.now_ms = 1000000;
	world.phase_end_ms = world.now_ms + all[0].ms;
	world.broker = ends[0];
	holder_run(ends[1], &arp, LEASE_MS * MS_NS);
	close(ends[1]);
	world.phase = world.end = NULL;
	assert_int_equal(world.broker, -1);
}

#define RUN(...)                                                                                   \
	do {                                                                                       \
		const struct phase phases[] = { __VA_ARGS__ };                                     \
		run(phases, ARRAY_LEN(phases));                                                    \
	} while (0)

/* ---- cases ---- */

static void the_address_is_held_until_the_broker_ends(void **state)
{
	(void)state;
	RUN({ 3 * LEASE_MS, ADDRESS_TAKE, .state = ADDRESS_HELD });
	assert_false(has_address());
	assert_int_equal(world.n_farewells, 1);
	assert_int_equal(world.n_resets, 0); /* a refusal would use up a client's retries */
}

static void the_lease_of_a_silent_broker_ends(void **state)
{
	(void)state;
	for (enum address_action last = ADDRESS_KEEP; last <= ADDRESS_TAKE; last++)
		RUN({ 1000, last, .state = ADDRESS_HELD },
		    { LEASE_MS - 1, .is_broker_silent = true, .state = ADDRESS_HELD },
		    { RENEWAL_MS + 10, .is_broker_silent = true, .n_releases = 1 },
		    { 3 * LEASE_MS, .is_broker_silent = true },
		    { 1000, ADDRESS_KEEP, .state = ADDRESS_IDLE },
		    { 1000, ADDRESS_TAKE, .state = ADDRESS_HELD, .n_takes = 1 });
}

static void an_awaited_address_is_not_taken_after_the_lease(void **state)
{
	(void)state;
	RUN({ 1000, ADDRESS_TAKE, .other_rank = TERM + 2, .state = ADDRESS_AWAITED,
	      .n_releases = 1 },
	    { 2 * LEASE_MS, .is_broker_silent = true, .other_rank = TERM + 2 },
	    { LEASE_MS, .is_broker_silent = true, .state = ADDRESS_IDLE });
	assert_int_equal(world.n_releases, 0);
}

static void a_requested_release_does_not_wait_for_the_next_renewal(void **state)
{
	(void)state;
	RUN({ 2 * REQUEST_MS, ADDRESS_TAKE, .state = ADDRESS_HELD },
	    { REQUEST_MS, ADDRESS_RELEASE, .n_releases = 1 },
	    { LEASE_MS, ADDRESS_RELEASE, .state = ADDRESS_IDLE });
}

static void only_a_later_master_ends_the_hold_and_not_during_a_handover(void **state)
{
	(void)state;
	RUN({ 1000, ADDRESS_TAKE, .other_rank = TERM, .state = ADDRESS_HELD },
	    { 1000, ADDRESS_KEEP, .state = ADDRESS_HELD },
	    { 1000, ADDRESS_KEEP, .other_rank = TERM + 2, .state = ADDRESS_HELD },
	    { 1000, ADDRESS_TAKE, .other_rank = TERM + 2, .state = ADDRESS_AWAITED,
	      .n_releases = 1 },
	    { 2000, ADDRESS_TAKE, .state = ADDRESS_HELD, .n_takes = 1 });
}

static void a_holder_that_has_missed_its_renewals_probes_again(void **state)
{
	(void)state;
	RUN({ INTERFACE_LIFETIME_S * UINT64_C(1000), ADDRESS_TAKE, .is_holder_frozen = true,
	      .state = ADDRESS_HELD },
	    { 1000, ADDRESS_TAKE, .state = ADDRESS_HELD, .n_releases = 1, .n_takes = 1 });
}

static void a_failed_renewal_is_reported(void **state)
{
	(void)state;
	RUN({ 3000, ADDRESS_TAKE, .fails_to_add = true, .state = ADDRESS_BLOCKED });
	assert_string_equal(world.status.problem, "the interface is gone");
}

static void a_lasting_fault_ends_the_hold_until_it_is_fixed(void **state)
{
	(void)state;
	for (int is_link = 0; is_link <= 1; is_link++) {
#define FAULT .lacks_link = is_link, .has_stranger = !is_link
		RUN({ 3000, ADDRESS_TAKE, FAULT, .state = ADDRESS_HELD },
		    { 1500, ADDRESS_TAKE, .state = ADDRESS_HELD },
		    { 3000, ADDRESS_TAKE, FAULT, .state = ADDRESS_HELD },
		    { 3000, ADDRESS_TAKE, FAULT, .state = ADDRESS_BLOCKED, .n_releases = 1 },
		    { 60000, ADDRESS_TAKE, FAULT, .state = ADDRESS_BLOCKED },
		    { 3000, ADDRESS_TAKE, .state = ADDRESS_HELD, .n_takes = 1 });
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_address_is_held_until_the_broker_ends),
		cmocka_unit_test(the_lease_of_a_silent_broker_ends),
		cmocka_unit_test(an_awaited_address_is_not_taken_after_the_lease),
		cmocka_unit_test(a_requested_release_does_not_wait_for_the_next_renewal),
		cmocka_unit_test(only_a_later_master_ends_the_hold_and_not_during_a_handover),
		cmocka_unit_test(a_holder_that_has_missed_its_renewals_probes_again),
		cmocka_unit_test(a_failed_renewal_is_reported),
		cmocka_unit_test(a_lasting_fault_ends_the_hold_until_it_is_fixed),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
