/*
 * Runs the `mosaic` program of $MOSAIC_BUILD as a child process, for tests in C.
 *
 * Each child has a temporary directory. It listens on ports that the kernel picks, and never
 * outlives the test. Every wait is for an event and fails the test after WAIT_MS. If a test fails
 * before child_fini, the log is printed and the directory removed when the test program exits.
 */
#ifndef SUPPORT_LAUNCHER_H
#define SUPPORT_LAUNCHER_H

#include "support/cases.h"
#include <stdbool.h>

#define WAIT_MS 30000 /* allows for a busy machine */
/* Limit of own_ms for a step that must not wait for one of the program's timeouts of 5 s. */
#define PROMPT_MS 4000
#define CHILD_BROKERS 4

/* Memory use of a sanitized build is not representative. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define IS_SANITIZED 1
#else
#define IS_SANITIZED 0
#endif

struct child {
	char dir[64];     /* working directory; holds conf.json, err.log and store */
	pid_t pid;        /* 0 if not running */
	int out;          /* reads the standard output */
	int notify;       /* receives from NOTIFY_SOCKET */
	char lines[2048]; /* the standard output at start-up */
	char note[256];   /* the READY=1 datagram */
	uint16_t namesrv, broker[CHILD_BROKERS]; /* ports */
	uint32_t n_brokers;
	uint64_t started_ns, ready_ns;
	/* Time that the process has computed or slept while the test waited for it. Waits for a
	 * processor or a disk do not count. A start sets it to 0, and so may the test. */
	uint64_t own_ms;
	/* Optional settings for the next start: */
	uid_t uid;                 /* user to run as */
	uint64_t nofile;           /* RLIMIT_NOFILE */
	uint64_t fsize;            /* RLIMIT_FSIZE */
	const char *level;         /* value of --log-level */
	void (*before)(void *arg); /* called in the child process, just before exec */
	void *before_arg;
};

/* ---- set-up ---- */

/* Creates the child's directory. */
void child_init(struct child *c);
/* Calls child_stop_slowly unless the test has ended the process, and removes the directory. If the
 * process cannot stop with status 0, first call child_kill or child_await_exit. */
void child_fini(struct child *c);
/* Writes conf.json for a NameServer and a broker on free ports. flush is a plugin name. The other
 * arguments are "" or additional JSON members of that section, starting with a comma. */
void child_config(struct child *c, const char *store, const char *flush, const char *transport,
		  const char *broker);
/* Writes text to conf.json. */
void child_config_text(struct child *c, const char *text);
/* Writes the path of a file in the child's directory to buf and returns buf. */
const char *child_path(const struct child *c, const char *name, char *buf, size_t size);

/* Returns the store plugin under test: $ROBUST_STORE, by default store-mmap. */
const char *child_store(void);
/* Returns a flush plugin with which that store keeps acknowledged messages through SIGKILL. */
const char *child_keeping_flush(void);
/* Returns whether this machine can run that store. If not, prints the reason. */
bool child_store_is_usable(void);
/* Returns whether this machine allows io_uring. If not, reports store-uring as left out. */
bool child_has_io_uring(void);

/* Reserves a port until this process exits, for a server that restarts at the same address. */
uint16_t reserve_port(void);

/* ---- starting and stopping ---- */

/* Runs `mosaic run conf.json`, waits until it is ready and sets the ports. */
void child_start(struct child *c);
/* Runs `mosaic run conf.json`, expects it to exit by itself and returns its exit status. */
int child_refused(struct child *c);
/* Waits until the process exits. Returns its exit status, or 128 plus the number of a signal. */
int child_await_exit(struct child *c);
/* Runs a command to its end and returns its exit status; a crash fails the test. args starts with
 * "mosaic" and ends with NULL. text receives the standard output, then the standard error. */
int child_command(struct child *c, char *text, size_t size, const char *const *args);
/* Sends SIGTERM. Fails the test unless the process exits with status 0 within PROMPT_MS. */
void child_stop(struct child *c);
/* Like child_stop, but allows up to WAIT_MS. Returns the time taken in milliseconds. */
uint64_t child_stop_slowly(struct child *c);
/* Sends SIGKILL and waits. Fails the test if the process had already exited. */
void child_kill(struct child *c);
/* Sends SIGKILL and waits. The process may have died of SIGBUS already, as on a dead disk. */
void child_kill_if_alive(struct child *c);

/* Starts `mosaic` in dir, appends all its output to the file log there, and returns its pid without
 * waiting. It makes no cmocka assertions and may be called in a program with threads. The process
 * is killed when the calling thread exits. For tests that also interrupt the start-up. */
pid_t child_spawn_in(const char *dir, const char *log, const char *const *args);

/* ---- observing ---- */

bool child_is_alive(const struct child *c);
/* Returns whether fd becomes readable within timeout_ms. Adds to own_ms while it waits. */
bool child_await_readable(struct child *c, int fd, int timeout_ms);
/* Returns the resident set size in bytes. */
uint64_t child_rss(const struct child *c);
/* Returns the whole log. The caller frees it. */
char *child_log(const struct child *c);
/* Returns the number of log lines that contain both a and b. */
uint32_t child_log_count(const struct child *c, const char *a, const char *b);
/* Waits for a log line that contains both a and b. */
void child_log_wait(const struct child *c, const char *a, const char *b);

#endif
