/* Converts the fields of a log line from logfmt to JSON. [any] */
#ifndef LOOP_LOG_JSON_H
#define LOOP_LOG_JSON_H

#include <stddef.h>

struct log_json_line {
	const char *time, *level, *event;
	const char *plugin; /* may be NULL */
	const char *text;   /* logfmt pairs, or a sentence; may be NULL */
};

/* Writes one JSON object without a line feed, and returns its length. Every value is a string. A
 * text that does not consist of pairs becomes the member "text". If `capacity` is too small, the
 * last value is truncated and the object is still valid. `capacity` must be at least 64. */
size_t log_json_write(const struct log_json_line *line, char *out, size_t capacity);

#endif
