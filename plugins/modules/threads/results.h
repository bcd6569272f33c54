/* Copies the results of a gateway's calls, which end with done() on the core thread (GATE-07). */
#ifndef THREADS_RESULTS_H
#define THREADS_RESULTS_H

#include <mosaic/gateway.h>

enum call_kind {
	CALL_DESCRIBE_TOPIC,
	CALL_DESCRIBE_GROUP,
	CALL_JOIN,
	CALL_PUBLISH,
	CALL_END_TRANSACTION,
	CALL_RECALL,
	CALL_RECEIVE,
	CALL_SETTLE,
	CALL_SUBSCRIBE,
	CALL_AUTHENTICATE
};

union any_call {
	struct mosaic_gateway_call call;
	struct mosaic_describe_topic describe_topic;
	struct mosaic_describe_group describe_group;
	struct mosaic_join join;
	struct mosaic_publish publish;
	struct mosaic_end_transaction end_transaction;
	struct mosaic_recall recall;
	struct mosaic_receive receive;
	struct mosaic_settle settle;
	struct mosaic_subscribe subscribe;
};

/* Everything is packed twice. Without `memory`, the functions only add up `len`, and their results
 * must not be used. With it, they return copies in that memory. */
struct packer {
	uint8_t *memory;
	size_t len;
};

/* Returns a copy of an object, aligned for any struct of mosaic/gateway.h. */
void *pack_object(struct packer *p, const void *object, size_t size);
struct mosaic_slice pack_text(struct packer *p, struct mosaic_slice text);
const struct mosaic_gateway_message *pack_message(struct packer *p,
						  const struct mosaic_gateway_message *message);
/* Returns the call with its members marked "out" pointing to copies. */
union any_call pack_results(struct packer *p, enum call_kind kind, const union any_call *call);

#endif
