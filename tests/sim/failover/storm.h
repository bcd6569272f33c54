/* The scenarios failover-*: many faults in a row, from which the group must recover unattended. */
#ifndef SIM_FAILOVER_STORM_H
#define SIM_FAILOVER_STORM_H

#include "sim/scenario.h"

void storm_run(struct cluster *c, const struct scenario *sc);
/* Copies the number of faults of each class that storm_run() has injected. */
void storm_count_faults(const struct cluster *c, uint32_t n_faults[N_FAULT_CLASSES]);

#endif
