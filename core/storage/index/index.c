#include "index/index_priv.h"

#include "base/mem.h"
#include <stdlib.h>

struct index *index_create(struct commit_log *log, const struct clock *clock,
			   const struct index_shape *shape, const struct index_owner *owner)
{
	/* Java's indexes and file sizes are signed. */
	if (!log->ops->write || shape->slots == 0 || shape->entries < 2 ||
	    index_bytes(shape) > INT32_MAX)
		return NULL;
	struct index *ix = mem_alloc(sizeof(*ix));
	ix->log = log;
	ix->clock = clock;
	ix->owner = *owner;
	ix->ops = log->ops;
	ix->shape = *shape;
	ix->chunks_end = &ix->chunks;
	ix->tick = (struct mosaic_timer){ .fire = index_tick, .data = ix };
	ix->follow = (struct mosaic_timer){ .fire = index_follow, .data = ix };
	cursor_init(&ix->cursor, ix->ops, index_resume, ix);
	return ix;
}

void index_destroy(struct index *ix)
{
	if (!ix)
		return;
	index_free_chunks(ix);
	index_free_files(ix);
	free(ix);
}

bool index_is_live(const struct index *ix)
{
	return ix && ix->state == INDEX_LIVE;
}

uint32_t index_count_files(const struct index *ix)
{
	return ix ? ix->n_files : 0;
}

void index_trim(struct index *ix, uint64_t below)
{
	if (!ix || ix->state <= INDEX_LOADING)
		return; /* looking at the files trims them too */
	while (ix->n_files > 1 && !ix->files[0]->slots &&
	       ix->files[0]->header.end_phys < (int64_t)below)
		index_drop_file(ix, 0);
}
