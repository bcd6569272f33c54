/*
 * A record is formatted twice: once to measure it, and once into memory of that size. Text from a
 * client is escaped, so that the text cannot end a record or control a terminal.
 */
#include "record.h"
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define VALUE_BYTES_MAX 512
#define BODY_BYTES_MAX 16384
#define RESULT_BYTES 256 /* enough for the text of record_end() */
#define MASK "***"

/* RocketMQ request codes. */
#define UPDATE_BROKER_CONFIG 25
#define PUT_KV_CONFIG 100
#define UPDATE_NAMESRV_CONFIG 318

struct output {
	char *text; /* NULL while measuring */
	size_t len;
	bool is_truncated;
};

static struct mosaic_slice slice_of(const char *text)
{
	return (struct mosaic_slice){ (const uint8_t *)text, strlen(text) };
}

static void put_bytes(struct output *out, const void *bytes, size_t len)
{
	if (out->text)
		memcpy(out->text + out->len, bytes, len);
	out->len += len;
}

static void put(struct output *out, const char *text)
{
	put_bytes(out, text, strlen(text));
}

/* ---- JSON strings ---- */

/* Returns the length of the UTF-8 character at `at`, or 0 if the bytes are not valid UTF-8. */
static size_t decode(const uint8_t *at, size_t left, uint32_t *point)
{
	static const uint32_t smallest[] = { 0, 0, 0x80, 0x800, 0x10000 };
	size_t len = *at < 0x80 ? 1 : *at < 0xC0 ? 0 : *at < 0xE0 ? 2 : *at < 0xF0 ? 3 : 4;
	if (len == 0 || len > left || *at > 0xF4)
		return 0;
	*point = len == 1 ? *at : *at & (0x7Fu >> len);
	for (size_t i = 1; i < len; i++) {
		if ((at[i] & 0xC0) != 0x80)
			return 0;
		*point = *point << 6 | (at[i] & 0x3Fu);
	}
	bool is_surrogate = *point >= 0xD800 && *point <= 0xDFFF;
	return *point < smallest[len] || *point > 0x10FFFF || is_surrogate ? 0 : len;
}

/* Returns true for control characters, line separators and text direction marks. */
static bool is_control(uint32_t point)
{
	return point < 0x20 || (point >= 0x7F && point <= 0x9F) || point == 0x61C ||
	       point == 0x200E || point == 0x200F || (point >= 0x2028 && point <= 0x202E) ||
	       (point >= 0x2066 && point <= 0x2069);
}

static void put_escaped(struct output *out, struct mosaic_slice text)
{
	for (size_t at = 0; at < text.len;) {
		uint32_t point = 0;
		size_t len = decode(text.ptr + at, text.len - at, &point);
		char escape[16];
		if (len == 0) {
			put(out, "\\ufffd");
		} else if (point == '\n') {
			put(out, "\\n");
		} else if (is_control(point)) {
			snprintf(escape, sizeof(escape), "\\u%04" PRIx32, point);
			put(out, escape);
		} else {
			put(out, point == '"' || point == '\\' ? "\\" : "");
			put_bytes(out, text.ptr + at, len);
		}
		at += len > 0 ? len : 1;
	}
}

static struct mosaic_slice limited(struct output *out, struct mosaic_slice text, size_t max)
{
	out->is_truncated |= text.len > max;
	return (struct mosaic_slice){ text.ptr, text.len < max ? text.len : max };
}

static void put_string(struct output *out, struct mosaic_slice text)
{
	put(out, "\"");
	put_escaped(out, limited(out, text, VALUE_BYTES_MAX));
	put(out, "\"");
}

/* Appends a member, unless its value is empty. */
static void put_member(struct output *out, const char *name, const char *value)
{
	if (!*value)
		return;
	put(out, ",\"");
	put(out, name);
	put(out, "\":");
	put_string(out, slice_of(value));
}

/* ---- secrets ---- */

static bool mentions_secret(struct mosaic_slice text)
{
	static const char *const words[] = { "password",   "passwd", "passphrase", "secret",
					     "credential", "token",  "accesskey",  "privatekey" };
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		for (size_t at = 0, len = strlen(words[i]); at + len <= text.len; at++)
			if (strncasecmp((const char *)text.ptr + at, words[i], len) == 0)
				return true;
	return false;
}

/* Returns the length of the first line with its line feed. In Java properties, a backslash at the
 * end of a line joins the next line to it. */
static size_t logical_line_len(struct mosaic_slice text)
{
	bool is_escaped = false;
	for (size_t i = 0; i < text.len; i++) {
		if (text.ptr[i] == '\n' && !is_escaped)
			return i + 1;
		if (text.ptr[i] != '\r')
			is_escaped = text.ptr[i] == '\\';
	}
	return text.len;
}

