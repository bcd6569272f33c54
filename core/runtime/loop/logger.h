/*
 * The process's log: logfmt lines on a descriptor, one write(2) a line, so that lines of several
 * threads and processes never mix. Under the systemd journal (JOURNAL_STREAM names our descriptor)
 * a line begins with the level as "<N>" and leaves out the time, which the journal has.
 *
 * Nobody waits for whoever reads it: what a pipe, terminal or socket has no room for, after a
 * moment in which a slow reader may catch up, is left out, counted, and told when there is room.
 */
#ifndef LOOP_LOGGER_H
#define LOOP_LOGGER_H

#include "base/compiler.h"
#include "loop/event_counts.h"
#include <mosaic/host.h>
#include <stdatomic.h>

/* 4096: PIPE_BUF, up to which a write to a pipe is atomic. Longer lines are cut. */
#define LOGGER_LINE 4096

struct logger {
	int fd;
	int out; /* fd, or the same file opened again so that writing to it never waits */
	bool journal;
	bool is_json; /* writes JSON objects; set it before the first line */
	bool is_socket;
	bool is_asked; /* it could not be opened again: poll() says whether it would wait */
	/* May be NULL. Called for each line that is not a plugin's, on the thread that logs it. */
	void (*observer)(void *ctx, const char *event, const char *text);
	void *observer_ctx;
	/* All relaxed: nothing is published through them. */
	_Atomic uint32_t level;
	_Atomic uint64_t lost;  /* lines that could not be written */
	_Atomic uint64_t untold; /* of them, since the log last said so */
	_Atomic bool is_stuck;   /* the last line found no room */
	_Atomic int32_t n_refused_reloads; /* hosts with `has_refused_reload` (loop/host.h) */
	struct event_counts events; /* warnings and errors, at any log level */
};

/* fd stays the caller's. Level is info. [main] */
void logger_init(struct logger *logger, int fd);
void logger_fini(struct logger *logger); /* closes what it opened itself; no line after it [main] */
/* Lines above this level (enum mosaic_log_level) are dropped. [any] */
void logger_set_level(struct logger *logger, uint32_t level);
static inline bool logger_wants(const struct logger *logger, uint32_t level)
{
	return level <= atomic_load_explicit(&logger->level, memory_order_relaxed);
}
/* One line. plugin may be NULL. Control characters in text become blanks. [any] */
void logger_write(struct logger *logger, uint64_t wall_ms, uint32_t level, const char *plugin,
		  const char *event, const char *text);

#endif
