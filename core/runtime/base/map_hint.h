/*
 * Map lookups that skip hashing if the caller remembers where the key was last found.
 *
 * A hint is the position of an entry. It is only a guess: the key at that position is compared, and
 * a wrong hint is corrected by an ordinary lookup. Any value is therefore a valid hint, and a
 * change of the map never has to invalidate one.
 */
#ifndef BASE_MAP_HINT_H
#define BASE_MAP_HINT_H

#include "base/map.h"

#define MAP_PAIR_MAX 512 /* bytes of a joined key */

/* Returns the same as map_get(). */
void *map_get_hinted(const struct map *m, struct mosaic_slice key, uint32_t *hint);
/* Looks up the key "first@second". Returns NULL if it is absent or longer than MAP_PAIR_MAX. */
void *map_get_pair(const struct map *m, struct mosaic_slice first, struct mosaic_slice second,
		   uint32_t *hint);

#endif
