/*
 * A log over a store and a flush policy in one thread, with a ledger of what was sent and what was
 * promised about it. Time, threads and the order of everything follow from the seed.
 *
 *   world_init(&w, ...);
 *   world_open(&w, dir)   recovery; 0 or a reason
 *   world_send(&w)        one message that the ledger remembers
 *   world_turn(&w)        something happens: a thread goes on, an answer comes, time passes
 *   world_check(&w, ...)  what the log has is held against the ledger
 *   world_close(&w)
 */
#ifndef FAULT_WORLD_H
#define FAULT_WORLD_H

#include "log/log_priv.h" /* tests look inside */
#include "recovery/carryover.h"
#include "support/fake_host.h"

#include <mosaic/draft/reopen.h>
#include <mosaic/plugin.h>

#define TOPICS 3
#define QUEUES 2
#define SENT_MOST 30000
#define NEVER UINT64_MAX
#define WATCHES 4

struct world;

struct sent {
	struct gate_wait wait;
	uint32_t serial; /* never used twice: the body tells whose it is */
	uint32_t body_len;
	int topic, queue_id;
	int64_t index;
	uint64_t at, end;
	uint64_t sent_at;     /* disk_now() */
	uint64_t promised_at; /* from when on it must survive a power cut; NEVER */
	bool is_answered;
	enum gate_result result;
};

/* Who stands above the log and opens it; in a world without one the log is alone. */
struct world_owner {
	void (*create)(struct world *w); /* w->log is there, not open */
	int (*open)(struct world *w);    /* ends with w->open */
	int (*close)(struct world *w, struct mosaic_req *req);
	void (*destroy)(struct world *w);
};

struct world {
	const struct world_owner *owner; /* NULL: none */
	void *owner_ctx;
	uint32_t closed_topics; /* bit t: nothing is sent to this one */
	struct index_shape index; /* if set, each message has its own key, and is searched by it */
	struct mosaic_ext_reopen reopen_extension;
	struct mosaic_reopen_state reopen;
	struct carryover carryover;
	struct fake_host h;
	int64_t wall_offset_ms; /* at the next opening */
	const struct mosaic_plugin *store_plugin, *flush_plugin;
	void *store_options, *flush_options;
	struct mosaic_store *store;
	struct mosaic_flush *flush;
	struct log *log;
	struct mosaic_watch *watches[WATCHES];
	struct log_open_req open;
	struct mosaic_error failure;
	bool has_failed; /* to be told to the log */
	uint64_t seed;
	struct sent *sent;
	uint32_t n_sent, serial;
	uint64_t n_refused;
	char why[512];
};

void world_init(struct world *w, const struct mosaic_plugin *store,
		const struct mosaic_plugin *flush, uint64_t seed);
/* With the defaults of an asynchronous policy, seconds behind, instead of a tenth of one. */
void world_flush_late(struct world *w);
void world_fini(struct world *w);
uint64_t world_draw(struct world *w, uint64_t below);
/* NULL or why it does not open. What was sent and promised before counts as promised. */
const char *world_open(struct world *w, const char *dir);
/* The messages that recovery has found are in the log and in the ledger; the rest is forgotten. */
void world_adopt(struct world *w);
/* 0 or what log_append said, after waiting for room. */
int world_send(struct world *w);
void world_turn(struct world *w);
/* Turns until this is true; false: it will not come. */
bool world_wait(struct world *w, const bool *is_done);
const char *world_topic(int topic);
/* Says what is wrong: the text, in w->why. */
const char *world_wrong(struct world *w, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/*
 * NULL, or what is wrong: of the first n_sent messages of the ledger the log must have a first
 * part, whole and in its queues, that has all that was promised until `now`.
 */
const char *world_check(struct world *w, uint32_t n_sent, uint64_t now);
/* The status of closing. */
int world_close(struct world *w);
/* Makes the next world_close() keep the queues in memory for world_open(), as a role change can. */
void world_keep_queues(struct world *w);

#endif
