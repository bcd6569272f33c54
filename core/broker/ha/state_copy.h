/*
 * What a slave keeps beside its log is its master's too: topics, groups, consumer offsets and the
 * cursors of delay levels. It asks for them each second, then how far the master's log was by then,
 * and takes them over when its own log has come so far: no table names what is not there yet.
 *
 * Failure modes: a master that does not answer, or answers no, is asked again a second later; what
 * the slave has stays. All [core].
 */
#ifndef HA_STATE_COPY_H
#define HA_STATE_COPY_H

#include "cluster/registrar.h"
#include "delay/levels.h"
#include "timer/timers.h"

struct state_copy;

struct state_copy *state_copy_create(const struct tables *tables, struct levels *levels,
				     struct timers *timers, struct registrar *registrar);
/* is_left: whether the master's log cannot be had any more. Its place is looked for then, and its
 * tables are not taken: they may be those of an empty disk. Not called: it is there as long as it
 * answers. */
void state_copy_watch(struct state_copy *s, bool (*is_left)(void *ctx), void *ctx);
/* "ip:port" where clients dial the master: asks it from now on. */
void state_copy_from(struct state_copy *s, const char *master);
/* Instead, for a master that has got its log back from this slave: asks until it has the tables. */
void state_copy_once(struct state_copy *s, const char *slave, bool only_offsets,
		     void (*done)(void *ctx), void *ctx);
/* The master has other topics: the next round does not wait for its second. */
void state_copy_hurry(struct state_copy *s);
/* How often the tables were taken over. */
int64_t state_copy_count(const struct state_copy *s);
void state_copy_stop(struct state_copy *s);
void state_copy_destroy(struct state_copy *s); /* after the transport was closed */

#endif
