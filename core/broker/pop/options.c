#include "pop/pops.h"

#define AT(m) offsetof(struct pop_options, m)

static const struct mosaic_option options[] = {
	{ "enabled", MOSAIC_T_BOOL, 0, AT(is_enabled), "true", NULL, NULL, NULL,
	  "false: pops are refused, and groups are told to pull" },
	{ "byDefault", MOSAIC_T_BOOL, 0, AT(is_default), "false", NULL, NULL, NULL,
	  "Groups that ask the broker for their queues pop, unless setConsumeMode says otherwise" },
	{ "maxUnacked", VALUE_INT32, 0, AT(max_leases), "1000000", "1", "10000000", NULL,
	  "Messages that are popped and not acknowledged, 50 to 150 bytes of memory each; beyond "
	  "that only those are handed out whose invisible time is over" },
	{ "maxUnackedPerGroup", VALUE_INT32, 0, AT(max_group_leases), "250000", "1", "10000000",
	  NULL, "The same for one group and topic, so that it cannot stop the others" },
};

const struct option_table pop_option_table = OPTION_TABLE(options);
