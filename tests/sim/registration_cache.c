/*
 * Replaces register_body_decode() by the linker's --wrap, in builds for sweeps only. Brokers repeat
 * their registrations, and decoding the same bytes again would take most of the scenario "year".
 * The real function still decodes every distinct body.
 */
#include "base/mem.h"
#include "namesrv/register_body.h"
#include "sim/simheap.h"

#define CACHED_BODIES 16
#define CACHED_BYTES_MIN 65536

typedef int decode_fn(struct register_body *body, struct mosaic_slice bytes, bool compressed,
		      int32_t sender_version, struct mosaic_error *err);
decode_fn __real_register_body_decode, __wrap_register_body_decode;

static struct cached_body {
	struct buf bytes;
	int32_t sender_version;
	int status;
	struct register_body body;
} cache[CACHED_BODIES];

static const struct cached_body *find_or_decode(struct mosaic_slice bytes, int32_t sender_version)
{
	static uint32_t n_decoded;
	for (const struct cached_body *c = cache; c < cache + CACHED_BODIES; c++)
		if (c->sender_version == sender_version && slice_eq(buf_slice(&c->bytes), bytes))
			return c;
	struct cached_body *c = &cache[n_decoded++ % CACHED_BODIES];
	uint32_t owner = heap_enter(HEAP_WORLD); /* the cache outlives the node */
	register_body_free(&c->body);
	buf_clear(&c->bytes);
	buf_append_slice(&c->bytes, bytes);
	c->sender_version = sender_version;
	c->status = __real_register_body_decode(&c->body, buf_slice(&c->bytes), false,
						sender_version, NULL);
	(void)heap_enter(owner);
	return c;
}

int __wrap_register_body_decode(struct register_body *body, struct mosaic_slice bytes,
				bool compressed, int32_t sender_version, struct mosaic_error *err)
{
	bool is_cached = !compressed && bytes.len >= CACHED_BYTES_MIN;
	const struct cached_body *c = is_cached ? find_or_decode(bytes, sender_version) : NULL;
	if (!c || c->status != 0 || c->body.filter_servers ||
	    json_object_size(c->body.mappings) > 0)
		return __real_register_body_decode(body, bytes, compressed, sender_version, err);
	size_t topics_bytes = c->body.n_topics * sizeof(*body->topics);
	*body = c->body;
	body->topics = memcpy(mem_alloc(topics_bytes), c->body.topics, topics_bytes);
	body->json = NULL; /* the names borrow from the cache */
	body->inflated = NULL;
	return 0;
}
