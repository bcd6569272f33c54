/* Acknowledges the messages of a pop consumer, or changes their invisible time. */
#include "base/err.h"
#include "consumer/pop.h"
#include "consumer/pop_request.h"
#include "wire/codes.h"
#include <stdlib.h>

/* ---- for the application ---- */

struct acking {
	struct mosaic_popper *popper;
	struct pop_ending ending;
	char *new_receipt;
};

static void fill_ack(struct ask *ask, struct header_writer *w)
{
	const struct acking *x = ask->data;
	pop_ending_put(&x->ending, w);
}

static int take_response(struct ask *ask, struct mosaic_error *error)
{
	struct acking *x = ask->data;
	const struct header *h = ask->response;
	struct receipt *r = &x->ending.parts;
	if (h->code != RES_SUCCESS)
		return err_set(error, h->code == RES_NO_MESSAGE ? MOSAIC_E_NOTFOUND : MOSAIC_E_IO,
			       "the broker responded with code %d: %.*s", (int)h->code,
			       SLICE_ARG(h->remark));
	if (!x->ending.is_change) {
		number_add(&ask->engine->numbers.consumed, 1);
		number_add(&ask->engine->numbers.acknowledged, 1);
		pop_trace_acked(&x->popper->trace, r);
	} else if (x->new_receipt) {
		r->start_offset = r->offset;
		(void)header_i64(h, "popTime", &r->pop_ms);
		(void)header_i64(h, "invisibleTime", &r->invisible_ms);
		(void)header_i32(h, "reviveQid", &r->revive_queue);
		receipt_write(r, x->new_receipt);
	}
	return 0;
}

static int run_ack(struct acking *x, struct mosaic_error *error)
{
	struct mosaic_popper *p = x->popper;
	CLIENT_CALL(p->client, &p->place);
	x->ending.group = p->group;
	x->ending.topic = p->topic;
	if (receipt_read(x->ending.receipt, &x->ending.parts) != 0)
		return err_set(error, MOSAIC_E_INVAL, "the receipt handle is not valid");
	struct broker_request request = pop_ending_request(&x->ending);
	request.ask.fill = fill_ack;
	request.ask.data = x;
	return client_ask_broker(p->client, &request, BROKER_REQUEST_NS, take_response, error);
}

int32_t mosaic_popper_ack(struct mosaic_popper *p, const char *receipt, struct mosaic_error *error)
{
	struct acking x = { .popper = p, .ending = { .receipt = receipt } };
	return run_ack(&x, error);
}

int32_t mosaic_popper_change(struct mosaic_popper *p, const char *receipt, uint32_t invisible_ms,
			     char *new_receipt, struct mosaic_error *error)
{
	struct acking x = { .popper = p, .new_receipt = new_receipt,
			    .ending = { .receipt = receipt, .is_change = true,
					.invisible_ms = invisible_ms } };
	return run_ack(&x, error);
}

/* ---- for messages that the application never sees ---- */

/* Has its own copies of the names, because it can outlive the consumer. */
struct discard {
	struct broker_request request;
	struct pop_ending ending;
	char receipt[RECEIPT_MAX];
	char names[];
};

static void fill_discard(struct ask *ask, struct header_writer *w)
{
	const struct discard *d = ask->data;
	pop_ending_put(&d->ending, w);
}

static void discarded(struct ask *ask)
{
	free(ask->data);
}

void popper_discard(struct mosaic_popper *p, const struct pop_answer *answer,
		    const struct message *m)
{
	size_t group_size = strlen(p->group) + 1, topic_size = strlen(p->topic) + 1;
	struct discard *d = calloc(1, sizeof(*d) + group_size + topic_size);
	if (!d)
		return;
	receipt_make(answer, m, d->receipt);
	d->ending.receipt = d->receipt;
	d->ending.group = memcpy(d->names, p->group, group_size);
	d->ending.topic = memcpy(d->names + group_size, p->topic, topic_size);
	if (receipt_read(d->receipt, &d->ending.parts) != 0) {
		free(d);
		return;
	}
	d->request = pop_ending_request(&d->ending);
	d->request.ask.fill = fill_discard;
	d->request.ask.data = d;
	d->request.done = discarded;
	broker_request_start(&p->client->engine, &d->request, BROKER_REQUEST_NS);
}
