/*
 * The option "commitLog": segments lie in folders of their own, as Apache's broker keeps them with
 * storePathCommitLog. The store's folder `commitlog` has a link to each, so all other code knows
 * one folder only, and a disk that is not there shows as links that lead nowhere.
 *
 * A file has its name before its link and loses it after its link; each start makes the links that
 * are missing. So it does not matter where a crash comes, nor what Apache's broker did in between.
 */
#ifndef STORE_COMMON_LOG_FOLDERS_H
#define STORE_COMMON_LOG_FOLDERS_H

#include <stdint.h>

#define LOG_FOLDERS_MAX 32

struct mosaic_store;

struct log_folder {
	char *path; /* from the root */
	int fd;     /* locked, so that no two stores share it */
};

struct log_folders {
	struct log_folder at[LOG_FOLDERS_MAX]; /* do not change while the store is open */
	uint32_t n;
	/* Where the next segment is being made, NULL: in the store. Of the thread that makes it. */
	const struct log_folder *making;
};

/* [slow] Opens the folders of the option and brings the links up to date. 0, or refused. */
int32_t log_folders_open(struct mosaic_store *store);
void log_folders_close(struct log_folders *folders);
/* [worker] The one whose disk is least full; NULL: there are none. */
const struct log_folder *log_folders_emptiest(const struct log_folders *folders);
/* [worker] Names the new file in `making`, durably, and links it. 0 or an errno. */
int log_folders_place(const struct mosaic_store *store, uint64_t start);

#endif
