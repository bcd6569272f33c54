/* The fields of one header in another one: of requests and answers that are passed on. */
#include "wire/header.h"
#include "wire/signature.h"

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"
#define COPY_ROOM_MAX (1 << 20) /* twice what the longest properties or expression may need */

size_t header_copy_room(const struct header *h)
{
	size_t room = 0;
	for (uint32_t i = 0; i < h->n_fields; i++)
		room += HEADER_FIELD_ROOM(h->fields[i].key.len, h->fields[i].value.len);
	return room;
}

bool header_can_be_copied(const struct header *h)
{
	return h->n_fields <= HEADER_MAX_FIELDS / 2 && header_copy_room(h) <= COPY_ROOM_MAX;
}

static bool is_among(struct mosaic_slice key, const char *const *names)
{
	for (; names && *names; names++)
		if (slice_is(key, *names))
			return true;
	return false;
}

void header_copy_fields(struct header_writer *w, const struct header *h, const char *const *but)
{
	for (const struct field *f = h->fields; f < h->fields + h->n_fields; f++) {
		char name[64] = "";
		if (!f->value.ptr || f->key.len == 0 || f->key.len >= sizeof(name) ||
		    is_among(f->key, but) || is_credential_field(f->key))
			continue;
		memcpy(name, f->key.ptr, f->key.len);
		if (strspn(name, NAME_CHARS) == f->key.len)
			header_put(w, name, f->value);
	}
}
