/*
 * What replicas decide, as pure functions of numbers: where two logs are the same, where a slave
 * goes on, what its acknowledgements release. No state, no time of its own, no input or output.
 */
#ifndef REPL_RULES_H
#define REPL_RULES_H

#include <mosaic/replication.h>

/* A log as another replica may know it. */
struct repl_history {
	const struct mosaic_epoch *epochs; /* ascending */
	uint32_t n_epochs;
	uint64_t begin, end;
};

/*
 * Up to where two logs are the same: the end of the newest epoch that both have with the same
 * start, on the side where it is shorter. 0: there is none, or nothing is the same.
 *
 * An epoch has one master, which appends only, so logs that share its start and its number share
 * its bytes as far as both go.
 */
uint64_t repl_shared(const struct repl_history *a, const struct repl_history *b);

enum repl_step {
	REPL_FOLLOW, /* copy from `at`, which is the own end (or the master's begin, when empty) */
	REPL_CUT,    /* first the own log must end at `at` */
	REPL_ANEW,   /* nothing of the own log is of use: begin with an empty one; from `at` on it
		      * was no other replica's */
	REPL_DONE,   /* a master that looks for its tail at a slave has all there is */
	REPL_STUCK   /* somebody must decide: `why` */
};

struct repl_meeting {
	enum repl_step step;
	uint64_t at;
	const char *why;
};

/* What a slave does when it has met its master. promised: as in struct mosaic_replication_log;
 * flags: enum mosaic_role_flags. */
struct repl_meeting repl_meet(const struct repl_history *own, const struct repl_history *master,
			      uint64_t promised, uint32_t flags);

/* Up to where `wanted` (at least 1) of the n replicas have the log; 0: fewer have any. */
uint64_t repl_common_end(const uint64_t *ends, uint32_t n, uint32_t wanted);

/*
 * Whether a slave keeps up, so that acknowledgements may wait for it. `lag` bytes are appended and
 * not acknowledged, what it lacks is `age_ns` old. One that was given up counts again when it has
 * nearly caught up: at the border it would come and go.
 */
struct repl_patience {
	uint64_t lag, age_ns; /* more is too far behind */
};
int repl_keeps_up(const struct repl_patience *most, int did, uint64_t lag, uint64_t age_ns);

/* The epoch that the byte at `offset` is of: index in the list; n_epochs: before all of them. */
uint32_t repl_epoch_at(const struct repl_history *log, uint64_t offset);
/* How many bytes from `offset` on may be sent in one frame: of one epoch, of one segment, in the
 * log, and at most `most`. */
uint32_t repl_frame_bytes(const struct repl_history *log, uint64_t segment_bytes, uint64_t offset,
			  uint32_t most);

#endif
