/*
 * A slave stands in for a master that is gone. It appends nothing, so a delayed message that is due
 * goes to another master of the cluster that has its topic:
 *
 *   the level has one -> 105: the route of its topic -> 310 -> the level's cursor moves on
 *
 * Timers are one more level, with a cursor of their own kind (struct forwarded).
 * The master takes these cursors at its roll calls, the first one before it delivers anything.
 *
 * Failure modes: if no other master accepts a message, its level waits and that is logged once. A
 * timer is instead skipped and retried, and the cursor lists it as undelivered. A message whose
 * response is lost is sent again. All [core].
 */
#ifndef HA_STAND_IN_H
#define HA_STAND_IN_H

#include "peers/roll_call.h"

struct stand_in;

/* has_balance: the configuration names a balance plugin. */
struct stand_in *stand_in_create(struct roll_call *roll_call, bool has_balance);
/* After each roll call: begins or ends. is_level: log and tables are the master's. */
void stand_in_judge(struct stand_in *s, bool is_level);
void stand_in_end(struct stand_in *s);
void stand_in_destroy(struct stand_in *s); /* after it has ended */

#endif
