/* Popped messages are acknowledged, or hidden for longer. */
#include "base/err.h"
#include "consumer/pop.h"
#include "consumer/pop_request.h"
#include "wire/codes.h"

#define ACK_TIMEOUT_NS (3 * SECOND_NS)

struct acking {
	struct client_task task;
	struct mosaic_popper *popper;
	struct ask ask;
	struct pop_ending ending;
	char *new_receipt;
	struct mosaic_error *error;
};

static void fill_ack(struct ask *ask, struct header_writer *w)
{
	const struct acking *x = ask->data;
	pop_ending_put(&x->ending, w);
}

static void acked(struct ask *ask)
{
	struct acking *x = ask->data;
	const struct header *h = ask->response;
	int rc = 0;
	if (ask->status != 0) {
		rc = err_set(x->error, ask->status, "%s", ask->why);
	} else if (h->code != RES_SUCCESS) {
		rc = err_set(x->error,
			     h->code == RES_NO_MESSAGE ? MOSAIC_E_NOTFOUND : MOSAIC_E_IO,
			     "the broker responded with code %d: %.*s",
			     (int)h->code, SLICE_ARG(h->remark));
	} else if (x->new_receipt) {
		struct receipt *r = &x->ending.parts;
		r->start_offset = r->offset;
		(void)header_i64(h, "popTime", &r->pop_ms);
		(void)header_i64(h, "invisibleTime", &r->invisible_ms);
		(void)header_i32(h, "reviveQid", &r->revive_queue);
		receipt_write(r, x->new_receipt);
	}
	if (rc == 0 && ask->code == REQ_ACK_MESSAGE) {
		number_add(&ask->engine->numbers.consumed, 1);
		number_add(&ask->engine->numbers.acknowledged, 1);
	}
	client_task_end(&x->task, rc);
}

static void begin_ack(struct client_task *task)
{
	struct acking *x = CONTAINER_OF(task, struct acking, task);
	struct engine *e = &task->client->engine;
	const struct known_broker *b = broker_find(e, x->ending.parts.broker);
	const char *address = b ? broker_address(b, 0) : NULL;
	if (!address) {
		client_task_end(task, err_set(x->error, MOSAIC_E_NOTFOUND,
					      "no master is known for broker %s",
					      x->ending.parts.broker));
		return;
	}
	x->ask = (struct ask){ .code = pop_ending_code(&x->ending), .fill = fill_ack,
			       .done = acked, .data = x, .room = pop_ending_room(&x->ending) };
	engine_ask(e, &x->ask, address, ACK_TIMEOUT_NS);
}

static int run_ack(struct acking *x)
{
	x->task.begin = begin_ack;
	x->ending.group = x->popper->group;
	x->ending.topic = x->popper->topic;
	if (receipt_read(x->ending.receipt, &x->ending.parts) != 0)
		return err_set(x->error, MOSAIC_E_INVAL, "the receipt handle is not valid");
	return client_task_run(x->popper->client, &x->task);
}

int32_t mosaic_popper_ack(struct mosaic_popper *p, const char *receipt, struct mosaic_error *error)
{
	struct acking x = { .popper = p, .ending = { .receipt = receipt }, .error = error };
	return run_ack(&x);
}

int32_t mosaic_popper_change(struct mosaic_popper *p, const char *receipt, uint32_t invisible_ms,
			     char *new_receipt, struct mosaic_error *error)
{
	struct acking x = { .popper = p, .new_receipt = new_receipt, .error = error,
			    .ending = { .receipt = receipt, .is_change = true,
					.invisible_ms = invisible_ms } };
	return run_ack(&x);
}
