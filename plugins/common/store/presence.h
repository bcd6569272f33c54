/* Checks every second that the store's files are still where the next start will look. [core] */
#ifndef STORE_COMMON_PRESENCE_H
#define STORE_COMMON_PRESENCE_H

#include "io.h"

#include <mosaic/store.h>
#include <stdbool.h>

struct presence {
	/* Starts a check. Further ones follow until the store closes or fails. */
	void (*check)(struct mosaic_store *store);
	struct mosaic_timer timer;
	struct file_id lock;
	uint64_t checked_end; /* the log's end before the last successful check */
	uint32_t n_checks;    /* successful ones; selects the next samples */
	uint32_t seen;        /* a bit for each optional file that has existed */
	bool lacks_index;     /* a missing index file has been logged */
	bool must_exist;      /* this broker has had the store open before */
	bool is_gone;         /* the store's paths may now lead to other files */
};

/* Implements the store's open(): installs the check, and calls store_open(). */
int32_t presence_open(struct mosaic_store *store, struct mosaic_store_open *req);

#endif
