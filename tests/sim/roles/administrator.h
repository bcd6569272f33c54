/*
 * A client that changes metadata at random, one request at a time: it creates, resizes and deletes
 * topics and groups, and resets consumer offsets. Like mqadmin, it sends each request to the broker
 * that its route names as master.
 */
#ifndef SIM_ROLES_ADMINISTRATOR_H
#define SIM_ROLES_ADMINISTRATOR_H

#include "sim/roles/catalog.h"
#include "sim/roles/history.h"

struct administrator {
	struct agent agent;
	struct history *history;
	struct catalog *catalog;
	struct mosaic_timer timer;
	uint64_t period_ns; /* 0: paused */
	uint32_t n_hurried; /* the next changes follow each other within milliseconds */
	bool is_busy;
	enum setting setting; /* of the latest request */
	int64_t value;
};

void administrator_start(struct administrator *a, struct cluster *c, struct history *h,
			 struct catalog *catalog);
void administrator_resume(struct administrator *a);
void administrator_pause(struct administrator *a);
void administrator_hurry(struct administrator *a, uint32_t n_changes);
/* Resets the idle group or deletes a topic, unless another request is in flight. */
void administrator_change_offsets(struct administrator *a, const char *address);
/* Sends the request that gives a setting this value. SETTING_ABSENT deletes a topic or group. */
void administrator_change(struct administrator *a, const char *address, enum setting setting,
			  int64_t value);

#endif
