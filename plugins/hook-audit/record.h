/* Formats audit records. Each record is one line that contains a JSON object. */
#ifndef AUDIT_RECORD_H
#define AUDIT_RECORD_H

#include <mosaic/hook.h>

struct record {
	struct record *next;
	size_t size;    /* of the allocation */
	size_t len;     /* of the text */
	size_t written; /* bytes of the text that are in the file */
	char text[];
};

/* Returns an incomplete record that describes the request, or NULL if memory has run out. The
 * caller frees the record with host->free(). */
struct record *record_begin(const struct mosaic_host *host, const struct mosaic_request *request);
/* Completes the record with the request's result. */
void record_end(struct record *record, const struct mosaic_result *result);
/* Returns a complete record that reports a number of missing records, or NULL. */
struct record *record_of_gap(const struct mosaic_host *host, uint64_t count);

#endif
