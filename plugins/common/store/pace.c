#include "pace.h"

#define SECOND_NS UINT64_C(1000000000)
#define LOOK_NS (SECOND_NS / 10) /* the writer's rate is measured over at least so long */
#define SLACK_NS (SECOND_NS / 100) /* that a reader may be ahead, having been behind */
#define WRITER_LEAST (UINT64_C(16) << 10) /* bytes a second; with less there is nobody to spare */
#define WRITER_TIMES 3

#define WEIGHT_MIN (UINT64_C(32) << 10) /* disks also limit the number of operations */
#define WINDOW_MAX (UINT64_C(2) << 20)
#define WINDOW_IDLE (UINT64_C(16) << 20) /* while nobody writes */
#define GOAL_MIN_NS (SECOND_NS / 500)

static void pace_look(struct pace *pace, uint64_t now)
{
	uint64_t end = *pace->log_end, passed = now - pace->seen_ns;
	if (passed < LOOK_NS)
		return;
	uint64_t grown = end > pace->seen_end ? end - pace->seen_end : 0;
	/* Of a long time without reads nothing is known but the mean. */
	pace->written = (uint64_t)((double)grown * SECOND_NS / (double)passed);
	pace->seen_ns = now;
	pace->seen_end = end;
	/* The disk may have become faster. If not, the window shrinks and this is measured anew. */
	pace->unloaded_ns -= pace->unloaded_ns / 64;
}

void pace_end_moved(struct pace *pace)
{
	pace->seen_end = *pace->log_end;
}

bool pace_is_on(const struct pace *pace)
{
	return pace->written >= WRITER_LEAST && !pace->is_closing;
}

uint64_t pace_read_ahead(const struct pace *pace)
{
	if (!pace_is_on(pace))
		return WINDOW_MAX;
	return pace->least > 0 ? PACE_WINDOW_MIN : pace->window;
}

/* How long the next read has to wait; 0: it goes, and is accounted for. */
static uint64_t pace_wait(struct pace *pace, uint64_t now, uint64_t n_bytes)
{
	if (!pace_is_on(pace) || pace->least == 0) {
		pace->due_ns = 0;
		return 0;
	}
	if (n_bytes == 0)
		return 0;
	if (pace->due_ns > now)
		return pace->due_ns - now;
	uint64_t rate = pace->written * WRITER_TIMES;
	rate = rate > pace->least ? rate : pace->least;
	uint64_t from = pace->due_ns + SLACK_NS > now ? pace->due_ns : now - SLACK_NS;
	pace->due_ns = from + (uint64_t)((double)n_bytes * SECOND_NS / (double)rate);
	return 0;
}

static bool pace_has_room(const struct pace *pace)
{
	uint64_t window = pace_is_on(pace) ? pace->window : WINDOW_IDLE;
	return pace->is_closing || pace->in_flight < window;
}

static void pace_go(struct pace *pace)
{
	uint64_t now = pace->host->now_ns(pace->host);
	pace_look(pace, now);
	if (pace->is_limited) {
		pace->host->timer_stop(pace->host, &pace->timer);
		pace->counters->limited_ns += now - pace->limited_since_ns;
		pace->is_limited = false;
	}
	while (pace->first && pace_has_room(pace)) {
		struct pace_turn *turn = pace->first;
		uint64_t n_bytes = turn->cost(turn), wait_ns = pace_wait(pace, now, n_bytes);
		if (wait_ns > 0) {
			pace->is_limited = true;
			pace->limited_since_ns = now;
			pace->host->timer_start(pace->host, &pace->timer, wait_ns);
			return;
		}
		turn->weight = n_bytes > 0 && n_bytes < WEIGHT_MIN ? WEIGHT_MIN : n_bytes;
		turn->began_ns = now;
		pace->in_flight += turn->weight;
		turn->fills_window = 3 * pace->in_flight >= pace->window;
		pace->first = turn->next;
		turn->go(turn);
	}
}

static void pace_fire(struct mosaic_timer *timer)
{
	pace_go(timer->data);
}

void pace_init(struct pace *pace, const struct mosaic_host *host, const uint64_t *log_end,
	       uint64_t least)
{
	const struct mosaic_ext_disk_reads *ext = host->extension(host, MOSAIC_EXT_DISK_READS);
	*pace = (struct pace){ .host = host, .log_end = log_end, .least = least };
	pace->counters = ext ? ext->counters : &pace->own_counters;
	pace->seen_ns = host->now_ns(host);
	pace->window = PACE_WINDOW_MIN;
	pace->timer.fire = pace_fire;
	pace->timer.data = pace;
}

void pace_ask(struct pace *pace, struct pace_turn *turn)
{
	bool is_first = !pace->first;
	turn->next = NULL;
	if (is_first)
		pace->first = turn;
	else
		pace->last->next = turn;
	pace->last = turn;
	if (is_first)
		pace_go(pace);
}

/* Reads that take longer than the disk needs are queueing, and the writer queues with them. */
static void pace_adapt(struct pace *pace, const struct pace_turn *turn)
{
	uint64_t took_ns = pace->host->now_ns(pace->host) - turn->began_ns;
	uint64_t weight = turn->weight < pace->window ? turn->weight : pace->window;
	uint64_t goal_ns = pace->unloaded_ns + pace->unloaded_ns / 2;
	goal_ns = goal_ns > GOAL_MIN_NS ? goal_ns : GOAL_MIN_NS;
	if (pace->window == PACE_WINDOW_MIN || took_ns < pace->unloaded_ns) {
		/* A single stall must not raise the goal much. */
		uint64_t sample_ns = took_ns < 2 * goal_ns ? took_ns : 2 * goal_ns;
		pace->unloaded_ns = (7 * pace->unloaded_ns + sample_ns) / 8;
	}
	if (took_ns > goal_ns)
		pace->window -= weight / 4;
	else if (turn->fills_window)
		pace->window += weight / 16;
	if (pace->window < PACE_WINDOW_MIN)
		pace->window = PACE_WINDOW_MIN;
	if (pace->window > WINDOW_MAX)
		pace->window = WINDOW_MAX;
}

void pace_done(struct pace *pace, const struct pace_turn *turn, uint64_t n_fetched)
{
	pace->counters->bytes += n_fetched;
	pace->in_flight -= turn->weight;
	if (turn->weight > 0 && pace_is_on(pace))
		pace_adapt(pace, turn);
	pace_go(pace);
}

void pace_hurry(struct pace *pace)
{
	pace->is_closing = true;
	pace_go(pace);
}
