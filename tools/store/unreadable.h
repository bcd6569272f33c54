/*
 * Places of a store's files that the disk cannot read. Whoever touches one in a mapped file gets
 * SIGBUS; here the page is then read in another way, and when that fails, too, it is remembered
 * and looks like bytes that are neither a record, a unit nor zeros. All others go on as ever.
 */
#ifndef TOOLS_UNREADABLE_H
#define TOOLS_UNREADABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct store_dir;
struct store_file;

/* More of them are a disk that fails as a whole: the program says so and ends. */
#define UNREADABLE_MAX 1024

struct unreadable {
	struct store_dir *earlier; /* is watched too */
	size_t page_bytes;
	uint32_t n;
	struct {
		struct store_file *file;
		uint64_t at; /* in the file */
	} pages[UNREADABLE_MAX];
};

/* From now on, for the mapped files of this directory too. */
void unreadable_watch(struct store_dir *d);
/* Not any more for the directory that came last. */
void unreadable_unwatch(void);

/* Whether something in [at, at + len) of a mapped file cannot be read. Touches all of its pages. */
bool unreadable_hits(const struct store_dir *d, const struct store_file *file, uint64_t at,
		     uint64_t len);
/* The same for what has been touched before. */
bool unreadable_is_known(const struct store_dir *d, const struct store_file *file, uint64_t at,
			 uint64_t len);
/* The next bytes of the file, from *at on, that are known to be unreadable: moves *at there and
 * gives how many they are; 0: there are none. */
uint64_t unreadable_next(const struct store_dir *d, const struct store_file *file, uint64_t *at);
/* The file has been written there, or all of it was replaced. */
void unreadable_forget(struct store_dir *d, struct store_file *file, uint64_t at, uint64_t len);

/* Reads known pages of the commit log again, a few times: what comes is there from now on. Gives
 * the number of bytes that came. */
uint64_t unreadable_try_again(struct store_dir *d);
/* Whether the disk reads any page of the log that is not known to be unreadable. */
bool unreadable_is_not_all(const struct store_dir *d);

#endif
