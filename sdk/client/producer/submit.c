/* Sends as other threads see them: bounds, and the ways to wait. What happens on the client's
 * thread is in send.c. */
#include "producer/producer_priv.h"
#include "wire/codes.h"

/* ---- bounds ---- */

void producer_unbusy(struct mosaic_producer *p)
{
	pthread_mutex_lock(&p->lock);
	if (--p->n_busy == 0)
		pthread_cond_broadcast(&p->idle);
	pthread_mutex_unlock(&p->lock);
}

static void finished(struct client_send *s)
{
	struct mosaic_producer *p = s->data;
	atomic_fetch_sub_explicit(&p->client->engine.numbers.bytes_held, s->weight,
				  memory_order_relaxed);
	if (s->is_oneway && s->result.status == 0) {
		const char *address = s->request.ask.address; /* the engine's permanent copy */
		map_put(&p->oneway_addresses, slice_str(address), (void *)(uintptr_t)address);
	}
	pthread_mutex_lock(&p->lock);
	p->count--;
	p->bytes -= s->weight;
	pthread_mutex_unlock(&p->lock);
	if (s->ended)
		s->ended(s->ended_data, &s->result);
	send_free(s);
	producer_unbusy(p);
}

static void posted(struct mosaic_req *req)
{
	struct client_send *s = CONTAINER_OF(req, struct client_send, post);
	struct mosaic_producer *p = s->data;
	if (s->may_batch)
		linger_add(&p->lingers, s);
	else
		send_start(s);
}

int producer_submit(struct mosaic_producer *p, struct client_send *s, send_ended ended, void *data)
{
	const struct mosaic_producer_options *o = &p->options;
	int rc = 0;
	s->done = finished;
	s->data = p;
	s->ended = ended;
	s->ended_data = data;
	if (!s->post.done)
		s->post.done = posted;
	pthread_mutex_lock(&p->lock);
	if (!p->is_open)
		rc = MOSAIC_E_CLOSED;
	else if (p->count >= o->max_in_flight || p->bytes + s->weight > o->max_in_flight_bytes)
		rc = MOSAIC_E_AGAIN;
	if (rc == 0) {
		p->count++;
		p->n_busy++;
		p->has_sent_oneway |= s->is_oneway;
		p->bytes += s->weight;
		number_add(&p->client->engine.numbers.bytes_held, s->weight);
		/* Under the lock: who closes the producer posts behind all that was accepted. */
		host_loop_post(&p->client->loop, &s->post);
	}
	pthread_mutex_unlock(&p->lock);
	if (rc != 0)
		send_free(s);
	return rc;
}

static bool has_timer_property(const struct mosaic_message *m)
{
	for (uint32_t i = 0; i < m->n_properties; i++)
		if (slice_has_prefix(slice_str(m->properties[i].name), "TIMER_"))
			return true;
	return false;
}

/* Alone: what is compressed, half, a reply, for a certain queue or time, or wants no answer. */
static bool may_batch(const struct mosaic_producer *p, const struct mosaic_message *m,
		      const struct client_send *s)
{
	return p->lingers.wait_ns > 0 && s->code == REQ_SEND_MESSAGE_V2 && s->sys_flag == 0 &&
	       !s->is_oneway && !s->key && !s->broker && !s->has_priority &&
	       m->delay_level == 0 && m->deliver_ms == 0 && !has_timer_property(m);
}

/* Makes and submits one message. [any] */
static int producer_send(struct mosaic_producer *p, const struct mosaic_message *m,
			 const struct send_shape *shape, send_ended ended, void *data)
{
	char id[ID_CHARS + 1];
	struct client_send *s;
	client_make_id(p->client, id);
	int rc = send_make(&p->sender, m, id, shape, &s);
	if (rc != 0)
		return rc;
	s->may_batch = may_batch(p, m, s);
	return producer_submit(p, s, ended, data);
}

/* ---- waiting ---- */

struct waiter {
	pthread_mutex_t lock;
	pthread_cond_t ended;
	struct mosaic_send_result *result;
	bool is_done;
};

static void wake(void *data, const struct mosaic_send_result *result)
{
	struct waiter *w = data;
	pthread_mutex_lock(&w->lock);
	*w->result = *result;
	w->is_done = true;
	pthread_cond_signal(&w->ended);
	pthread_mutex_unlock(&w->lock);
}

/* Nothing was sent. */
static int refused(struct mosaic_send_result *result, int rc)
{
	send_result_clear(result);
	result->status = rc;
	text_copy(result->text, sizeof(result->text), slice_str(status_text(rc)));
	return rc;
}

int producer_submit_wait(struct mosaic_producer *p, struct client_send *s,
			 struct mosaic_send_result *result)
{
	struct waiter w = { .lock = PTHREAD_MUTEX_INITIALIZER, .ended = PTHREAD_COND_INITIALIZER,
			    .result = result };
	if (client_on_thread(p->client)) { /* it would wait for itself */
		send_free(s);
		return refused(result, MOSAIC_E_INVAL);
	}
	int rc = producer_submit(p, s, wake, &w);
	if (rc != 0)
		return refused(result, rc);
	pthread_mutex_lock(&w.lock);
	while (!w.is_done)
		pthread_cond_wait(&w.ended, &w.lock);
	pthread_mutex_unlock(&w.lock);
	return result->status;
}

int producer_send_wait(struct mosaic_producer *p, const struct mosaic_message *m,
		       const struct send_shape *shape, struct mosaic_send_result *result)
{
	char id[ID_CHARS + 1];
	struct client_send *s;
	client_make_id(p->client, id);
	int rc = send_make(&p->sender, m, id, shape, &s);
	if (rc != 0)
		return refused(result, rc);
	s->may_batch = may_batch(p, m, s);
	return producer_submit_wait(p, s, result);
}

static const struct send_shape normal = { .code = 0 };

int32_t mosaic_producer_send(struct mosaic_producer *p, const struct mosaic_message *message,
			     struct mosaic_send_result *result)
{
	CLIENT_CALL(p->client, &p->member); /* compressing a large body takes a while */
	struct mosaic_send_result local;
	return producer_send_wait(p, message, &normal, result ? result : &local);
}

int32_t mosaic_producer_send_async(struct mosaic_producer *p, const struct mosaic_message *message,
				   mosaic_send_fn done, void *data)
{
	return !done ? MOSAIC_E_INVAL : producer_send(p, message, &normal, done, data);
}

int32_t mosaic_producer_send_oneway(struct mosaic_producer *p, const struct mosaic_message *message)
{
	const struct send_shape shape = { .is_oneway = true };
	return producer_send(p, message, &shape, NULL, NULL);
}

int32_t mosaic_producer_send_oneway_wait(struct mosaic_producer *p,
					 const struct mosaic_message *message,
					 struct mosaic_send_result *result)
{
	CLIENT_CALL(p->client, &p->member);
	const struct send_shape shape = { .is_oneway = true };
	struct mosaic_send_result local;
	return producer_send_wait(p, message, &shape, result ? result : &local);
}
