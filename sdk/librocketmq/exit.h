/*
 * Shutdowns while the process exits. They commit offsets, release locks and finish sends as usual,
 * but wait only briefly for callbacks and servers. Memory that a thread may still use is not freed.
 */
#ifndef LIBROCKETMQ_EXIT_H
#define LIBROCKETMQ_EXIT_H

#include "session.h"

/* Returns true if the library knows that the process is exiting. The owner of the session must
 * then use exit_shut_down(), and must not free the session. */
bool exit_has_begun(const struct rmq_session *session);
/* Makes exit_has_begun() true for this session. */
void exit_announce(struct rmq_session *session);
/* Runs the session's shut_down() on another thread, and waits for a limited time. Returns OK. */
int exit_shut_down(struct rmq_session *session);

/* These enclose each shutdown. The exit waits for it, for a limited time. */
void exit_add_shutdown(void);
void exit_remove_shutdown(void);
/* Returns true if a shutdown must no longer wait for the application. This can become true at any
 * time, without a notification. */
bool exit_is_urgent(const struct rmq_session *session);
/* Waits until session->n_callbacks is 0. Returns false if the exit has cut that short. */
bool exit_await_callbacks(const struct rmq_session *session);
/* Returns how long a shutdown may wait for brokers: `usual_ms`, or less during the exit. */
uint32_t exit_limit_ms(const struct rmq_session *session, uint32_t usual_ms);

/* Shuts down all sessions that use TLS, because OpenSSL is about to free its global state. */
void exit_end_tls(void);

#endif
