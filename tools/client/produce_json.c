/* --input json: messages that `mosaic consume --json` has printed, with their properties. */
#include "base/mem.h"
#include "base/num.h"
#include "client/produce.h"
#include "wire/json.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool produce_is_of_delivery(const char *name)
{
	static const char *const names[] = {
		"KEYS", "TAGS", "WAIT", "DELAY", "RETRY_TOPIC", "REAL_TOPIC", "REAL_QID",
		"TRAN_MSG", "PGROUP", "MIN_OFFSET", "MAX_OFFSET", "BUYER_ID", "ORIGIN_MESSAGE_ID",
		"TRANSFER_FLAG", "CORRECTION_FLAG", "MQ2_FLAG", "RECONSUME_TIME", "MSG_REGION",
		"TRACE_ON", "UNIQ_KEY", "EXTEND_UNIQ_INFO", "MAX_RECONSUME_TIMES",
		"CONSUME_START_TIME", "CLUSTER", "INSTANCE_ID", "CORRELATION_ID", "REPLY_TO_CLIENT",
		"TTL", "ARRIVE_TIME", "PUSH_REPLY_TIME", "MSG_TYPE", "POP_CK", "FIRST_POP_TIME",
		"DLQ_ORIGIN_TOPIC", "DLQ_ORIGIN_MESSAGE_ID", "INNER_NUM", "INNER_BASE",
		"__transactionId__", "TRAN_PREPARED_QUEUE_OFFSET", "TRANSACTION_CHECK_TIMES",
		"CHECK_IMMUNITY_TIME_IN_SECONDS", "RESENT_FROM", "TRANSACTION_BEGAN_MS",
		"TRANSACTION_RESUMES",
	};
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (strcmp(name, names[i]) == 0)
			return true;
	return strncmp(name, "TIMER_", 6) == 0;
}

/* A line on its way: its texts live as long as `texts`. */
struct json_line {
	struct produce *produce;
	json_t *texts;
	char why[200]; /* it is no message */
};

static bool refuse(struct json_line *l, const char *name, const char *fault)
{
	snprintf(l->why, sizeof(l->why), "\"%s\" %s", name, fault);
	return false;
}

/* A number is what people write; its digits count, which a fraction would not keep. */
static json_t *text_of(const json_t *value, const json_t *hex)
{
	if (json_is_integer(value))
		return json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(value));
	if (!json_is_null(value) || !json_is_string(hex))
		return json_is_string(value) ? json_incref((json_t *)(uintptr_t)value) : NULL;
	struct mosaic_slice digits = slice_str(json_string_value(hex));
	struct buf bytes = BUF_INIT;
	size_t n = digits.len / 2;
	json_t *text = NULL;
	if (num_parse_hex(digits, buf_room(&bytes, n + 1), n) == 0)
		text = json_stringn_nocheck((const char *)bytes.data, n);
	buf_free(&bytes);
	return text;
}

/* A member, or what NAME_hex has of it where it is no UTF-8. *out NULL: there is none. False: it is
 * no text. */
static bool read_text(struct json_line *l, const json_t *root, const char *name, const json_t **out)
{
	const json_t *value = json_object_get(root, name);
	struct buf hex_name = BUF_INIT;
	buf_printf(&hex_name, "%s_hex", name);
	const json_t *hex = json_object_get(root, buf_cstr(&hex_name));
	buf_free(&hex_name);
	*out = NULL;
	if (!hex && (!value || json_is_null(value)))
		return true;
	json_t *text = text_of(value ? value : json_null(), hex);
	if (!text)
		return refuse(l, name, "must be a JSON string; put it in quotes");
	json_array_append_new(l->texts, text);
	*out = text;
	return true;
}

/* The same for what is sent as a property. */
static bool read_value(struct json_line *l, const json_t *root, const char *name, const char **out)
{
	const json_t *text;
	if (!read_text(l, root, name, &text))
		return false;
	*out = json_string_value(text);
	const char *fault = *out && strlen(*out) < json_string_length(text)
				    ? "must not contain a NUL character"
				    : produce_text_fault(*out);
	return !fault || refuse(l, name, fault);
}

