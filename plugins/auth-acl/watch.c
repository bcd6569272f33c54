/*
 * Reloads the files when they change. A timer starts a check on a worker thread. The worker reads
 * the files only if they have changed and then stayed the same for one interval: a half-written
 * YAML file can be valid and yet lack its DENY lines. The core thread then swaps in the new users.
 */
#include "auth_acl.h"
#include <stdio.h>

static void check_files(struct mosaic_work *work)
{
	struct mosaic_auth *auth = work->req.data;
	struct acl_check *check = &auth->check;
	uint64_t stamp = acl_files_stamp(auth->options);
	bool is_due = stamp != check->read_stamp && stamp == check->seen_stamp;
	check->seen_stamp = stamp;
	if (!is_due && !check->is_forced)
		return;
	check->error = (struct mosaic_error){ .struct_size = sizeof(check->error) };
	acl_files_read(auth->host, auth->options, &check->users, &check->error);
	check->has_read = acl_files_stamp(auth->options) == stamp;
	/* Invalid content stays invalid. Any other failure is retried at the next check. */
	bool is_final = check->error.code == 0 || check->error.code == MOSAIC_E_INVAL;
	if (check->has_read)
		check->read_stamp = is_final ? stamp : 0;
}

static void apply(struct mosaic_auth *auth)
{
	const struct mosaic_host *host = auth->host;
	struct acl_check *check = &auth->check;
	char text[sizeof(check->error.text) + 64];
	if (check->error.code != 0) {
		snprintf(text, sizeof(text), "%s; the previous users stay in effect",
			 check->error.text);
		if (check->is_forced || auth->failed_stamp != check->seen_stamp)
			host->log(host, MOSAIC_LOG_ERROR, "users_reload_failed", text);
		auth->failed_stamp = check->seen_stamp;
		return;
	}
	struct acl_table previous = auth->from_files;
	auth->from_files = check->users;
	check->users = previous;
	auth->generation++;
	auth->failed_stamp = 0;
	snprintf(text, sizeof(text), "users=%u", auth->from_files.n_users);
	host->log(host, MOSAIC_LOG_INFO, "users_reloaded", text);
	auth->events->changed(auth->events);
}

static void schedule(struct mosaic_auth *auth)
{
	if (auth->wants_reload || auth->options->poll_ns > 0)
		auth->host->timer_start(auth->host, &auth->poll,
					auth->wants_reload ? 0 : auth->options->poll_ns);
}

static void on_checked(struct mosaic_req *req)
{
	struct mosaic_auth *auth = req->data;
	if (auth->check.has_read && !auth->closing)
		apply(auth);
	auth->wants_reload |= auth->check.is_forced && !auth->check.has_read;
	acl_table_clear(&auth->check.users, auth->host);
	auth->is_checking = false;
	if (auth->closing)
		auth->host->complete(auth->host, auth->closing, 0, NULL);
	else
		schedule(auth);
}

static void start_check(struct mosaic_timer *timer)
{
	struct mosaic_auth *auth = timer->data;
	struct acl_check *check = &auth->check;
	check->work = (struct mosaic_work){ { .done = on_checked, .data = auth }, check_files };
	check->is_forced = auth->wants_reload;
	check->has_read = false;
	auth->wants_reload = false;
	auth->is_checking = auth->host->work(auth->host, &check->work) == 0;
	if (!auth->is_checking)
		schedule(auth);
}

static bool has_files(const struct mosaic_auth *auth)
{
	return auth->options->users || auth->options->plain_acl ||
	       auth->options->plain_acl_directory;
}

void acl_open(struct mosaic_auth *auth, const struct mosaic_auth_events *events)
{
	auth->events = events;
	auth->poll = (struct mosaic_timer){ .fire = start_check, .data = auth };
	if (has_files(auth))
		schedule(auth);
}

void acl_reload(struct mosaic_auth *auth)
{
	if (!auth->events || auth->closing || !has_files(auth))
		return;
	auth->wants_reload = true;
	if (!auth->is_checking)
		schedule(auth);
}

int32_t acl_close(struct mosaic_auth *auth, struct mosaic_req *req)
{
	auth->host->timer_stop(auth->host, &auth->poll);
	auth->closing = req;
	return auth->is_checking ? MOSAIC_PENDING : 0;
}
