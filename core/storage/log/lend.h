/*
 * What other replicas copy of this log. Bits that have changed on a disk must not spread, so what
 * may come from one (damage.h) is compared with the checksums of its records before it is lent.
 *
 * Such a read is cut to whole records: the next one begins with a record, or says MOSAIC_E_CORRUPT
 * and where. Two are lent as they are: the rest of a record whose beginning the other one has
 * already, and a record that is longer than a read.
 *
 * Failure modes: places that the disk cannot read are remembered, and reads end before them. [core]
 */
#ifndef LOG_LEND_H
#define LOG_LEND_H

#include "records/commit_log.h"

struct lend {
	struct commit_log *log;
	uint64_t damaged_at; /* a record begins there and is none; UINT64_MAX: none was found */
	struct lent *spare;  /* so that a read that is answered at once allocates nothing */
};

void lend_init(struct lend *l, struct commit_log *log);
void lend_fini(struct lend *l); /* no read is under way */
/* As commit_log_read(); E_CORRUPT and E_LOST name the place in read->offset and read->len. */
NODISCARD int lend_read(struct lend *l, uint64_t offset, uint32_t len, struct mosaic_read *read);

#endif
