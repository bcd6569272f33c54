/* Calls the application on the library's threads. session.h declares what owners use. */
#ifndef LIBROCKETMQ_CALLBACK_H
#define LIBROCKETMQ_CALLBACK_H

#include "session.h"

/* Records what the session's callbacks inherit from the calling thread. */
void callback_prepare(struct rmq_session *session);
/* Notes in a forked child that the calling thread no longer belongs to a session. */
void callback_after_fork(void);

#endif
