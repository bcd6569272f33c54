#include "loop/logger.h"
#include "base/log_format.h"
#include "base/log_level.h"
#include "loop/log_json.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define TIME_BYTES 40
#define PATIENCE_MS 10 /* for a reader that is only slow; once, until it reads again */

static const int severities[] = { /* of RFC 5424 */
	[MOSAIC_LOG_ERROR] = 3,
	[MOSAIC_LOG_WARN] = 4,
	[MOSAIC_LOG_INFO] = 6,
	[MOSAIC_LOG_DEBUG] = 7,
};

static bool is_journal(int fd)
{
	const char *stream = getenv("JOURNAL_STREAM"); /* device:inode of the journal's socket */
	uint64_t device, inode;
	struct stat st;
	return stream && sscanf(stream, "%" SCNu64 ":%" SCNu64, &device, &inode) == 2 &&
	       fstat(fd, &st) == 0 && st.st_dev == device && st.st_ino == inode;
}

/*
 * A pipe or terminal is shared with others, who rely on it to wait, so it is opened once more
 * instead of being changed. Where the right to do that is missing, as after a change of user,
 * poll() tells; then a line may still wait when another process fills the pipe in that moment.
 */
static void open_out(struct logger *logger)
{
	char path[32];
	struct stat st;
	logger->out = logger->fd;
	logger->is_socket = logger->is_asked = false;
	if (fstat(logger->fd, &st) != 0)
		return;
	logger->is_socket = S_ISSOCK(st.st_mode);
	if (!S_ISFIFO(st.st_mode) && !isatty(logger->fd))
		return;
	snprintf(path, sizeof(path), "/proc/self/fd/%d", logger->fd);
	int fd = open(path, O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	logger->is_asked = fd < 0;
	if (fd >= 0)
		logger->out = fd;
}

void logger_init(struct logger *logger, int fd)
{
	*logger = (struct logger){ .fd = fd, .level = MOSAIC_LOG_INFO };
	open_out(logger);
	logger->journal = is_journal(fd);
}

void logger_fini(struct logger *logger)
{
	if (logger->out != logger->fd)
		close(logger->out);
	logger->out = logger->fd;
}

void logger_set_level(struct logger *logger, uint32_t level)
{
	atomic_store_explicit(&logger->level, level, memory_order_relaxed);
}

static size_t put(char *line, size_t len, const char *text)
{
	char piece[LOG_ESCAPE_BYTES];
	for (const char *end = text + strlen(text); text < end && len < LOGGER_LINE - 1;) {
		if ((unsigned char)*text < 0x80) {
			line[len++] = *text < 0x20 || *text == 0x7f ? ' ' : *text;
			text++;
			continue;
		}
		/* Plugins format their own fields, so this is the only place to escape them. */
		size_t n = strlen(log_escape_next(&text, end, piece));
		if (len + n >= LOGGER_LINE)
			break;
		memcpy(line + len, piece, n);
		len += n;
	}
	return len;
}

static const char *time_text(uint64_t wall_ms, char text[TIME_BYTES])
{
	time_t seconds = (time_t)(wall_ms / 1000);
	struct tm tm;
	gmtime_r(&seconds, &tm);
	size_t len = strftime(text, TIME_BYTES, "%Y-%m-%dT%H:%M:%S", &tm);
	snprintf(text + len, TIME_BYTES - len, ".%03uZ", (unsigned)(wall_ms % 1000));
	return text;
}

static size_t put_prefix(const struct logger *logger, char *line, uint64_t wall_ms, uint32_t level)
{
	char time[TIME_BYTES];
	if (logger->journal)
		return (size_t)snprintf(line, LOGGER_LINE, "<%d>", severities[level]);
	if (logger->is_json)
		return 0;
	return (size_t)snprintf(line, LOGGER_LINE, "ts=%s level=%s ", time_text(wall_ms, time),
				log_level_name(level));
}

/* Whole, or not at all; EAGAIN: it would have to wait. */
static ssize_t write_now(const struct logger *logger, const char *line, size_t len)
{
	struct pollfd out = { .fd = logger->out, .events = POLLOUT };
	if (logger->is_socket)
		return send(logger->out, line, len, MSG_DONTWAIT | MSG_NOSIGNAL);
	if (!logger->is_asked || poll(&out, 1, 0) != 0)
		return write(logger->out, line, len);
	errno = EAGAIN;
	return -1;
}

static bool put_line(struct logger *logger, const char *line, size_t len)
{
	struct pollfd out = { .fd = logger->out, .events = POLLOUT };
	for (;;) {
		ssize_t n = write_now(logger, line, len);
		if (n == (ssize_t)len) {
			atomic_store_explicit(&logger->is_stuck, false, memory_order_relaxed);
			return true;
		}
		if (n < 0 && errno == EINTR)
			continue;
		if (n >= 0 || errno != EAGAIN ||
		    atomic_exchange_explicit(&logger->is_stuck, true, memory_order_relaxed))
			return false;
		(void)poll(&out, 1, PATIENCE_MS);
	}
}

static size_t make_line(const struct logger *logger, char *line, uint64_t wall_ms, uint32_t level,
			const char *plugin, const char *event, const char *text)
{
	size_t len = put_prefix(logger, line, wall_ms, level);
	if (logger->is_json) {
		char time[TIME_BYTES];
		const struct log_json_line fields = { time_text(wall_ms, time),
						      log_level_name(level), event, plugin, text };
		len += log_json_write(&fields, line + len, LOGGER_LINE - 1 - len);
		line[len++] = '\n';
		return len;
	}
	len = put(line, len, "event=");
	len = put(line, len, event);
	if (plugin) {
		len = put(line, len, " plugin=");
		len = put(line, len, plugin);
	}
	if (text && text[0] != '\0') {
		len = put(line, len, " ");
		len = put(line, len, text);
	}
	line[len++] = '\n';
	return len;
}

static void tell_lost(struct logger *logger, uint64_t wall_ms)
{
	uint64_t n = atomic_exchange_explicit(&logger->untold, 0, memory_order_relaxed);
	char line[LOGGER_LINE], text[32];
	if (n == 0)
		return;
	snprintf(text, sizeof(text), "count=%" PRIu64, n);
	size_t len =
		make_line(logger, line, wall_ms, MOSAIC_LOG_WARN, NULL, "log_lines_lost", text);
	if (!put_line(logger, line, len))
		atomic_fetch_add_explicit(&logger->untold, n, memory_order_relaxed);
}

void logger_write(struct logger *logger, uint64_t wall_ms, uint32_t level, const char *plugin,
		  const char *event, const char *text)
{
	char line[LOGGER_LINE];
	if (level <= MOSAIC_LOG_WARN)
		event_counts_add(&logger->events, event);
	if (level >= ARRAY_LEN(severities))
		level = MOSAIC_LOG_DEBUG;
	if (!logger_wants(logger, level))
		return;
	if (logger->observer && !plugin && event && text)
		logger->observer(logger->observer_ctx, event, text);
	tell_lost(logger, wall_ms);
	size_t len = make_line(logger, line, wall_ms, level, plugin, event, text);
	if (put_line(logger, line, len))
		return;
	atomic_fetch_add_explicit(&logger->lost, 1, memory_order_relaxed);
	atomic_fetch_add_explicit(&logger->untold, 1, memory_order_relaxed);
}
