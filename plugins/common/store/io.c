#include "io.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define EXT4_MAGIC 0xef53
#define XFS_MAGIC 0x58465342
#define FILE_MODE 0640
#define FOLDER_MODE 0750
/* A document or an abort file is far smaller; a larger file is not one of ours. */
#define SMALL_FILE_MAX (256u << 20)
#define AGAIN_BYTES ((size_t)256 << 10)
#define DIRECT_ALIGN 4096
#define ADVICE_MAX ((size_t)256 << 10) /* the range of small disks' limits for one request */
#define ADVICE_MIN ((size_t)32 << 10)
#define EXTENTS_PER_CALL 64
/* Descriptors for what is opened and closed again: a sixteenth of all, within these. */
#define KEPT_LEAST 8
#define KEPT_MOST 32

bool io_passes(int os_errno)
{
	return os_errno == EMFILE || os_errno == ENFILE || os_errno == ENOMEM ||
	       os_errno == EAGAIN || os_errno == EINTR;
}

int io_sync(int fd, bool all)
{
	if ((all ? fsync(fd) : fdatasync(fd)) == 0)
		return 0;
	return io_passes(errno) ? EIO : errno;
}

/* Returns true if the error means that sync_file_range() is not available for this file. */
static bool lacks_range_sync(int os_errno)
{
	return os_errno == ENOSYS || os_errno == EPERM || os_errno == ESPIPE || os_errno == EINVAL;
}

int io_start_writeback(int fd)
{
	if (sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE) == 0)
		return 0;
	return lacks_range_sync(errno) || io_passes(errno) ? 0 : errno;
}

int io_written(int fd)
{
	if (sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE) == 0)
		return 0;
	return lacks_range_sync(errno) ? io_sync(fd, false) : io_passes(errno) ? EIO : errno;
}

bool io_is_full(int os_errno)
{
	return os_errno == ENOSPC || os_errno == EDQUOT;
}

bool io_keeps_promises(int fd)
{
	struct statfs fs;
	return fstatfs(fd, &fs) == 0 && (fs.f_type == EXT4_MAGIC || fs.f_type == XFS_MAGIC);
}

bool io_refuses_direct_pages([[maybe_unused]] int fd)
{
#ifdef STATX_DIOALIGN
	struct statx st;
	if (statx(fd, "", AT_EMPTY_PATH, STATX_DIOALIGN, &st) == 0 &&
	    (st.stx_mask & STATX_DIOALIGN))
		return st.stx_dio_offset_align == 0 || st.stx_dio_offset_align > DIRECT_ALIGN ||
		       st.stx_dio_mem_align > DIRECT_ALIGN;
#endif
	return false;
}

/* Returns true if `fd` is in the last `parts` sixteenths of the descriptors. */
static bool is_among_last(int fd, rlim_t parts)
{
	struct rlimit most;
	if (getrlimit(RLIMIT_NOFILE, &most) != 0 || most.rlim_cur == RLIM_INFINITY)
		return false;
	/* New ones get the lowest free number. */
	rlim_t kept = most.rlim_cur / 16;
	kept = kept < KEPT_LEAST ? KEPT_LEAST : kept > KEPT_MOST ? KEPT_MOST : kept;
	return (rlim_t)fd + parts * kept >= most.rlim_cur;
}

bool io_is_scarce(int fd)
{
	return is_among_last(fd, 1);
}

/* The TCP transports refuse connections in the last two parts. */
bool io_crowds_connections(int fd)
{
	return is_among_last(fd, 4);
}

struct file_id io_file_id(int dir_fd, const char *path)
{
	struct stat st;
	if (fstatat(dir_fd, path, &st, AT_EMPTY_PATH) != 0)
		return (struct file_id){ 0 };
	return (struct file_id){ st.st_dev, st.st_ino };
}

int64_t io_pread(int fd, void *buf, size_t len, uint64_t offset)
{
	size_t done = 0;
	while (done < len) {
		ssize_t n = pread(fd, (uint8_t *)buf + done, len - done, (off_t)(offset + done));
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		if (n == 0)
			break;
		done += (size_t)n;
	}
	return (int64_t)done;
}

