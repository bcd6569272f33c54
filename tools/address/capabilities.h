/* Linux capabilities, as sets of CAPABILITY() bits. */
#ifndef TOOLS_ADDRESS_CAPABILITIES_H
#define TOOLS_ADDRESS_CAPABILITIES_H

#include "base/err.h"
#include <linux/capability.h>

#define CAPABILITY(number) (1ull << (number))

uint64_t capabilities_effective(void);
/* Drops all other capabilities, so that not even root regains them by executing a program. Fails if
 * the process has several threads, because each thread has its own capabilities. */
NODISCARD int capabilities_limit(uint64_t kept, struct mosaic_error *err);

#endif
