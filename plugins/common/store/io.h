/*
 * File calls that finish: EINTR, short reads and writes, and missing folders are dealt with here.
 * All [worker]; 0 or an errno unless said otherwise.
 */
#ifndef STORE_COMMON_IO_H
#define STORE_COMMON_IO_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

/* What has run out for a moment: descriptors, memory. The call has done nothing, and may work when
 * it is made again. [any] */
bool io_passes(int os_errno);
/* Returns true if the error means that the disk or a quota is full. [any] */
bool io_is_full(int os_errno);
/* Makes a file durable; without `all` the size and bytes, not its times. What fails is final: the
 * kernel may have dropped what it could not write, so no error of it passes. */
int io_sync(int fd, bool all);
/* Starts to write a file's dirty pages from this thread. A sync must follow, so this also returns
 * 0 if the kernel lacks the call or the memory. Any other error is final. */
int io_start_writeback(int fd);
/* Whether all of a file that the kernel has written has arrived: 0 or an errno. Much cheaper than
 * io_sync(), and no promise by itself. */
int io_written(int fd);
/* Whether a file system is known to keep what one call promises for many files, syncfs, or for the
 * bytes of one write, RWF_DSYNC. Others leave it to a server or a program that may know only fsync.
 */
bool io_keeps_promises(int fd);
/* Returns true if the kernel reports that O_DIRECT cannot write single 4 KiB pages of this file.
 * Kernels before 6.1 report nothing. */
bool io_refuses_direct_pages(int fd);
/* Whether few descriptors are left, when this is the one that was opened last. What could be closed
 * is not kept open then. [any] */
bool io_is_scarce(int fd);
/* Returns true if a cache that keeps this new descriptor leaves too few for connections. [any] */
bool io_crowds_connections(int fd);

struct file_id {
	uint64_t device, inode; /* both 0: unknown */
};

/* Identifies the file at a path, or with "" the open file dir_fd itself. */
struct file_id io_file_id(int dir_fd, const char *path);

/* Bytes read (less at the end of the file), or -errno. */
int64_t io_pread(int fd, void *buf, size_t len, uint64_t offset);
/* Starts to read a range into the page cache. */
void io_request_pages(int fd, uint64_t from, size_t n_bytes);
int io_pwrite(int fd, const void *buf, size_t len, uint64_t offset);
/* Changes the vector. */
int io_pwritev(int fd, struct iovec *iov, int n, uint64_t offset);
/* Zeros in [from, upto). */
int io_write_zeros(int fd, uint64_t from, uint64_t upto);
/* Like io_write_zeros(), but skips the parts that already read as zeros. */
int io_clear_data(int fd, uint64_t from, uint64_t upto);
/* Returns true if the file system hides this writable file's holes, or cannot create any. */
bool io_lacks_holes(int fd);
/* Writes [from, upto) of a file again as it is. */
int io_write_again(int fd, uint64_t from, uint64_t upto);
/* Opens; with O_CREAT missing folders are made. The descriptor or -errno. */
int io_open(int dir_fd, const char *path, int flags);
/* Makes the folders that `path` lies in; durably: each is synced in the one above it. */
int io_make_folders(int dir_fd, const char *path, bool durably);
/* Makes the entries of a folder durable. */
int io_sync_folder(int dir_fd, const char *path);
/* The same of the folder that the file is in. */
int io_sync_folder_of(int dir_fd, const char *path);
/* Allocates blocks for [from, upto), and extends the file if necessary; keeps what is there. */
int io_allocate(int fd, uint64_t from, uint64_t upto);
/* Describes the blocks of a range. If the file system cannot tell, this returns the worst case. */
struct io_extents {
	bool may_have_holes;
	bool may_share; /* with another file, so a write needs new blocks */
};
struct io_extents io_extents(int fd, uint64_t from, uint64_t upto);
/* A whole small file; NUL-terminated beyond *len. The caller frees *content. */
int io_read_file(int dir_fd, const char *path, uint8_t **content, uint64_t *len);
/* Likewise for at most `most` bytes from `offset` on. */
int io_read_part(int dir_fd, const char *path, uint64_t offset, uint64_t most, uint8_t **content,
		 uint64_t *len);
/* Replaces the content in place; with `sync` durably, but for its name. */
int io_write_file(int dir_fd, const char *path, const void *content, size_t len, bool sync);

#endif
