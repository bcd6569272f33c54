/* The tables of all topics with a deduplication window, within one memory limit. All [core]. */
#ifndef DEDUP_DEDUP_H
#define DEDUP_DEDUP_H

#include "messages/send_repeats.h"

struct dedup_options {
	uint64_t max_bytes;
	uint64_t load_timeout_ms;
};

enum dedup_limit { DEDUP_BY_OPTIONS, DEDUP_BY_RETENTION, DEDUP_BY_CLOCK };

struct dedup_topic {
	struct repeat_table table;
	uint32_t n_counted;   /* its part of dedup.n_chunks */
	int64_t forgotten_ms; /* of the newest message that a limit removed, or INT64_MIN */
	enum dedup_limit limit; /* the one that removed it */
	uint64_t n_repeats, n_unchecked;
	int64_t unchecked_ms; /* of the newest message without an ID of its own */
};

struct dedup {
	struct repeat_windows windows;
	struct tables tables;
	struct sends *sends;
	const struct dedup_options *options;
	struct map topics;           /* name -> struct dedup_topic */
	struct dedup_topic *largest; /* approximately; may be NULL */
	uint64_t n_chunks, n_repeats;
	struct mosaic_timer sweep;
	struct topics_watch watch;
	struct mosaic_timer standby; /* looks for windows on a slave */
	struct dedup_load *load; /* NULL unless the tables are being loaded */
	bool is_stopped;
};

struct dedup_status {
	int64_t n_messages, n_shortened;
	const char *shortest; /* the topic with the shortest of the shortened windows, or NULL */
	int64_t shortest_ms;
	enum dedup_limit limit; /* of that topic */
	/* Of the topics that got unchecked messages in the last hour, the one with the most. */
	const char *unchecked; /* may be NULL */
	uint64_t n_unchecked;
};

struct dedup *dedup_create(const struct tables *tables, struct sends *sends,
			   const struct dedup_options *options);
/* Keeps a slave's log in the page cache while a topic has a window, for a quick promotion. */
void dedup_stand_by(struct dedup *d);
void dedup_stop(struct dedup *d);
void dedup_destroy(struct dedup *d);
/* Returns the topic's table, and creates it if necessary. */
struct dedup_topic *dedup_topic_of(struct dedup *d, const struct topic *topic);
/* Counts the new chunks of `t`. Above the limit, removes the oldest chunks of the largest table. */
void dedup_enforce_limit(struct dedup *d, struct dedup_topic *t);
/* Records that the topic may lack the messages up to this time. */
void dedup_shorten(struct dedup_topic *t, int64_t forgotten_ms, enum dedup_limit limit);
struct dedup_status dedup_status(const struct dedup *d);

/* ---- load.c ---- */

/* Starts to load the tables. Call this once, before the log grows. */
void dedup_load_start(struct dedup *d);
/* Frees d->load. No read of it may complete later. */
void dedup_load_free(struct dedup *d);
/* Ends the load of a stopped feature, now or when its read has completed. */
void dedup_load_cancel(struct dedup *d);

#endif
