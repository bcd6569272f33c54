/* The real program as a child. It never outlives the test: PR_SET_PDEATHSIG. */
#include "support/launcher.h"
#include "support/scratch.h"
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/io_uring.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define STOP_MS 1000  /* a longer stop is reported; it normally takes 10 ms */
#define SAMPLE_MS 100 /* resolution of own_ms */

static uint64_t now_ns(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

/* ---- cleaning up after a failed test ---- */

/* A child between child_init and child_fini. A failed assertion jumps past child_fini and destroys
 * the caller's struct child, so this record is kept separately. */
struct open_child {
	struct open_child *next;
	char dir[SCRATCH_MAX];
	pid_t owner, pid;
};

static struct open_child *open_children;

static void say_log(const struct child *c);
static bool stops_well(struct child *c);

enum process_state { PROCESS_ALIVE, PROCESS_EXITED, PROCESS_REAPED };

/* Leaves the exit status for a later wait. */
static enum process_state state_of(pid_t pid)
{
	siginfo_t info = { .si_pid = 0 };
	if (pid <= 0 || waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0)
		return PROCESS_REAPED;
	return info.si_pid == 0 ? PROCESS_ALIVE : PROCESS_EXITED;
}

/* Returns the link that points to the child's record, or to NULL if there is none. */
static struct open_child **find_open(const struct child *c)
{
	struct open_child **link = &open_children;
	while (*link && strcmp((*link)->dir, c->dir) != 0)
		link = &(*link)->next;
	return link;
}

/* A child that the test has left behind must also stop well. cmocka has finished by now, so only
 * the exit status can report a failure. */
__attribute__((destructor)) static void clean_up_open_children(void)
{
	bool has_failed = false;
	for (struct open_child *o; (o = open_children); free(o)) {
		struct child c = { .pid = o->pid };
		open_children = o->next;
		if (o->owner != getpid()) /* inherited by fork */
			continue;
		memcpy(c.dir, o->dir, sizeof(c.dir));
		if (state_of(c.pid) != PROCESS_REAPED && !stops_well(&c))
			has_failed = true;
		say_log(&c);
		scratch_remove(c.dir);
	}
	if (has_failed) {
		fflush(NULL);
		_exit(1);
	}
}

/* ---- the process ---- */

static const char *program(char *buf, size_t size)
{
	const char *build = getenv("MOSAIC_BUILD");
	assert_non_null(build); /* set by ctest */
	snprintf(buf, size, "%s/mosaic", build);
	return buf;
}

const char *child_path(const struct child *c, const char *name, char *buf, size_t size)
{
	snprintf(buf, size, "%s/%s", c->dir, name);
	return buf;
}

static int listen_notify(const struct child *c)
{
	struct sockaddr_un a = { .sun_family = AF_UNIX };
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	child_path(c, "notify", a.sun_path, sizeof(a.sun_path));
	assert_true(fd >= 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&a, sizeof(a)), 0);
	chmod(a.sun_path, 0777);
	return fd;
}

void child_init(struct child *c)
{
	*c = (struct child){ .out = -1 };
	scratch_make(c->dir, "robust");
	c->notify = listen_notify(c);
	struct open_child *o = malloc(sizeof(*o));
	assert_non_null(o);
	*o = (struct open_child){ .next = open_children, .owner = getpid() };
	memcpy(o->dir, c->dir, sizeof(o->dir));
	open_children = o;
}

void child_config_text(struct child *c, const char *text)
{
	char path[128];
	FILE *f = fopen(child_path(c, "conf.json", path, sizeof(path)), "w");
	assert_non_null(f);
	fputs(text, f);
	assert_int_equal(fclose(f), 0);
}

const char *child_store(void)
{
	const char *name = getenv("ROBUST_STORE");
	return name ? name : "store-mmap";
}

const char *child_keeping_flush(void)
{
	return strcmp(child_store(), "store-mmap") == 0 ? "flush-async" : "flush-sync";
}

bool child_store_is_usable(void)
{
	return strcmp(child_store(), "store-uring") != 0 || child_has_io_uring();
}

bool child_has_io_uring(void)
{
	struct io_uring_params params = { 0 };
	int fd = (int)syscall(SYS_io_uring_setup, 1, &params);
	if (fd < 0)
		case_leave_out("store-uring: io_uring: %s", strerror(errno));
	else
		close(fd);
	return fd >= 0;
}

