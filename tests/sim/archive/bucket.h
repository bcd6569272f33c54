/*
 * A simulated object store, and an archive plugin that runs the real logic on it. A request takes
 * effect at one moment and is answered at a later one. It also takes effect if its node has died
 * in between.
 */
#ifndef SIM_ARCHIVE_BUCKET_H
#define SIM_ARCHIVE_BUCKET_H

#include "archive.h"
#include "sim/simhost.h"

struct bucket_object {
	char *name;
	uint8_t *bytes;
	size_t size;
};

struct bucket {
	struct sim *sim;
	struct bucket_object *objects; /* sorted by name */
	uint32_t n_objects;
	struct bucket_request *requests;

	/* The faults. A test may change them at any time. */
	uint64_t latency_ns;      /* of each request, on average */
	bool is_down;             /* requests fail without effect */
	uint32_t throttle_one_in; /* requests that get a 503; 0: none */
	uint32_t stall_one_in;    /* requests that take up to stall_ns longer; 0: none */
	uint64_t stall_ns;
	/* A master's plugin does not learn that its broker was fenced, as if the process had been
	 * paused right after each such check. */
	bool hides_fence;
	/* If set, a PUT stays in transit for as long as this returns true for its object. */
	bool (*holds_put)(const char *name);
};

/* The options of bucket_plugin. */
struct bucket_options {
	struct mosaic_archive_options common;
	struct bucket *bucket;
};

extern const struct mosaic_archive_ops bucket_plugin;

void bucket_init(struct bucket *b, struct sim *sim);
/* Call this function after sim_fini(). */
void bucket_fini(struct bucket *b);
/* Returns the position of the first object whose name is not less than `name`. */
uint32_t bucket_seek(const struct bucket *b, const char *name);
/* Returns the number of objects whose names begin with `prefix`. */
uint32_t bucket_count(const struct bucket *b, const char *prefix);

#endif
