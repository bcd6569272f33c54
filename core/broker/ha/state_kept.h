/*
 * What a slave's tables were when they were last its master's, on the disk while that is gone: what
 * groups do meanwhile is found by it, also by a slave that was restarted. Written once when the
 * master stops answering. All [core].
 */
#ifndef HA_STATE_KEPT_H
#define HA_STATE_KEPT_H

#include "base/buf.h"
#include "ha/state_return.h"

struct state_kept {
	struct log *log;
	struct mosaic_doc doc;
	struct buf text;
	bool is_busy;  /* the store has the document */
	bool is_there; /* it says something */
	void (*loaded)(void *ctx, const struct state_texts *texts); /* NULL: there are none */
	void *ctx;
};

void state_kept_load(struct state_kept *k);
void state_kept_save(struct state_kept *k, const struct state_texts *texts);
/* The tables are the master's again. */
void state_kept_forget(struct state_kept *k);

#endif
