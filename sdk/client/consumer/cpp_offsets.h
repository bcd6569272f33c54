/*
 * The offset file of rocketmq-client-cpp's broadcasting consumers. Despite its name, offsets.Json,
 * it is a Boost text archive of a std::map from a queue, as JSON text, to its offset:
 *
 *   22 serialization::archive VERSION 0 0 COUNT 0 0 0 LENGTH QUEUE OFFSET LENGTH QUEUE OFFSET ...
 *
 * The last two zeros describe the entries' class, and are missing if COUNT is 0.
 */
#ifndef CONSUMER_CPP_OFFSETS_H
#define CONSUMER_CPP_OFFSETS_H

#include "wire/json.h"

/* Returns a new object that maps "topic@broker@queue" to offsets, or NULL for invalid text. */
json_t *cpp_offsets_parse(const char *text);
/* Appends the file content for such an object. */
void cpp_offsets_format(json_t *offsets, struct buf *out);

#endif
