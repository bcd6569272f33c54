#include "cluster/registrar.h"

#define AT(m) offsetof(struct registrar_config, m)

static const struct mosaic_option options[] = {
	{ "takeOver", MOSAIC_T_BOOL, 0, AT(take_over), "false", NULL, NULL, NULL,
	  "Takes the place of another living broker with the same name and id, or the same "
	  "address; else the one that comes later gives way" },
	{ "haPort", VALUE_INT32, 0, AT(ha_port), "0", "0", "65535", NULL,
	  "With replication: where slaves copy the log from; 0: the port of clients plus 1" },
	{ "zone", MOSAIC_T_STRING, 0, AT(zone), NULL, NULL, NULL, NULL,
	  "Where it stands, a building or a rack: who asks for a zone gets the brokers there, "
	  "and balance plugins see it" },
};

const struct option_table registrar_option_table = OPTION_TABLE(options);
