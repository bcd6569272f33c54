/* Deliberate bugs for test_failover_rules.c. Each one disables the rule with its number. */
#ifndef SIM_FAILOVER_MUTANTS_H
#define SIM_FAILOVER_MUTANTS_H

enum failover_mutant {
	NO_MUTANT,
	F1_COUNTS_ANY_SLAVE,
	F2_DROPS_BEFORE_SWAP,
	F3_IGNORES_JOINERS,
	F4_SHRINKS_BELOW_MINIMUM,
	F5_TRUSTS_ANY_INCARNATION,
	F6_ASKS_NO_MEMBER,
	F7_KEEPS_TERM,
	F8_TRUNCATES_ANYTHING,
	F9_WRITES_BACK_ALONE,
	F10_RESPONDS_EARLY,
	F10_FORGETS_LOCKS
};

void failover_mutant_set(enum failover_mutant mutant);

#endif
