/* The lifecycle of access control, and the signing of requests to other servers. */
#include "access/access_priv.h"
#include "base/mem.h"
#include <stdlib.h>

static void notify_service(struct mosaic_timer *timer)
{
	const struct access *a = timer->data;
	if (a->config.rules_changed && !a->config.policy.only_reports)
		a->config.rules_changed(a->config.ctx);
}

static void on_plugin_changed(const struct mosaic_auth_events *events)
{
	access_note_change(events->data);
}

static uint32_t sign_as_node(const struct signer *signer, const struct signed_bytes *bytes,
			     char *text)
{
	struct access *a = signer->ctx;
	const struct mosaic_auth_ops *ops = a->config.ops;
	struct mosaic_signing signing = { .struct_size = sizeof(signing),
					  .n_pieces = bytes->n_pieces,
					  .pieces = bytes->pieces,
					  .user = signer->access_key };
	int32_t rc = ops->sign ? ops->sign(a->config.auth, &signing) : MOSAIC_E_UNSUPPORTED;
	char user[2 * MOSAIC_USER_BYTES];
	if (rc != 0 && !a->has_logged_signing_failure)
		LOG_ERROR(a->config.host, "node_signing_failed",
			  "user=%s text=\"this server cannot sign its requests to other brokers "
			  "and NameServers, which will refuse them. The auth plugin has no "
			  "password for the user named by the option 'access.nodeUser': add that "
			  "user, with a password, to the users file\"",
			  host_log_quote(user, sizeof(user), a->config.node_user));
	a->has_logged_signing_failure = rc != 0;
	size_t len = rc == 0 ? strnlen(signing.signature, sizeof(signing.signature)) : 0;
	memcpy(text, signing.signature, len);
	return (uint32_t)len;
}

struct access *access_create(const struct access_config *config)
{
	struct access *a = mem_alloc(sizeof(*a));
	a->config = *config;
	a->events = (struct mosaic_auth_events){ .struct_size = sizeof(a->events),
						 .data = a,
						 .changed = on_plugin_changed };
	a->changed = (struct mosaic_timer){ .fire = notify_service, .data = a };
	a->signer = (struct signer){ .access_key = slice_str(config->node_user),
				     .sign = sign_as_node,
				     .ctx = a };
	return a;
}

void access_destroy(struct access *a)
{
	if (!a)
		return;
	a->config.host->timer_stop(a->config.host, &a->changed);
	map_free(&a->node_addresses);
	broker_users_free(a);
	free(a->refusals);
	free(a);
}

void access_open(struct access *a)
{
	if (!a->is_open && a->config.ops->open)
		a->config.ops->open(a->config.auth, &a->events);
	a->is_open = true;
}

void access_reload(struct access *a, struct access_policy policy)
{
	a->config.policy = policy;
	if (!a->is_open)
		return;
	if (a->config.ops->reload)
		a->config.ops->reload(a->config.auth);
	access_note_change(a);
}

bool access_guards_routes(const struct access *a)
{
	return a && a->config.policy.routes_need_user;
}

bool access_enforces(const struct access *a)
{
	return a && !a->config.policy.only_reports;
}

bool access_has_managed_users(const struct access *a)
{
	return a->has_managed_users;
}

const struct signer *access_node_signer(const struct access *a)
{
	return a->config.node_user ? &a->signer : NULL;
}

void access_counts(const struct access *a, void (*put)(void *to, const char *name, int64_t value),
		   void *to)
{
	put(to, "mosaicAccessRefused", (int64_t)a->n_refused);
	put(to, "mosaicAccessReported", (int64_t)a->n_reported);
}
