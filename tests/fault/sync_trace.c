/*
 * A preload library for test_sync_order.py. For each successful write, sync, rename, mkdir() and
 * symbolic link, it appends the event and its paths, separated by tabs, to the file $SYNC_TRACE.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static const char *path_of(int fd, char path[PATH_MAX])
{
	char link[32] = "/proc/self/cwd";
	if (fd != AT_FDCWD)
		snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	ssize_t len = readlink(link, path, PATH_MAX - 1);
	path[len > 0 ? len : 0] = '\0';
	return path;
}

/* Uses one system call, so that the lines of several threads do not mix. */
static void append(const char *line, int len)
{
	const char *file = getenv("SYNC_TRACE");
	int fd = file ? open(file, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600) : -1;
	if (fd < 0 || syscall(SYS_write, fd, line, len) != len)
		abort();
	close(fd);
}

static void trace_file(const char *event, int fd)
{
	char path[PATH_MAX], line[PATH_MAX + 16];
	struct stat file;
	if (fstat(fd, &file) == 0 && (S_ISREG(file.st_mode) || S_ISDIR(file.st_mode)))
		append(line, snprintf(line, sizeof(line), "%s\t%s\n", event, path_of(fd, path)));
}

/* Each name follows the directory that it is relative to, unless it is absolute. */
static void trace_names(const char *event, int from_fd, const char *from, int to_fd,
			const char *to)
{
	char from_dir[PATH_MAX], to_dir[PATH_MAX], line[4 * PATH_MAX + 16];
	append(line, snprintf(line, sizeof(line), "%s\t%s\t%s\t%s\t%s\n", event,
			      path_of(from_fd, from_dir), from, path_of(to_fd, to_dir), to));
}

#define TRACE(type, name, params, args, trace)                                                     \
	type name params                                                                           \
	{                                                                                          \
		__typeof__(name) *real;                                                            \
		*(void **)(void *)&real = dlsym(RTLD_NEXT, #name);                                 \
		type rc = real args;                                                               \
		if (rc >= 0)                                                                       \
			(trace);                                                                   \
		return rc;                                                                         \
	}

TRACE(ssize_t, write, (int fd, const void *bytes, size_t n), (fd, bytes, n),
	trace_file("write", fd))
TRACE(ssize_t, pwrite, (int fd, const void *bytes, size_t n, off_t at), (fd, bytes, n, at),
	trace_file("write", fd))
TRACE(ssize_t, pwritev, (int fd, const struct iovec *iov, int n, off_t at), (fd, iov, n, at),
	trace_file("write", fd))
TRACE(int, ftruncate, (int fd, off_t size), (fd, size), trace_file("write", fd))
TRACE(int, posix_fallocate, (int fd, off_t at, off_t n), (fd, at, n), trace_file("write", fd))
TRACE(int, fsync, (int fd), (fd), trace_file("sync", fd))
TRACE(int, fdatasync, (int fd), (fd), trace_file("sync", fd))
TRACE(int, rename, (const char *from, const char *to), (from, to),
	trace_names("rename", AT_FDCWD, from, AT_FDCWD, to))
TRACE(int, renameat, (int from_fd, const char *from, int to_fd, const char *to),
	(from_fd, from, to_fd, to), trace_names("rename", from_fd, from, to_fd, to))
TRACE(int, symlinkat, (const char *from, int to_fd, const char *to), (from, to_fd, to),
	trace_names("symlink", to_fd, from, to_fd, to))
TRACE(int, mkdir, (const char *path, mode_t mode), (path, mode),
	trace_names("mkdir", AT_FDCWD, path, AT_FDCWD, path))
