/* How many slots and entries the files of an index have, found out from one of them. */
#include "store/store_files.h"

/* Shapes of a file of the index are tried up to this size. */
#define SEARCH_MAX (4u << 20)

/* Whether the entries of a file lie where this shape says: each slot leads to an entry that has its
 * hash. */
static bool shape_fits(const uint8_t *map, const struct index_shape *shape)
{
	uint32_t n_used = 0;
	struct index_header h;
	index_header_decode(map, &h);
	if (!index_header_is_sane(&h, shape))
		return false;
	for (uint32_t i = 0; i < shape->slots; i++) {
		uint32_t value = get_be32(map + index_slot_at(i));
		struct index_entry entry;
		if (value == 0)
			continue;
		if (value >= h.count)
			return false;
		index_entry_decode(map + index_entry_at(shape, value), &entry);
		if (entry.hash % shape->slots != i)
			return false;
		n_used++;
	}
	return n_used == h.n_slots;
}

/* Four entries per slot is usual; then everything that adds up. */
static bool try_shapes(struct store_dir *d, struct store_file *file)
{
	const uint8_t *map = store_file_map(d, file);
	uint64_t size = file->size;
	struct index_shape s = { (uint32_t)((size - INDEX_HEADER_BYTES) / 84), 0 };
	if (!map || size > INT32_MAX || get_be32(map + INDEX_HEADER_BYTES - 4) <= 1)
		return false;
	s.entries = 4 * s.slots;
	bool is_found = s.slots > 0 && index_bytes(&s) == size && shape_fits(map, &s);
	for (uint32_t slots = 1; !is_found && size < SEARCH_MAX; slots++) {
		if (index_slot_at(slots) + 2 * INDEX_ENTRY_BYTES > size)
			return false;
		uint64_t rest = size - index_slot_at(slots);
		s = (struct index_shape){ slots, (uint32_t)(rest / INDEX_ENTRY_BYTES) };
		is_found = rest % INDEX_ENTRY_BYTES == 0 && shape_fits(map, &s);
	}
	d->shape = s;
	return is_found;
}

/* From the size alone, when it is that of the default; else by trying. */
void store_find_shape(struct store_dir *d)
{
	static const struct index_shape usual = { INDEX_SLOTS, INDEX_ENTRIES };
	d->has_shape = d->index.n == 0;
	for (uint32_t i = 0; i < d->index.n && !d->has_shape; i++)
		d->has_shape = d->index.files[i].size == index_bytes(&usual);
	if (d->has_shape)
		d->shape = usual;
	for (uint32_t i = 0; i < d->index.n && !d->has_shape; i++)
		if (d->index.files[i].size > INDEX_HEADER_BYTES)
			d->has_shape = try_shapes(d, &d->index.files[i]);
}
