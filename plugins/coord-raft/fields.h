/*
 * The encoding of log entries, snapshots, messages and the state file. A number is 64 bits, little
 * endian. A byte string is its length as a number, followed by the bytes.
 *
 * Errors are sticky: check has_failed once, after the last field.
 */
#ifndef COORD_RAFT_FIELDS_H
#define COORD_RAFT_FIELDS_H

#include <mosaic/base.h>
#include <stdbool.h>

struct field_writer {
	uint8_t *bytes; /* from malloc(); the caller frees it */
	size_t len, capacity;
	bool has_failed; /* memory was short */
};

struct field_reader {
	struct mosaic_slice rest;
	bool has_failed; /* the input ended within a field */
};

void put_raw(struct field_writer *w, const void *bytes, size_t len);
void put_number(struct field_writer *w, uint64_t number);
void put_bytes(struct field_writer *w, struct mosaic_slice bytes);

/* After a failure, these return 0 and an empty string. A string points into the input. */
uint64_t get_number(struct field_reader *r);
struct mosaic_slice get_bytes(struct field_reader *r);

static inline struct mosaic_slice written(const struct field_writer *w)
{
	return (struct mosaic_slice){ w->bytes, w->len };
}

#endif
