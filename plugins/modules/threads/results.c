#include "threads/results.h"
#include "base/compiler.h"
#include <string.h>

static void *pack_room(struct packer *p, size_t size)
{
	size_t at = (p->len + 7) / 8 * 8;
	p->len = at + size;
	return p->memory ? p->memory + at : NULL;
}

void *pack_object(struct packer *p, const void *object, size_t size)
{
	void *copy = pack_room(p, size);
	return copy && size > 0 ? memcpy(copy, object, size) : copy;
}

struct mosaic_slice pack_text(struct packer *p, struct mosaic_slice text)
{
	return (struct mosaic_slice){ text.ptr ? pack_object(p, text.ptr, text.len) : NULL,
				      text.len };
}

static const void *pack_properties(struct packer *p, const struct mosaic_gateway_message *m)
{
	struct mosaic_gateway_property *copies = pack_room(p, m->n_properties * sizeof(*copies));
	for (uint32_t i = 0; i < m->n_properties; i++) {
		struct mosaic_gateway_property one;
		one.name = pack_text(p, m->properties[i].name);
		one.value = pack_text(p, m->properties[i].value);
		if (copies)
			copies[i] = one;
	}
	return copies;
}

const struct mosaic_gateway_message *pack_message(struct packer *p,
						  const struct mosaic_gateway_message *message)
{
	struct mosaic_gateway_message m = *message;
	struct mosaic_slice *const texts[] = {
		&m.topic,      &m.id,      &m.tag,        &m.keys,          &m.body,
		&m.order_key,  &m.receipt, &m.lite_topic, &m.trace_context, &m.born_host,
		&m.store_host, &m.dead_letter_topic, &m.dead_letter_id
	};
	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		*texts[i] = pack_text(p, *texts[i]);
	m.properties = pack_properties(p, message);
	return pack_object(p, &m, sizeof(m));
}

static const void *pack_messages(struct packer *p, const struct mosaic_receive *call)
{
	const struct mosaic_gateway_message **copies =
		(void *)pack_room(p, call->n_messages * sizeof(void *));
	for (uint32_t i = 0; i < call->n_messages; i++) {
		const struct mosaic_gateway_message *one = pack_message(p, call->messages[i]);
		if (copies)
			copies[i] = one;
	}
	return (const void *)copies;
}

static const void *pack_routes(struct packer *p, const struct mosaic_describe_topic *call)
{
	struct mosaic_gateway_route *copies = pack_room(p, call->n_routes * sizeof(*copies));
	for (uint32_t i = 0; i < call->n_routes; i++) {
		struct mosaic_gateway_route one = call->routes[i];
		one.broker = pack_text(p, one.broker);
		one.address = pack_text(p, one.address);
		if (copies)
			copies[i] = one;
	}
	return copies;
}

static const void *pack_published(struct packer *p, const struct mosaic_publish *call)
{
	struct mosaic_published *copies = pack_room(p, call->n_messages * sizeof(*copies));
	for (uint32_t i = 0; i < call->n_messages; i++) {
		struct mosaic_published one = call->results[i];
		one.id = pack_text(p, one.id);
		one.transaction_id = pack_text(p, one.transaction_id);
		one.recall_handle = pack_text(p, one.recall_handle);
		if (copies)
			copies[i] = one;
	}
	return copies;
}

union any_call pack_results(struct packer *p, enum call_kind kind, const union any_call *call)
{
	union any_call copy = *call;
	copy.call.remark = pack_text(p, call->call.remark);
	if (kind == CALL_DESCRIBE_TOPIC && call->describe_topic.routes)
		copy.describe_topic.routes = pack_routes(p, &call->describe_topic);
	if (kind == CALL_DESCRIBE_GROUP && call->describe_group.backoff_ms)
		copy.describe_group.backoff_ms =
			pack_object(p, call->describe_group.backoff_ms,
				    call->describe_group.n_backoff * sizeof(uint64_t));
	if (kind == CALL_PUBLISH && call->publish.results)
		copy.publish.results = pack_published(p, &call->publish);
	if (kind == CALL_RECALL)
		copy.recall.id = pack_text(p, call->recall.id);
	if (kind == CALL_RECEIVE && call->receive.messages)
		copy.receive.messages = pack_messages(p, &call->receive);
	if (kind == CALL_SETTLE)
		copy.settle.new_receipt = pack_text(p, call->settle.new_receipt);
	return copy;
}
