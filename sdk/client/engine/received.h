/* Messages that came from a broker, in the form of the public header: one block of memory each. */
#ifndef CLIENT_RECEIVED_H
#define CLIENT_RECEIVED_H

#include "base/compiler.h"
#include "wire/message.h"
#include <mosaic/client.h>

struct received {
	struct mosaic_received api; /* points into the block */
	struct received *next;      /* the owner's */
	size_t bytes;               /* what the block weighs, for bounds */
	int64_t phys_offset;        /* in the commit log, for sending back */
	int64_t prepared_offset;
	struct host_address born_host, store_host;
	uint32_t record_bytes;
};

/*
 * Copies and decompresses. topic: NULL means that of the record. max_body: of the body once it is
 * decompressed. 0, MOSAIC_E_NOMEM, E_CORRUPT, E_LIMIT, E_UNSUPPORTED. [any]
 */
NODISCARD int received_make(const struct message *m, const char *broker, const char *topic,
			    size_t max_body, struct received **out);
void received_free(struct received *r); /* [any] NULL is fine */

/* Returns the name and value of property `i` with their full lengths. They may contain NUL bytes,
 * at which the strings of the public struct end. `m` must come from received_make(), which stores
 * names and values one after the other, followed by offset_id. [any] */
static inline void received_property_at(const struct mosaic_received *m, uint32_t i,
					struct mosaic_slice *name, struct mosaic_slice *value)
{
	const struct mosaic_property *p = &m->properties[i];
	const char *next = i + 1 < m->n_properties ? p[1].name : m->offset_id;
	*name = slice(p->name, (size_t)(p->value - p->name) - 1);
	*value = slice(p->value, (size_t)(next - p->value) - 1);
}

#endif
