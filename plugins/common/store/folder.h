/*
 * Folders of files that are named by their start: 20 digits.
 */
#ifndef STORE_COMMON_FOLDER_H
#define STORE_COMMON_FOLDER_H

#include <dirent.h>
#include <inttypes.h>

#define SEGMENT_NAME_DIGITS 20

#define SEGMENT_NAME_TEXT(digits) #digits
#define SEGMENT_NAME_PADDED(digits) "%0" SEGMENT_NAME_TEXT(digits) PRIu64
#define SEGMENT_NAME_FORMAT SEGMENT_NAME_PADDED(SEGMENT_NAME_DIGITS)

/* Zeroed: empty, nothing to free. */
struct starts {
	uint64_t *at;
	uint32_t n, capacity;
};

/* NULL: errno says why. */
DIR *folder_open(int dir_fd, const char *path);
/* What is in the folder, sorted; other names are left alone. 0 or an errno. */
int folder_list(DIR *dir, struct starts *starts);
/* The same by its path; one that is not there is empty. */
int folder_read(int dir_fd, const char *path, struct starts *starts);

#endif
