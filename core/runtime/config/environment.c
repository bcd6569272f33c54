/*
 * Turns environment variables into overrides: MOSAIC__BROKERS__1__MAX_MESSAGE sets
 * brokers[1].maxMessage. The double underscore keeps these names apart from other variables that
 * begin with MOSAIC_, such as those that Kubernetes defines for a Service named "mosaic-broker".
 */
#include "config/overrides.h"
#include <ctype.h>
#include <stdlib.h>

#define VALUE_PREFIX "MOSAIC__"
#define FILE_PREFIX "MOSAIC_FILE__"

static bool starts_with(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* A Service named "mosaic--x" gives MOSAIC__X_SERVICE_HOST, MOSAIC__X_PORT and similar names. */
static bool is_kubernetes_link(const char *variable, char *const *environment)
{
	for (; *environment; environment++) {
		const char *end = strstr(*environment, "_SERVICE_HOST=");
		size_t len = end ? (size_t)(end - *environment) : 0;
		if (len > 0 && strncmp(variable, *environment, len) == 0 &&
		    (starts_with(variable + len, "_SERVICE_") ||
		     starts_with(variable + len, "_PORT")))
			return true;
	}
	return false;
}

static void append_camel_case(struct buf *path, const char *key, size_t len)
{
	for (size_t i = 0; i < len; i++) {
		int byte = (unsigned char)key[i];
		int cased = i > 0 && key[i - 1] == '_' ? toupper(byte) : tolower(byte);
		if (byte != '_')
			buf_append_byte(path, (uint8_t)cased);
	}
}

static void append_path(struct buf *path, const char *keys)
{
	for (const char *key = keys, *end = keys; end; key = end ? end + 2 : NULL) {
		end = strstr(key, "__");
		size_t len = end ? (size_t)(end - key) : strlen(key);
		if (len > 0 && strspn(key, "0123456789") == len) {
			buf_printf(path, "[%.*s]", (int)len, key);
			continue;
		}
		buf_append_str(path, key == keys ? "" : ".");
		append_camel_case(path, key, len);
	}
}

static void add_variable(struct overrides *overrides, const char *variable, bool is_in_file)
{
	const char *equals = strchr(variable, '=');
	struct mosaic_slice text = slice_str(equals ? equals + 1 : "");
	/* An environment file with CRLF, or a Secret that `echo` has written, adds line breaks. */
	while (text.len > 0 && strchr("\r\n", text.ptr[text.len - 1]))
		text.len--;
	if (text.len == 0)
		return; /* Compose files and charts leave a variable empty to mean "not set" */
	char *name = slice_dup(slice(variable, (size_t)(equals - variable)));
	char *value = slice_dup(text);
	struct buf path = BUF_INIT;
	append_path(&path, name + strlen(is_in_file ? FILE_PREFIX : VALUE_PREFIX));
	overrides_add(overrides, name, slice_str(buf_cstr(&path)), value, is_in_file);
	buf_free(&path);
	free(value);
	free(name);
}

/* The environment has no order. Puts sections before their keys, indexes in ascending order, and a
 * value from a file last, so that it takes precedence. */
static int compare(const void *left, const void *right)
{
	const struct override *a = left, *b = right;
	int order = strverscmp(a->path, b->path);
	return order != 0 ? order : (int)a->is_in_file - (int)b->is_in_file;
}

void overrides_add_environment(struct overrides *overrides, char *const *environment)
{
	uint32_t first = overrides->count;
	for (char *const *variable = environment; *variable; variable++) {
		bool is_in_file = starts_with(*variable, FILE_PREFIX);
		if ((is_in_file || starts_with(*variable, VALUE_PREFIX)) &&
		    !is_kubernetes_link(*variable, environment))
			add_variable(overrides, *variable, is_in_file);
	}
	if (overrides->count > first)
		qsort(overrides->items + first, overrides->count - first,
		      sizeof(*overrides->items), compare);
}
