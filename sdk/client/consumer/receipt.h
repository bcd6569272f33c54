/* The receipts (wire/receipt.h) of the messages in an answer to a pop. */
#ifndef CONSUMER_RECEIPT_H
#define CONSUMER_RECEIPT_H

#include "base/compiler.h"
#include "base/slice.h"
#include "wire/header.h"
#include "wire/message.h"
#include "wire/receipt.h"

NODISCARD int receipt_read(const char *text, struct receipt *out); /* 0 or E_INVAL */
/* What an answer to POP_MESSAGE says of all its messages. */
struct pop_answer {
	const char *broker;
	int64_t pop_ms, invisible_ms;
	int32_t revive_queue;
	struct mosaic_slice starts; /* for receipt_start; borrowed from the header */
};
void pop_answer_read(const struct header *h, const char *broker, struct pop_answer *out);
/* Decodes the first message of a response body and advances `rest`. Returns false at the end. */
bool pop_next_record(struct mosaic_slice *rest, struct message *m);
/* The receipt of one of them. */
void receipt_make(const struct pop_answer *a, const struct message *m, char out[RECEIPT_MAX]);
/* The topic whose queue holds the message: out has room for the names and 16 bytes. */
void receipt_topic(const struct receipt *r, const char *group, const char *topic, char *out,
		   size_t room);

#endif
