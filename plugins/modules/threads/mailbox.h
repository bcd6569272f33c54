/*
 * The only way from one thread to another. A *letter* is a function call with a body, which the
 * receiving thread runs. A *mailbox* carries letters in order, in one direction, without a lock.
 * Each thread has a *post office*, which connects its mailboxes to its event loop.
 *
 * Letters are published at the end of the sender's event-loop iteration, when a transport would
 * write to its sockets. They are opened while the receiver polls, when a transport would read.
 */
#ifndef THREADS_MAILBOX_H
#define THREADS_MAILBOX_H

#include "base/list.h"
#include "loop/host_loop.h"

#define LETTER_INLINE_BYTES (16u << 10) /* a longer body is allocated separately */
#define CACHE_LINE_BYTES 64

struct letter;
typedef void letter_fn(const struct letter *l);

struct letter {
	letter_fn *open; /* NULL: the letter is skipped */
	void *to;
	void *body; /* writable, and valid until open() returns */
	uint32_t len;
	uint16_t size;  /* in its block */
	bool continues; /* a part of a burst: the next letter is opened in the same iteration */
};

struct post_office {
	struct host_loop *loop;
	struct list inboxes, marked;
	struct mosaic_watch wake; /* an eventfd, readable while there may be unopened letters */
	bool is_awake;
	uv_prepare_t prepare;
	_Atomic bool is_signalled; /* acq_rel: the thread that sets it writes to the eventfd */
};

struct mailbox {
	/* The sender's. */
	struct post_office *from, *to;
	void (*before_publishing)(struct mailbox *box); /* may be NULL, and may write letters */
	struct mail_block *tail;
	uint32_t used;
	uint64_t n_written;
	struct list marked;
	char apart_from_sender[CACHE_LINE_BYTES];

	_Atomic uint64_t n_published;       /* its release makes the letters visible */
	_Atomic(struct mail_block *) spare; /* acq_rel: an empty block for the sender */
	char apart_from_receiver[CACHE_LINE_BYTES];

	/* The receiver's. */
	struct mail_block *head;
	uint32_t at;
	uint32_t turn_bytes; /* opened in one iteration, unless a burst continues */
	uint64_t n_opened;
	bool is_deferred;
	struct list inbox;
};

/* All [main], while no thread runs. */
NODISCARD int post_office_init(struct post_office *o, struct host_loop *loop,
			       struct mosaic_error *err);
/* Call it before a transport uses the loop. Returns 0 or an error. */
NODISCARD int post_office_open(struct post_office *o, struct mosaic_error *err);
void post_office_close(struct post_office *o);
void post_office_fini(struct post_office *o);
void mailbox_init(struct mailbox *box, struct post_office *from, struct post_office *to,
		  uint32_t turn_bytes);
/* Opens the remaining letters, which must not write others, and frees the mailbox's memory. */
void mailbox_fini(struct mailbox *box);

/* Appends a letter, which the sender may change until its iteration ends. Returns NULL only if
 * there is no memory for a body above LETTER_INLINE_BYTES. */
struct letter *mailbox_reserve(struct mailbox *box, letter_fn *open, void *to, uint32_t len);
/* Reduces the length of a letter that has not been published. */
void mailbox_shorten(struct mailbox *box, struct letter *l, uint32_t len);
/* Appends a letter with a copy of `body`. Returns as mailbox_reserve() does. */
struct letter *mailbox_send(struct mailbox *box, letter_fn *open, void *to, const void *body,
			    uint32_t len);
/* Makes before_publishing() run at the end of the sender's iteration. */
void mailbox_mark(struct mailbox *box);
/* For open(): the letter is opened again in the receiver's next iteration. */
static inline void mailbox_defer(struct mailbox *box)
{
	box->is_deferred = true;
}

#endif
