#include "transaction/transactions.h"

#define AT(m) offsetof(struct transaction_options, m)

static const struct mosaic_option options[] = {
	{ "enabled", MOSAIC_T_BOOL, VALUE_RELOAD, AT(is_enabled), "true", NULL, NULL, NULL,
	  "Half messages are taken; else they are refused, and those that are open still end" },
	{ "firstCheck", VALUE_MS, VALUE_LIVE, AT(first_check_ms), "6s", "0s", "24h", NULL,
	  "A producer is asked about a half message that is so old (transactionTimeOut)" },
	{ "checkInterval", VALUE_MS, VALUE_LIVE, AT(check_interval_ms), "30s", "10ms", "24h", NULL,
	  "And again so much later (transactionCheckInterval)" },
	{ "maxChecks", VALUE_INT32, VALUE_LIVE, AT(max_checks), "15", "1", "1000000", NULL,
	  "After so many questions it is given up (transactionCheckMax)" },
	{ "maxAge", VALUE_MS, VALUE_RELOAD, AT(max_age_ms), "72h", "1s", "8760h", NULL,
	  "So is one of this age when no producer of its group is connected" },
	{ "maxOpen", VALUE_INT32, 0, AT(max_open), "1000000", "1", "4000000", NULL,
	  "Half messages that have not ended; more are refused as busy" },
};

const struct option_table transaction_option_table = OPTION_TABLE(options);
