/*
 * An episode is a few faults and the recovery from them. It records what those faults may cost
 * according to docs/guarantees.md. The checkers accept exactly that and nothing more.
 */
#ifndef SIM_ROLES_EPISODE_H
#define SIM_ROLES_EPISODE_H

#include "sim/roles/exemptions.h"
#include "sim/simhost.h"

/* The queues that the clients use. */
enum test_queue {
	QUEUE_BUSY_0,
	QUEUE_BUSY_1,
	QUEUE_QUIET,  /* rarely written, so all of its messages expire */
	QUEUE_AUTO,   /* its topic is created by a send */
	QUEUE_TEMP_A, /* these two topics are deleted and created again */
	QUEUE_TEMP_B,
	QUEUE_RETRY, /* of the push consumer's group */
	N_QUEUES
};
extern const char *const queue_topics[N_QUEUES];
static inline int queue_id_of(enum test_queue queue) { return queue == QUEUE_BUSY_1; }

/* What may be lost of the writes of an episode. Writes of earlier episodes are never lost. */
enum loss {
	LOSS_NONE,
	LOSS_LOCAL, /* metadata changes whose response reported that no slave has them */
	LOSS_ANY,   /* also acknowledged messages and changes */
	N_LOSSES
};

/* How a metadata request ended. */
enum outcome {
	OUTCOME_REFUSED,    /* it has no effect */
	OUTCOME_REPLICATED, /* success */
	OUTCOME_LOCAL,      /* success, but no slave has the change */
	OUTCOME_FAILED,     /* an error after which it may be in effect */
	OUTCOME_UNANSWERED  /* it may take effect at any time until the episode ends */
};

struct episode {
	uint32_t number;
	struct exemptions *exemptions; /* of the whole run */
	enum loss loss;
	enum exemption loss_exemption; /* which accepts LOSS_ANY */
	uint32_t n_faults;
	uint64_t first_fault_ns;
	uint32_t n_restarts; /* outages and role changes: a broker opens its store again */
	bool has_clean_end;  /* a broker was stopped, or handed over */
	bool has_forced_promotion, has_power_cut, has_lost_disk;
	bool has_unsure_master; /* a master could not know whether its log had become shorter */
	bool has_blank_master;  /* a master lost its disk, and then served as a new one */
	bool has_failover;      /* masters are elected, so fewer exemptions apply */
	bool has_isolation;     /* a partition or a broker's pause */
};

void episode_add_fault(struct episode *e, uint64_t now_ns);
void episode_add_hand_over(struct episode *e, uint64_t now_ns);
/* Raises the loss to LOSS_ANY, or to LOSS_LOCAL for EXEMPT_LOST_LOCAL_CHANGE. */
void episode_allow_loss(struct episode *e, enum exemption exemption);
/* Returns true, and counts one use in x, if the episode may lose acknowledged writes. */
bool episode_excuses_loss(const struct episode *e, struct exemptions *x);
/* Returns true if a master may send running consumers back to where its log ended at opening. */
bool episode_may_rewind(const struct episode *e);
/* Returns true if a change that ended with this outcome must be in effect after this loss. */
bool outcome_survives(enum outcome outcome, enum loss loss);

/* The violations of one check. The check is repeated while there are any, until its deadline. */
struct findings {
	const struct sim *sim;
	struct exemptions exemptions; /* only the uses in an episode's last check are added up */
	uint32_t count;
	char first[400]; /* the first that the run reports (sim_checks); "" if none */
};
void findings_add(struct findings *f, const char *format, ...) PRINTF_LIKE(2, 3);

#endif
