/*
 * What a broker is among those that have its name, and the one way to become something else.
 *
 *                 takes messages and   its log grows by   delay levels
 *                 changes of tables
 *   ROLE_MASTER   yes                  what it stores     deliver
 *   ROLE_WAITING  no                   nothing            wait
 *   ROLE_READER   no                   what it stores     deliver
 *   ROLE_SLAVE    no                   what it copies     wait for the master's copies
 *
 * A reader is a broker with an id above 0 that copies nobody: it serves what it has. A master waits
 * while slaves may still bring back what it has lost, and during a handover; its node refuses for
 * it. All [core].
 */
#ifndef BROKER_ROLE_H
#define BROKER_ROLE_H

#include "base/compiler.h"

struct broker;

enum broker_role {
	ROLE_NONE = 0, /* not open yet, or closing */
	ROLE_MASTER = 1,
	ROLE_READER = 2,
	ROLE_SLAVE = 4,
	ROLE_WAITING = 8,
	ROLE_ANY = ROLE_MASTER | ROLE_READER | ROLE_SLAVE | ROLE_WAITING
};

/*
 * In one turn of the loop: what only the old role does ends, the tables are fitted to the log that
 * there is now, what the new role does begins, and NameServers hear of the new id.
 *
 * What must be on the disk before is done before the call: whoever makes a master of a slave has
 * written its epoch and revealed its log to the end.
 */
void broker_set_role(struct broker *b, enum broker_role from, enum broker_role to, int64_t id);

#endif
