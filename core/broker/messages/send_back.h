/* A consumer gives a message back: 36. [core] */
#ifndef MESSAGES_SEND_BACK_H
#define MESSAGES_SEND_BACK_H

#include "rpc/request.h"

void back_on_message(void *sends, struct request *req); /* 36 */

#endif
