#include "fields.h"
#include <endian.h>
#include <stdlib.h>
#include <string.h>

void put_raw(struct field_writer *w, const void *bytes, size_t len)
{
	if (w->has_failed || len == 0)
		return;
	if (len > w->capacity - w->len) {
		size_t capacity = w->len + len + w->len / 2 + 128;
		uint8_t *grown = realloc(w->bytes, capacity);
		w->has_failed = !grown;
		if (!grown)
			return;
		w->bytes = grown;
		w->capacity = capacity;
	}
	memcpy(w->bytes + w->len, bytes, len);
	w->len += len;
}

void put_number(struct field_writer *w, uint64_t number)
{
	number = htole64(number);
	put_raw(w, &number, sizeof(number));
}

void put_bytes(struct field_writer *w, struct mosaic_slice bytes)
{
	put_number(w, bytes.len);
	put_raw(w, bytes.ptr, bytes.len);
}

static struct mosaic_slice take(struct field_reader *r, uint64_t len)
{
	struct mosaic_slice taken = { r->rest.ptr, len };
	r->has_failed |= len > r->rest.len;
	if (r->has_failed || len == 0)
		return (struct mosaic_slice){ NULL, 0 };
	r->rest.ptr += len;
	r->rest.len -= len;
	return taken;
}

uint64_t get_number(struct field_reader *r)
{
	uint64_t number = 0;
	struct mosaic_slice bytes = take(r, sizeof(number));
	if (bytes.len > 0)
		memcpy(&number, bytes.ptr, sizeof(number));
	return le64toh(number);
}

struct mosaic_slice get_bytes(struct field_reader *r)
{
	return take(r, get_number(r));
}
