#include "records/record_start.h"
#include "base/bytes.h"

#define STRIPE_BYTES (UINT64_C(1) << 20)
#define SLICE_RECORDS 1024
#define WINDOW_BYTES (512u << 10)
#define PREFIX_BYTES 8 /* the length and the magic number */

static uint64_t *slot_of(struct commit_log *log, uint64_t offset)
{
	return &log->record_starts[offset / STRIPE_BYTES % ARRAY_LEN(log->record_starts)];
}

/* Returns the closest known record start in [from, offset]; `from` is one. */
static uint64_t closest_start(struct commit_log *log, uint64_t from, uint64_t offset)
{
	for (uint64_t n = 0; n <= offset / STRIPE_BYTES - from / STRIPE_BYTES; n++) {
		uint64_t known = *slot_of(log, offset - n * STRIPE_BYTES);
		if (known > from && known <= offset)
			return known;
	}
	return from;
}

/* Reads only the length of the record at *at, and moves *at past the record. */
static int skip_record(struct commit_log *log, struct cursor *c, uint64_t *at)
{
	const uint8_t *bytes;
	uint32_t have;
	int rc = cursor_get(c, log->stream, *at, PREFIX_BYTES, WINDOW_BYTES, &bytes, &have);
	if (rc != 0)
		return rc;
	if (have < PREFIX_BYTES || get_be32(bytes) < PREFIX_BYTES)
		return MOSAIC_E_NOTFOUND;
	uint64_t *slot = slot_of(log, *at);
	if (*slot / STRIPE_BYTES != *at / STRIPE_BYTES || *slot > *at)
		*slot = *at;
	*at += get_be32(bytes);
	return 0;
}

int record_start_prove(struct commit_log *log, struct cursor *c, uint64_t offset, uint64_t *at)
{
	uint64_t segment = offset - offset % log->segment_bytes;
	*at = closest_start(log, *at >= segment && *at <= offset ? *at : segment, offset);
	for (uint32_t n = 0; *at < offset; n++) {
		int rc = n < SLICE_RECORDS ? skip_record(log, c, at) : MOSAIC_E_AGAIN;
		if (rc != 0)
			return rc;
	}
	return *at == offset ? 0 : MOSAIC_E_NOTFOUND;
}
