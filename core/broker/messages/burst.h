/* The end of a burst: of the requests that one read of a socket brought, or of whatever else has
 * appended messages. [core] */
#ifndef MESSAGES_BURST_H
#define MESSAGES_BURST_H

#include "log/log.h"
#include "messages/hold.h"

/* Flush and replication hear how far the log has grown, and pulls for which messages have come run.
 * Once, however many there were. */
void burst_end(struct log *log, struct holds *holds);

#endif
