/*
 * Finds a topic's rescued messages by key. No index covers them, so a search scans the files that
 * have messages of the topic in the time range, the newest first. [core]
 */
#ifndef RESCUE_SEARCH_H
#define RESCUE_SEARCH_H

#include "rescue/rescue.h"

#define RESCUE_MATCHES_MAX 64

struct rescue_match {
	uint64_t at; /* in the commit log */
	int64_t queue_offset;
	int32_t queue_id;
};

/* The caller sets the members up to `max`, and zeroes the rest. */
struct rescue_search {
	struct mosaic_slice topic, key;
	int64_t begin_ms, end_ms; /* store times, both inclusive */
	uint64_t from, below;     /* log offsets */
	uint32_t max;             /* from 1 to RESCUE_MATCHES_MAX */

	struct rescue_match matches[RESCUE_MATCHES_MAX + 1]; /* the newest ones, newest first */
	uint32_t n;
	int status;         /* 0, or why a file could not be read */
	bool has_damage;    /* a scanned file lacks records, whose keys are unknown */
	struct map scanned; /* private: the files */
};

/* Scans at most one file, and adds an estimate of the work to *cost_ns. Returns 0 at the end of the
 * search, MOSAIC_E_AGAIN to be called again, or MOSAIC_PENDING to be called after wait->done(). */
NODISCARD int rescue_search_step(struct rescue *r, struct rescue_search *s, struct mosaic_req *wait,
				 uint64_t *cost_ns);
void rescue_search_free(struct rescue_search *s);

#endif
