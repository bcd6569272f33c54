/*
 * A coordinator plugin in use, checked like the plugins in guard.h. The plugin gets a copy of each
 * request, and a status with values out of range is corrected and logged. [core]
 */
#ifndef PLUGIN_GUARD_COORDINATOR_H
#define PLUGIN_GUARD_COORDINATOR_H

#include "plugin/guard.h"

struct coordinator_guard {
	struct guard guard;
	struct mosaic_coordinator_ops ops;
};

/* Creates the instance, like guard_flush(). set_members is NULL in *ops unless the plugin has the
 * capability MEMBERS. [main] */
NODISCARD int guard_coordinator(struct coordinator_guard *g, const struct plugin_instance *place,
				const struct mosaic_host *host,
				const struct mosaic_coordinator_ops **ops,
				struct mosaic_coordinator **out, struct mosaic_error *err);

#endif