/* Appends configuration lines. Of a line that mentions a secret, only the key is kept. */
static void put_settings(struct output *out, struct mosaic_slice text)
{
	while (text.len > 0) {
		struct mosaic_slice line = { text.ptr, logical_line_len(text) };
		struct mosaic_slice key = { text.ptr, 0 };
		if (mentions_secret(line)) {
			while (key.len < line.len && !strchr("=: \t", line.ptr[key.len]))
				key.len++;
			put_escaped(out, key);
			put(out, "=" MASK "\\n");
		} else {
			put_escaped(out, line);
		}
		text = (struct mosaic_slice){ text.ptr + line.len, text.len - line.len };
	}
}

static bool is_secret_field(const struct mosaic_request *request, struct mosaic_slice name)
{
	bool is_kv_value = request->code == PUT_KV_CONFIG && name.len == 5 &&
			   memcmp(name.ptr, "value", 5) == 0;
	struct mosaic_slice label = is_kv_value ? request->field(request, "key") : name;
	return label.len > VALUE_BYTES_MAX || mentions_secret(label);
}

/* ---- records ---- */

static void put_time(struct output *out, uint64_t wall_ms)
{
	time_t seconds = (time_t)(wall_ms / 1000);
	struct tm tm = { 0 };
	char text[64];
	gmtime_r(&seconds, &tm);
	size_t len = strftime(text, sizeof(text), "{\"time\":\"%Y-%m-%dT%H:%M:%S", &tm);
	snprintf(text + len, sizeof(text) - len, ".%03uZ\"", (unsigned)(wall_ms % 1000));
	put(out, text);
}

static void put_fields(struct output *out, const struct mosaic_request *request)
{
	for (uint64_t i = 0; i < request->n_fields; i++) {
		const struct mosaic_field *f = &request->fields[i];
		put(out, i == 0 ? ",\"fields\":{" : ",");
		put_string(out, f->name);
		put(out, ":");
		put_string(out, is_secret_field(request, f->name) ? slice_of(MASK) : f->value);
	}
	put(out, request->n_fields > 0 ? "}" : "");
}

static void put_body(struct output *out, const struct mosaic_request *request)
{
	struct mosaic_slice body = limited(out, request->body, BODY_BYTES_MAX);
	if (body.len == 0)
		return;
	put(out, ",\"body\":\"");
	if (request->code == UPDATE_BROKER_CONFIG || request->code == UPDATE_NAMESRV_CONFIG)
		put_settings(out, body);
	else
		put_escaped(out, body);
	put(out, "\"");
}

static void put_request(struct output *out, const struct mosaic_request *request, uint64_t wall_ms)
{
	put_time(out, wall_ms);
	put_member(out, "server", *request->server ? request->server : "NameServer");
	put_member(out, "request", request->name);
	put_member(out, "user", request->user);
	put_member(out, "address", request->address);
	put_member(out, "topic", request->topic);
	put_member(out, "group", request->group);
	put_fields(out, request);
	put_body(out, request);
	put(out, out->is_truncated ? ",\"truncated\":true" : "");
}

static struct record *allocate(const struct mosaic_host *host, size_t text_bytes)
{
	size_t size = sizeof(struct record) + text_bytes;
	struct record *record = host->alloc(host, size);
	if (record)
		*record = (struct record){ .size = size };
	return record;
}

struct record *record_begin(const struct mosaic_host *host, const struct mosaic_request *request)
{
	uint64_t wall_ms = host->wall_ms(host);
	struct output out = { 0 };
	put_request(&out, request, wall_ms);
	struct record *record = allocate(host, out.len + RESULT_BYTES);
	if (!record)
		return NULL;
	out = (struct output){ .text = record->text };
	put_request(&out, request, wall_ms);
	record->len = out.len;
	return record;
}

void record_end(struct record *record, const struct mosaic_result *result)
{
	static const char *const outcomes[] = { "handled", "refused", "denied", "abandoned" };
	char refuser[96] = "";
	if (*result->refused_by) /* the name of a plugin needs no escaping */
		snprintf(refuser, sizeof(refuser), ",\"refusedBy\":\"%.64s\"", result->refused_by);
	record->len += (size_t)snprintf(
		record->text + record->len, RESULT_BYTES,
		",\"outcome\":\"%s\"%s,\"code\":%" PRId32 ",\"micros\":%" PRIu64 "}\n",
		result->outcome <= MOSAIC_ABANDONED ? outcomes[result->outcome] : "unknown",
		refuser, result->code, result->duration_ns / 1000);
}

struct record *record_of_gap(const struct mosaic_host *host, uint64_t count)
{
	struct record *record = allocate(host, RESULT_BYTES);
	if (!record)
		return NULL;
	struct output out = { .text = record->text };
	char tail[48];
	put_time(&out, host->wall_ms(host));
	snprintf(tail, sizeof(tail), ",\"missingRecords\":%" PRIu64 "}\n", count);
	put(&out, tail);
	record->len = out.len;
	return record;
}
