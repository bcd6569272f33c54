/* A faulty auth plugin causes refusals, never a permission or a second completion. */
#include "base/err.h"
#include "plugin/guard_auth.h"
#include "support/cases.h"
#include "support/fake_host.h"
#include <stdlib.h>
#include <string.h>

struct fixture {
	struct fake_host host;
	struct loaded_plugin plugin;
	struct auth_guard guard;
	const struct mosaic_auth_ops *ops;
	struct mosaic_auth *auth;
	struct mosaic_auth_events events;
	struct mosaic_login login;
	uint32_t n_done, n_changed;
	/* The plugin's behaviour, and what the plugin was given. */
	int32_t result;
	const char *user;
	bool completes_early;
	uint64_t generation;
	struct mosaic_login *given;
	const struct mosaic_auth_events *given_events;
};

static int32_t create(const struct mosaic_host *host, const void *options, struct mosaic_auth **out,
		      struct mosaic_error *error)
{
	(void)host, (void)error;
	*out = (void *)(uintptr_t)options;
	return 0;
}

static void destroy(struct mosaic_auth *auth)
{
	(void)auth;
}

static int32_t identify(struct mosaic_auth *auth, struct mosaic_login *login)
{
	struct fixture *f = (void *)auth;
	f->given = login;
	login->verdict = MOSAIC_VERDICT_ALLOWED;
	login->is_super = 1;
	memcpy(login->user, f->user, strnlen(f->user, sizeof(login->user)));
	if (f->completes_early)
		login->req.done(&login->req);
	return f->result;
}

static uint32_t allows(struct mosaic_auth *auth, struct mosaic_permission *permission)
{
	memset(permission->reason, 'x', permission->reason_bytes);
	return (uint32_t)((struct fixture *)(void *)auth)->result;
}

static void open_plugin(struct mosaic_auth *auth, const struct mosaic_auth_events *events)
{
	((struct fixture *)(void *)auth)->given_events = events;
}

static uint64_t generation(struct mosaic_auth *auth)
{
	return ((struct fixture *)(void *)auth)->generation;
}

static void on_changed(const struct mosaic_auth_events *events)
{
	((struct fixture *)events->data)->n_changed++;
}

static void on_done(struct mosaic_req *req)
{
	((struct fixture *)req->data)->n_done++;
}

static int setup(void **state)
{
	struct fixture *f = *state = calloc(1, sizeof(*f));
	fake_host_init(&f->host);
	f->plugin.desc = (struct mosaic_plugin){ .kind = MOSAIC_AUTH, .name = "faulty" };
	f->plugin.ops.auth = (struct mosaic_auth_ops){
		.create = create, .destroy = destroy, .identify = identify, .allows = allows,
		.open = open_plugin, .generation = generation,
	};
	f->events = (struct mosaic_auth_events){ .data = f, .changed = on_changed };
	int rc = guard_auth(&f->guard, &(struct plugin_instance){ &f->plugin, f }, &f->host.host,
			    &f->ops, &f->auth, NULL);
	f->ops->open(f->auth, &f->events);
	return rc;
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	int rc = f->ops->close(f->auth, &f->login.req);
	f->ops->destroy(f->auth);
	fake_host_fini(&f->host);
	free(f);
	return rc;
}

static int32_t log_in(struct fixture *f, int32_t result, const char *user)
{
	f->result = result;
	f->user = user;
	f->login = (struct mosaic_login){ .req = { .done = on_done, .data = f } };
	return f->ops->identify(f->auth, &f->login);
}

