#include "properties.h"
#ifdef __SSE2__
#include <emmintrin.h>
#endif

#define NAME_END 1
#define PAIR_END 2

static void set_value(struct mosaic_selector *p, struct property *property, const uint8_t *begin,
		      size_t len)
{
	property->run = p->run;
	property->value.bytes = (struct mosaic_slice){ begin, len };
	property->value.as_integer = property->value.as_double = UNREAD;
}

/* Pair by pair: one walk, however many names there are. */
static NOINLINE void find_all(struct mosaic_selector *p)
{
	struct mosaic_slice all = p->pairs;
	for (uint32_t i = 0; i < p->n_names; i++)
		set_value(p, &p->properties[i], NULL, 0);
	for (size_t at = 0, len; at < all.len; at += len + 1) {
		const uint8_t *pair = all.ptr + at, *end = memchr(pair, PAIR_END, all.len - at);
		len = end ? (size_t)(end - pair) : all.len - at;
		if (!p->begins_name[pair[0]])
			continue;
		const uint8_t *name_end = memchr(pair, NAME_END, len - 1); /* a value must follow */
		if (!name_end)
			continue;
		struct mosaic_slice name = { pair, (size_t)(name_end - pair) };
		uint32_t i = sql_texts_find(p->names, p->n_names, name);
		if (i < p->n_names)
			set_value(p, &p->properties[i], name_end + 1, len - name.len - 1);
	}
}

#ifdef __SSE2__

#define FEW_NAMES 8 /* a search for each is cheaper than one walk for all */
#define LANES 16

/* A bit for each of LANES bytes that is `byte`. */
static uint32_t places_of(const uint8_t *bytes, uint8_t byte)
{
	__m128i is_it = _mm_cmpeq_epi8(_mm_loadu_si128((const void *)bytes),
				       _mm_set1_epi8((char)byte));
	return (uint32_t)_mm_movemask_epi8(is_it);
}

/* Where the value of the last pair with this name begins, or NULL. It looks, from behind, for
 * places that have the name's first byte, and NAME_END as far on as the name is long. */
static const uint8_t *search(struct mosaic_slice all, const struct text *name)
{
	size_t len = name->bytes.len;
	uint8_t first = name->bytes.ptr[0];
	for (size_t at = all.len - len - 1; at > 0;) {
		at = at > LANES ? at - LANES : 0;
		uint32_t places = places_of(all.ptr + at, first) &
				  places_of(all.ptr + at + len, NAME_END);
		for (uint32_t last; places != 0; places ^= 1u << last) {
			last = 31 - (uint32_t)__builtin_clz(places);
			const uint8_t *pair = all.ptr + at + last;
			if ((pair == all.ptr || pair[-1] == PAIR_END) &&
			    pair[len + 1] != PAIR_END && sql_text_is(name, pair))
				return pair + len + 1;
		}
	}
	return NULL;
}

static size_t value_len(const uint8_t *value, size_t most)
{
	uint32_t near = most >= LANES ? places_of(value, PAIR_END) : 0;
	if (near != 0)
		return (size_t)__builtin_ctz(near);
	const uint8_t *end = memchr(value, PAIR_END, most);
	return end ? (size_t)(end - value) : most;
}

void sql_property_find(struct mosaic_selector *p, struct property *property)
{
	struct mosaic_slice all = p->pairs;
	if (p->n_names > FEW_NAMES || all.len <= property->name->bytes.len + LANES) {
		find_all(p);
		return;
	}
	const uint8_t *value = search(all, property->name);
	set_value(p, property, value,
		  value ? value_len(value, all.len - (size_t)(value - all.ptr)) : 0);
}

#else

void sql_property_find(struct mosaic_selector *p, struct property *property)
{
	(void)property;
	find_all(p);
}

#endif
