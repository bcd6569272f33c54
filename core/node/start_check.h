/*
 * Reports now what would break the next start of the process. It combines two sources:
 *
 *   refused reloads   of the configuration (reload.h), and of a plugin's files (loop/host.h)
 *   the start check   node_hooks.check_start() on a worker: after each reload, periodically, and
 *                     for MOSAIC_CHECK_START. It also finds damage that no reload has seen
 *
 * [main thread's loop] unless marked [any].
 */
#ifndef NODE_START_CHECK_H
#define NODE_START_CHECK_H

#include "dispatch/row.h"
#include "loop/host_loop.h"
#include "node/node.h"
#include <pthread.h>

struct start_status {
	bool has_refused_reload;
	uint64_t n_checks;                 /* that have ended */
	char problem[START_PROBLEM_BYTES]; /* that the last check found, or empty */
};

struct start_check {
	const struct node_hooks *hooks;
	struct host_loop *loop;
	const struct mosaic_host *host;
	struct mosaic_timer timer;
	struct mosaic_req wake;
	struct mosaic_work work;
	char found[START_PROBLEM_BYTES]; /* belongs to the worker during a check */
	_Atomic bool is_stopping;

	pthread_mutex_t lock;       /* protects the rest; never held across a blocking call */
	struct start_status status; /* has_refused_reload covers only the configuration */
	bool is_running, is_requested;
};

/* `hooks` may be NULL. `host` is the core host of `loop`. [main] */
void start_check_init(struct start_check *c, const struct node_hooks *hooks, struct host_loop *loop,
		      const struct mosaic_host *host);
/* Starts the periodic checks. */
void start_check_start(struct start_check *c);
/* Records the result of a reload of the configuration, and requests a check. */
void start_check_note_reload(struct start_check *c, bool is_refused);
struct start_status start_check_status(struct start_check *c); /* [any] */
/* Cancels the running check and all later ones. The loop's cleanup waits for the worker. */
void start_check_stop(struct start_check *c);

/* MOSAIC_CHECK_START; the service is the struct start_check. With the field "begin", it requests a
 * check. The response has the status, and in "awaits" the "checks" that will include that one. */
extern const struct request_row start_check_rows[];
extern const uint32_t start_check_n_rows;

#endif
