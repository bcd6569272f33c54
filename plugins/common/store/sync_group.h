/*
 * Syncs several files and directories concurrently, so that the caller waits for the disk once
 * and not once for each of them. The syncs of a group have no order: the caller may rely on any
 * of them only after sync_group_finish() has succeeded. All [worker].
 */
#ifndef STORE_COMMON_SYNC_GROUP_H
#define STORE_COMMON_SYNC_GROUP_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#define SYNC_GROUP_MAX 8 /* concurrent syncs; each needs a descriptor and a thread */

struct group_sync {
	int fd, os_errno;
	bool is_directory, owns_fd, has_thread;
	pthread_t thread;
};

/* The caller sets the first two members, and zeroes the others. */
struct sync_group {
	int dir_fd;
	uint32_t limit; /* of concurrent syncs: 1 to SYNC_GROUP_MAX */
	int os_errno;   /* of the first failure, after which no further sync starts */
	bool is_directory_error;
	uint32_t n;
	struct group_sync pending[SYNC_GROUP_MAX];
};

/* Adds a file that stays open until the group has finished. The caller closes it. */
void sync_group_add_fd(struct sync_group *group, int fd);
/* Adds a file or directory below dir_fd. Returns false, without failing, if it does not exist. */
bool sync_group_add_path(struct sync_group *group, const char *path, bool is_directory);
/* Runs the remaining syncs, and waits for them. Returns the group's os_errno. */
int sync_group_finish(struct sync_group *group);

#endif
