/* Replaces the program `mosaic` in the self-test. $FAULT names what it does wrong before it exits.
 *
 * `mosaic run` reports that it is ready, and exits with status 0 after SIGTERM or SIGUSR1.
 * Any other command exits at once with status 1. */
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static volatile int number = INT_MAX;
static char *volatile block;

static void notify_ready(void)
{
	static const char state[] = "READY=1";
	struct sockaddr_un to = { .sun_family = AF_UNIX };
	const char *path = getenv("NOTIFY_SOCKET");
	if (!path)
		return;
	snprintf(to.sun_path, sizeof(to.sun_path), "%s", path);
	int fd = socket(AF_UNIX, SOCK_DGRAM, 0);
	if (fd < 0 || sendto(fd, state, strlen(state), 0, (struct sockaddr *)&to, sizeof(to)) < 0)
		abort();
	close(fd);
}

static void serve(void)
{
	sigset_t signals;
	int received;
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGUSR1);
	sigprocmask(SIG_BLOCK, &signals, NULL);
	notify_ready();
	puts("listening: NameServer 127.0.0.1:1\ndata: none\nan ack survives: nothing");
	(void)fflush(stdout);
	sigwait(&signals, &received);
}

static void *write_number(void *is_written)
{
	number = 0;
	atomic_store_explicit((atomic_bool *)is_written, true, memory_order_relaxed);
	return NULL;
}

/* ThreadSanitizer can miss simultaneous accesses. A relaxed flag separates them in time, without
 * synchronizing the threads. */
static void race(void)
{
	atomic_bool is_written = false;
	pthread_t thread;
	if (pthread_create(&thread, NULL, write_number, &is_written) != 0)
		abort();
	while (!atomic_load_explicit(&is_written, memory_order_relaxed))
		continue;
	number = 1;
	pthread_join(thread, NULL);
}

static bool has_fault(const char *name)
{
	const char *fault = getenv("FAULT");
	return fault && strcmp(fault, name) == 0;
}

static void misuse_memory(void)
{
	/* NOLINTBEGIN(clang-analyzer-unix.Malloc): these are the faults */
	for (int i = 0; has_fault("leak") && i < 10; i++)
		block = malloc(100); /* several, because a register may still point to one */
	if (has_fault("use_after_free")) {
		block = malloc(1);
		free(block);
		*block = 0;
	}
	/* NOLINTEND(clang-analyzer-unix.Malloc) */
}

int main(int argc, char **argv)
{
	bool is_server = argc > 1 && strcmp(argv[1], "run") == 0;
	if (is_server)
		serve();
	if (has_fault("abort"))
		abort();
	while (has_fault("hang"))
		pause();
	if (has_fault("overflow"))
		number = number + 1;
	if (has_fault("race"))
		race();
	misuse_memory();
	return is_server && !has_fault("status") ? 0 : 1;
}
