/*
 * What people write into a file that is to be JSON. A parser only knows what it had expected; here
 * the text is read again the way it was meant, so that the message can say what to do.
 */
#ifndef CONFIG_SLIP_H
#define CONFIG_SLIP_H

#include "base/slice.h"

struct slip {
	uint32_t line, column;
	const char *what; /* NULL: none was found */
};

/* The first one in a text that is no JSON. */
struct slip slip_find(struct mosaic_slice text);

#endif
