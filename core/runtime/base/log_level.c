#include "base/log_level.h"

#include <mosaic/host.h>

static const char *const names[] = {
	[MOSAIC_LOG_ERROR] = "error",
	[MOSAIC_LOG_WARN] = "warn",
	[MOSAIC_LOG_INFO] = "info",
	[MOSAIC_LOG_DEBUG] = "debug",
};

const char *log_level_name(uint32_t level)
{
	return names[level < MOSAIC_LOG_DEBUG ? level : MOSAIC_LOG_DEBUG];
}

int log_level_parse(struct mosaic_slice text, uint32_t *level)
{
	for (uint32_t i = 0; i < ARRAY_LEN(names); i++)
		if (slice_is_nocase(text, names[i])) {
			*level = i;
			return 0;
		}
	return MOSAIC_E_INVAL;
}
