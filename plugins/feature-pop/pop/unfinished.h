/* What a group has popped and not finished, for the lag and for diagnosis. [core] */
#ifndef POP_UNFINISHED_H
#define POP_UNFINISHED_H

#include "pop/pops.h"

/* Implements `backlog` of struct pop_port_ops. */
bool pops_unfinished(const struct pops *p, struct mosaic_slice group, const struct queue *q,
		     struct pop_backlog *out);

#endif
