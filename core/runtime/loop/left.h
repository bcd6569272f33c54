/* Handles of libuv that somebody has left in a loop that ends. */
#ifndef LOOP_LEFT_H
#define LOOP_LEFT_H

#include "loop/logger.h"
#include <uv.h>

/* Names each in the log and closes it: the loop would wait for it for ever. What is closing already
 * only needs another turn. */
void left_close_all(uv_loop_t *uv, struct logger *logger, uint64_t wall_ms);

#endif
