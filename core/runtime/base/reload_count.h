/* The host extension RELOAD_COUNT_ID is an `_Atomic uint32_t`: the number of times that the host's
 * plugin instance has logged NAME_reloaded. A host need not have it. */
#ifndef BASE_RELOAD_COUNT_H
#define BASE_RELOAD_COUNT_H

#define RELOAD_COUNT_ID "mosaic.core.reloads"

#endif
