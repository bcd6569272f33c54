/*
 * Wraps an auth plugin, so that a contract violation refuses a request instead of allowing the
 * request or corrupting memory. The wrapper's table has no NULL operation, except `create`.
 *
 *   identify     the plugin gets a copy of the login. Success requires a printable user name. A
 *                completion that is early, repeated or on the wrong thread is logged and contained
 *   allows       an unknown verdict is a refusal; the reason always ends with NUL
 *   generation   increases whenever the plugin's value changes or the plugin reports a change
 *   changed      is delivered from a timer, so never inside another call
 *   sign, manage return E_UNSUPPORTED if the plugin lacks them; their texts always end with NUL
 */
#ifndef PLUGIN_GUARD_AUTH_H
#define PLUGIN_GUARD_AUTH_H

#include "plugin/guard.h"

struct auth_guard {
	struct guard guard;
	const struct mosaic_auth_events *core_events; /* NULL before open() and after close() */
	struct mosaic_auth_events events;
	struct mosaic_timer notify;
	uint64_t generation, plugin_generation;
	struct mosaic_login login;       /* the copy for a plugin that never waits */
	struct list pending, completed;  /* struct guard_login, oldest first */
	uint32_t n_completed;
};

/* Creates the plugin's instance; the core then uses *ops and *out. `g` and `host` must stay valid
 * until destroy(). After an error nothing needs to be freed. [main] */
NODISCARD int guard_auth(struct auth_guard *g, const struct plugin_instance *place,
			 const struct mosaic_host *host, const struct mosaic_auth_ops **ops,
			 struct mosaic_auth **out, struct mosaic_error *err);

#endif
