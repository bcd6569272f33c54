#include "sim/disk_copy.h"
#include "base/compiler.h"
#include <string.h>

static void copy_stream(struct disk *disk, const struct mosaic_stream *from)
{
	const struct mosaic_stream_name name = { .kind = from->name.kind,
						 .queue_id = from->name.queue_id,
						 .topic = from->name.topic };
	struct mosaic_stream *to = stream_create(disk, &name, from->segment_bytes);
	ASSERT(to);
	if (name.kind == MOSAIC_INDEX && from->n > 0)
		ASSERT(fixed_resize(to, from->end));
	for (uint32_t i = 0; i < from->n; i++) {
		struct memory_segment *segment =
			stream_segment(to, (from->first + i) * from->segment_bytes);
		ASSERT(segment);
		segment->written_ms = from->segments[i]->written_ms;
		memcpy(segment->bytes, from->segments[i]->bytes, from->segment_bytes);
	}
	to->begin = from->begin;
	to->end = to->synced = from->end;
}

struct disk *disk_copy(const struct disk *from)
{
	struct disk *disk = disk_create();
	ASSERT(disk);
	for (uint32_t i = 0; i < from->streams.n; i++)
		copy_stream(disk, (const struct mosaic_stream *)from->streams.by_index[i]);
	for (const struct disk_document *doc = from->documents; doc; doc = doc->next)
		if (doc->now)
			ASSERT(document_put(disk, doc->name, doc->now, true, false));
	disk->used = from->used;
	disk->was_used = from->was_used;
	disk->is_clean = from->is_clean;
	return disk;
}
