/* mosaic plugins matrix: every set of plugins that a broker could be made of, and what `check` says
 * of it. */
#ifndef TOOLS_PLUGINS_MATRIX_H
#define TOOLS_PLUGINS_MATRIX_H

#include "plugin/plugins.h"
#include <stdbool.h>

/* Prints a line for each set. 0, or 1 when a plugin could not be loaded or no set is valid. */
int plugins_matrix(struct plugins *plugins, bool as_json);

#endif
