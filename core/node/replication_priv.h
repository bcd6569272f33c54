/* What replication.c (life), leading.c (with the master's id) and following.c share. */
#ifndef NODE_REPLICATION_PRIV_H
#define NODE_REPLICATION_PRIV_H

#include "node/broker_service.h"

/* ---- leading.c ---- */

/* After the first roll call: what a broker with the master's id opens as. */
enum replication_part leading_choose(struct broker_service *n);
/* The plugin is open as that of a master, and the broker is about to serve. */
void leading_begin(struct broker_service *n);
/* After each later roll call. */
void leading_judge(struct broker_service *n);
/* Of one that restores: goes on when the log is back. */
void leading_look_at_restore(struct broker_service *n);

/* ---- following.c ---- */

void following_start(struct broker_service *n);
/* registrar_config.master_is */
void following_master_is(void *ctx, const char *address, const char *ha_address);
/* roll_call.master_opens */
void following_master_opens(struct roll_call *rc, struct mosaic_slice address);
/* roll_call.promotion_begins */
void following_promotion_begins(struct roll_call *rc, struct mosaic_slice address);
/* After each roll call. */
void following_judge(struct broker_service *n);

/* ---- slave_progress.c ---- */

/* Call this when a slave's connection to its master, or its knowledge of the master, changes. */
void slave_progress_update(struct broker_service *n);
/* Returns true if the slave has every message that it ever confirmed to the current master. */
bool slave_progress_has_caught_up(const struct broker_service *n);

#endif
