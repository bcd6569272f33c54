/* A small file gets a new content: whoever reads it has all of the old one or all of the new. */
#ifndef LOOP_REPLACE_FILE_H
#define LOOP_REPLACE_FILE_H

#include "base/compiler.h"
#include "base/slice.h"

/*
 * Durably: a power cut leaves one of the two as well. The access rights stay, and a symbolic link
 * stays one: the file that it names is replaced. PATH.tmp is in use meanwhile. Waits for the disk,
 * so it is for threads that may. 0 or an errno.
 */
NODISCARD int replace_file(const char *path, struct mosaic_slice content);
/* Like replace_file(), but the temporary file's name ends in `suffix` instead of ".tmp". */
NODISCARD int replace_file_with_suffix(const char *path, const char *suffix,
				       struct mosaic_slice content);

#endif
