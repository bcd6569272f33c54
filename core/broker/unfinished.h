/*
 * What Apache's broker has begun in a store and this one does not go on with:
 * access control, settings in RocksDB ... It is all left as it is, so that Apache's broker can go
 * on, and a start says what there is, how much, and what to do. All [core].
 */
#ifndef BROKER_UNFINISHED_H
#define BROKER_UNFINISHED_H

#include "metadata/tables.h"

#define UNFINISHED_UNCOUNTED (-1) /* nobody here reads RocksDB */

struct unfinished {
	struct mosaic_req req; /* done(): 0, or an error: the start would lose something */
	struct mosaic_error err;
	bool has_topics; /* in: config/topics.json is there */
	const struct tables *tables; /* private from here */
	struct mosaic_doc doc;
	uint32_t at;
	uint32_t topic_pos; /* in a walk over the topics with batch queues */
	struct topic *topic;
	char name[512];
};

/* The documents are loaded. done() may run inside the call. */
void unfinished_look(const struct tables *tables, struct unfinished *u);

/* ---- the same from outside, for `mosaic check` and `mosaic store verify`. [any] ---- */

struct unfinished_files {
	bool (*read)(void *ctx, const char *name, struct buf *content); /* false: it is not there */
	void *ctx;
	json_t *topics; /* topicConfigTable of topics.json; NULL: there is none */
	int64_t n_light; /* light queues */
};

struct unfinished_item {
	const char *file, *what, *todo;
	int64_t n; /* or UNFINISHED_UNCOUNTED */
	bool stops_start;
};

typedef void unfinished_fn(void *ctx, const struct unfinished_item *item);
void unfinished_survey(const struct unfinished_files *files, unfinished_fn *found, void *ctx);

#endif
