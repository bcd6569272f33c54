/* Messages of one topic as few requests as the broker's limit allows, one after the other. */
#include "producer/producer_priv.h"
#include "wire/message.h"
#include <stdio.h>

#define PART_MAX 8192 /* messages of a part: the broker answers with an id for each of them */
/* What a record in the log has beyond the same message in a batch: brokers of 4.9.0 to 4.9.3 take
 * no more than their limit of records. Hosts with IPv6, and the properties of the batch. */
#define RECORD_MORE (RECORD_FIXED_BYTES + 24 + 11 - BATCH_ITEM_FIXED)

struct batch_part {
	uint32_t from, count;
	size_t bytes;
};

static int measure(struct mosaic_producer *p, const struct mosaic_message *m, const char *topic,
		   size_t *len)
{
	if (!m->topic || strcmp(m->topic, topic) != 0 || m->sharding_key ||
	    m->queue)
		return MOSAIC_E_INVAL;
	if (m->body.len > p->sender.max_message)
		return MOSAIC_E_LIMIT;
	/* Any id: all are of one length. */
	*len = batch_item_len(&p->sender, m, "00000000000000000000000000000000");
	return *len == 0 ? MOSAIC_E_INVAL : 0;
}

/* wrong: the one that makes it fail. */
static int check_all(struct mosaic_producer *p, const struct mosaic_message *messages,
		     uint32_t count, struct batch_part *wrong)
{
	size_t len;
	int rc = count == 0 || !messages[0].topic ? MOSAIC_E_INVAL : 0;
	*wrong = (struct batch_part){ .count = count > 0 };
	for (uint32_t i = 0; rc == 0 && i < count; i++) {
		wrong->from = i;
		rc = measure(p, &messages[i], messages[0].topic, &len);
	}
	return rc;
}

/* As many as fit; one that fills a part alone may pass the limit by its properties. */
static void choose(struct mosaic_producer *p, const struct mosaic_message *messages, uint32_t count,
		   struct batch_part *part)
{
	size_t stored = 0, more = RECORD_MORE + strlen(messages[0].topic);
	part->count = 0;
	part->bytes = 0;
	for (uint32_t i = part->from; i < count && part->count < PART_MAX; i++) {
		size_t len = 0;
		(void)measure(p, &messages[i], messages[0].topic, &len);
		if (part->count > 0 && stored + len + more > p->sender.max_message)
			break;
		stored += len + more;
		part->bytes += len;
		part->count++;
	}
}

static int encode(struct mosaic_producer *p, const struct mosaic_message *messages,
		  const struct batch_part *part, struct client_send **out)
{
	char id[ID_CHARS + 1];
	uint8_t *at;
	client_make_id(p->client, id);
	int rc = send_make_batch(&p->sender, messages[0].topic, part->bytes, id, out, &at);
	if (rc != 0)
		return rc;
	for (uint32_t i = 0; i < part->count; i++) {
		if (i > 0)
			client_make_id(p->client, id);
		at = batch_item_put(at, &messages[part->from + i], id);
	}
	ASSERT(at == (*out)->body.ptr + part->bytes);
	return 0;
}

static int send_part(struct mosaic_producer *p, const struct mosaic_message *messages,
		     const struct batch_part *part, struct mosaic_send_result *result)
{
	struct client_send *s;
	int rc = encode(p, messages, part, &s);
	return rc != 0 ? rc : producer_submit_wait(p, s, result);
}

/* Says which messages it is about; r is that of the part, or of nothing that was sent. */
static void tell_failed(struct mosaic_send_result *r, int rc, const struct batch_part *part,
			uint32_t count)
{
	char why[sizeof(r->text)];
	text_copy(why, sizeof(why), slice_str(r->text[0] != '\0' ? r->text : status_text(rc)));
	snprintf(r->text, sizeof(r->text), "messages %u to %u of %u: %.180s", part->from + 1,
		 part->from + part->count, count, why);
	r->status = rc;
}

int32_t mosaic_producer_send_parts(struct mosaic_producer *p, const struct mosaic_message *messages,
				   uint32_t count, uint32_t *stored,
				   struct mosaic_send_result *result)
{
	CLIENT_CALL(p->client, &p->member);
	struct mosaic_send_result local, first;
	uint32_t n_stored = 0;
	struct batch_part part;
	int rc = check_all(p, messages, count, &part);
	result = result ? result : &local;
	send_result_clear(result);
	while (rc == 0 && n_stored < count) {
		part.from = n_stored;
		choose(p, messages, count, &part);
		send_result_clear(result);
		rc = send_part(p, messages, &part, result);
		if (rc == 0 && n_stored == 0)
			first = *result;
		n_stored += rc == 0 ? part.count : 0;
	}
	if (stored)
		*stored = n_stored;
	if (rc == 0)
		*result = first;
	else
		tell_failed(result, rc, &part, count);
	return rc;
}

int32_t mosaic_producer_send_batch(struct mosaic_producer *p,
				   const struct mosaic_message *messages, uint32_t count,
				   struct mosaic_send_result *result)
{
	return mosaic_producer_send_parts(p, messages, count, NULL, result);
}
