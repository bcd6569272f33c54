/* Searches brokers and their archives for a key or a producer's message ID, page by page. */
#ifndef TOOLS_KEY_SEARCH_H
#define TOOLS_KEY_SEARCH_H

#include "common/progress.h"
#include "session/admin.h"

struct key_search {
	struct admin *admin;
	const char *topic, *key;
	int64_t from_ms, to_ms; /* store times, both inclusive */
	bool uses_id_time;      /* the search may end after a match near the time in an ID */
	bool is_lenient;        /* does not report missed rescued or damaged messages */
	admin_found_fn found;
	void *ctx;

	struct admin_broker *broker; /* during found(): the message's broker */
	int64_t n_batches, n_batches_left; /* of the archive that is being searched */
	/* The objects map broker names to the log offset below which to search. */
	json_t *archives, *pending;
	/* Broker name -> [log offset, store time] at which its search continues, and the log offset
	 * below which the archive follows. */
	json_t *logs;
	struct mosaic_slice word; /* the part of the key that brokers are asked for */
	int64_t pass;
	bool has_id_match;
	struct progress progress;
};

/* Searches a broker's commit log, up to about admin->search_limit messages. It notes the rest of
 * the log and the archive for key_search_next(). Returns false if the broker has no key index;
 * admin->err then explains that. */
bool key_search_log(struct key_search *s, struct admin_broker *b);
/* Does that on all brokers. Each function names what may be missing with admin_miss(). */
void key_search_logs(struct key_search *s);
/* Continues one commit log up to the limit again, or else searches one more page of the archives.
 * Returns false if none was left. */
bool key_search_next(struct key_search *s);
/* Searches all remaining pages, and shows the progress on a terminal. */
void key_search_finish(struct key_search *s);
/* Like key_search_finish(), but leaves out the rest of the commit logs, and the console searches
 * only a few pages. Returns false if pages of an archive are left. */
bool key_search_archives(struct key_search *s);
/* Runs key_search_log() and key_search_archives(), frees the search, and returns as the former. */
bool key_search_broker(struct key_search *s, struct admin_broker *b);
/* Returns the position of the search, which the caller owns. A search that continues there with
 * key_search_next() finds each remaining match once. */
json_t *key_search_cursor(const struct key_search *s);
/* Continues at a cursor, in place of key_search_logs(). Returns false if it is not valid. */
bool key_search_resume(struct key_search *s, json_t *cursor);
void key_search_free(struct key_search *s);

#endif
