/* The files of `mosaic init`: either all of them are created, or none. */
#include "base/buf.h"
#include "base/mem.h"
#include "server/init.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Returns 0 or an errno value. */
static int write_and_close(int fd, const char *text)
{
	int os = 0;
	for (size_t left = strlen(text); left > 0 && os == 0;) {
		ssize_t n = write(fd, text, left);
		if (n < 0) {
			os = errno;
		} else {
			text += n;
			left -= (size_t)n;
		}
	}
	if (os == 0 && fsync(fd) != 0)
		os = errno;
	return close(fd) != 0 && os == 0 ? errno : os;
}

const char *init_create_file(struct init *init, const char *name, mode_t mode, const char *text)
{
	struct buf path = BUF_INIT;
	ASSERT(init->n_created < INIT_FILES_MAX);
	buf_printf(&path, "%s/%s", init->dir, name);
	int fd = open(buf_cstr(&path), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
	int os = fd < 0 ? errno : write_and_close(fd, text);
	if (fd >= 0)
		init->created[init->n_created++] = mem_strdup(buf_cstr(&path));
	if (os == EEXIST)
		err_set(&init->err, MOSAIC_E_INVAL,
			"%s already exists, so nothing was written; choose another directory",
			buf_cstr(&path));
	else if (os != 0)
		err_set_os(&init->err, MOSAIC_E_IO, os, "cannot write %s", buf_cstr(&path));
	buf_free(&path);
	return os == 0 ? init->created[init->n_created - 1] : NULL;
}

void init_release_files(struct init *init, bool removes)
{
	for (uint32_t i = 0; i < init->n_created; i++) {
		if (removes)
			(void)unlink(init->created[i]);
		free(init->created[i]);
	}
	init->n_created = 0;
}
