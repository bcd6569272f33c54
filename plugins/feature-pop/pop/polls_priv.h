/* What the waiting polls tell a pop about its group. [core] */
#ifndef POP_POLLS_PRIV_H
#define POP_POLLS_PRIV_H

#include "pop/polls.h"

/* Returns the filter of the receive that has last begun to wait with this key. Returns NULL if no
 * request waits. */
const struct interest *polls_newest_filter(const struct polls *p, const struct poll_key *key);

#endif
