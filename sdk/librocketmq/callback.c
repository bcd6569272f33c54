#include "callback.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* These exist only in a Python process. The second is the first one's name before Python 3.13. */
int python_is_finalizing(void) __asm__("Py_IsFinalizing") __attribute__((weak));
int old_python_is_finalizing(void) __asm__("_Py_IsFinalizing") __attribute__((weak));
void *python_thread_state(void) __asm__("PyGILState_GetThisThreadState") __attribute__((weak));

static _Thread_local struct rmq_session *current; /* the session whose callback this thread runs */

void callback_prepare(struct rmq_session *s)
{
	pthread_sigmask(SIG_SETMASK, NULL, &s->signal_mask);
	s->is_from_python = python_thread_state && python_thread_state();
}

void callback_after_fork(void)
{
	current = NULL;
}

/* An exiting interpreter frees its callbacks, and ends or suspends the threads that are in them. */
bool callback_is_python_exiting(const struct rmq_session *s)
{
	return s->is_from_python && ((python_is_finalizing && python_is_finalizing()) ||
				     (old_python_is_finalizing && old_python_is_finalizing()));
}

__attribute__((noinline)) void callback_preset_result(const struct rmq_session *s)
{
	char frames[512];
	if (!s->is_from_python || s->wheel_callback)
		return;
	memset(frames, 0xff, sizeof(frames));
	__asm__ volatile("" : : "r"(frames) : "memory"); /* keeps the compiler from omitting it */
}

static void leave(const sigset_t *own_mask)
{
	current = NULL;
	pthread_sigmask(SIG_SETMASK, own_mask, NULL);
}

void session_callback(struct rmq_session *s, void (*call)(void *data), void *data)
{
	while (callback_is_python_exiting(s))
		pause(); /* any result would acknowledge the message, or count as a failure */
	/* A program that the callback starts inherits the mask, and must not ignore SIGTERM. The
	 * idle thread must block all signals again: the application may since use sigwait(). */
	sigset_t own_mask __attribute__((cleanup(leave)));
	pthread_sigmask(SIG_SETMASK, &s->signal_mask, &own_mask);
	current = s;
	callback_preset_result(s);
	call(data);
	if (!current)
		exit(0); /* a forked child has nothing to return to */
}

bool session_is_in_callback(const struct rmq_session *s)
{
	return current == s;
}

int session_start_thread(pthread_t *thread, void *(*run)(void *data), void *data)
{
	sigset_t blocked, previous;
	sigfillset(&blocked);
	sigdelset(&blocked, SIGSEGV); /* crash handlers need these */
	sigdelset(&blocked, SIGBUS);
	pthread_sigmask(SIG_SETMASK, &blocked, &previous);
	int rc = pthread_create(thread, NULL, run, data);
	pthread_sigmask(SIG_SETMASK, &previous, NULL);
	return rc;
}
