/* The list of all sessions, for fork() and exit(). */
#ifndef LIBROCKETMQ_PROCESS_H
#define LIBROCKETMQ_PROCESS_H

#include "session.h"

void process_add(struct rmq_session *session);
void process_remove(struct rmq_session *session);

/* Delays fork() in other threads, and guards each session's `client`. The holder must wait neither
 * for a session's lock nor for the application. */
void process_lock(void);
void process_unlock(void);
/* Returns true if the id of an open session ends in "@`instance`". The caller holds the lock. */
bool process_has_instance(const char *instance);

/* Pauses the clients that use TLS for good, because OpenSSL is about to free its global state. */
void process_pause_tls(void);

#endif
