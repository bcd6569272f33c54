/* The lists of all sessions and connections, for fork() and exit(). */
#ifndef LIBROCKETMQ_PROCESS_H
#define LIBROCKETMQ_PROCESS_H

#include "session.h"

void process_add(struct rmq_session *session);
void process_remove(struct rmq_session *session);

/* Delays fork() in other threads, and guards the lists. The holder must wait neither for a
 * session's lock nor for the application. */
void process_lock(void);
void process_unlock(void);
/* These return the heads of the lists. The caller holds the lock. */
struct rmq_session *process_sessions(void);
struct connection **process_connections(void);

#endif