/* Whether this is what output_member() has written beside "NAME":null. */
static bool is_hex_of_other(const json_t *table, const char *name)
{
	size_t len = strlen(name);
	if (len < 4 || strcmp(name + len - 4, "_hex") != 0)
		return false;
	char *other = slice_dup(slice(name, len - 4));
	bool is_hex = json_is_null(json_object_get(table, other));
	free(other);
	return is_hex;
}

static bool read_properties(struct json_line *l, json_t *table, struct mosaic_property *out,
			    uint32_t *n)
{
	const char *name, *fault;
	json_t *value;
	size_t bytes = 0;
	if (table && !json_is_object(table))
		return refuse(l, "properties",
			      "must be a JSON object such as {\"NAME\":\"VALUE\"}");
	json_object_foreach(table, name, value) {
		if (produce_is_of_delivery(name) || is_hex_of_other(table, name))
			continue;
		if ((fault = produce_text_fault(name)))
			return refuse(l, name, fault);
		out[*n].name = name;
		if (!read_value(l, table, name, &out[*n].value))
			return false;
		if (!out[*n].value)
			continue;
		bytes += strlen(name) + strlen(out[*n].value) + 2;
		++*n;
	}
	return bytes <= PROPERTIES_MAX || refuse(l, "properties",
						 "exceeds the limit of 31000 bytes");
}

/* Those whose names are no UTF-8 join the others. */
static bool join_odd_properties(struct json_line *l, const json_t *root)
{
	json_t *table = json_object_get(root, "properties"), *pair;
	size_t i;
	json_array_foreach(json_object_get(root, "properties_hex"), i, pair) {
		json_t *name = text_of(json_null(), json_array_get(pair, 0));
		json_t *value = text_of(json_null(), json_array_get(pair, 1));
		int rc = json_object_set_new_nocheck(table, json_string_value(name), value);
		json_decref(name);
		if (rc != 0)
			return refuse(l, "properties_hex",
				      "must contain [NAME, VALUE] pairs in hexadecimal and "
				      "requires \"properties\"");
	}
	return true;
}

static bool is_empty(const json_t *root, const char *name)
{
	const json_t *text = json_object_get(root, name);
	return json_is_string(text) && json_string_length(text) == 0;
}

/* What the command line says holds for all of them. */
static bool send_line(struct json_line *l, const json_t *root, struct mosaic_property *properties)
{
	struct produce *p = l->produce;
	const char *all_tag = p->tag, *all_keys = p->keys;
	uint32_t n_all = p->n_properties;
	const json_t *body;
	if (!read_text(l, root, "body", &body))
		return false;
	if (!body) {
		snprintf(l->why, sizeof(l->why),
			 "missing \"body\"; --input json expects the format that mosaic consume "
			 "--json prints");
		return false;
	}
	bool is_fine = (p->tag || is_empty(root, "tag") ||
			read_value(l, root, "tag", &p->tag)) &&
		       (p->keys || is_empty(root, "keys") ||
			read_value(l, root, "keys", &p->keys));
	if (is_fine && n_all == 0) {
		p->properties = properties;
		is_fine = read_properties(l, json_object_get(root, "properties"), properties,
					  &p->n_properties);
	}
	if (is_fine)
		(void)produce_one(p, slice(json_string_value(body), json_string_length(body)));
	p->tag = all_tag;
	p->keys = all_keys;
	p->properties = p->given;
	p->n_properties = n_all;
	return is_fine;
}

void produce_line(struct produce *p, struct mosaic_slice line)
{
	json_error_t error;
	struct json_line l = { .produce = p, .texts = json_array() };
	json_t *root = json_loadb((const char *)line.ptr, line.len, JSON_ALLOW_NUL, &error);
	size_t n = json_object_size(json_object_get(root, "properties")) +
		   json_array_size(json_object_get(root, "properties_hex"));
	struct mosaic_property *properties = mem_alloc((n + 1) * sizeof(*properties));
	if (!root)
		snprintf(l.why, sizeof(l.why), "invalid JSON at byte %d: %s", error.position,
			 error.text);
	else if (!json_is_object(root))
		snprintf(l.why, sizeof(l.why),
			 "each line must be one JSON object, such as {\"body\":\"TEXT\"}");
	else if (join_odd_properties(&l, root))
		(void)send_line(&l, root, properties);
	if (l.why[0])
		produce_refuse(p, l.why);
	free(properties);
	json_decref(l.texts);
	json_decref(root);
}
