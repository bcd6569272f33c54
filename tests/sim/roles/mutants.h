/*
 * One mutant for each of the invariants M1 to M7 of metadata replication. The linker redirects the
 * function that enforces the invariant, and the checkers must notice.
 */
#ifndef SIM_ROLES_MUTANTS_H
#define SIM_ROLES_MUTANTS_H

enum metadata_mutant {
	MUTANT_NONE,
	MUTANT_IGNORES_CHANGE_RECORDS, /* M1 */
	MUTANT_COPIES_LOG_FIRST,       /* M2 */
	MUTANT_SERVES_ANY_TABLES,      /* M3 */
	MUTANT_REPLAYS_NOTHING,        /* M4 */
	MUTANT_NEVER_REBUILDS,         /* M5 */
	MUTANT_FORGETS_QUEUE_ENDS,     /* M6 */
	MUTANT_KEEPS_POP_STATE         /* M7 */
};

/* Selects the mutant for all brokers of the process. */
void metadata_mutant_set(enum metadata_mutant mutant);

#endif
