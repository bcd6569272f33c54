/* Judges a plugin by the version of its kind's interface that it was compiled with. */
#ifndef KIT_VERSIONS_H
#define KIT_VERSIONS_H

#include "rules.h"

struct kind_version {
	uint32_t major, minor;
};

/* Returns true if the plugin was compiled with headers from before this version of its kind. */
bool plugin_predates(const struct loaded_plugin *plugin, struct kind_version version);
/* Returns the first version that must pass the rule, or NULL if all versions must. */
const struct kind_version *rule_first_version(const struct rule *rule);
/* Changes a violation of a rule that is newer than the plugin into a skip, and keeps its
 * description. A crash, a hang or a violation of another rule remains a failure. */
void rule_waive_if_newer(const struct rule *rule, const struct loaded_plugin *plugin,
			 struct trial_outcome *outcome);

#endif