void child_config(struct child *c, const char *store, const char *flush, const char *transport,
		  const char *broker)
{
	char text[4096];
	snprintf(text, sizeof(text),
		 "{ \"roles\": [\"namesrv\", \"broker\"],\n"
		 "  \"namesrv\": { \"listen\": \"127.0.0.1:0\", \"kvConfig\": \"kv.json\" },\n"
		 "  \"broker\": {\n"
		 "    \"transport\": { \"plugin\": \"transport-tcp\", \"listen\": "
		 "\"127.0.0.1:0\"%s },\n"
		 "    \"store\": { \"plugin\": \"%s\", \"dir\": \"store\"%s },\n"
		 "    \"flush\": { \"plugin\": \"%s\" },\n"
		 "    \"balance\": { \"plugin\": \"lb-roundrobin\" }%s } }\n",
		 transport, child_store(), store, flush, broker);
	child_config_text(c, text);
}

static void limit(int which, uint64_t value)
{
	struct rlimit l = { value, value };
	if (value != 0 && setrlimit(which, &l) != 0)
		_exit(99);
}

/* In the child, where cmocka must not be asked for anything. */
static void become(struct child *c, const char *exe, int out, const char *const *args)
{
	char notify[128];
	int err = open("err.log", O_WRONLY | O_CREAT | O_APPEND, 0666);
	setenv("NOTIFY_SOCKET", child_path(c, "notify", notify, sizeof(notify)), 1);
	limit(RLIMIT_NOFILE, c->nofile);
	limit(RLIMIT_FSIZE, c->fsize);
	if (dup2(out, STDOUT_FILENO) < 0 || dup2(err, STDERR_FILENO) < 0)
		_exit(99);
	if (c->uid != 0 && (setgid(c->uid) != 0 || setuid(c->uid) != 0))
		_exit(99);
	prctl(PR_SET_PDEATHSIG, SIGKILL); /* after setuid, which clears it */
	if (c->before)
		c->before(c->before_arg);
	execv(exe, (char *const *)(uintptr_t)args);
	_exit(99);
}

static void spawn(struct child *c, const char *const *args)
{
	int pipe_fds[2];
	char exe[512];
	program(exe, sizeof(exe));
	assert_int_equal(pipe2(pipe_fds, O_CLOEXEC), 0);
	c->started_ns = now_ns();
	c->own_ms = 0;
	c->pid = fork();
	assert_true(c->pid >= 0);
	if (c->pid == 0) {
		if (chdir(c->dir) == 0)
			become(c, exe, pipe_fds[1], args);
		_exit(99);
	}
	struct open_child *o = *find_open(c);
	if (o)
		o->pid = c->pid;
	close(pipe_fds[1]);
	if (c->out >= 0)
		close(c->out);
	c->out = pipe_fds[0];
}

static bool readable(int fd, int timeout_ms)
{
	struct pollfd p = { .fd = fd, .events = POLLIN };
	return poll(&p, 1, timeout_ms) == 1;
}

static bool is_thread_asleep(const char *stat_path)
{
	char text[128] = "";
	int fd = open(stat_path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	bool is_asleep = read(fd, text, sizeof(text) - 1) > 0 && strstr(text, ") S ");
	close(fd);
	return is_asleep;
}

/* Returns false if any thread runs, or waits for a processor or a disk. */
static bool is_process_asleep(pid_t pid)
{
	char pattern[64];
	glob_t threads = { .gl_pathc = 0 };
	snprintf(pattern, sizeof(pattern), "/proc/%d/task/*/stat", (int)pid);
	bool is_asleep = glob(pattern, GLOB_NOSORT, NULL, &threads) == 0;
	for (size_t i = 0; is_asleep && i < threads.gl_pathc; i++)
		is_asleep = is_thread_asleep(threads.gl_pathv[i]);
	globfree(&threads);
	return is_asleep;
}

/* Returns 0 if the process does not exist. */
static uint64_t cpu_ms(pid_t pid)
{
	clockid_t clock;
	struct timespec used;
	if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0)
		return 0;
	return (uint64_t)used.tv_sec * 1000 + (uint64_t)used.tv_nsec / 1000000;
}

bool child_await_readable(struct child *c, int fd, int timeout_ms)
{
	for (int waited_ms = 0; waited_ms < timeout_ms; waited_ms += SAMPLE_MS) {
		uint64_t before_ms = cpu_ms(c->pid);
		if (readable(fd, SAMPLE_MS))
			return true;
		c->own_ms += is_process_asleep(c->pid) ? SAMPLE_MS : cpu_ms(c->pid) - before_ms;
	}
	return false;
}

static void say_log(const struct child *c)
{
	char *log = child_log(c), *rest = log;
	print_message("---- log of mosaic in %s ----\n", c->dir);
	for (char *line; (line = strsep(&rest, "\n"));)
		print_message("%.1000s\n", line); /* cmocka cuts a message at 1024 bytes */
	print_message("----\n");
	free(log);
}

