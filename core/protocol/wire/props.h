/*
 * Message properties as text: name \1 value \2 name \1 value \2 ... (MessageDecoder, 5.3.3). A
 * piece shorter than 3 bytes is ignored, name and value must both be non-empty, the trailing \2 may
 * be missing, of a repeated name the last one wins.
 */
#ifndef WIRE_PROPS_H
#define WIRE_PROPS_H

#include "base/buf.h"
#include "base/slice.h"

#define PROPS_MAX 32767 /* bytes on disk: a signed short */

/* Well-known names. */
#define PROP_KEYS "KEYS"
#define PROP_SHARDING_KEY "__SHARDINGKEY"
#define PROP_PRIORITY "_SYS_MSG_PRIORITY_"
#define PROP_LITE_TOPIC "__LITE_TOPIC"
#define PROP_TAGS "TAGS"
#define PROP_WAIT "WAIT"
#define PROP_DELAY "DELAY"
#define PROP_RETRY_TOPIC "RETRY_TOPIC"
/* The user who has set RETRY_TOPIC without the permission to publish to that topic. */
#define PROP_RETRY_TOPIC_CLAIMED_BY "RETRY_TOPIC_CLAIMED_BY"
#define PROP_REAL_TOPIC "REAL_TOPIC"
#define PROP_REAL_QUEUE_ID "REAL_QID"
#define PROP_TRAN_MSG "TRAN_MSG"
#define PROP_ORIGIN_MESSAGE_ID "ORIGIN_MESSAGE_ID"
#define PROP_MSG_REGION "MSG_REGION"
#define PROP_TRACE_ON "TRACE_ON"
#define PROP_CLUSTER "CLUSTER"
#define PROP_UNIQ_KEY "UNIQ_KEY"
#define PROP_POP_CK "POP_CK"

/* Returns true for a property that brokers or client libraries interpret. The name is not empty. */
bool props_is_reserved(struct mosaic_slice name);
/* Returns true if the text contains the byte 1 or 2, which separate properties. */
bool props_has_separator(struct mosaic_slice text);
/* Returns true for a valid name that affects neither delivery nor access control. */
bool props_is_user_name(struct mosaic_slice name);

struct props_iter {
	const uint8_t *at, *end;
};

static inline struct props_iter props_iter(struct mosaic_slice props)
{
	return (struct props_iter){ props.ptr, props.len != 0 ? props.ptr + props.len : props.ptr };
}

/* The next valid pair; false at the end. */
bool props_next(struct props_iter *it, struct mosaic_slice *name, struct mosaic_slice *value);
/* The value of a name (last one wins); ptr NULL when absent. */
struct mosaic_slice props_find(struct mosaic_slice props, const char *name);
/* What a message is found by, as props_find() has them, in one walk. */
struct props_labels {
	struct mosaic_slice tags, uniq_key, keys;
	bool affects_delivery; /* there is DELAY, TIMER_*, TRAN_MSG or POP_CK */
};
struct props_labels props_labels(struct mosaic_slice props);
/* Makes `out` the pairs in their order, but for some. */
void props_copy_without(struct mosaic_slice props, bool (*is_left_out)(struct mosaic_slice name),
			struct buf *out);
/* Makes `out` the pairs of both lists, and returns its contents. */
struct mosaic_slice props_join(struct mosaic_slice first, struct mosaic_slice second,
			       struct buf *out);
void props_append(struct buf *out, struct mosaic_slice name, struct mosaic_slice value);

/*
 * A set of properties being edited: parse, put, remove, then written in the order in which Java's
 * HashMap with 128 buckets would hold them (files are then equal byte for byte).
 */
#define PROPS_MAX_COUNT 8192 /* pairs: more do not fit into PROPS_MAX bytes */
#define PROPS_MAX_BUCKETS 16384 /* what a HashMap of so many pairs has grown to */

/* Large: not for the stack of a function that runs for each message. */
struct props_edit {
	/* prop_key_bit() of each name that was set: most names looked up are absent. */
	uint64_t hashes_seen;
	uint32_t count;
	uint32_t n_buckets; /* of that HashMap: grows with its pairs, never shrinks */
	struct {
		struct mosaic_slice name, value;
		uint32_t hash; /* h ^ h >>> 16 of Java's hashCode */
		uint32_t next; /* in its bucket, + 1; 0: none */
	} pairs[PROPS_MAX_COUNT]; /* in order of insertion */
	uint16_t first[PROPS_MAX_BUCKETS]; /* as next; only kept when there are many pairs */
};

/*
 * Names that are looked up for every message, with their hash: Java's hashCode, spread as HashMap
 * does. tests/unit/wire holds the numbers against hash_java().
 */
struct prop_key {
	const char *text;
	uint32_t len, hash;
};

extern const struct prop_key prop_key_cluster, prop_key_delay, prop_key_inner_num, prop_key_keys,
	prop_key_msg_region, prop_key_pop_ck, prop_key_tags, prop_key_timer_delay_ms,
	prop_key_timer_delay_sec, prop_key_timer_deliver_ms, prop_key_trace_on, prop_key_tran_msg,
	prop_key_uniq_key, prop_key_wait;
extern const struct prop_key *const prop_keys[];
extern const uint32_t prop_n_keys;

/* Keys as a set that one test looks for: their bits, joined by |. Other names share these bits. */
#define PROP_KEYS_ANY UINT64_MAX

static inline uint64_t prop_key_bit(const struct prop_key *key)
{
	return UINT64_C(1) << key->hash / 4 % 64; /* no two of prop_keys share this bit */
}

static inline bool props_edit_may_have(const struct props_edit *edit, uint64_t keys)
{
	return (edit->hashes_seen & keys) != 0;
}

/* Both return the pair's index, or `count` if there is none. Most lookups end without a search. */
uint32_t props_edit_search(const struct props_edit *edit, const struct prop_key *key);
static inline uint32_t props_edit_index(const struct props_edit *edit, const struct prop_key *key)
{
	return props_edit_may_have(edit, prop_key_bit(key)) ? props_edit_search(edit, key)
							    : edit->count;
}

/* 0, or MOSAIC_E_LIMIT when there are more than PROPS_MAX_COUNT pairs. Names and values borrow. */
NODISCARD int props_edit_parse(struct props_edit *edit, struct mosaic_slice props);
/* Sets or replaces (a replaced pair keeps its place, as in a Java map). 0 or MOSAIC_E_LIMIT. */
NODISCARD int props_edit_put(struct props_edit *edit, struct mosaic_slice name,
			     struct mosaic_slice value);
void props_edit_remove(struct props_edit *edit, const char *name);
struct mosaic_slice props_edit_find(const struct props_edit *edit, const char *name);
/* The same by a key that needs no hashing. */
NODISCARD int props_edit_set(struct props_edit *edit, const struct prop_key *key,
			     struct mosaic_slice value);
void props_edit_drop(struct props_edit *edit, const struct prop_key *key);
static inline struct mosaic_slice props_edit_get(const struct props_edit *edit,
						 const struct prop_key *key)
{
	uint32_t i = props_edit_index(edit, key);
	return i != edit->count ? edit->pairs[i].value : slice(NULL, 0);
}

size_t props_edit_len(const struct props_edit *edit); /* of its text */
/* Appends the text to out, each pair ended by \2. */
void props_edit_write(const struct props_edit *edit, struct buf *out);

#endif
