/*
 * After a restart of a master that held messages back until its slaves had them: the recovery has
 * given every record its unit, and consumers may still see no more than before. The checkpoint
 * knows up to where that was; from there on the records are gone through once, and their queues end
 * at the first of them.
 *
 * Failure modes: a damaged record among them: which offset it had is not known, so all of them are
 * seen. [core]
 */
#ifndef LOG_HIDE_H
#define LOG_HIDE_H

#include "log/log.h"
#include "records/cursor.h"

struct hide {
	struct log *log;
	uint64_t from, at;
	struct cursor records;
	struct mosaic_req *req;
};

/* The log is open, and nobody has read it yet. Hides from that offset on; done() with a status. */
void hide_start(struct hide *h, struct log *log, uint64_t from, struct mosaic_req *req);

#endif
