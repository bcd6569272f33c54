#include "cluster/registrar.h"

#define AT(m) offsetof(struct registrar_config, m)

static const struct mosaic_option options[] = {
	{ "takeOver", MOSAIC_T_BOOL, 0, AT(take_over), "false", NULL, NULL, NULL,
	  "Registers this broker even if a running broker has the same name and id, or the same "
	  "address. If false, the broker that starts later does not register" },
	{ "haPort", VALUE_INT32, 0, AT(ha_port), "0", "0", "65535", NULL,
	  "Port on which slaves connect to replicate the commit log. 0 means the client port plus "
	  "1" },
	{ "zone", MOSAIC_T_STRING, 0, AT(zone), NULL, NULL, NULL, NULL,
	  "Zone of this broker, such as a data center or rack. Clients that request a zone are "
	  "routed to its brokers, and balance plugins can use it" },
};

const struct option_table registrar_option_table = OPTION_TABLE(options);
