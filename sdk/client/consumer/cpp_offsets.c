#include "consumer/cpp_offsets.h"
#include <errno.h>
#include <stdlib.h>

#define SIGNATURE "22 serialization::archive"
#define ARCHIVE_VERSION 10 /* an old one, because Boost refuses versions above its own */

/* Reads `count` numbers and returns the last one, or -1 if one is missing or negative. */
static int64_t read_numbers(const char **at, int count)
{
	int64_t value = -1;
	for (int i = 0; i < count; i++) {
		char *end;
		errno = 0;
		value = strtoll(*at, &end, 10);
		if (end == *at || errno != 0 || value < 0)
			return -1;
		*at = end;
	}
	return value;
}

static bool read_entry(const char **at, json_t *offsets)
{
	int64_t len = read_numbers(at, 1);
	if (len < 0 || strnlen(*at, (size_t)len + 1) <= (size_t)len)
		return false;
	json_t *queue = json_read(slice(*at + 1, (size_t)len), NULL);
	const char *topic = json_string_value(json_object_get(queue, "topic"));
	const char *broker = json_string_value(json_object_get(queue, "brokerName"));
	const json_t *id = json_object_get(queue, "queueId");
	*at += len + 1;
	int64_t offset = read_numbers(at, 1);
	bool is_valid = topic && broker && json_is_integer(id) && offset >= 0;
	if (is_valid) {
		struct buf key = BUF_INIT;
		buf_printf(&key, "%s@%s@%d", topic, broker, (int)json_integer_value(id));
		is_valid = json_object_set_new(offsets, buf_cstr(&key), json_integer(offset)) == 0;
		buf_free(&key);
	}
	json_decref(queue);
	return is_valid;
}

json_t *cpp_offsets_parse(const char *text)
{
	if (!slice_has_prefix(slice_str(text), SIGNATURE))
		return NULL;
	const char *at = text + strlen(SIGNATURE);
	int64_t count = read_numbers(&at, 4);
	if (count < 0 || read_numbers(&at, count > 0 ? 3 : 1) != 0)
		return NULL;
	json_t *offsets = json_object();
	while (count > 0 && read_entry(&at, offsets))
		count--;
	if (count == 0)
		return offsets;
	json_decref(offsets);
	return NULL;
}

static void format_entry(const char *key, int64_t offset, struct buf *out)
{
	const char *broker = strchr(key, '@') + 1, *id = strrchr(key, '@') + 1;
	struct buf queue = BUF_INIT;
	struct json_writer w;
	jw_init(&w, &queue);
	jw_object(&w);
	jw_key(&w, "brokerName");
	jw_str(&w, slice(broker, (size_t)(id - broker) - 1));
	jw_put_i64(&w, "queueId", strtol(id, NULL, 10));
	jw_key(&w, "topic");
	jw_str(&w, slice(key, (size_t)(broker - key) - 1));
	jw_object_end(&w);
	const char *text = buf_cstr(&queue);
	buf_printf(out, " %zu %s %lld", strlen(text), text, (long long)offset);
	buf_free(&queue);
}

void cpp_offsets_format(json_t *offsets, struct buf *out)
{
	size_t count = json_object_size(offsets);
	const char *key;
	json_t *value;
	buf_printf(out, SIGNATURE " %d 0 0 %zu %s", ARCHIVE_VERSION, count, count ? "0 0 0" : "0");
	json_object_foreach(offsets, key, value)
		format_entry(key, json_integer_value(value), out);
	buf_append_byte(out, '\n');
}
