/*
 * Compile-time assertions for a release's layout_plugins.h and layout_client.h. A failed assertion
 * means that binaries built for that release would read the wrong bytes. The recorded offsets are
 * those of 64-bit platforms.
 */
#ifndef RELEASED_LAYOUT_H
#define RELEASED_LAYOUT_H

#include <stddef.h>

/* The member has this offset. */
#define AT(type, member, at)                                                                       \
	_Static_assert(offsetof(struct type, member) == (at), #type "." #member " has moved");
/* The struct may grow at its end. */
#define LEAST(type, bytes)                                                                         \
	_Static_assert(sizeof(struct type) >= (bytes), #type " has become smaller");
/* The struct is used in arrays or embedded in other structs, so its size is fixed. */
#define FROZEN(type, bytes)                                                                        \
	_Static_assert(sizeof(struct type) == (bytes), #type " must keep its size");
/* The enumerator or macro has this value. */
#define VALUE(name, value) _Static_assert((name) == (value), #name " has changed its value");

#endif