/* Advises the `piece` bytes at from + piece, and again after every `stride` bytes. */
static void advise_pieces(int fd, uint64_t from, size_t n_bytes, size_t piece, size_t stride)
{
	for (size_t at = piece; at < n_bytes; at += stride)
		(void)posix_fadvise(fd, (off_t)(from + at),
				    (off_t)(n_bytes - at < piece ? n_bytes - at : piece),
				    POSIX_FADV_WILLNEED);
}

/*
 * Linux silently shortens each advice to the larger of the disk's read_ahead_kb and max_sectors_kb,
 * so ever smaller pieces fill the gaps. The kernel skips pages that are already requested, so the
 * disk gets requests as large as it allows.
 */
void io_request_pages(int fd, uint64_t from, size_t n_bytes)
{
	(void)posix_fadvise(fd, (off_t)from, (off_t)n_bytes, POSIX_FADV_WILLNEED);
	advise_pieces(fd, from, n_bytes, ADVICE_MAX, ADVICE_MAX);
	for (size_t piece = ADVICE_MAX / 2; piece >= ADVICE_MIN; piece /= 2)
		advise_pieces(fd, from, n_bytes, piece, 2 * piece);
}

int io_pwritev(int fd, struct iovec *iov, int n, uint64_t offset)
{
	while (n > 0) {
		ssize_t done = pwritev(fd, iov, n, (off_t)offset);
		if (done < 0 && errno == EINTR)
			continue;
		if (done <= 0)
			return done < 0 ? errno : EIO;
		offset += (uint64_t)done;
		while (n > 0 && (size_t)done >= iov->iov_len) {
			done -= (ssize_t)iov->iov_len;
			iov++;
			n--;
		}
		if (n > 0) {
			iov->iov_base = (uint8_t *)iov->iov_base + done;
			iov->iov_len -= (size_t)done;
		}
	}
	return 0;
}

int io_pwrite(int fd, const void *buf, size_t len, uint64_t offset)
{
	struct iovec iov = { .iov_len = len };
	memcpy(&iov.iov_base, &buf, sizeof(buf)); /* an iovec has no const */
	return len > 0 ? io_pwritev(fd, &iov, 1, offset) : 0;
}

int io_write_zeros(int fd, uint64_t from, uint64_t upto)
{
	static const uint8_t zeros[64 * 1024];
	int rc = 0;
	while (rc == 0 && from < upto) {
		size_t part = upto - from < sizeof(zeros) ? upto - from : sizeof(zeros);
		rc = io_pwrite(fd, zeros, part, from);
		from += part;
	}
	return rc;
}

int io_clear_data(int fd, uint64_t from, uint64_t upto)
{
	uint8_t *buf = malloc(AGAIN_BYTES);
	int rc = buf ? 0 : ENOMEM;
	for (; rc == 0 && from < upto; from += AGAIN_BYTES) {
		size_t part = upto - from < AGAIN_BYTES ? (size_t)(upto - from) : AGAIN_BYTES;
		if (io_pread(fd, buf, part, from) != (int64_t)part || buf[0] != 0 ||
		    memcmp(buf, buf + 1, part - 1) != 0)
			rc = io_write_zeros(fd, from, from + part);
	}
	free(buf);
	return rc;
}

bool io_lacks_holes(int fd)
{
	struct stat st;
	if (fstat(fd, &st) != 0)
		return false;
	off_t hole = lseek(fd, 0, SEEK_HOLE);
	if (hole < 0 || (hole == st.st_size && st.st_blocks * S_BLKSIZE < st.st_size))
		return true;
	/* Beyond the end of the file, this changes no data. */
	return fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, st.st_size, 1) != 0 &&
	       errno == EOPNOTSUPP;
}

