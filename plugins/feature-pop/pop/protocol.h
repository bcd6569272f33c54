/*
 * The parts of the pop protocol that plain topics and lite topics have in common. A function that
 * returns false or NULL has responded to the request. All [core].
 */
#ifndef POP_PROTOCOL_H
#define POP_PROTOCOL_H

#include "pop/ack_answer.h"
#include "pop/journal.h"
#include "pop/outbox.h"
#include "pop/polls.h"
#include "pop/pops.h"
#include "wire/receipt.h"

#define POP_COUNT_MAX 32             /* messages in one response */
#define POP_ORDERED_REVIVE_QUEUE 999 /* in receipts: KeyBuilder.POP_ORDER_REVIVE_QUEUE */
#define POP_LATE_MS 500              /* this long after its poll time, a client has given up */
#define POP_NO_SPACE_RETRY_NS (5 * (int64_t)MS_NS)
#define POP_OUTBOX_RETRY_NS (20 * (int64_t)MS_NS)
#define POP_FENCED_RETRY_NS (100 * (int64_t)MS_NS)

bool pop_read_count(const struct request *req, const char *field, int64_t *count);
bool pop_read_invisible(const struct request *req, int64_t *ms);
/* Sets *left_ms to the remaining poll time, which is negative if the poll time is over. */
bool pop_read_poll_time(const struct request *req, int64_t now_ms, int64_t *left_ms);
bool pop_read_receipt(const struct request *req, struct receipt *receipt);
/* Returns the topic if it exists and is readable. Ignores key->group. */
struct topic *pop_check_topic(struct pops *pops, const struct request *req,
			      const struct poll_key *key);
/* Returns the topic if it exists and the group may read it. May create the group. */
struct topic *pop_check_key(struct pops *pops, const struct request *req,
			    const struct poll_key *key);
/* Responds to a pop that arrived more than POP_LATE_MS after the end of its poll time. */
void pop_refuse_late(const struct pops *pops, const struct request *req, int64_t left_ms);

/* In the next two functions, `lease` is the lease that the receipt fits, or NULL. */

/* Checks the conditions of an ack or a change: FIELD_IF_UNCHANGED and FIELD_IF_INVISIBLE. */
bool pop_check_conditions(const struct tables *tables, const struct request *req,
			  const struct receipt *receipt, const struct lease *lease);
/* Changes the invisible time of the message in `e`, and responds. */
void pop_change_lease(const struct pops *pops, struct journal *journal, const struct request *req,
		      struct entry *e, const struct receipt *receipt, const struct lease *lease,
		      int64_t invisible_ms);

struct outbox *pops_outbox(struct pops *p);

#endif