/* "NameServer 127.0.0.1:36421, broker broker-a 127.0.0.1:39333" */
static void parse_ports(struct child *c)
{
	const char *at = strstr(c->lines, "NameServer "), *end = strchr(c->lines, '\n');
	c->namesrv = 0;
	c->n_brokers = 0;
	if (at && at < end)
		c->namesrv = (uint16_t)atoi(strchr(at, ':') + 1);
	for (at = strstr(c->lines, "broker ");
	     at && at < end && c->n_brokers < CHILD_BROKERS;
	     at = strstr(at + 1, ", broker ")) {
		at = strchr(at, ':');
		c->broker[c->n_brokers++] = (uint16_t)atoi(at + 1);
	}
}

static bool three_lines(const char *text)
{
	uint32_t n = 0;
	for (; *text != '\0'; text++)
		n += *text == '\n';
	return n >= 3;
}

static bool read_lines(struct child *c)
{
	size_t len = 0;
	c->lines[0] = '\0';
	while (!three_lines(c->lines)) {
		if (!child_await_readable(c, c->out, 6 * WAIT_MS)) /* may include a recovery */
			return false;
		ssize_t n = read(c->out, c->lines + len, sizeof(c->lines) - 1 - len);
		if (n <= 0)
			return false;
		len += (size_t)n;
		c->lines[len] = '\0';
	}
	return true;
}

void child_start(struct child *c)
{
	const char *const with_level[] = { "mosaic",      "run",    "conf.json",
					   "--log-level", c->level, NULL };
	const char *const plain[] = { "mosaic", "run", "conf.json", NULL };
	ssize_t n = 0;

	while (recv(c->notify, c->note, sizeof(c->note), MSG_DONTWAIT) > 0)
		; /* of the run before */
	spawn(c, c->level ? with_level : plain);
	/* The lines come behind the datagram; a program that ends closes the pipe. */
	if (!read_lines(c)) {
		say_log(c);
		fail_msg("the program did not become ready");
	}
	c->ready_ns = now_ns();
	do { /* a slow start has asked for more time before */
		n = recv(c->notify, c->note, sizeof(c->note) - 1, MSG_DONTWAIT);
		assert_true(n > 0);
		c->note[n] = '\0';
	} while (!strstr(c->note, "READY=1"));
	parse_ports(c);
}

/* The program closes its standard output before it exits. Without pidfd_open, returns true. */
static bool await_exit(struct child *c, int timeout_ms)
{
	int fd = (int)syscall(SYS_pidfd_open, c->pid, 0);
	if (fd < 0)
		return true;
	bool has_exited = child_await_readable(c, fd, timeout_ms);
	close(fd);
	return has_exited;
}

