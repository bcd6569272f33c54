/*
 * A group collects descriptors up to its limit, and then syncs each in a thread of its own.
 *
 * Failure modes: if a thread cannot start, the caller's thread runs that sync. If a file cannot be
 * opened, the pending syncs run first. That frees their descriptors, and their errors take
 * precedence: a job runs again after EMFILE, and would then miss a write error already consumed.
 */
#include "sync_group.h"

#include "io.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define STACK_BYTES (256 * 1024)

static void *run_sync(void *arg)
{
	struct group_sync *s = arg;
	s->os_errno = io_sync(s->fd, s->is_directory);
	return NULL;
}

/* The thread inherits the worker's name, priority and signal mask. */
static bool start_thread(struct group_sync *s)
{
	pthread_attr_t attr;
	pthread_attr_init(&attr);
	pthread_attr_setstacksize(&attr, STACK_BYTES);
	int rc = pthread_create(&s->thread, &attr, run_sync, s);
	pthread_attr_destroy(&attr);
	return rc == 0;
}

static void note_error(struct sync_group *group, int os_errno, bool is_directory)
{
	if (group->os_errno != 0 || os_errno == 0)
		return;
	group->os_errno = os_errno;
	group->is_directory_error = is_directory;
}

int sync_group_finish(struct sync_group *group)
{
	for (uint32_t i = 0; i < group->n; i++) {
		struct group_sync *s = &group->pending[i];
		s->has_thread = i + 1 < group->n && start_thread(s);
		if (!s->has_thread)
			run_sync(s);
	}
	for (uint32_t i = 0; i < group->n; i++) {
		const struct group_sync *s = &group->pending[i];
		if (s->has_thread)
			pthread_join(s->thread, NULL);
		if (s->owns_fd)
			close(s->fd);
		note_error(group, s->os_errno, s->is_directory);
	}
	group->n = 0;
	return group->os_errno;
}

static void add(struct sync_group *group, struct group_sync sync)
{
	group->pending[group->n++] = sync;
	if (group->n == group->limit || io_is_scarce(sync.fd))
		sync_group_finish(group);
}

void sync_group_add_fd(struct sync_group *group, int fd)
{
	if (group->os_errno == 0)
		add(group, (struct group_sync){ .fd = fd });
}

bool sync_group_add_path(struct sync_group *group, const char *path, bool is_directory)
{
	int flags = is_directory ? O_RDONLY | O_DIRECTORY : O_RDWR;
	if (group->os_errno != 0)
		return true;
	int fd = io_open(group->dir_fd, path, flags);
	if (fd < 0 && fd != -ENOENT && group->n > 0 && sync_group_finish(group) == 0)
		fd = io_open(group->dir_fd, path, flags);
	if (fd >= 0)
		add(group, (struct group_sync){ .fd = fd, .is_directory = is_directory,
						.owns_fd = true });
	else if (fd != -ENOENT)
		note_error(group, -fd, is_directory);
	return fd != -ENOENT;
}
