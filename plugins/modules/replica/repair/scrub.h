/* Reads and verifies the whole commit log in the background, and reports damage. All [core]. */
#ifndef REPAIR_SCRUB_H
#define REPAIR_SCRUB_H

#include "log/replica_port.h"
#include "repair/repair.h"
#include "repair/window.h"

/* Set `window.log`, `replica`, `roster` and `options`, and zero the other members. */
struct scrub {
	struct log_window window;
	const struct replica *replica;
	struct roster *roster;
	const struct repair_options *options;
	uint64_t n_passes, n_bytes; /* since the broker opened */

	struct mosaic_timer timer; /* private from here */
	bool is_running, is_stopped;
	bool is_recheck; /* this pass reads only the segments that were damaged before the start */
	uint64_t began_ns, n_unlisted; /* at the start of the pass */
	uint64_t at, end;
	uint32_t need;         /* bytes of the record at `at`, if the last window was too small */
	bool is_searching;     /* `at` is not known to be the start of a record */
	uint64_t damaged_from; /* where the current search began, if damage caused the search */
};

/* Rechecks the saved segments, and then schedules the first pass at a random time within the scrub
 * interval. */
void scrub_start(struct scrub *s);
/* Saves in the roster which segments have sites. */
void scrub_save_damage(struct scrub *s);
/* Starts a pass now, unless one is running. */
void scrub_hurry(struct scrub *s);
void scrub_stop(struct scrub *s);

#endif
