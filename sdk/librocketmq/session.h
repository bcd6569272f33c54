/*
 * A session is what producers and consumers have in common: the connection settings, and a
 * libmosaic client while the object runs. It must be the first member of CProducer, CPushConsumer
 * and CPullConsumer, because settings.c implements their common setters.
 */
#ifndef LIBROCKETMQ_SESSION_H
#define LIBROCKETMQ_SESSION_H

#include <mosaic/client.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>

#define SESSION_NAME_BYTES 512 /* holds a topic or group with its namespace */

struct rmq_session {
	/* Guards the settings and the owner's state. It is unlocked in a forked child. Never hold
	 * it while a callback runs, or while waiting for one. */
	pthread_mutex_t lock;
	struct mosaic_client *client; /* NULL unless the session is open in this process */
	uint32_t max_message;         /* for mosaic_client_options; the owner may set it */
	char name_space[128];         /* "MQ_INST_...%" or ""; set by session_open() */
	char *addresses, *domain, *instance, *access_key, *secret_key, *tls_file;
	bool uses_tls;
	bool client_uses_tls;        /* `client` was started with TLS; guarded by process_lock() */
	struct namesrv_watch *watch; /* NULL unless the addresses come from `domain` */
	sigset_t signal_mask;        /* of the thread that opened the session; callbacks get it */
	bool is_from_python;
	_Atomic bool is_paused_for_exit; /* see process_pause_tls() */
	void (*after_fork)(struct rmq_session *session);
	struct rmq_session *next; /* in the list of all sessions */
};

/*
 * Initializes a zeroed session. after_fork runs in a forked child, before fork() returns, when
 * `client` is already NULL. It must forget the owner's libmosaic objects, threads and queued work
 * without calling or freeing them, and initialize the owner's own locks and counters again. Other
 * threads of the parent may have been anywhere, even holding `lock`.
 */
void session_init(struct rmq_session *session, void (*after_fork)(struct rmq_session *session));
/* Closes the session and frees its settings. */
void session_free(struct rmq_session *session);

/* Creates and starts `client`. The caller holds `lock`. Returns OK, or sets the error text and
 * returns `failure`. */
int session_open(struct rmq_session *session, int failure);
/* Returns OK, or sets the error text and returns `failure` if a request would never end. */
int session_check_usable(const struct rmq_session *session, int failure);
/* Destroys `client`, if there is one, with its producers and consumers. Waits for their callbacks,
 * so it must not be called from one. Does not acquire `lock`. */
void session_close(struct rmq_session *session);

/* Returns a topic or group with the session's namespace: either `name` or `buffer`. */
const char *session_add_namespace(const struct rmq_session *session, const char *name,
				  char buffer[SESSION_NAME_BYTES]);
/* Returns the part of `name` after the session's namespace. */
const char *session_strip_namespace(const struct rmq_session *session, const char *name);

/*
 * Runs call(data), which calls the application, on a thread of the library. Never returns if
 * Python is exiting. If the application forks in the callback, the child exits when the callback
 * returns. The session must outlive the call.
 */
void session_callback(struct rmq_session *session, void (*call)(void *data), void *data);
/* Returns true if the calling thread is inside session_callback() for this session. */
bool session_is_in_callback(const struct rmq_session *session);
/* Returns true if the session's threads may never finish, as happens when the process exits. The
 * owner must then neither wait for them nor free anything that they use. */
bool session_is_abandoned(const struct rmq_session *session);
/* Like pthread_create(), but the thread receives none of the application's signals. */
int session_start_thread(pthread_t *thread, void *(*run)(void *data), void *data);

#endif
