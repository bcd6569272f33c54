/* Additions to scene.h for a group with automatic failover. */
#ifndef SIM_FAILOVER_SCENE_H
#define SIM_FAILOVER_SCENE_H

#include "sim/scene.h"
#include "support/coord_memory.h"

enum group_shape {
	PAIR,        /* A and B; the last replica goes on alone */
	STRICT_PAIR, /* A and B; sends need both */
	TRIO         /* A, B and C; sends need two */
};

#define NOBODY MEMBERS

/* Creates a world in which nothing runs yet. */
struct world *group_create_stopped(enum group_shape shape);
/* Creates a group whose master is A, with TOPIC and with all replicas in the in-sync set. */
struct world *group_create(enum group_shape shape);

/* Returns the record that the coordinator has. Its version is 0 if there is none. */
struct group_record current_record(struct world *w);
void set_record(struct world *w, const struct group_record *record);
/* Returns the id of the replica's entry in the record, or 0. */
int64_t id_of(struct world *w, enum who who);
bool is_member(struct world *w, enum who who);
/* Returns the master in the record if that replica serves as the master, or else NOBODY. */
enum who serving_master(struct world *w);
/* Runs the cluster until the record has n members, and a serving master. */
void await_set(struct world *w, uint32_t n);

/* Restarts the replica with or without automatic failover, and then runs the cluster. */
void switch_failover(struct world *w, enum who who, bool is_on, uint64_t settle_ms);
/* Cuts the replica off from all other servers, but not from the client. */
void isolate(struct world *w, enum who who);
/* Breaks the connections that one replica opens to a port of another. */
void break_port(struct world *w, enum who from, enum who to, uint32_t port, enum port_fault fault);
void heal(struct world *w);
/* Deletes a metadata file and its .bak. */
void lose_file(struct world *w, enum who who, const char *name);
/* Sends to the serving master until one send is acknowledged. Returns the elapsed time. */
uint64_t ms_until_acknowledged(struct world *w);
/* Sends a lock or unlock request for one queue, and returns the response code. */
int32_t request_lock(struct world *w, enum who who, int32_t code, const char *client);
/* Requests the lock of one queue. Returns true if the client gets it. */
bool lock_queue(struct world *w, enum who who, const char *client);
void unlock_queue(struct world *w, enum who who, const char *client);
/* Returns a row of GET_BROKER_RUNTIME_INFO, or -1. */
int64_t metric_of(struct world *w, enum who who, const char *name);
/* Runs the cluster until a log line contains the text, for at most 10 s. */
bool await_log(struct world *w, const char *text);

#endif
