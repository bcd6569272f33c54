#include "versions.h"
#include <stdio.h>
#include <string.h>

/* A rule about an optional function needs no row, because an older plugin does not use it. */
static const struct {
	const char *id;
	struct kind_version first;
} later_rules[] = {
	{ "ARCHIVE-10", { 0, 2 } }, { "ARCHIVE-11", { 0, 2 } }, { "ARCHIVE-12", { 0, 2 } },
	{ "ARCHIVE-13", { 0, 2 } }, { "ARCHIVE-14", { 0, 2 } },
};

bool plugin_predates(const struct loaded_plugin *plugin, struct kind_version version)
{
	if (plugin->desc.kind_major != version.major)
		return plugin->desc.kind_major < version.major;
	return plugin->desc.kind_minor < version.minor;
}

const struct kind_version *rule_first_version(const struct rule *rule)
{
	for (size_t i = 0; i < ARRAY_LEN(later_rules); i++)
		if (strcmp(later_rules[i].id, rule->id) == 0)
			return &later_rules[i].first;
	return NULL;
}

void rule_waive_if_newer(const struct rule *rule, const struct loaded_plugin *plugin,
			 struct trial_outcome *outcome)
{
	const struct kind_version *first = rule_first_version(rule);
	bool is_violated = outcome->verdict == BROKEN && outcome->is_said && !outcome->rule[0];
	if (!is_violated || !first || !plugin_predates(plugin, *first))
		return;
	struct trial_outcome waived = { .verdict = SKIPPED };
	snprintf(waived.why, sizeof(waived.why),
		 "warning: %.800s. The rule applies from interface %u.%u, and the plugin was built "
		 "for %u.%u",
		 outcome->why, first->major, first->minor, plugin->desc.kind_major,
		 plugin->desc.kind_minor);
	*outcome = waived;
}
