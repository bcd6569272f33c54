/*
 * This log as a replica among others: starts the replication plugin in a role and gives it the log
 * and the network, as mosaic/replication.h says.
 *
 *   replica_load    what slaves did not have is hidden (hide.h) -> epochs
 *   replica_open    a master writes its own epoch; a slave's log becomes a copy -> the plugin
 *   replica_follow  a slave has heard who its master is
 *   replica_close   the plugin, before the log closes
 *
 * Failure modes: epochs that cannot be read or written end the opening, as nobody could say later
 * whose bytes these are; a slave that must go back asks its owner to open the log anew (cut). All
 * [core].
 */
#ifndef LOG_REPLICA_PORT_H
#define LOG_REPLICA_PORT_H

#include "log/epoch_file.h"
#include "log/hide.h"
#include "log/lend.h"
#include "log/log.h"

struct replica_config {
	struct log *log; /* with the plugin in its configuration */
	const struct mosaic_transport_ops *transport_ops;
	struct mosaic_transport *transport;
	const char *group;  /* brokerName */
	const uint64_t *group_id; /* see struct mosaic_replication_port */
	uint64_t replica;   /* permanent, unique in the group, from 1 */
	uint64_t incarnation; /* of the process, with automatic failover; 0: the replica number */
	uint64_t store_caps;
	bool is_all_copied; /* it has nothing but what another replica has had too */
	const char *listen; /* where the other replicas find it */
	void *ctx;
	/* The log must end at `upto`: close everything, keep what is behind `own`, and open it with
	 * this bound. Not inside a call of the plugin. */
	void (*cut)(void *ctx, uint64_t upto, uint64_t own, const char *why);
	/* The state of another replica has changed; perhaps inside a call. May be NULL. */
	void (*changed)(void *ctx);
	/* An append waits for replica_set_tables(). Called inside a call of the plugin. If NULL,
	 * appends never wait. */
	void (*needs_tables)(void *ctx);
};

/* Where the whole records of a log end, and the epoch of the last one. 0, 0: it is empty. */
struct replica_tip {
	uint64_t end;
	uint32_t epoch;
};

/* What a slave gives up when its master lacks it. */
enum replica_cuts {
	REPLICA_CUTS_UNPROMISED, /* what no acknowledgement has waited for */
	REPLICA_CUTS_NOTHING,
	REPLICA_CUTS_ANYTHING,
	REPLICA_CUTS_INVISIBLE /* the records that were never published to consumers (rule F8) */
};

struct replica {
	struct replica_config config;
	const struct mosaic_host *host;
	struct mosaic_replication_port port;
	struct epoch_file file;
	struct hide hide;
	struct lend lend;
	struct replica_tip loaded; /* as the log was found */
	bool has_crashed;          /* before that */
	bool was_closed;  /* cleanly, even if its queues then had to be rebuilt as after a crash */
	uint32_t known_epoch;      /* of other replicas: a master takes a higher one */
	/* With automatic failover, the epoch in the group record; otherwise 0. A master opens with
	 * this epoch, and a slave refuses a master of any other epoch. */
	uint32_t elected_epoch;
	const struct mosaic_replica_set *set; /* with which a master opens; may be NULL */
	enum replica_cuts cuts;
	uint64_t messages_end; /* with REPLICA_CUTS_UNPROMISED: what follows may be truncated */
	uint32_t tables_epoch; /* replica_set_tables() */
	uint64_t tables_begin;
	bool awaits_tables; /* an append was held back */
	bool is_restoring;
	uint32_t role; /* enum mosaic_role */
	char master[256]; /* of a slave: where it listens; "": not known */
	bool is_classic;  /* it speaks RocketMQ's protocol */
	uint64_t master_begin;
	uint32_t listen_port; /* that was bound */
	struct mosaic_error err;
	bool is_open; /* the plugin is */
	struct mosaic_req *opening;
	struct mosaic_req step;
	struct mosaic_req *adding; /* an epoch, for the plugin */
	bool has_new_master;       /* who waits until that is done */
	struct mosaic_req *room;   /* the plugin waits */
	struct mosaic_req room_told;
	bool asked_for_room;
	struct mosaic_req cutting;
	uint64_t cut_to, cut_own;
	char cut_why[256];
};

void replica_init(struct replica *r, const struct replica_config *config);
/* The log is open and nothing was appended since. done() with a status, and r->err filled. */
void replica_load(struct replica *r, struct mosaic_req *req);
/* Before it opens as a slave: it copies from the slave that listens there. */
void replica_restore_from(struct replica *r, const char *slave);
/* After replica_load(), and it ends like that. */
void replica_open(struct replica *r, enum mosaic_role role, struct mosaic_req *req);
/* "host:port"; NULL: nobody is master now. */
void replica_follow(struct replica *r, const char *master);
/* The master speaks RocketMQ's protocol (mosaic/replication.h: CLASSIC), and its log begins there.
 * Before replica_follow. */
void replica_set_classic(struct replica *r, bool is_classic, uint64_t begin);
void replica_set_cuts(struct replica *r, enum replica_cuts cuts);
/* Lets the log grow by the bytes of all epochs up to `epoch`, because the master's tables of that
 * epoch are on disk; 0 stops it. The tables cover an empty log if it starts at or below `begin`. */
void replica_set_tables(struct replica *r, uint32_t epoch, uint64_t begin);
/* Gives an open master another in-sync set. Returns 0 or the plugin's error. */
NODISCARD int replica_require(struct replica *r, const struct mosaic_replica_set *set);
void replica_close(struct replica *r, struct mosaic_req *req);
void replica_fini(struct replica *r); /* after the log was closed */

/* ---- how it is: replica_state.c ---- */

struct replica_tip replica_tip(const struct replica *r);
uint64_t replica_epoch_start(const struct replica *r, uint32_t epoch); /* 0 if it is unknown */
/* Whether this log begins with all of the one that has this tip. */
bool replica_has(const struct replica *r, uint32_t epoch, uint64_t end);
/* Returns the number of the last epoch, even if it has no bytes yet, or 0. */
uint32_t replica_last_epoch(const struct replica *r);
/* Returns true if the tables on disk allow appending copied bytes at offset `at` (invariant M2). */
bool replica_has_tables(const struct replica *r, uint64_t at);
/* Returns true if a replica whose log ends at `tip` may take this one's tables (invariant M3). */
bool replica_may_serve_tables(const struct replica *r, struct replica_tip tip);
/* Returns true if the log has metadata changes and is known never to have had anything else. */
bool replica_has_only_changes(const struct replica *r);
/* Returns the end of the last record that has a queue entry and is no metadata change, or 0. */
uint64_t replica_messages_end(const struct replica *r);
/* What the plugin says; without one all is 0, and there are no replicas. */
struct mosaic_replication_status log_replication(const struct log *log);
bool log_replica_at(const struct log *log, uint32_t index, struct mosaic_replica *out);
static inline bool replica_copies(const struct mosaic_replica *other)
{
	return other->state == MOSAIC_REPLICA_BEHIND || other->state == MOSAIC_REPLICA_LEVEL;
}

#endif
