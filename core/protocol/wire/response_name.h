/* Response codes in logs and metrics. */
#ifndef WIRE_RESPONSE_NAME_H
#define WIRE_RESPONSE_NAME_H

#include <stdbool.h>
#include <stdint.h>

#define RESPONSE_NAME_BYTES 12

/* Returns the code's name in RocketMQ's ResponseCode. For a code that Mosaic does not send, writes
 * the number to `number` and returns `number`. */
const char *response_name(int32_t code, char number[RESPONSE_NAME_BYTES]);
/* Returns false for SUCCESS and for the normal results of a read that found nothing. */
bool response_is_error(int32_t code);

#endif
