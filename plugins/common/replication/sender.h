/*
 * A connection over which another replica copies this log. sender.c sends, sender_hears.c greets
 * and understands what comes.
 */
#ifndef REPL_SENDER_H
#define REPL_SENDER_H

#include "replicator.h"

#define REPL_SLOTS 8 /* frames that are lent at a time */

enum repl_slot_state {
	REPL_SLOT_FREE,
	REPL_SLOT_READING, /* from a disk */
	REPL_SLOT_READY,   /* its head may wait for room in the connection */
	REPL_SLOT_HEADED,  /* so may its bytes */
	REPL_SLOT_SENT
};

struct repl_slot {
	struct mosaic_read read;
	struct mosaic_out_span span;
	struct repl_sender *sender;
	enum repl_slot_state state;
};

enum repl_sender_state {
	REPL_SENDER_GREETING, /* nothing was heard yet */
	REPL_SENDER_MEETING,  /* it has not said yet where it goes on */
	REPL_SENDER_COPYING,
	REPL_SENDER_ENDING
};

struct repl_sender {
	struct repl_sender *next;
	struct mosaic_replication *r;
	struct mosaic_conn *conn; /* NULL: closed() ran */
	struct repl_peer *peer;   /* NULL: not greeted, or another connection took its place */
	enum repl_sender_state state;
	uint32_t is_classic;    /* it speaks RocketMQ's protocol */
	uint32_t n_used;        /* slots */
	struct repl_slot *owed; /* the one that is read or waits for room: the next frame */
	struct repl_slot slots[REPL_SLOTS];
	uint64_t at;            /* offset of the next byte to send */
	uint64_t heard_ns, sent_ns;
	uint64_t told_visible;
	struct repl_have have;
	int has_news;           /* `have` was not counted yet */
	uint32_t n_input;
	uint8_t input[REPL_HELLO_MOST];
	struct mosaic_address address;
	struct mosaic_req turn; /* posted: room in the connection is used outside of its calls */
	int is_posted;
};

void repl_sender_end(struct repl_sender *s, const char *why);
/* Sends what there is, as far as there is room. */
void repl_sender_pump(struct repl_sender *s);
/* closed() of its connection. */
void repl_sender_closed(void *user, struct mosaic_conn *conn, int32_t status, const char *why);

#endif
