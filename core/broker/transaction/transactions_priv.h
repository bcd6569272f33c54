/*
 * What the files of core/broker/transaction share. A half's id is its offset in the queue of
 * halves.
 */
#ifndef TRANSACTION_TRANSACTIONS_PRIV_H
#define TRANSACTION_TRANSACTIONS_PRIV_H

#include "base/num.h"
#include "records/record_read.h"
#include "metadata/names.h"
#include "transaction/transactions.h"
#include "deferred/window.h"
#include "wire/codes.h"

#define PROP_PRODUCER_GROUP "PGROUP"
#define PROP_IMMUNITY "CHECK_IMMUNITY_TIME_IN_SECONDS"
#define PROP_CHECK_TIMES "TRANSACTION_CHECK_TIMES"
#define PROP_FIRST_ID "TRAN_PREPARED_QUEUE_OFFSET" /* Apache's, of a half that it has put back */
#define PROP_BEGAN_MS "TRANSACTION_BEGAN_MS"       /* ours: the store time before any carry */
#define PROP_RESUMES "TRANSACTION_RESUMES"         /* ours: where the given-up one is in the log */

/* A variable of 64 bits as the key of a map. */
#define NUMBER_KEY(variable) slice(&(variable), sizeof(int64_t))

struct inbox {
	struct list jobs; /* that wait; the first is the one that the others wait for */
	uint64_t bytes;
	struct record_read record;
	struct mosaic_req room;
	bool is_waiting; /* for one of these two */
	struct mosaic_timer look_again; /* whether the first one's record is revealed */
};

struct op_writer {
	struct buf unwritten; /* the body of the next op record */
	struct mosaic_timer timer;
	/* Op records below offset next_op name no half from next_id on. */
	int64_t next_op, next_id;
};

struct check_backs {
	struct map counts; /* id -> how often it was asked about, if ever since the start */
	uint64_t leads_since_ns;
	uint64_t period, spent; /* of the budget for questions */
	struct mosaic_req topics_saved;
	bool waits_for_topic, has_topic; /* of those that are given up */
	struct peer_log lines;
};

struct apache_halves {
	struct map ids;        /* UNIQ_KEY -> id + 1 of halves that were replayed */
	uint32_t sweep_at;     /* so many, and those that have ended are taken out */
	int64_t worked_below; /* an id: Apache's broker has seen no half from there on */
	int64_t next_id;       /* of the replay */
};

#define TRANSACTIONS_MAGIC OBJECT_WORD('t', 'r', 'a', 'n')

struct transactions {
	uint32_t magic;
	struct tables tables;
	const struct transaction_options *options;
	struct sends *sends;
	struct holds *holds;
	struct window *window;
	struct send_claim claim;
	struct inbox inbox;
	struct op_writer ops;
	struct check_backs checks;
	struct apache_halves apache;
	struct map resumed; /* log offsets of given-up halves -> this */
	struct buf props, record; /* scratch */
	uint8_t queue_text[20];   /* scratch */
};

/* ---- ops.c ---- */

void half_ops_init(struct transactions *t);
/* The next op record names this half: within a second, after a rollback in the next turn. */
void half_ops_add(struct transactions *t, int64_t id, bool is_rollback);
/* Now. 0, or an error of sends_append(): it is tried again. */
int half_ops_write(struct transactions *t);
void half_ops_replay(struct transactions *t, const struct message *m);
void half_ops_lead(struct transactions *t, bool leads);

/* ---- half.c ---- */

/* A property that is a number from 0 on. */
int64_t half_number(const struct message *half, const char *name, int64_t fallback);
/* A send_claim. */
struct send_result half_take(void *transactions, struct message *m, struct props_edit *props);
/* Whether one more half may be open. */
NODISCARD struct send_result half_admit(struct transactions *t);
/* What a copy tells of the life of its half; -1: nothing. */
struct half_life {
	int64_t n_checks, began_ms, resumes;
};
/* For queue 0 of a topic. It borrows from the half, and from t until the next copy. */
struct message half_copy(struct transactions *t, const struct message *half, const char *topic,
			 struct half_life life);
/* Gives it the topic and the queue that it was sent to. */
void half_restore(struct message *m);
/* Its topic was deleted, though there may be one of that name again. */
bool half_is_orphan(const struct transactions *t, const struct message *half);
/* Ends an open half; outcome NULL: by a rollback. After an error of sends_append() it is open. */
NODISCARD int half_end(struct transactions *t, int64_t id, struct message *outcome);

/* ---- inbox.c ---- */

/* Does what a request asks for the record that it names. After MOSAIC_E_AGAIN it runs again.
 * MOSAIC_PENDING means that the function has taken care of the response. */
typedef struct send_result (*inbox_fn)(struct transactions *t, const struct request *req,
				       const struct message *m);
void inbox_init(struct transactions *t);
/* Answers the request; with 0 when what run() has appended is as safe as a message. */
void inbox_add(struct transactions *t, const struct request *req, int64_t phys_offset,
	       inbox_fn run);
void inbox_lead(struct transactions *t, bool leads);

/* ---- check.c, resume.c, apache.c: their shares of struct window_ops ---- */

int64_t check_due(void *transactions, int64_t id, int64_t tags_code);
int check_act(void *transactions, struct window_turn *turn);

void resume_replay(struct transactions *t, const struct message *m);
void resume_save(struct transactions *t, struct buf *out);
NODISCARD int resume_load(struct transactions *t, struct mosaic_slice saved);

void apache_halves_replay(struct transactions *t, const struct message *m);
void apache_halves_replayed(struct transactions *t); /* all of the log is */

#endif
