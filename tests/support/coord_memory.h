/*
 * A coordinator plugin for the simulator and unit tests. Its store is a struct that the test owns,
 * so several NameServers in one process can share the store, and the store outlives them.
 *
 *   static struct coord_memory shared;
 *   coord_memory_init(&shared, seed);
 *   config.coordinator = coord_memory_instance(&shared, 0);   struct namesrv_service_config
 *   shared.faults.stale_reads = 20;                           at any time
 *
 * The plugin allocates only through its host, so a simulated node may be killed at any moment.
 */
#ifndef SUPPORT_COORD_MEMORY_H
#define SUPPORT_COORD_MEMORY_H

#include "base/slice.h"
#include "plugin/loaded.h"
#include <mosaic/coordinator.h>

#define COORD_MEMORY_KEYS 4
#define COORD_MEMORY_INSTANCES 5
#define COORD_MEMORY_HISTORY 4 /* values of a key that a stale read chooses from */
#define COORD_MEMORY_LATE 4    /* swaps that wait to be run late */

/* Probabilities are in percent. */
struct coord_faults {
	uint32_t stale_reads;    /* a read returns one of the last values, or the missing key */
	uint32_t lost_swaps;     /* UNKNOWN, without effect */
	uint32_t lost_outcomes;  /* UNKNOWN, although the swap has run */
	uint32_t late_swaps;     /* UNKNOWN; the swap runs up to 40 requests later */
	uint32_t repeated_swaps; /* the swap runs twice, and the caller gets the second outcome */
	uint32_t max_delay_ms;   /* a request completes after a random time up to this */
	uint32_t commit_ms;      /* if not 0, each swap runs and completes only after this time */
	bool is_down;            /* no leader: reads fail and swaps end with NOT_LEADER */
	uint32_t followers;      /* a bit for each instance that refuses swaps with NOT_LEADER */
};

struct coord_value {
	uint32_t len;
	uint8_t bytes[MOSAIC_COORDINATOR_MAX_VALUE_BYTES];
};

struct coord_key {
	char name[MOSAIC_COORDINATOR_MAX_KEY_BYTES + 1];
	uint32_t n_swaps; /* the current value is history[n_swaps % COORD_MEMORY_HISTORY] */
	struct coord_value history[COORD_MEMORY_HISTORY];
};

struct coord_late_swap {
	struct coord_key *key; /* NULL: this slot is free */
	uint64_t at_request;
	struct coord_value expected, value;
};

struct coord_memory_options {
	struct coord_memory *shared;
	uint32_t index;
};

struct coord_memory {
	struct coord_faults faults;
	uint64_t n_requests, n_done; /* n_done: swaps that took effect */
	uint64_t n_slow_swaps;       /* swaps that have waited for faults.commit_ms */
	/* Called after each swap that took effect, so that a checker sees every record. */
	void (*on_swap)(void *ctx, const char *key, struct mosaic_slice value);
	void *ctx;
	/* The remaining members are private. */
	uint64_t random;
	struct loaded_plugin plugin;
	struct coord_memory_options options[COORD_MEMORY_INSTANCES];
	struct coord_key keys[COORD_MEMORY_KEYS];
	struct coord_late_swap late[COORD_MEMORY_LATE];
};

extern const struct mosaic_coordinator_ops coord_memory_ops;

void coord_memory_init(struct coord_memory *m, uint64_t seed);
/* Returns the plugin and options for one NameServer. Do not pass it to plugin_instance_free(). */
struct plugin_instance coord_memory_instance(struct coord_memory *m, uint32_t index);
/* Returns the committed value of a key. The result is empty if the key does not exist. */
struct mosaic_slice coord_memory_get(struct coord_memory *m, const char *key);
void coord_memory_set(struct coord_memory *m, const char *key, struct mosaic_slice value);
/* Loses all data, including old values and late swaps. */
void coord_memory_wipe(struct coord_memory *m);

#endif
