#include "reply/replies.h"

#define AT(m) offsetof(struct reply_options, m)

static const struct mosaic_option options[] = {
	{ "enabled", MOSAIC_T_BOOL, 0, AT(is_enabled), "true", NULL, NULL, NULL,
	  "Replies are brought to the client that sent the request; else they are refused" },
	{ "maxBytes", MOSAIC_T_SIZE, 0, AT(max_bytes), "64MiB", "1MiB", "16GiB", NULL,
	  "Memory for replies that this client has not confirmed; more are refused as busy" },
};

const struct option_table reply_option_table = OPTION_TABLE(options);
