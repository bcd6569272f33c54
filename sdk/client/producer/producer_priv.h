/* What the files of the producer share. */
#ifndef CLIENT_PRODUCER_PRIV_H
#define CLIENT_PRODUCER_PRIV_H

#include "engine/client.h"
#include "producer/linger.h"
#include "producer/send.h"
#include "producer/trace.h"

struct mosaic_producer {
	struct mosaic_client *client;
	struct client_part member;
	struct mosaic_producer_options options; /* with defaults; strings are copies */
	struct sender sender;
	struct balancer balance, by_key;
	struct beat_producer group; /* [core] */
	struct linger_set lingers;   /* [core] */
	struct tracer tracer;        /* [core] used with options.trace */
	struct engine_user user;     /* [core] used in a shared engine */
	struct map oneway_addresses; /* [core] that its one-way messages went to: text -> text */
	char *group_name;
	pthread_mutex_t lock; /* guards what follows */
	pthread_cond_t idle;  /* n_busy has become 0 */
	uint64_t bytes;       /* of what counts against the bounds */
	uint32_t count;
	uint32_t n_busy; /* sends and requests whose owner has not been told yet */
	uint32_t n_requests; /* that wait for a reply */
	bool is_open, has_sent_oneway;
	struct check_thread *check; /* transaction.c's, NULL without options.check */
};

/* How a send ends: on the client's thread, its place within the bounds already given back. */
typedef void (*send_ended)(void *data, const struct mosaic_send_result *result);

/* Room within the bounds, then onto the client's thread (to s->post.done, when that is set, which
 * calls send_start). On failure the send is freed. [any] */
NODISCARD int producer_submit(struct mosaic_producer *p, struct client_send *s, send_ended ended,
			      void *data);
/* The same, waited for: the status of the result. [blocks] */
int producer_submit_wait(struct mosaic_producer *p, struct client_send *s,
			 struct mosaic_send_result *result);
int producer_send_wait(struct mosaic_producer *p, const struct mosaic_message *m,
		       const struct send_shape *shape, struct mosaic_send_result *result);

/* transaction.c. open: may fail; quiet: no check begins any more, [blocks] for a moment; close:
 * [blocks] until the one that runs has ended. */
NODISCARD int check_open(struct mosaic_producer *p, struct mosaic_error *error);
void check_quiet(struct mosaic_producer *p);
void check_close(struct mosaic_producer *p);
/* Whether this is the thread that checks. [any] */
bool check_is_calling(const struct mosaic_producer *p);

/* Brokers may ask how transactions ended from now on. [core] */
void check_serve(struct engine *e);

/* reply.c: replies may come from now on. [core] */
void requests_serve(struct engine *e);
/* Ends the requests of a producer with E_CANCELED. [core] */
void requests_cancel(struct mosaic_producer *p);
/* A request or send more or less that stop waits for. [any] */
void producer_unbusy(struct mosaic_producer *p);

#endif
