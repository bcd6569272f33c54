/* Saves the bytes that a repair is about to overwrite, under the names that a broker uses
 * (records/kept_tail.h). They may only be in a format that this tool cannot read. */
#include "base/mem.h"
#include "loop/host_loop.h"
#include "plugin/wrap.h"
#include "store/store_repair.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PIECE_BYTES (8U << 20)

static bool save_piece(struct repair *p, uint64_t offset, struct mosaic_slice bytes)
{
	const char *suffix = p->dir->codec ? WRAP_STORED_SUFFIX : "";
	char path[80];
	while (bytes.len > 0 && bytes.ptr[bytes.len - 1] == 0)
		bytes.len--;
	if (bytes.len == 0)
		return true;
	if (!p->saved_in[0])
		snprintf(p->saved_in, sizeof(p->saved_in), "cut/%" PRIu64, host_loop_wall_ms());
	snprintf(path, sizeof(path), "%s/%020" PRIu64 "%s", p->saved_in, offset, suffix);
	/* The surplus of an overlong segment has the offsets of the next one. */
	if (faccessat(p->dir->fd, path, F_OK, 0) == 0)
		snprintf(path, sizeof(path), "%s/%020" PRIu64 "%s.2", p->saved_in, offset, suffix);
	return store_make_folder(p->dir, "cut") && store_make_folder(p->dir, p->saved_in) &&
	       store_write_raw(p->dir, path, bytes);
}

/* Copies bytes as they are on disk. A write straight from the mapping would fail at an unreadable
 * page, and a decoded mapping has the bytes that wrappers keep off the disk. */
static uint8_t *copy_stored(const struct store_dir *d, const struct store_file *file, int fd,
			    uint64_t at, uint64_t len)
{
	uint8_t *copy = mem_alloc(len);
	if (!d->codec)
		return memcpy(copy, file->map + at, len);
	for (uint64_t done = 0, n; done < len; done += n, at += n) {
		n = d->unreadable.page_bytes - at % d->unreadable.page_bytes;
		n = n < len - done ? n : len - done;
		if (pread(fd, copy + done, n, (off_t)at) == (ssize_t)n)
			continue;
		memcpy(copy + done, file->map + at, n);
		if (!d->codec->encode(d->codec, file, at, (uint32_t)n, copy + done))
			memset(copy + done, 0, n);
	}
	return copy;
}

bool repair_save(struct repair *p, struct store_file *file, uint64_t from, uint64_t to)
{
	if (from >= to)
		return true;
	int fd = store_file_map(p->dir, file) ? store_open(p->dir, file->path, O_RDONLY) : -1;
	if (fd < 0)
		return false;
	bool is_saved = true;
	for (uint64_t at = from, end; at < to && is_saved; at = end) {
		at = store_next_data(fd, at, file->size, &end);
		end = end < to ? end : to;
		if (at >= end)
			break;
		end = end - at < PIECE_BYTES ? end : at + PIECE_BYTES;
		uint8_t *copy = copy_stored(p->dir, file, fd, at, end - at);
		is_saved = save_piece(p, file->start + at, slice(copy, end - at));
		free(copy);
	}
	int why = errno;
	close(fd);
	errno = why;
	return is_saved;
}
