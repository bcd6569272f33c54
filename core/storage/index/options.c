#include "index/index.h"

#define IX(m) offsetof(struct index_options, m)

static const struct mosaic_option of_index[] = {
	{ "index", MOSAIC_T_BOOL, 0, IX(is_on), "true", NULL, NULL, NULL,
	  "Messages are found by their keys (messageIndexEnable)" },
	{ "indexSlots", VALUE_INT32, 0, IX(shape.slots), "5000000", "1", "20000000", NULL,
	  "Hash slots of a file of the index, four bytes each in memory (maxHashSlotNum); with "
	  "other numbers than before its files are made again" },
	{ "indexEntries", VALUE_INT32, 0, IX(shape.entries), "20000000", "2", "100000000", NULL,
	  "Keys in a file of the index, twenty bytes each on disk (maxIndexNum)" },
};

const struct option_table index_option_table = OPTION_TABLE(of_index);
