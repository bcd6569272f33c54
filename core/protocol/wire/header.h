/*
 * The header of a remoting command in both encodings: JSON and ROCKETMQ binary.
 *
 * Decoding makes slices into the frame and allocates nothing. Encoding writes forward into memory
 * the caller lends. Rules and traps: RemotingCommand, RemotingSerializable, RocketMQSerializable
 * (5.3.3): values of extFields may be strings, numbers, booleans or null; unknown members, a
 * missing or unknown language and a null remark are fine; the binary form has a 16-bit code, and a
 * value of length 0 in it is null.
 */
#ifndef WIRE_HEADER_H
#define WIRE_HEADER_H

#include "base/compiler.h"
#include "base/num.h"
#include "base/slice.h"
#include "wire/language.h"

enum serialize_type {
	SERIALIZE_JSON = 0,
	SERIALIZE_BINARY = 1
};

enum header_flags {
	HEADER_RESPONSE = 1,
	HEADER_ONEWAY = 2
};

/* Ordinals of MQVersion that rules compare with. */
#define VERSION_V3_4_9 121
#define VERSION_V4_9_4 401
#define VERSION_V5_0_0 413
#define VERSION_V5_1_3 439
#define VERSION_V5_3_3 479 /* what we announce */

#define HEADER_MAX_FIELDS 96 /* 3 times the most that any client was seen to send */

/* value.ptr is NULL for a null value. */
struct field {
	struct mosaic_slice key, value;
};

struct header {
	int32_t code;
	int32_t version;
	int32_t opaque;
	int32_t flag;
	uint8_t serialize; /* enum serialize_type */
	uint8_t language;  /* enum language; LANGUAGE_OTHER when unknown */
	uint16_t n_fields;
	struct mosaic_slice remark; /* ptr NULL: absent */
	struct field fields[HEADER_MAX_FIELDS];
};

static inline bool header_is_response(const struct header *h)
{
	return (h->flag & HEADER_RESPONSE) != 0;
}

static inline bool header_is_oneway(const struct header *h)
{
	return (h->flag & HEADER_ONEWAY) != 0;
}

/* Decodes in place. Duplicate keys: the last one wins on look-up, as in a Java map.
 * 0, MOSAIC_E_CORRUPT, MOSAIC_E_LIMIT (too many fields). */
NODISCARD int header_decode(uint8_t *bytes, uint32_t len, uint8_t serialize, struct header *out);

/* The value of a field, NULL when absent or null. */
const struct mosaic_slice *header_find(const struct header *h, const char *key);
/* 0; MOSAIC_E_NOTFOUND when absent or null; MOSAIC_E_INVAL when it is no number of that size. Java
 * treats the last two alike: the field stays null. */
int header_i32(const struct header *h, const char *key, int32_t *out);
int header_i64(const struct header *h, const char *key, int64_t *out);
/* `fallback` when absent; "true" in any case is true, all else false. */
bool header_bool(const struct header *h, const char *key, bool fallback);
/* Empty slice (ptr NULL) when absent. */
struct mosaic_slice header_str(const struct header *h, const char *key);

/*
 * Writes one frame's prefix and header: begin, fields, remark, end. Nothing is checked on the way;
 * when the memory was too small, header_end returns 0 and nothing must be sent.
 * Codes that do not fit the binary form's 16 bits are written as JSON whatever was asked for.
 */
struct header_writer {
	uint8_t *start, *at, *limit; /* whole frame from its length word */
	uint8_t *mark;               /* binary: where the length of extFields goes */
	struct mosaic_slice remark;
	int32_t opaque, flag, version; /* JSON has them behind the fields */
	uint8_t serialize, language;
	bool failed, has_fields;
};

/* Bytes that are enough for a header without fields and remark. */
#define HEADER_ROOM 192
/* Bytes that are enough for one more field: JSON may need 6 bytes for one. */
#define HEADER_FIELD_ROOM(key_len, value_len) (16 + (key_len) + 6 * (size_t)(value_len))

void header_begin(struct header_writer *w, void *memory, size_t size, uint8_t serialize,
		  int32_t code, int32_t opaque, int32_t flag, uint8_t language, int32_t version);
void header_put(struct header_writer *w, const char *key, struct mosaic_slice value);
void header_put_str(struct header_writer *w, const char *key, const char *value);
void header_put_i64(struct header_writer *w, const char *key, int64_t value);
void header_put_bool(struct header_writer *w, const char *key, bool value);

/* Returns true if `text` certainly needs no escapes in JSON. */
bool header_is_plain(struct mosaic_slice text);

/* Writes `"key":"` and returns its end, or NULL if the caller must use header_put(). */
static inline __attribute__((always_inline)) uint8_t *
header_begin_plain(struct header_writer *w, const char *key, size_t value_len)
{
	static const char first[] = ",\"extFields\":{";
	size_t key_len = strlen(key);
	uint8_t *p = w->at;
	if (w->serialize != SERIALIZE_JSON ||
	    (size_t)(w->limit - p) < sizeof(first) + key_len + value_len + 5)
		return NULL;
	p = w->has_fields ? mempcpy(p, ",", 1) : mempcpy(p, first, sizeof(first) - 1);
	w->has_fields = true;
	p = mempcpy(p, "\"", 1);
	p = mempcpy(p, key, key_len);
	return mempcpy(p, "\":\"", 3);
}

/*
 * A faster header_put() for the responses on the message path. The key must be a string literal.
 * Neither key nor value may contain a character that JSON escapes. The value must not be NULL.
 */
static inline __attribute__((always_inline)) void
header_put_plain(struct header_writer *w, const char *key, struct mosaic_slice value)
{
	uint8_t *p = header_begin_plain(w, key, value.len);
	if (p)
		w->at = mempcpy(mempcpy(p, value.ptr, value.len), "\"", 1);
	else
		header_put(w, key, value);
}

static inline __attribute__((always_inline)) void
header_put_plain_i64(struct header_writer *w, const char *key, int64_t value)
{
	uint8_t *p = header_begin_plain(w, key, 20);
	if (p)
		w->at = mempcpy(p + num_format_i64(p, value), "\"", 1);
	else
		header_put_i64(w, key, value);
}

/* Puts every field of a decoded header, including null values and repeated keys, so that the
 * header's signature stays valid. Needs header_copy_room() bytes. */
void header_put_all(struct header_writer *w, const struct header *h);
/* Puts the fields of another header, but for the named ones (a list that ends with NULL, or NULL),
 * the sender's credentials and those with names that no field of the protocol could have. */
void header_copy_fields(struct header_writer *w, const struct header *h, const char *const *but);
size_t header_copy_room(const struct header *h); /* bytes that are enough for that */
/* Whether a copy with some more fields stays far from what makes a reader close the connection. */
bool header_can_be_copied(const struct header *h);
/* Borrowed until header_end. */
void header_put_remark(struct header_writer *w, struct mosaic_slice text);
/* Completes prefix and header for a body of body_len bytes; returns how many bytes of memory are
 * used: the body follows them. 0 when the memory was too small. */
uint32_t header_end(struct header_writer *w, uint32_t body_len);

#endif
