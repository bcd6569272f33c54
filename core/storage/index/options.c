#include "index/index.h"

#define IX(m) offsetof(struct index_options, m)

static const struct mosaic_option of_index[] = {
	{ "index", MOSAIC_T_BOOL, 0, IX(is_on), "true", NULL, NULL, NULL,
	  "Builds the index that is used to query messages by key (messageIndexEnable)" },
	{ "indexSlots", VALUE_INT32, 0, IX(shape.slots), "5000000", "1", "20000000", NULL,
	  "Number of hash slots per index file, which use 4 bytes of memory each (maxHashSlotNum). "
	  "Changing the size of index files rebuilds them" },
	{ "indexEntries", VALUE_INT32, 0, IX(shape.entries), "20000000", "2", "100000000", NULL,
	  "Number of keys per index file, which use 20 bytes of disk each (maxIndexNum)" },
};

const struct option_table index_option_table = OPTION_TABLE(of_index);