/* Returns the exit status as a shell reports it, or -1. */
static int reap(struct child *c)
{
	int status = 0;
	if (waitpid(c->pid, &status, 0) != c->pid)
		return -1;
	c->pid = 0;
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/* The exit status within the time, or -1. */
static int wait_end(struct child *c, int timeout_ms)
{
	uint64_t until = now_ns() + (uint64_t)timeout_ms * 1000000;
	char drop[512];
	/* The pipe of standard output ends with the process: the event to wait for. */
	while (now_ns() < until) {
		if (!child_await_readable(c, c->out, (int)((until - now_ns()) / 1000000) + 1))
			break;
		if (read(c->out, drop, sizeof(drop)) <= 0)
			break;
	}
	if (now_ns() >= until || !await_exit(c, timeout_ms))
		return -1;
	return reap(c);
}

/* Ends the process. Returns false, and prints why, unless it was alive and SIGTERM made it exit
 * with status 0. Makes no assertion, so that it also works after cmocka has finished. */
static bool stops_well(struct child *c)
{
	int limit_ms = (int)case_number("STOP_LIMIT_MS", WAIT_MS); /* for the launcher's own test */
	if (state_of(c->pid) != PROCESS_ALIVE) {
		print_error("mosaic ended by itself with status %d\n", reap(c));
		return false;
	}
	(void)kill(c->pid, SIGCONT); /* first: it would disturb the leak check at the exit */
	(void)kill(c->pid, SIGTERM);
	if (!await_exit(c, limit_ms)) {
		print_error("mosaic did not stop within %d ms\n", limit_ms);
		(void)kill(c->pid, SIGKILL);
		(void)reap(c);
		return false;
	}
	int status = reap(c);
	if (status != 0)
		print_error("mosaic exited with status %d instead of 0\n", status);
	return status == 0;
}

int child_await_exit(struct child *c)
{
	int status = wait_end(c, WAIT_MS);
	if (status < 0)
		fail_msg("mosaic did not exit");
	return status;
}

int child_refused(struct child *c)
{
	const char *const args[] = { "mosaic", "run", "conf.json", NULL };
	spawn(c, args);
	return child_await_exit(c);
}

int child_command(struct child *c, char *text, size_t size, const char *const *args)
{
	char path[128];
	size_t len = 0;
	child_path(c, "err.log", path, sizeof(path));
	(void)unlink(path);
	spawn(c, args);
	ssize_t n;
	while (readable(c->out, WAIT_MS) && (n = read(c->out, text + len, size - 1 - len)) > 0)
		len += (size_t)n;
	text[len] = '\0';
	char *log = child_log(c);
	snprintf(text + len, size - len, "%s", log);
	free(log);
	int status = child_await_exit(c);
	if (status > 128)
		fail_msg("signal %d ended mosaic %s: %s", status - 128, args[1], text);
	return status;
}

uint64_t child_stop_slowly(struct child *c)
{
	uint64_t began = now_ns();
	assert_true(c->pid > 0);
	if (!stops_well(c)) {
		say_log(c);
		fail();
	}
	return (now_ns() - began) / 1000000;
}

void child_stop(struct child *c)
{
	c->own_ms = 0;
	uint64_t took_ms = child_stop_slowly(c);
	if (took_ms >= STOP_MS)
		print_message("stopping took %llu ms\n", (unsigned long long)took_ms);
	assert_in_range(c->own_ms, 0, PROMPT_MS);
}

/* `other_signal` may have ended the process before the kill. */
static void kill_and_check(struct child *c, int other_signal)
{
	assert_true(c->pid > 0);
	assert_int_equal(kill(c->pid, SIGKILL), 0);
	int status = child_await_exit(c);
	if (status != 128 + SIGKILL && status != 128 + other_signal)
		fail_msg("mosaic ended by itself with status %d", status);
}

void child_kill_if_alive(struct child *c)
{
	kill_and_check(c, SIGBUS);
}

void child_kill(struct child *c)
{
	kill_and_check(c, SIGKILL);
}

bool child_is_alive(const struct child *c)
{
	return state_of(c->pid) == PROCESS_ALIVE;
}

void child_fini(struct child *c)
{
	if (c->pid > 0)
		(void)child_stop_slowly(c);
	if (c->out >= 0)
		close(c->out);
	close(c->notify);
	scratch_remove(c->dir);
	struct open_child **link = find_open(c), *o = *link;
	if (o)
		*link = o->next;
	free(o);
}

uint64_t child_rss(const struct child *c)
{
	char path[64], line[256];
	unsigned long long kib = 0;
	snprintf(path, sizeof(path), "/proc/%d/status", (int)c->pid);
	FILE *f = fopen(path, "r");
	assert_non_null(f);
	while (fgets(line, sizeof(line), f))
		if (sscanf(line, "VmRSS: %llu", &kib) == 1)
			break;
	fclose(f);
	return kib * 1024;
}

/* ---- its log ---- */

char *child_log(const struct child *c)
{
	char path[128];
	struct stat st;
	int fd = open(child_path(c, "err.log", path, sizeof(path)), O_RDONLY | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) != 0)
		return strdup("");
	char *text = malloc((size_t)st.st_size + 1);
	ssize_t n = read(fd, text, (size_t)st.st_size);
	text[n > 0 ? n : 0] = '\0';
	close(fd);
	return text;
}

uint32_t child_log_count(const struct child *c, const char *a, const char *b)
{
	char *log = child_log(c), *rest = log, *line;
	uint32_t n = 0;
	while ((line = strsep(&rest, "\n")))
		n += strstr(line, a) && strstr(line, b);
	free(log);
	return n;
}

void child_log_wait(const struct child *c, const char *a, const char *b)
{
	char path[128], drop[4096];
	uint64_t until = now_ns() + WAIT_MS * UINT64_C(1000000);
	int fd = inotify_init1(IN_CLOEXEC);
	assert_true(inotify_add_watch(fd, child_path(c, "err.log", path, sizeof(path)),
				      IN_MODIFY) >= 0);
	while (child_log_count(c, a, b) == 0) {
		int left = now_ns() < until ? (int)((until - now_ns()) / 1000000) : 0;
		if (!readable(fd, left)) {
			say_log(c);
			fail_msg("the log has no line with \"%s\" and \"%s\"", a, b);
		}
		assert_true(read(fd, drop, sizeof(drop)) > 0);
	}
	close(fd);
}
