/* Counts the users that admin requests have created, for a comparison between servers. */
#ifndef ACCESS_KNOWN_USERS_H
#define ACCESS_KNOWN_USERS_H

#include <stdint.h>

struct access;

/* Returns 0 if only files define users. Otherwise, each user who has rules adds 1 to the count.
 * Lists the users only if they have changed since the last call. */
int64_t access_known_users(struct access *a);

#endif
