/* What blocking and asynchronous sends share. The functions return OK or call->failure. */
#ifndef LIBROCKETMQ_SEND_H
#define LIBROCKETMQ_SEND_H

#include "producer.h"

/* Enters the producer, checks the message, calls the selector unless it is NULL, and sets *view. */
int send_prepare(struct send_call *call, CProducer *producer, CMessage *message,
		 QueueSelectorCallback selector, void *data, struct mosaic_message *view);
/* Sets the error text for a status of libmosaic. */
int send_failed(const struct send_call *call, int status, const char *text);
CSendResult send_result_convert(const struct mosaic_send_result *sent);

#endif
