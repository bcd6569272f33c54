/* The broker as a gateway's instance on an I/O thread sees it: each function sends a command. */
#ifndef THREADS_BROKER_API_H
#define THREADS_BROKER_API_H

#include "threads/clients.h"

/* Fills in lane->api, except for its limits and its transport. [main] */
void broker_api_init(struct gateway_lane *lane);

#endif
