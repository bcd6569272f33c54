/*
 * Replicas without brokers: replication plugins on logs that are bytes in memory, over the
 * simulated network. The test is who decides (`mosaic promote`, a controller): it says who is
 * master, appends there, and breaks what it likes.
 *
 * Each byte follows from its offset and the epoch that it was written in, so every log can be
 * checked by itself at any moment: a byte that is wrong was copied to the wrong place, or kept
 * when it should have gone.
 */
#ifndef SIM_REPLICAS_H
#define SIM_REPLICAS_H

#include "sim/simhost.h"
#include "sim/simnet.h"
#include <mosaic/replication.h>

#define REPLICAS_MOST 4
#define DISK_BYTES (4u << 20)
#define DISK_EPOCHS 512
#define SEGMENT_BYTES (16u << 10)

/* What outlives a process. Owned by the world. */
struct log_disk {
	uint8_t *bytes;
	uint64_t begin, end, durable, promised;
	uint64_t written; /* by the port's write_out() */
	struct mosaic_epoch epochs[DISK_EPOCHS];
	uint32_t n_epochs;
};

struct world;

struct replica {
	struct world *world;
	struct sim_node *node;
	uint32_t id;
	struct log_disk disk;
	/* While it runs. */
	bool is_up;
	const struct mosaic_host *transport_host, *host;
	struct mosaic_transport *transport;
	struct mosaic_replication *repl;
	struct mosaic_replication_port port;
	struct mosaic_req close, *room;
	struct sim_event has_room, look;
	uint64_t cut_to;
	bool is_cutting, is_reopening, is_adding;
	bool is_buffering; /* the plugin has called allow_buffering() */
	uint32_t n_pinned;
	uint64_t damaged_at; /* nobody may have the byte there; 0: all are well */
	uint64_t upto[HOST_WATERMARKS];
	uint32_t promise; /* of ACKABLE */
	/* The role that it was given last; a new process gets it again. */
	uint32_t role, epoch, flags;
	char master[32];
	uint32_t n_cuts;
};

struct world {
	struct sim sim;
	const struct mosaic_plugin *plugin;
	uint64_t options[16], transport_options[8];
	struct replica replicas[REPLICAS_MOST];
	uint32_t n_replicas;
	struct replica *master; /* who was made it last */
	uint32_t epoch;         /* the newest */
	uint32_t acks;          /* so many slaves must have what is acknowledged */
	bool may_lose;          /* stores without MOSAIC_STORE_CAP_CRASH */
	bool has_write_out;     /* with may_lose: a kill loses what is not written or durable */
	uint64_t write_out_ns;  /* time that write_out() takes; 0: up to 10 ms */
	bool flushes;           /* a master has on its disk what it appends */
	bool is_rough;          /* appends find no room, reads are cold, syncs take their time */
	/* What was acknowledged: so far, in these epochs. */
	struct log_disk acked;
};

/* options: "name=value" ..., NULL */
void world_init(struct world *w, const struct mosaic_plugin *plugin, uint32_t n, uint64_t seed,
		const char *const *options);
void world_fini(struct world *w);
void world_run(struct world *w, uint64_t ms);

/* Processes and machines. */
void replica_start(struct replica *r);
void replica_stop(struct replica *r); /* properly: nothing may be left */
void replica_kill(struct replica *r, uint32_t how);

/* Tells it its role. */
void replica_follow(struct replica *r, const struct replica *master, uint32_t flags);
void replica_lead(struct replica *r, uint32_t epoch);
/* As the manual command does it: nobody follows the old master any more, then the one that has most
 * leads. All take part but `without` (or NULL), which nobody can reach: it goes on as before until
 * it is told. False: one of the others does not run. */
bool world_promote(struct world *w, const struct replica *without);

/* The master's broker has appended so many bytes. False: it is refused (REPL-03). */
bool replica_append(struct replica *r, uint32_t len);
struct mosaic_replica replica_row(const struct replica *r, uint32_t index);

/* Every log that there is has only right bytes; what was acknowledged is at the master. */
void world_check(struct world *w);
/* In the end, without faults: all logs are the same. */
void world_check_equal(struct world *w);

#endif
