/*
 * Text as editors and spreadsheets save it, made UTF-8: a byte-order mark goes, UTF-16 is taken
 * over. What has no mark stays as it is: messages are bytes, and nobody guesses a code page.
 */
#ifndef BASE_DECODE_H
#define BASE_DECODE_H

#include "base/buf.h"

struct decoder {
	enum { DECODE_BEGIN, DECODE_BYTES, DECODE_UTF16_LE, DECODE_UTF16_BE } form;
	uint8_t held[4]; /* the begin of a mark or a character, of which the rest must come */
	size_t n_held;
};

/* Appends what can be decoded so far. NULL, or why the text cannot be taken. */
const char *decoder_feed(struct decoder *d, struct mosaic_slice bytes, bool is_end,
			 struct buf *out);

#endif
