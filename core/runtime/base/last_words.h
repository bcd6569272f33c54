/*
 * What a thread says when an assertion ends the process: what it was at work on. Its owner leaves a
 * witness, who is asked then and writes a line for each object with its numbers:
 *
 *   mosaic: assertion failed: used > 0 at core/protocol/rpc/request.c:134
 *   mosaic: at work: request code=10 name=SEND_MESSAGE opaque=7 topic=T peer=10.0.0.7:4242
 *   mosaic: at work: log begin=0 end=73400320 durable=73399808 records=1024
 *
 * The process is not to be trusted any more, and may be in a signal handler: a witness reads, and
 * takes no memory and no lock. Nothing here uses stdio.
 */
#ifndef BASE_LAST_WORDS_H
#define BASE_LAST_WORDS_H

#include "base/slice.h"

struct last_words {
	char line[512]; /* what is longer is cut */
	uint32_t len;
};

/* A line: begin, its pairs, end. */
void last_words_begin(struct last_words *w, const char *object);
void last_words_text(struct last_words *w, const char *key, struct mosaic_slice value);
void last_words_number(struct last_words *w, const char *key, int64_t value);
void last_words_end(struct last_words *w);

struct witness {
	void (*tell)(void *ctx, struct last_words *w);
	void *ctx;
};

/* Who tells of the calling thread from now on; NULL: nobody. Borrowed. */
void last_words_witness(const struct witness *witness);
/* Asks him, once. Also in a signal handler. libmosaic, a guest in its process, is linked with one
 * that asks nobody. */
void last_words_tell(void);

#endif
