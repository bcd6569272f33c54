/* What replication and delay levels need from the feature for timer messages. All [core]. */
#ifndef HA_TIMER_PORT_H
#define HA_TIMER_PORT_H

#include "deferred/forwarded.h"
#include "wire/message.h"

struct backlog;
struct timers;

/* Sends the message elsewhere. It stays until forward_next(), which comes later. */
typedef void timers_forward_fn(void *ctx, const struct message *m, int64_t slot_ms);

struct timer_port_ops {
	/* Appends the checkpoint that slaves copy. Returns false if there is none. */
	bool (*write_checkpoint)(struct timers *t, struct buf *out);
	/* Applies the master's checkpoint. The slave has the log up to where it ended then. */
	void (*copy_checkpoint)(struct timers *t, struct mosaic_slice checkpoint);
	/* On a slave, passes each due timer to `forward`, one at a time. NULL ends that. */
	void (*forward)(struct timers *t, timers_forward_fn *forward, void *ctx);
	/* Ends the attempt for the last timer. An undelivered one is due again in a few seconds. */
	void (*forward_next)(struct timers *t, bool is_delivered);
	/* Completes these timers without a delivery. The caller knows that they are of this log. */
	void (*were_forwarded)(struct timers *t, const struct forwarded *f);
	/* Returns the value of PROP_TIMER_SLOT for a message that is due at this time. */
	int64_t (*slot_of)(const struct timers *t, int64_t due_ms);
	/* Appends a complete timer record, whose delay may exceed timers.maxDelay. Returns 0,
	 * MOSAIC_E_LIMIT if the options forbid it, or an error of the log. */
	int (*adopt)(struct timers *t, struct message *m);
	/* Takes over a message that a mirror forwards, if it is a timer that may have been recalled
	 * at this broker. Returns 0, an error of the log, or MOSAIC_E_UNSUPPORTED if the caller
	 * must store the message itself. */
	int (*take_forwarded)(struct timers *t, const struct message *m);
	/* Returns the backlog of the timers, whose owners are their topics. */
	struct backlog *(*backlog)(struct timers *t);
};

/* Zero if the broker lacks the feature. */
struct timer_port {
	const struct timer_port_ops *ops;
	struct timers *timers;
};

/* Runs `operation`, a member of struct timer_port_ops, if the broker has the feature. */
#define TIMER_PORT_CALL(port, operation, ...)                                                      \
	((port)->ops ? (void)(port)->ops->operation((port)->timers, __VA_ARGS__) : (void)0)

#endif
