/*
 * The wall clock, with care for jumps: it is set by NTP, by people, and when a virtual machine
 * resumes. A jump is noticed because the monotonic clock does not take part in it.
 *
 * A record's store time is what the wall clock said, so it may be less than that of the record
 * before. Order belongs to the log. What lives by the clock asks here:
 *
 *   search by time    clock_order(): store times as they would be if the clock had been right all
 *                     the time; they never decrease from one record to the next
 *   delays            clock_moment(): the wait is as long as asked, however the clock is set
 *   retention         clock_moment(): messages grow old as long as the broker runs, however the
 *                     clock is set. clock_settled(): what is ahead after a start may be the clock,
 *                     or time that has passed; it counts after ten minutes
 *
 * Steps below a second are no jumps: store times stand still until the clock has caught up. A jump
 * back that is shorter than the pause since the last message may be noticed one message late.
 *
 * Jumps are kept by their place in the log, the newest ones, and saved in the checkpoint within a
 * second. Of one that comes while the broker is down the size is not known when it leads back to
 * before the newest record; one that leads forward looks like time that has passed, until the clock
 * is set back. All [core].
 */
#ifndef RECORDS_CLOCK_H
#define RECORDS_CLOCK_H

#include "records/commit_log.h"

#define CLOCK_JUMPS 64
#define CLOCK_SAVED_BYTES (40 + CLOCK_JUMPS * 24)

struct clock_jump {
	uint64_t at; /* records from here on were stored after it */
	int64_t after_ms;
	int64_t by_ms;    /* 0: not known */
	bool is_start;    /* found by a start: what it went forward may be time that has passed */
	int64_t shift_ms; /* what clock_order() adds to store times from here on */
};

struct clock {
	const struct commit_log *log; /* a jump has a place in it */
	void (*changed)(struct clock *clock); /* what clock_save() writes is another now */
	int64_t last_ms;   /* what clock_now() said last; 0: not known */
	int64_t offset_ms; /* of the wall clock to the monotonic one since the last jump */
	struct clock_jump jumps[CLOCK_JUMPS]; /* oldest first */
	uint32_t n_jumps;
	int64_t first_shift_ms; /* before all jumps */
	uint64_t start_ns;      /* when the log was opened */
	uint64_t start_end;     /* its end then */
	int64_t doubt_ms;       /* so far ahead that it is not believed yet */
	uint64_t doubt_until_ns;
};

void clock_init(struct clock *clock, const struct commit_log *log,
		void (*changed)(struct clock *clock));
/* The log's end is known, its newest record was stored at last_ms (0: there is none). */
void clock_start(struct clock *clock, int64_t last_ms);
/* Looks at both clocks. */
int64_t clock_look(struct clock *clock);
/* The store time of what is appended now. */
int64_t clock_now(struct clock *clock);
/* The store time of the record at `at` in an order that never goes back. */
int64_t clock_order(const struct clock *clock, uint64_t at, int64_t store_ms);
/* The store time of the record at `at` as today's clock would have said it. Never decreases
 * either. */
int64_t clock_moment(const struct clock *clock, uint64_t at, int64_t store_ms);
/* The wall clock as far as it is believed. */
int64_t clock_settled(struct clock *clock);
/* Records below `begin` are gone. */
void clock_trim(struct clock *clock, uint64_t begin);

/* CLOCK_SAVED_BYTES of the checkpoint. */
void clock_save(const struct clock *clock, uint8_t *out);
void clock_load(struct clock *clock, const uint8_t *in);

#endif
