/* Messages and batches that the application builds. */
#ifndef LIBROCKETMQ_MESSAGE_H
#define LIBROCKETMQ_MESSAGE_H

#include "message_ext.h"
#include <mosaic/client.h>
#include <rocketmq/CBatchMessage.h>

struct CMessage {
	/* First, because Python's transaction executor uses the getters of CMessageExt. */
	struct CMessageExt ext;
	/* Owns the topic and the body. A property's name and value are one block, which does not
	 * move until that property is set again. */
	struct mosaic_received content;
	struct mosaic_property *properties; /* content.properties, writable */
	void *names;                        /* a tsearch() tree that owns those blocks */
	uint32_t n_plain; /* the leading properties, which libmosaic gets as they are */
	char id[40];      /* of the latest blocking send */
};

struct CBatchMessage {
	CMessage **messages;
	uint32_t count, capacity;
};

/* Returns NULL if there is not enough memory. */
CMessage *message_copy(const CMessage *message);
/* Returns the message in libmosaic's form, which is valid until the message changes. */
struct mosaic_message message_view(const CMessage *message, const char *topic);

#endif
