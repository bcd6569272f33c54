/* The findings of the store commands, as text or JSON. */
#include "common/output.h"
#include "store/store.h"
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void report_put(struct report *r, const char *name, const char *text)
{
	json_t *object = json_object(), *value;
	const char *key;
	output_member(object, name, slice_str(text));
	json_object_foreach(object, key, value) {
		jw_key(&r->w, key);
		jw_cstr(&r->w, json_string_value(value));
	}
	json_decref(object);
}

/* A sentence, in which a name may stand. */
static void put_sentence(struct report *r, const char *name, const char *text)
{
	struct buf shown = BUF_INIT;
	output_escape(&shown, slice_str(text));
	jw_put_str(&r->w, name, buf_slice(&shown));
	buf_free(&shown);
}

void report_begin(struct report *r, const char *path, bool is_json)
{
	*r = (struct report){ .is_json = is_json };
	if (!is_json)
		return;
	jw_init(&r->w, &r->out);
	jw_object(&r->w);
	report_put(r, "directory", path);
}

void report_findings(struct report *r)
{
	if (!r->is_json)
		return;
	jw_key(&r->w, "findings");
	jw_array(&r->w);
}

const char *report_text(struct report *r, const char *format, ...)
{
	char text[1024];
	va_list args;
	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	buf_clear(&r->text);
	buf_append_str(&r->text, text);
	return buf_cstr(&r->text);
}

void report_add(struct report *r, const struct finding *f)
{
	*(f->is_note ? &r->n_notes : &r->n_errors) += 1;
	if (r->is_quiet || r->n_errors + r->n_notes > 1000)
		return;
	if (!r->is_json) {
		buf_printf(&r->out, "%s %s", f->is_note ? "note: " : "ERROR:", f->file);
		if (f->at >= 0)
			buf_printf(&r->out, " at %" PRId64, f->at);
		buf_printf(&r->out, ": %s.\n       %s. %s.\n", f->what, f->cost, f->action);
		return;
	}
	jw_object(&r->w);
	report_put(r, "severity", f->is_note ? "note" : "error");
	report_put(r, "file", f->file);
	if (f->at >= 0)
		jw_put_i64(&r->w, "offset", f->at);
	put_sentence(r, "what", f->what);
	put_sentence(r, "cost", f->cost);
	put_sentence(r, "action", f->action);
	jw_object_end(&r->w);
}

uint32_t report_end(struct report *r, const char *all_is_well)
{
	uint32_t n_errors = r->n_errors;
	if (r->is_json) {
		jw_array_end(&r->w);
		jw_put_i64(&r->w, "errors", n_errors);
		jw_put_i64(&r->w, "notes", r->n_notes);
		jw_object_end(&r->w);
		buf_append_byte(&r->out, '\n');
	} else if (n_errors + r->n_notes > 1000) {
		buf_printf(&r->out, "... and %u more.\n", n_errors + r->n_notes - 1000);
	}
	if (r->n_unfinished > 0)
		all_is_well = "Nothing is damaged, but the store holds data of Apache RocketMQ "
			      "features that Mosaic does not support.";
	if (!r->is_json && n_errors == 0)
		buf_printf(&r->out, "%s\n", all_is_well);
	else if (!r->is_json)
		buf_printf(&r->out, "%u error%s.\n", n_errors, n_errors == 1 ? "" : "s");
	output_lines(stdout, buf_cstr(&r->out));
	buf_free(&r->out);
	buf_free(&r->text);
	return n_errors;
}
