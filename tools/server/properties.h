/* Java's .properties files, as java.util.Properties reads them and as people save them. */
#ifndef TOOLS_PROPERTIES_H
#define TOOLS_PROPERTIES_H

#include "wire/json.h"

/*
 * An object of strings, in the order of the file; of a name that comes twice the last value counts.
 * Text that is no UTF-8 is taken as ISO-8859-1. There are no errors: every text is such a file.
 */
json_t *properties_read(struct mosaic_slice text);

#endif
