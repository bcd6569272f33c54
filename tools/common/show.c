#include "common/show.h"
#include "common/output.h"
#include "common/table.h"
#include "wire/json.h"
#include "wire/props.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

const char show_format_help[] =
	"  --format FORMAT       text, json, or a format with these placeholders: %t topic,\n"
	"                        %b body, %B body size, %k keys, %g tag, %q queue, %o offset,\n"
	"                        %i message ID, %s store time (local), %S store time (ms since\n"
	"                        1970), %n broker, %{NAME} property NAME, \\n newline, \\t tab\n";

/* After "%{"; NULL: there is no end. */
static const char *name_end(const char *name)
{
	return strchr(name, '}');
}

const char *show_check(const char *format)
{
	for (const char *p = format; *p != '\0'; p++) {
		if (*p != '%')
			continue;
		p++;
		if (*p == '{' && name_end(p))
			p = name_end(p);
		else if (*p == '\0' || !strchr("%tbBkgqoisSn", *p))
			return p - 1;
	}
	return NULL;
}

static void put(const char *text)
{
	if (text)
		output_text(stdout, slice_str(text));
}

static void put_field(char field, const struct mosaic_received *m)
{
	char when[32];
	switch (field) {
	case 't': put(m->topic); break;
	case 'b': output_text(stdout, m->body); break;
	case 'B': printf("%zu", m->body.len); break;
	case 'k': put(m->keys); break;
	case 'g': put(m->tag); break;
	case 'q': printf("%d", m->queue_id); break;
	case 'o': printf("%" PRId64, m->queue_offset); break;
	case 'i': put(m->message_id); break;
	case 'S': printf("%" PRId64, m->store_ms); break;
	case 'n': put(m->broker); break;
	case 's':
		table_format_time(when, m->store_ms);
		put(when);
		break;
	default: putchar(field);
	}
}

/* name: up to '}'. */
static void put_property(const struct mosaic_received *m, const char *name)
{
	size_t len = (size_t)(name_end(name) - name);
	for (uint32_t i = 0; i < m->n_properties; i++)
		if (strlen(m->properties[i].name) == len &&
		    memcmp(m->properties[i].name, name, len) == 0)
			put(m->properties[i].value);
}

static void put_format(const char *format, const struct mosaic_received *m)
{
	for (const char *p = format; *p != '\0'; p++) {
		if (p[0] == '%' && p[1] == '{') {
			put_property(m, p + 2);
			p = name_end(p);
		} else if (*p == '%') {
			put_field(*++p, m);
		} else if (*p == '\\' && (p[1] == 'n' || p[1] == 't')) {
			putchar(*++p == 'n' ? '\n' : '\t');
		} else {
			putchar(*p);
		}
	}
}

/* A name that is no UTF-8 cannot be a member's: "properties_hex" has [NAME, VALUE] of these. */
static void put_properties(json_t *message, const struct mosaic_received *m)
{
	json_t *all = json_object(), *odd = json_array();
	for (uint32_t i = 0; i < m->n_properties; i++) {
		const char *name = m->properties[i].name;
		struct mosaic_slice value = slice_str(m->properties[i].value);
		if (strcmp(name, PROP_KEYS) == 0 || strcmp(name, PROP_TAGS) == 0)
			continue;
		output_member(all, name, value);
		if (!json_object_get(all, name))
			json_array_append_new(odd, json_pack("[oo]", output_hex(slice_str(name)),
							     output_hex(value)));
	}
	json_object_set_new(message, "properties", all);
	if (json_array_size(odd) > 0)
		json_object_set(message, "properties_hex", odd);
	json_decref(odd);
}

static void put_json(const struct mosaic_received *m)
{
	json_t *all = json_object();
	output_member(all, "topic", slice_str(m->topic));
	put_properties(all, m);
	output_member(all, "broker", slice_str(m->broker));
	json_object_set_new(all, "queue", json_integer(m->queue_id));
	json_object_set_new(all, "offset", json_integer(m->queue_offset));
	json_object_set_new(all, "stored_ms", json_integer(m->store_ms));
	output_member(all, "id", slice_str(m->message_id));
	output_member(all, "offset_id", slice_str(m->offset_id));
	output_member(all, "tag", slice_str(m->tag));
	output_member(all, "keys", slice_str(m->keys));
	output_member(all, "body", m->body);
	json_dumpf(all, stdout, JSON_COMPACT);
	putchar('\n');
	json_decref(all);
}

void show_received(const struct show *s, const struct mosaic_received *m)
{
	if (s->as_json) {
		put_json(m);
	} else if (s->format) {
		put_format(s->format, m);
	} else {
		printf("received %s queue %d offset %" PRId64 ": ", m->broker, m->queue_id,
		       m->queue_offset);
		output_text(stdout, m->body);
		putchar('\n');
	}
}
