/* The limits on the console's sessions and login attempts, with a virtual clock. */
#include "console/server/sessions.h"
#include "support/cases.h"
#include <stdio.h>

static int create(void **state)
{
	*state = sessions_create();
	return 0;
}

static int destroy(void **state)
{
	sessions_destroy(*state);
	return 0;
}

static void log_in(struct sessions *s, int user, int64_t now, char token[SESSION_TOKEN_BYTES])
{
	struct console_login login = { .secret = "secret" };
	snprintf(login.user, sizeof(login.user), "user-%d", user);
	assert_true(sessions_open(s, &login, now, token));
}

static bool is_open(struct sessions *s, const char *token, int64_t now)
{
	struct console_login login;
	return sessions_find(s, token, now, &login);
}

static void a_session_ends_when_it_is_idle_or_old(void **state)
{
	char idle[SESSION_TOKEN_BYTES], busy[SESSION_TOKEN_BYTES];
	log_in(*state, 1, 0, idle);
	log_in(*state, 1, 0, busy);
	for (int64_t now = 0; now < SESSION_LIFE_SECONDS; now += SESSION_IDLE_SECONDS / 2) {
		assert_true(is_open(*state, busy, now));
		if (now == SESSION_IDLE_SECONDS)
			assert_false(is_open(*state, idle, now));
	}
	assert_false(is_open(*state, busy, SESSION_LIFE_SECONDS));
	assert_false(is_open(*state, "", 0));
}

static void one_user_cannot_displace_the_sessions_of_others(void **state)
{
	char other[SESSION_TOKEN_BYTES], first[SESSION_TOKEN_BYTES], later[SESSION_TOKEN_BYTES];
	log_in(*state, 1, 0, other);
	log_in(*state, 2, 1, first);
	for (int i = 0; i < SESSIONS_MAX; i++)
		log_in(*state, 2, 2, later);
	assert_true(is_open(*state, other, 3));
	assert_false(is_open(*state, first, 3));
	for (int user = 0; user < SESSIONS_MAX; user++)
		log_in(*state, 10 + user, 4, later);
	assert_false(is_open(*state, other, 5));
	assert_true(is_open(*state, later, 5));
}

static void failed_logins_block_an_address_for_a_minute(void **state)
{
	for (int i = 0; i < LOGIN_FAILURES_MAX; i++) {
		assert_true(sessions_count_attempt(*state, "a", 0));
		sessions_refund_attempt(*state, "a");
		assert_true(sessions_count_attempt(*state, "a", 0));
	}
	assert_false(sessions_count_attempt(*state, "a", LOGIN_WINDOW_SECONDS - 1));
	assert_true(sessions_count_attempt(*state, "b", LOGIN_WINDOW_SECONDS - 1));
	assert_true(sessions_count_attempt(*state, "a", LOGIN_WINDOW_SECONDS));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_session_ends_when_it_is_idle_or_old, create,
						destroy),
		cmocka_unit_test_setup_teardown(one_user_cannot_displace_the_sessions_of_others,
						create, destroy),
		cmocka_unit_test_setup_teardown(failed_logins_block_an_address_for_a_minute, create,
						destroy),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
