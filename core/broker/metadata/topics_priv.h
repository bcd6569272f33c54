/* What topics.c (changes), topics_copied.c, topics_document.c and topics_found.c share. */
#ifndef METADATA_TOPICS_PRIV_H
#define METADATA_TOPICS_PRIV_H

#include "metadata/topics.h"

/* A topic in the table, not yet saved and not yet told to anybody. */
struct topic *topics_insert(struct topics *t, struct mosaic_slice name);
/* The table has changed, and this topic in it; NULL: others, or one that was deleted. */
void topics_publish(struct topics *t, struct topic *topic);
/* Whoever keeps something of a topic that was deleted forgets it. */
void topics_tell_deleted(struct topics *t, struct mosaic_slice name);
int32_t topic_bounded_queues(int32_t n);

#endif
