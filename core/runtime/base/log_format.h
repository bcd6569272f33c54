/*
 * Formats the logfmt fields of a log line. String arguments often come from clients, so they are
 * escaped here, once for all callers: no argument can add a field or control a terminal. [any]
 */
#ifndef BASE_LOG_FORMAT_H
#define BASE_LOG_FORMAT_H

#include "base/compiler.h"
#include <stdarg.h>
#include <stddef.h>

#define LOG_FIELDS_BYTES 1024
#define LOG_ESCAPE_BYTES 16

/*
 * Works like vsnprintf, except for %s. Its position in the format decides the treatment:
 *
 *   key=%s     the value is quoted if necessary; a result of host_log_quote() is left as it is
 *   key="%s"   quotes and backslashes are escaped
 *   %s         elsewhere, the argument is copied; it must consist of fields formatted here
 *
 * Output that does not fit is truncated, and an open quote is closed.
 */
void log_vformat(char out[LOG_FIELDS_BYTES], const char *format, va_list args) PRINTF_LIKE(2, 0);
void log_format(char out[LOG_FIELDS_BYTES], const char *format, ...) PRINTF_LIKE(2, 3);

/* Writes the character at *at to `out` and advances *at, which must be less than `end`. Control
 * characters and invalid UTF-8 become escape sequences. Returns `out`. */
const char *log_escape_next(const char **at, const char *end, char out[LOG_ESCAPE_BYTES]);

#endif
