#include "loop/logger.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define SOME_MS UINT64_C(1795370400123) /* 2026-11-22T18:00:00.123Z */

static int setup(void **state)
{
	struct logger *logger = calloc(1, sizeof(*logger));
	unsetenv("JOURNAL_STREAM");
	int fd = memfd_create("log", MFD_CLOEXEC);
	fcntl(fd, F_SETFL, O_APPEND); /* as stderr of several threads */
	logger_init(logger, fd);
	*state = logger;
	return 0;
}

static int teardown(void **state)
{
	struct logger *logger = *state;
	close(logger->fd);
	free(logger);
	return 0;
}

static char text[1 << 20];

static const char *written(const struct logger *logger)
{
	ssize_t n = pread(logger->fd, text, sizeof(text) - 1, 0);
	assert_true(n >= 0);
	text[n] = '\0';
	return text;
}

static void warnings_are_counted_even_if_they_are_hidden(void **state)
{
	struct logger *logger = *state;
	uint64_t n = 0, n_all = 0;
	logger_set_level(logger, MOSAIC_LOG_ERROR);
	logger_write(logger, SOME_MS, MOSAIC_LOG_ERROR, NULL, "log_lost", "");
	for (uint32_t level = MOSAIC_LOG_ERROR; level <= MOSAIC_LOG_DEBUG; level++)
		logger_write(logger, SOME_MS, level, NULL, "log_cut", "");
	for (uint32_t i = 0; i < EVENT_COUNTS_MAX; i++) {
		n_all += logger->events.slots[i].n;
		if (strcmp(logger->events.slots[i].name, "log_cut") == 0)
			n = logger->events.slots[i].n;
	}
	assert_true(n == 2 && n_all == 3);
}

static void a_line_is_logfmt(void **state)
{
	struct logger *logger = *state;
	logger_write(logger, SOME_MS, MOSAIC_LOG_INFO, "store-mmap", "segment_created", "n=7");
	logger_write(logger, SOME_MS, MOSAIC_LOG_ERROR, NULL, "stopped", "");
	assert_string_equal(written(logger),
			    "ts=2026-11-22T18:00:00.123Z level=info event=segment_created "
			    "plugin=store-mmap n=7\n"
			    "ts=2026-11-22T18:00:00.123Z level=error event=stopped\n");
}

static void lines_above_the_level_are_dropped_and_the_level_may_change(void **state)
{
	struct logger *logger = *state;
	logger_write(logger, SOME_MS, MOSAIC_LOG_DEBUG, NULL, "hidden", NULL);
	assert_string_equal(written(logger), "");
	logger_set_level(logger, MOSAIC_LOG_DEBUG);
	logger_write(logger, SOME_MS, MOSAIC_LOG_DEBUG, NULL, "shown", NULL);
	assert_non_null(strstr(written(logger), "level=debug event=shown\n"));
}

static void a_text_cannot_forge_a_line(void **state)
{
	struct logger *logger = *state;
	logger_write(logger, SOME_MS, MOSAIC_LOG_WARN, "p", "e",
		     "a\nts=0 level=error\x7f\t\x1b[0m");
	const char *end = strchr(written(logger), '\n');
	assert_non_null(end);
	assert_string_equal(end, "\n");
	assert_non_null(strstr(text, " a ts=0 level=error   [0m\n"));
}

static void a_long_text_is_cut_and_still_ends_its_line(void **state)
{
	struct logger *logger = *state;
	static char longer[LOGGER_LINE * 2];
	memset(longer, 'x', sizeof(longer) - 1);
	logger_write(logger, SOME_MS, MOSAIC_LOG_INFO, "p", "e", longer);
	assert_int_equal(strlen(written(logger)), LOGGER_LINE);
	assert_int_equal(text[LOGGER_LINE - 1], '\n');
}

static void under_the_journal_a_line_begins_with_its_level(void **state)
{
	struct logger *logger = *state;
	struct stat st;
	char stream[64];
	fstat(logger->fd, &st);
	snprintf(stream, sizeof(stream), "%llu:%llu", (unsigned long long)st.st_dev,
		 (unsigned long long)st.st_ino);
	setenv("JOURNAL_STREAM", stream, 1);
	logger_init(logger, logger->fd);
	logger_write(logger, SOME_MS, MOSAIC_LOG_WARN, "p", "e", "k=v");
	assert_string_equal(written(logger), "<4>event=e plugin=p k=v\n");
	setenv("JOURNAL_STREAM", "1:1", 1); /* of somebody else: inherited, but not our stderr */
	logger_init(logger, logger->fd);
	assert_false(logger->journal);
	unsetenv("JOURNAL_STREAM");
}

