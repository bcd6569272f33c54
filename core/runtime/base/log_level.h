/* The levels of the log (enum mosaic_log_level) as people write them. */
#ifndef BASE_LOG_LEVEL_H
#define BASE_LOG_LEVEL_H

#include "base/compiler.h"
#include "base/slice.h"

/* "error", "warn", "info", "debug"; what is no level is the last one. */
const char *log_level_name(uint32_t level);
/* The way back, in any case. 0 or MOSAIC_E_INVAL. */
NODISCARD int log_level_parse(struct mosaic_slice text, uint32_t *level);

#endif
