/* How long a message that was sent back waits for its next attempt. [core] */
#ifndef MESSAGES_RETRY_POLICY_H
#define MESSAGES_RETRY_POLICY_H

#include "metadata/groups.h"

/* The delay level of a message that has come again so many times before: the first that lasts as
 * long as the group's groupRetryPolicy says, or the last. Without a policy 10 s, 30 s, 1 min ... */
int32_t retry_policy_level(const struct group *group, int32_t reconsume_times);

#endif