int io_make_folders(int dir_fd, const char *path, bool durably)
{
	char part[PATH_MAX];
	size_t len = strlen(path);
	if (len >= sizeof(part))
		return ENAMETOOLONG;
	memcpy(part, path, len + 1);
	for (char *slash = strchr(part + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		bool is_new = mkdirat(dir_fd, part, FOLDER_MODE) == 0;
		int rc = is_new || errno == EEXIST ? 0 : errno;
		if (is_new && durably)
			rc = io_sync_folder_of(dir_fd, part);
		if (rc != 0)
			return rc;
		*slash = '/';
	}
	return 0;
}

/* The queues of a topic share all folders but the last: a call each for those that are there costs
 * as much as making a file. */
static int make_last_folder(int dir_fd, const char *path)
{
	char part[PATH_MAX] __attribute__((uninitialized));
	const char *slash = strrchr(path, '/');
	if (!slash || slash == path)
		return ENOENT;
	size_t len = (size_t)(slash - path);
	if (len >= sizeof(part))
		return ENAMETOOLONG;
	memcpy(part, path, len);
	part[len] = '\0';
	return mkdirat(dir_fd, part, FOLDER_MODE) == 0 || errno == EEXIST ? 0 : errno;
}

/* Returns true if a read that bypasses the page cache finds these bytes. */
static bool is_on_disk(int fd, const uint8_t *bytes, size_t len, uint64_t offset)
{
	size_t skipped = offset % DIRECT_ALIGN;
	size_t size = (skipped + len + DIRECT_ALIGN - 1) / DIRECT_ALIGN * DIRECT_ALIGN;
	uint8_t *buf = aligned_alloc(DIRECT_ALIGN, size);
	int flags = fcntl(fd, F_GETFL);
	bool is_direct = buf && flags >= 0 && fcntl(fd, F_SETFL, flags | O_DIRECT) == 0;
	bool is_equal = is_direct &&
			io_pread(fd, buf, size, offset - skipped) >= (int64_t)(skipped + len) &&
			memcmp(buf + skipped, bytes, len) == 0;
	free(buf);
	return is_direct && fcntl(fd, F_SETFL, flags) == 0 && is_equal;
}

int io_write_again(int fd, uint64_t from, uint64_t upto)
{
	uint8_t *buf = malloc(AGAIN_BYTES);
	int rc = buf ? 0 : ENOMEM;
	while (rc == 0 && from < upto) {
		size_t part = upto - from < AGAIN_BYTES ? (size_t)(upto - from) : AGAIN_BYTES;
		int64_t n = io_pread(fd, buf, part, from);
		struct iovec iov = { .iov_base = buf, .iov_len = n > 0 ? (size_t)n : 0 };
		if (n <= 0)
			rc = (int)-n;
		else
			rc = io_pwritev(fd, &iov, 1, from);
		if (n > 0 && rc == ENOSPC && is_on_disk(fd, buf, (size_t)n, from))
			rc = 0; /* a second copy would need new blocks */
		if (n <= 0)
			break;
		from += (uint64_t)n;
	}
	free(buf);
	return rc;
}

int io_open(int dir_fd, const char *path, int flags)
{
	int fd = openat(dir_fd, path, flags | O_CLOEXEC, FILE_MODE);
	if (fd >= 0)
		return fd;
	if (errno != ENOENT || !(flags & O_CREAT))
		return -errno;
	int rc = make_last_folder(dir_fd, path);
	rc = rc == ENOENT ? io_make_folders(dir_fd, path, false) : rc;
	if (rc != 0)
		return -rc;
	fd = openat(dir_fd, path, flags | O_CLOEXEC, FILE_MODE);
	return fd >= 0 ? fd : -errno;
}

int io_sync_folder(int dir_fd, const char *path)
{
	int fd = openat(dir_fd, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return errno;
	int rc = io_sync(fd, true);
	close(fd);
	return rc;
}

int io_sync_folder_of(int dir_fd, const char *path)
{
	char folder[PATH_MAX];
	const char *slash = strrchr(path, '/');
	if (slash && slash - path >= PATH_MAX)
		return ENAMETOOLONG;
	snprintf(folder, sizeof(folder), "%.*s", slash ? (int)(slash - path) : 1,
		 slash ? path : ".");
	return io_sync_folder(dir_fd, slash == path ? "/" : folder);
}

struct io_extents io_extents(int fd, uint64_t from, uint64_t upto)
{
	struct io_extents found = { 0 };
	union {
		struct fiemap map;
		char bytes[sizeof(struct fiemap) + EXTENTS_PER_CALL * sizeof(struct fiemap_extent)];
	} u;
	do {
		u.map = (struct fiemap){ .fm_start = from,
					 .fm_length = upto - from,
					 .fm_extent_count = EXTENTS_PER_CALL };
		if (ioctl(fd, FS_IOC_FIEMAP, &u.map) != 0)
			return (struct io_extents){ .may_have_holes = true, .may_share = true };
		for (uint32_t i = 0; i < u.map.fm_mapped_extents; i++) {
			const struct fiemap_extent *extent = &u.map.fm_extents[i];
			found.may_have_holes |= extent->fe_logical > from;
			found.may_share |= (extent->fe_flags & FIEMAP_EXTENT_SHARED) != 0;
			from = extent->fe_logical + extent->fe_length;
		}
	} while (u.map.fm_mapped_extents == EXTENTS_PER_CALL && from < upto);
	found.may_have_holes |= from < upto;
	return found;
}

int io_allocate(int fd, uint64_t from, uint64_t upto)
{
	/* Where the file system cannot, libc writes a byte into each block; not by O_DIRECT. */
	int rc, flags = fcntl(fd, F_GETFL);
	bool is_direct = flags >= 0 && (flags & O_DIRECT);
	if (is_direct && fcntl(fd, F_SETFL, flags & ~O_DIRECT) != 0)
		return errno;
	do
		rc = posix_fallocate(fd, (off_t)from, (off_t)(upto - from));
	while (rc == EINTR);
	/* XFS and btrfs ask for free space even if the file has all of these blocks. */
	if (rc == ENOSPC && !io_extents(fd, from, upto).may_have_holes)
		rc = 0;
	if (is_direct && fcntl(fd, F_SETFL, flags) != 0 && rc == 0)
		rc = errno;
	return rc;
}

int io_read_part(int dir_fd, const char *path, uint64_t offset, uint64_t most, uint8_t **content,
		 uint64_t *len)
{
	/* Of a FIFO nobody is waited for. */
	int fd = openat(dir_fd, path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return errno;
	struct stat st;
	int rc = fstat(fd, &st) == 0 ? 0 : errno;
	if (rc == 0 && (!S_ISREG(st.st_mode) || st.st_size > SMALL_FILE_MAX))
		rc = S_ISREG(st.st_mode) ? EOVERFLOW : EINVAL;
	uint64_t end = rc == 0 ? (uint64_t)st.st_size : 0, left = end > offset ? end - offset : 0;
	size_t size = (size_t)(left < most ? left : most);
	uint8_t *buf = rc == 0 ? malloc(size + 1) : NULL;
	if (rc == 0 && !buf)
		rc = ENOMEM;
	if (rc == 0) {
		int64_t n = io_pread(fd, buf, size, offset);
		if (n < 0) {
			rc = (int)-n;
			free(buf);
		} else {
			buf[n] = '\0';
			*content = buf;
			*len = (uint64_t)n;
		}
	}
	close(fd);
	return rc;
}

int io_read_file(int dir_fd, const char *path, uint8_t **content, uint64_t *len)
{
	return io_read_part(dir_fd, path, 0, UINT64_MAX, content, len);
}

int io_write_file(int dir_fd, const char *path, const void *content, size_t len, bool sync)
{
	int fd = io_open(dir_fd, path, O_WRONLY | O_CREAT | O_TRUNC | O_NONBLOCK);
	if (fd < 0)
		return -fd;
	int rc = io_pwrite(fd, content, len, 0);
	if (rc == 0 && sync)
		rc = io_sync(fd, true);
	if (close(fd) != 0 && rc == 0)
		rc = errno;
	return rc;
}