static void success_requires_a_valid_user_name(void **state)
{
	struct fixture *f = *state;
	char endless[MOSAIC_USER_BYTES];
	memset(endless, 'a', sizeof(endless));
	assert_int_equal(log_in(f, 0, "alice"), 0);
	assert_string_equal(f->login.user, "alice");
	assert_int_equal(log_in(f, 0, ""), MOSAIC_E_FATAL);
	assert_int_equal(log_in(f, 0, "a\nb"), MOSAIC_E_FATAL);
	assert_int_equal(log_in(f, 0, endless), MOSAIC_E_FATAL);
	assert_true(fake_host_logged(&f->host, "without setting a valid user name"));
	assert_int_equal(log_in(f, MOSAIC_E_DENIED, "alice"), MOSAIC_E_DENIED);
	assert_false(f->login.is_super || f->login.user[0] ||
		     f->login.verdict == MOSAIC_VERDICT_ALLOWED);
}

static void only_a_plugin_with_the_capability_may_wait(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(log_in(f, MOSAIC_PENDING, "alice"), MOSAIC_E_FATAL);
	f->given->req.done(&f->given->req);
	assert_int_equal(f->n_done, 0);
}

static void a_pending_login_completes_once_and_after_the_call(void **state)
{
	struct fixture *f = *state;
	f->plugin.desc.caps = MOSAIC_AUTH_CAP_WAITS;
	for (uint32_t i = 0; i < 100; i++) { /* enough to reuse the guard's copies */
		f->completes_early = i % 2;
		assert_int_equal(log_in(f, MOSAIC_PENDING, "alice"), MOSAIC_PENDING);
		assert_int_equal(f->n_done, i);
		if (!f->completes_early)
			f->given->req.done(&f->given->req);
		fake_host_run(&f->host);
		f->given->req.done(&f->given->req);
		assert_int_equal(f->n_done, i + 1);
		assert_int_equal(f->login.req.status, 0);
		assert_string_equal(f->login.user, "alice");
	}
	assert_true(fake_host_logged(&f->host, "completed identify twice"));
	f->completes_early = false;
	assert_int_equal(log_in(f, 0, "bob"), 0);
	assert_int_equal(log_in(f, MOSAIC_PENDING, ""), MOSAIC_PENDING);
	f->given->req.done(&f->given->req);
	assert_int_equal(f->login.req.status, MOSAIC_E_FATAL);
}

static void an_unknown_verdict_refuses_and_the_reason_ends(void **state)
{
	struct fixture *f = *state;
	char reason[4];
	struct mosaic_permission permission = { .reason = reason, .reason_bytes = sizeof(reason) };
	f->result = MOSAIC_E_IO;
	assert_int_equal(f->ops->allows(f->auth, &permission), MOSAIC_VERDICT_DENIED);
	assert_string_equal(reason, "xxx");
}

static void every_change_increases_the_generation(void **state)
{
	struct fixture *f = *state;
	f->generation = 9;
	uint64_t first = f->ops->generation(f->auth);
	assert_int_equal(f->ops->generation(f->auth), first);
	f->generation = 2;
	assert_int_equal(f->ops->generation(f->auth), first + 1);
	f->given_events->changed(f->given_events);
	assert_int_equal(f->ops->generation(f->auth), first + 2);
	assert_int_equal(f->n_changed, 0);
	fake_host_run(&f->host);
	assert_int_equal(f->n_changed, 1);
}

static void missing_operations_are_unsupported(void **state)
{
	struct fixture *f = *state;
	struct mosaic_error error = ERR_INIT;
	f->ops->reload(f->auth);
	assert_int_equal(f->ops->sign(f->auth, &(struct mosaic_signing){ 0 }),
			 MOSAIC_E_UNSUPPORTED);
	assert_int_equal(f->ops->manage(f->auth, &(struct mosaic_management){ 0 }, &error),
			 MOSAIC_E_UNSUPPORTED);
	assert_string_equal(error.text, "the auth plugin faulty cannot manage users");
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(success_requires_a_valid_user_name),
		CASE(only_a_plugin_with_the_capability_may_wait),
		CASE(a_pending_login_completes_once_and_after_the_call),
		CASE(an_unknown_verdict_refuses_and_the_reason_ends),
		CASE(every_change_increases_the_generation),
		CASE(missing_operations_are_unsupported),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
