#include "loop/loop_watch.h"

/* These limits keep the error of the estimated processor time well below LOOP_STALL_NS. */
#define UNREAD_MAX 16
#define UNREAD_MAX_NS (LOOP_STALL_NS / 2)
/* A shorter wait may have found an event without sleeping, so its sleeps cannot be estimated. */
#define SLEEP_MIN_NS 5000

void loop_watch_restart(struct loop_watch *watch, const struct loop_time *time)
{
	watch->last = *time;
	watch->cpu_ns = time->cpu_ns;
	watch->sleeps = time->sleeps;
	watch->unread_ns = 0;
	watch->n_unread = 0;
}

void loop_watch_init(struct loop_watch *watch, const struct loop_time *time)
{
	loop_watch_reset(watch);
	watch->skips = false;
	loop_watch_restart(watch, time);
}

static uint64_t busy_ns(const struct loop_watch *watch, const struct loop_time *time)
{
	uint64_t passed = time->now_ns - watch->last.now_ns;
	uint64_t idle = time->idle_ns - watch->last.idle_ns;
	return passed > idle ? passed - idle : 0; /* the clocks are not read at once */
}

/* One sleep of a turn that waited is poll's. */
static uint64_t sleeps_in_poll(const struct loop_watch *watch, const struct loop_time *time)
{
	return time->idle_ns > watch->last.idle_ns ? 1 : 0;
}

bool loop_watch_needs_usage(const struct loop_watch *watch, const struct loop_time *time)
{
	uint64_t idle = time->idle_ns - watch->last.idle_ns;
	return watch->skips || watch->n_unread == UNREAD_MAX || (idle > 0 && idle < SLEEP_MIN_NS) ||
	       watch->unread_ns + busy_ns(watch, time) > UNREAD_MAX_NS;
}

static bool is_displaced(const struct loop_watch *watch, const struct loop_time *time)
{
	return time->cpu_ns <= watch->cpu_ns + LOOP_STALL_NS &&
	       time->sleeps <= watch->sleeps + sleeps_in_poll(watch, time);
}

static void count(struct loop_watch *watch, const struct loop_time *time, uint64_t busy)
{
	hist_add(&watch->turns, busy);
	if (busy <= LOOP_STALL_NS)
		return;
	if (is_displaced(watch, time))
		watch->displaced++;
	else
		watch->stalls++;
}

void loop_watch_turn(struct loop_watch *watch, const struct loop_time *time)
{
	uint64_t busy = busy_ns(watch, time);
	if (!watch->skips)
		count(watch, time, busy);
	watch->skips = false;
	if (!time->lacks_usage) {
		loop_watch_restart(watch, time);
		return;
	}
	watch->cpu_ns += busy;
	watch->sleeps += sleeps_in_poll(watch, time);
	watch->unread_ns += busy;
	watch->n_unread++;
	watch->last = *time;
}

void loop_watch_skip(struct loop_watch *watch)
{
	watch->skips = true;
}

struct loop_stats loop_watch_stats(const struct loop_watch *watch)
{
	return (struct loop_stats){
		.turns = watch->turns.count,
		.stalls = watch->stalls,
		.displaced = watch->displaced,
		.p50_ns = hist_quantile(&watch->turns, 0.5),
		.p99_ns = hist_quantile(&watch->turns, 0.99),
		.max_ns = watch->turns.max,
		.busy_ns = watch->turns.sum,
	};
}

void loop_watch_reset(struct loop_watch *watch)
{
	hist_reset(&watch->turns);
	watch->stalls = watch->displaced = 0;
}
