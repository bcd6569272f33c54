/* Which properties a tool copies when it sends a stored message again. */
#ifndef WIRE_PROPS_NAMES_H
#define WIRE_PROPS_NAMES_H

#include "base/slice.h"

/* Returns false for a property that describes one send or one delivery. */
bool props_survives_copy(struct mosaic_slice name);

#endif
