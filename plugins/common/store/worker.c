#include "worker.h"

#include "../signals/thread_signals.h"
#include "io.h"
#include "store.h"

#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define THROUGH_MOST 32
#define STACK_BYTES (256 * 1024)
#define TIMER_SLACK_NS 1000UL
#define AGAIN_NS UINT64_C(100000000)
#define TELL_TRIES 100 /* every ten seconds */

#define PAUSE_FACTOR 2               /* time paused per time worked */
#define PAUSE_MIN_NS 400000          /* shorter pauses are collected, because each costs a wakeup */
#define PIECE_MAX_NS 1000000         /* a longer piece has mostly waited for the disk */
#define OVERSLEPT_MAX_NS INT64_C(10000000)

/* Of this thread alone, as Linux has it; linux/ioprio.h: "best effort", the last of its levels. */
static void give_way(int nice)
{
	enum { WHO_PROCESS = 1, BEST_EFFORT = 2 << 13, LAST_LEVEL = 7 };
	(void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + nice);
	(void)syscall(SYS_ioprio_set, WHO_PROCESS, 0, BEST_EFFORT | LAST_LEVEL);
}

/* The next job; NULL: there is none, and without `waits` perhaps for this moment only. */
static struct job *worker_take(struct worker *w, bool waits)
{
	pthread_mutex_lock(&w->mutex);
	while (!w->head && !w->is_stopping && waits)
		pthread_cond_wait(&w->wake, &w->mutex);
	struct job *job = w->head;
	if (job) {
		w->head = job->next;
		if (!w->head)
			w->tail = &w->head;
	}
	pthread_mutex_unlock(&w->mutex);
	return job;
}

/* Jobs that are through and not yet posted, in order: each post may wake the core thread. */
struct through {
	struct job *first, **last;
	uint32_t n;
};

static void through_post(struct worker *w, struct through *through)
{
	for (struct job *job = through->first, *next; job; job = next) {
		next = job->next;
		w->host->post(w->host, &job->req);
	}
	*through = (struct through){ .last = &through->first };
}

/* Errors of a moment are no errors of the disk: descriptors and memory come back. */
static void worker_run(struct job *job)
{
	for (uint32_t n = 0;; n++) {
		job->run(job);
		if (!job->waits_out || !io_passes(job->os_errno))
			return;
		if (n % TELL_TRIES == 0)
			store_log(job->store, MOSAIC_LOG_WARN, "store_waits", "%s: %s: retrying",
				  job->what, strerror(job->os_errno));
		worker_rest(AGAIN_NS);
		job->status = job->os_errno = 0;
	}
}

void worker_pace(struct worker *w)
{
	uint64_t now = w->host->now_ns(w->host), worked = now - w->piece_ns;
	w->piece_ns = now;
	if (atomic_load_explicit(&w->n_unpaced, memory_order_relaxed) > 0)
		return;
	w->owed_ns += PAUSE_FACTOR * (int64_t)(worked < PIECE_MAX_NS ? worked : PIECE_MAX_NS);
	if (w->owed_ns < PAUSE_MIN_NS)
		return;
	worker_rest((uint64_t)w->owed_ns);
	/* On a busy machine the thread wakes late. The excess shortens the next pauses. */
	w->piece_ns = w->host->now_ns(w->host);
	w->owed_ns -= (int64_t)(w->piece_ns - now);
	if (w->owed_ns < -OVERSLEPT_MAX_NS)
		w->owed_ns = -OVERSLEPT_MAX_NS;
}

static void worker_run_and_pace(struct worker *w, struct job *job)
{
	if (job->is_paced)
		w->piece_ns = w->host->now_ns(w->host);
	worker_run(job);
	if (job->is_paced)
		worker_pace(w);
	else
		atomic_fetch_sub_explicit(&w->n_unpaced, 1, memory_order_relaxed);
}

static void *worker_main(void *arg)
{
	struct worker *w = arg;
	struct through through = { .last = &through.first };
	prctl(PR_SET_TIMERSLACK, TIMER_SLACK_NS); /* a pause of 8 us is not 58 */
	if (w->nice > 0)
		give_way(w->nice);
	if (w->is_batch && sched_getscheduler(0) == SCHED_OTHER) /* keep an operator's policy */
		(void)sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){ 0 });
	for (;;) {
		struct job *job = worker_take(w, through.n == 0);
		if (!job && through.n == 0)
			return NULL;
		if (job) {
			worker_run_and_pace(w, job);
			job->next = NULL;
			*through.last = job;
			through.last = &job->next;
			through.n++;
		}
		if (!job || !job->is_patient || through.n >= THROUGH_MOST)
			through_post(w, &through);
	}
}

int worker_start(struct worker *w, const struct mosaic_host *host, const char *name)
{
	w->host = host;
	w->tail = &w->head;
	pthread_mutex_init(&w->mutex, NULL);
	pthread_cond_init(&w->wake, NULL);
	pthread_attr_t attr;
	pthread_attr_init(&attr);
	pthread_attr_setstacksize(&attr, STACK_BYTES);
	/* Signals are for the threads of the host, but for what this one brings about itself. */
	sigset_t all, before;
	signals_fill_except_faults(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	int rc = pthread_create(&w->thread, &attr, worker_main, w);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	pthread_attr_destroy(&attr);
	if (rc != 0)
		return rc;
	pthread_setname_np(w->thread, name);
	w->is_running = true;
	return 0;
}

static void job_posted(struct mosaic_req *req)
{
	struct job *job = (struct job *)req; /* its first member */
	pending_end(&job->store->pending);
	job->done(job);
}

void worker_submit(struct worker *w, struct job *job)
{
	job->req.done = job_posted;
	job->next = NULL;
	job->status = 0;
	job->os_errno = 0;
	pending_begin(&job->store->pending);
	if (!job->is_paced)
		atomic_fetch_add_explicit(&w->n_unpaced, 1, memory_order_relaxed);
	pthread_mutex_lock(&w->mutex);
	bool was_empty = !w->head;
	*w->tail = job;
	w->tail = &job->next;
	pthread_mutex_unlock(&w->mutex);
	if (was_empty) /* without the mutex, or the woken thread would sleep again for it */
		pthread_cond_signal(&w->wake);
}

void worker_stop(struct worker *w)
{
	if (!w->is_running)
		return;
	pthread_mutex_lock(&w->mutex);
	w->is_stopping = true;
	pthread_cond_signal(&w->wake);
	pthread_mutex_unlock(&w->mutex);
	pthread_join(w->thread, NULL);
	pthread_cond_destroy(&w->wake);
	pthread_mutex_destroy(&w->mutex);
	w->is_running = false;
}

void worker_rest(uint64_t ns)
{
	const struct timespec rest = { .tv_nsec = (long)ns };
	(void)nanosleep(&rest, NULL);
}

void job_fail(struct job *job, int os_errno, const char *what)
{
	if (job->status != 0) /* the first failure tells why */
		return;
	bool is_full = io_is_full(os_errno) || os_errno == EFBIG;
	job->status = is_full ? MOSAIC_E_NOSPACE
			      : (os_errno == ENOMEM ? MOSAIC_E_NOMEM : MOSAIC_E_IO);
	job->os_errno = os_errno;
	job->what = what;
}