static void *write_many(void *arg)
{
	for (int i = 0; i < 500; i++)
		logger_write(arg, SOME_MS, MOSAIC_LOG_INFO, "p", "e", "0123456789");
	return NULL;
}

static void lines_of_several_threads_do_not_mix(void **state)
{
	struct logger *logger = *state;
	pthread_t threads[4];
	char expected[128];
	for (int i = 0; i < 4; i++)
		pthread_create(&threads[i], NULL, write_many, logger);
	for (int i = 0; i < 4; i++)
		pthread_join(threads[i], NULL);
	written(logger);
	size_t len = strcspn(text, "\n") + 1;
	snprintf(expected, sizeof(expected), "%.*s", (int)len, text);
	for (int i = 0; i < 2000; i++)
		assert_memory_equal(text + (size_t)i * len, expected, len);
	assert_int_equal(strlen(text), 2000 * len);
}

static void a_line_that_cannot_be_written_is_counted(void **state)
{
	struct logger *logger = *state;
	struct logger full;
	(void)logger;
	logger_init(&full, open("/dev/full", O_WRONLY));
	logger_write(&full, SOME_MS, MOSAIC_LOG_INFO, NULL, "e", NULL);
	assert_int_equal(atomic_load(&full.lost), 1);
	close(full.fd);
}

static void a_logger_in_used_memory_starts_without_refusals(void **state)
{
	const struct logger *other = *state;
	struct logger logger;
	memset(&logger, 1, sizeof(logger));
	logger_init(&logger, other->fd);
	assert_int_equal(atomic_load(&logger.n_refused_reloads), 0);
	logger_fini(&logger);
}

/* What is in a pipe, or whatever fd reads from, without waiting for more. */
static const char *drained(int fd)
{
	size_t len = 0;
	ssize_t n;
	fcntl(fd, F_SETFL, O_NONBLOCK);
	while ((n = read(fd, text + len, sizeof(text) - 1 - len)) > 0)
		len += (size_t)n;
	text[len] = '\0';
	return text;
}

/* fds[0] reads what fds[1] writes. Each line is there whole or not at all, and what is missing is
 * told when there is room again. */
static void nobody_waits_for_a_reader(const int fds[2])
{
	struct logger logger;
	unsigned lines = 0, lost = 0;
	logger_init(&logger, fds[1]);
	for (int i = 0; i < 20000; i++)
		logger_write(&logger, SOME_MS, MOSAIC_LOG_INFO, NULL, "e", "0123456789");
	assert_true(atomic_load(&logger.lost) > 0);
	for (const char *at = drained(fds[0]); *at != '\0'; at = strchr(at, '\n') + 1) {
		assert_memory_equal(at, "ts=", 3);
		lines++;
	}
	assert_int_equal(lines + atomic_load(&logger.lost), 20000);
	logger_write(&logger, SOME_MS, MOSAIC_LOG_INFO, NULL, "last", NULL);
	const char *told = strstr(drained(fds[0]), "level=warn event=log_lines_lost count=");
	assert_non_null(told);
	assert_int_equal(sscanf(strstr(told, "count="), "count=%u", &lost), 1);
	assert_int_equal(lines + lost, 20000);
	assert_non_null(strstr(told, "event=last\n"));
	logger_fini(&logger);
}

static void a_pipe_that_nobody_empties_stops_nobody(void **state)
{
	int fds[2];
	(void)state;
	assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
	nobody_waits_for_a_reader(fds);
	assert_int_equal(fcntl(fds[1], F_GETFL) & O_NONBLOCK, 0); /* others write to it too */
	close(fds[0]);
	close(fds[1]);
}

static void a_journal_that_stands_still_stops_nobody(void **state)
{
	int fds[2];
	(void)state;
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
	nobody_waits_for_a_reader(fds);
	close(fds[0]);
	close(fds[1]);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_logger_in_used_memory_starts_without_refusals),
		cmocka_unit_test_setup_teardown(warnings_are_counted_even_if_they_are_hidden, setup,
						teardown),
		TEST(a_line_is_logfmt),
		TEST(lines_above_the_level_are_dropped_and_the_level_may_change),
		TEST(a_text_cannot_forge_a_line),
		TEST(a_long_text_is_cut_and_still_ends_its_line),
		TEST(under_the_journal_a_line_begins_with_its_level),
		TEST(lines_of_several_threads_do_not_mix),
		TEST(a_line_that_cannot_be_written_is_counted),
		TEST(a_pipe_that_nobody_empties_stops_nobody),
		TEST(a_journal_that_stands_still_stops_nobody),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
