/*
 * Schedules cold reads so that they leave room for the writer. While messages are being written, a
 * window limits the reads in flight. It grows while they complete within 2 ms, or 1.5 times the
 * disk's own latency, and shrinks four times as fast otherwise.
 *
 * The option `coldRead` adds a rate limit. That is raised to three times the writer's rate, because
 * a reader that gets less than the writer would never catch up.
 *
 * [core]
 */
#ifndef STORE_COMMON_PACE_H
#define STORE_COMMON_PACE_H

#include <mosaic/draft/disk_reads.h>
#include <mosaic/host.h>

#include <stdbool.h>
#include <stdint.h>

#define PACE_WINDOW_MIN (UINT64_C(128) << 10)

/* One read; it stays in place from pace_ask() until pace_done(). */
struct pace_turn {
	struct pace_turn *next;
	/* How many bytes it has to fetch, asked when it is its turn; 0: somebody else has. */
	uint64_t (*cost)(struct pace_turn *turn);
	void (*go)(struct pace_turn *turn);
	uint64_t weight, began_ns; /* private, as is the rest */
	bool fills_window;
};

struct pace {
	const struct mosaic_host *host;
	const uint64_t *log_end; /* moves when messages are written */
	uint64_t least;          /* bytes a second; 0: no rate limit */
	uint64_t due_ns;         /* what was read so far is paid for then */
	uint64_t seen_ns, seen_end, written; /* the last look at the log, bytes a second until it */
	uint64_t window, in_flight; /* in bytes; a small read counts as 32 KiB */
	uint64_t unloaded_ns;       /* the latency of reads with the smallest window, smoothed */
	uint64_t limited_since_ns;
	bool is_limited; /* the first turn waits for the rate limit */
	bool is_closing;
	struct mosaic_disk_reads *counters, own_counters; /* the host's, if it has any */
	struct pace_turn *first, *last;
	struct mosaic_timer timer;
};

void pace_init(struct pace *pace, const struct mosaic_host *host, const uint64_t *log_end,
	       uint64_t least);
/* turn->go(): at once or later, in the order in which they were asked for. */
void pace_ask(struct pace *pace, struct pace_turn *turn);
/* Call it once after each go(), when the read has ended. It may start other turns. */
void pace_done(struct pace *pace, const struct pace_turn *turn, uint64_t n_fetched);
/* Returns how many bytes a sequential reader may have in flight. */
uint64_t pace_read_ahead(const struct pace *pace);
/* Somebody writes: small pieces, so that what they hold up is short. */
bool pace_is_on(const struct pace *pace);
/* Reports that the end of the log has moved without a write, as in an open or a truncation. */
void pace_end_moved(struct pace *pace);
/* Lifts the limits, at close. */
void pace_hurry(struct pace *pace);

#endif
