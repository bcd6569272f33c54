#include "plugin/wrap.h"
#include "base/err.h"
#include "base/mem.h"
#include "plugin/kind.h"
#include "plugin/wrap_layer.h"
#include <mosaic/draft/threads.h>
#include <string.h>

/* All tables of the kinds that can be wrapped have only functions from here on. */
#define FIRST_OPERATION offsetof(struct mosaic_store_ops, create)
#define ALIGNMENT 16

enum wrap_rule_flags {
	CARRIES_BYTES = 1 << 0,     /* is not forwarded past a wrapper with a format */
	IS_REQUIRED = 1 << 1,       /* ... which must therefore implement it */
	ALWAYS_FORWARDS = 1 << 2,   /* its forwarder works even if the inner plugin lacks it */
	FOLLOWS_BASE = 1 << 3,      /* a wrapper that implements `base` must implement it too */
	IS_FORBIDDEN = 1 << 4
};

/* An operation that is not simply forwarded. */
struct wrap_rule {
	uint32_t kind, flags;
	const char *name;
	size_t offset;
	const char *base_name; /* the operation that this one is a variant of, or NULL */
	size_t base;
};

#define OPERATION(id, name) #name, offsetof(struct mosaic_##id##_ops, name)
#define NO_BASE NULL, 0

static const struct wrap_rule rules[] = {
	{ MOSAIC_STORE, CARRIES_BYTES | IS_REQUIRED, OPERATION(store, commit), NO_BASE },
	{ MOSAIC_STORE, CARRIES_BYTES | IS_REQUIRED, OPERATION(store, read), NO_BASE },
	{ MOSAIC_STORE, CARRIES_BYTES, OPERATION(store, write), NO_BASE },
	{ MOSAIC_STORE, CARRIES_BYTES, OPERATION(store, repair), NO_BASE },
	{ MOSAIC_STORE, CARRIES_BYTES, OPERATION(store, read_scattered), OPERATION(store, read) },
	{ MOSAIC_STORE, 0, OPERATION(store, write_out), OPERATION(store, sync) },
	{ MOSAIC_STORE, 0, OPERATION(store, allow_buffering), OPERATION(store, sync) },
	{ MOSAIC_STORE, 0, OPERATION(store, sync_queues_gradually), OPERATION(store, sync_queues) },
	{ MOSAIC_TRANSPORT, CARRIES_BYTES | IS_REQUIRED, OPERATION(transport, commit), NO_BASE },
	{ MOSAIC_TRANSPORT, CARRIES_BYTES | IS_REQUIRED, OPERATION(transport, send_span), NO_BASE },
	{ MOSAIC_TRANSPORT, 0, OPERATION(transport, listen_with), OPERATION(transport, listen) },
	{ MOSAIC_TRANSPORT, FOLLOWS_BASE, OPERATION(transport, connect_with),
	  OPERATION(transport, connect) },
	{ MOSAIC_TRANSPORT, ALWAYS_FORWARDS, OPERATION(transport, reload), NO_BASE },
	{ MOSAIC_BALANCE, IS_FORBIDDEN, OPERATION(balance, pick), NO_BASE },
	{ MOSAIC_BALANCE, IS_FORBIDDEN, OPERATION(balance, allocate), NO_BASE },
};

typedef void (*operation_fn)(void);

static operation_fn operation_at(const union plugin_ops *ops, size_t offset)
{
	operation_fn operation;
	memcpy((void *)&operation, (const uint8_t *)ops + offset, sizeof(operation));
	return operation;
}

static void set_operation(union plugin_ops *ops, size_t offset, operation_fn operation)
{
	memcpy((uint8_t *)ops + offset, (const void *)&operation, sizeof(operation));
}

static struct wrap_rule rule_of(uint32_t kind, size_t offset)
{
	for (size_t i = 0; i < ARRAY_LEN(rules); i++)
		if (rules[i].kind == kind && rules[i].offset == offset)
			return rules[i];
	bool always_forwards = kind == MOSAIC_AUTH || kind == MOSAIC_BALANCE;
	return (struct wrap_rule){ .flags = always_forwards ? ALWAYS_FORWARDS : 0 };
}

/* ---- checks ---- */

static int check_rule(const struct loaded_plugin *w, const struct wrap_rule *rule,
		      struct mosaic_error *err)
{
	static const char missing[] = "the wrapper %s %s%s%s, so it must also implement %s(); "
				      "report this to the plugin's author";
	bool has = operation_at(&w->ops, rule->offset) != NULL;
	bool has_base = rule->base_name && operation_at(&w->ops, rule->base);
	if (has && (rule->flags & IS_FORBIDDEN))
		return err_set(err, MOSAIC_E_INVAL,
			       "the wrapper %s implements %s(), but a wrapper must use choose() "
			       "and share(); report this to the plugin's author",
			       w->desc.name, rule->name);
	if (!has && (rule->flags & IS_REQUIRED) && w->wrapper.format)
		return err_set(err, MOSAIC_E_INVAL, missing, w->desc.name, "changes the bytes", "",
			       "", rule->name);
	if (rule->base_name && has != has_base && (has || (rule->flags & FOLLOWS_BASE)))
		return err_set(err, MOSAIC_E_INVAL, missing, w->desc.name, "implements ",
			       has ? rule->name : rule->base_name, "()",
			       has ? rule->base_name : rule->name);
	return 0;
}

int wrap_check(const struct loaded_plugin *w, struct mosaic_error *err)
{
	uint32_t kind = w->desc.kind;
	uint64_t added = w->desc.caps & ~(MOSAIC_CAP_THREADS | kind_of(kind)->always);
	union plugin_ops unused;
	int rc = 0;
	if (!wrap_forwarders(kind, &unused))
		return err_set(err, MOSAIC_E_UNSUPPORTED,
			       "%s is a wrapper, but %s plugins cannot be wrapped", w->desc.name,
			       plugin_kind_name(kind));
	if (added != 0 && (kind == MOSAIC_STORE || kind == MOSAIC_REPLICATION))
		return err_set(err, MOSAIC_E_INVAL,
			       "the wrapper %s declares capabilities, but only the inner plugin "
			       "can give those guarantees; its author must remove \"caps\"",
			       w->desc.name);
	if (w->wrapper.format && kind != MOSAIC_STORE && kind != MOSAIC_TRANSPORT)
		return err_set(err, MOSAIC_E_INVAL,
			       "the wrapper %s declares a format, which only a store or a "
			       "transport can have", w->desc.name);
	for (size_t i = 0; i < ARRAY_LEN(rules) && rc == 0; i++)
		if (rules[i].kind == kind)
			rc = check_rule(w, &rules[i], err);
	return rc;
}

static int check_inner(const struct mosaic_plugin *w, const struct loaded_plugin *inner,
		       struct mosaic_error *err)
{
	uint32_t n_wrappers = 1;
	for (const struct loaded_plugin *p = inner; p->wrapping; p = p->wrapping->inner)
		n_wrappers++;
	if (n_wrappers > MOSAIC_WRAPPERS_MAX)
		return err_set(err, MOSAIC_E_LIMIT, "a plugin can have at most %d wrappers",
			       MOSAIC_WRAPPERS_MAX);
	if (inner->desc.kind != w->kind || plugin_is_wrapper(inner))
		return err_set(err, MOSAIC_E_INVAL,
			       "%s needs a complete %s plugin inside it, which %s is not", w->name,
			       plugin_kind_name(w->kind), inner->desc.name);
	for (uint32_t i = 0; i < w->n_needs; i++) {
		uint64_t lacking = w->needs[i].caps & ~inner->desc.caps;
		const char *name = plugin_cap_name(w->kind, lacking & (~lacking + 1));
		if (w->needs[i].kind == w->kind && lacking != 0)
			return err_set(err, MOSAIC_E_INVAL,
				       "%s requires the capability %s of its inner plugin, which "
				       "%s does not offer; choose a plugin that has it",
				       w->name, name ? name : "(unknown)", inner->desc.name);
	}
	return 0;
}

/* ---- the composition ---- */

/* Fills in the composition's operations, and removes the forwarders that lead nowhere. */
static void compose_operations(struct loaded_plugin *out)
{
	struct wrapping *w = out->wrapping;
	const union plugin_ops *own = &w->wrapper->ops;
	const struct kind *kind = kind_of(out->desc.kind);
	(void)wrap_forwarders(out->desc.kind, &w->forwarders);
	out->ops = w->forwarders;
	for (size_t at = FIRST_OPERATION; at < kind->ops_bytes; at += sizeof(operation_fn)) {
		struct wrap_rule rule = rule_of(out->desc.kind, at);
		bool inner_has = operation_at(&w->inner->ops, at) != NULL;
		bool would_bypass = (w->wrapper->wrapper.format && (rule.flags & CARRIES_BYTES)) ||
				    (rule.base_name && operation_at(own, rule.base));
		if (!inner_has && !(rule.flags & ALWAYS_FORWARDS)) {
			set_operation(&w->forwarders, at, NULL);
			set_operation(&out->ops, at, NULL);
		} else if (operation_at(own, at)) {
			set_operation(&out->ops, at, operation_at(own, at));
		} else if (would_bypass || (!inner_has && out->desc.kind != MOSAIC_BALANCE)) {
			set_operation(&out->ops, at, NULL);
		}
	}
	for (const struct kind_member *m = kind->members; m < kind->members + kind->n_members; m++)
		if (strcmp(m->name, "create") == 0 || strcmp(m->name, "destroy") == 0) {
			operation_fn of_host = operation_at(&w->forwarders, m->offset);
			set_operation(&out->ops, m->offset, of_host);
			set_operation(&w->forwarders, m->offset, NULL);
		}
	wrap_intercept(out);
}

static uint64_t compose_caps(const struct loaded_plugin *wrapper, const struct loaded_plugin *inner)
{
	uint32_t kind = wrapper->desc.kind;
	uint64_t removed = wrapper->wrapper.removed_caps;
	/* These say how the inner plugin must be called, and promise nothing. */
	uint64_t kept = MOSAIC_CAP_THREADS | (kind == MOSAIC_AUTH ? MOSAIC_AUTH_CAP_WAITS : 0);
	if (kind == MOSAIC_STORE && wrapper->wrapper.format)
		removed |= MOSAIC_STORE_CAP_ROCKETMQ;
	return ((inner->desc.caps & (kept | ~removed)) | wrapper->desc.caps) &
	       ~MOSAIC_CAP_IO_THREADS;
}

static void compose_needs(struct loaded_plugin *out)
{
	struct wrapping *w = out->wrapping;
	const struct mosaic_plugin *both[] = { &w->wrapper->desc, &w->inner->desc };
	w->needs = mem_array(both[0]->n_needs + both[1]->n_needs + 1, sizeof(*w->needs));
	out->desc.needs = w->needs;
	out->desc.n_needs = 0;
	out->desc.wants = both[0]->wants | both[1]->wants;
	for (size_t k = 0; k < ARRAY_LEN(both); k++)
		for (uint32_t i = 0; i < both[k]->n_needs; i++)
			if (both[k]->needs[i].kind != out->desc.kind)
				w->needs[out->desc.n_needs++] = both[k]->needs[i];
}

static uint32_t aligned(size_t bytes)
{
	return (uint32_t)((bytes + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT);
}

/* The names of the inner plugin's options follow the rows, in the same allocation. */
static void compose_options(struct loaded_plugin *out)
{
	struct wrapping *w = out->wrapping;
	const struct mosaic_plugin *own = &w->wrapper->desc, *inner = &w->inner->desc;
	uint32_t n = own->n_options + inner->n_options;
	size_t bytes = mem_array_bytes(n + 1, sizeof(*out->rows));
	for (uint32_t i = 0; i < inner->n_options; i++)
		bytes += sizeof(PLUGIN_INNER ".") + strlen(inner->options[i].name);
	out->rows = mem_alloc(bytes);
	w->wrapper_at = aligned(sizeof(const struct loaded_plugin *));
	w->inner_at = w->wrapper_at + aligned(own->options_size);
	char *names = (char *)(out->rows + n);
	for (uint32_t i = 0; i < n; i++) {
		bool is_own = i < own->n_options;
		struct mosaic_option *row = &out->rows[i];
		*row = is_own ? own->options[i] : inner->options[i - own->n_options];
		row->offset += is_own ? w->wrapper_at : w->inner_at;
		if (is_own)
			continue;
		const char *name = row->name;
		row->name = names;
		names = stpcpy(stpcpy(names, PLUGIN_INNER "."), name) + 1;
	}
	out->desc.options = out->rows;
	out->desc.n_options = n;
	out->desc.option_bytes = sizeof(*out->rows);
	out->desc.options_size = w->inner_at + aligned(inner->options_size);
}

static char *join(const char *outer, const char *inner)
{
	char *text = mem_alloc(strlen(outer) + strlen(inner) + 2);
	(void)stpcpy(stpcpy(stpcpy(text, outer), "+"), inner);
	return text;
}

int wrap_compose(const struct loaded_plugin *wrapper, const struct loaded_plugin *inner,
		 struct loaded_plugin *out, struct mosaic_error *err)
{
	int rc = wrap_check(wrapper, err);
	if (rc == 0)
		rc = check_inner(&wrapper->desc, inner, err);
	if (rc != 0)
		return rc;
	struct wrapping *w = mem_alloc(sizeof(*w));
	*w = (struct wrapping){ .wrapper = wrapper,
				.inner = inner,
				.name = join(wrapper->desc.name, inner->desc.name),
				.version = join(wrapper->desc.version, inner->desc.version) };
	*out = (struct loaded_plugin){ .desc = wrapper->desc, .wrapping = w };
	out->desc.name = w->name;
	out->desc.version = w->version;
	out->desc.flags = 0;
	out->desc.ops = &out->ops;
	out->desc.caps = compose_caps(wrapper, inner);
	/* The inner plugin decides which members of a request are understood. */
	out->desc.kind_major = inner->desc.kind_major;
	out->desc.kind_minor = inner->desc.kind_minor;
	compose_needs(out);
	compose_options(out);
	compose_operations(out);
	return 0;
}

/* ---- the format of a store ---- */

void wrap_format(const struct plugin_instance *store, struct buf *out)
{
	size_t start = out->len;
	for (struct plugin_instance rest = *store; rest.plugin->wrapping;
	     rest = plugin_instance_inner(&rest)) {
		const struct plugin_instance one = plugin_instance_outer(&rest);
		char text[MOSAIC_FORMAT_BYTES] = "";
		if (!one.plugin->wrapper.format)
			continue;
		one.plugin->wrapper.format(one.options, text);
		buf_printf(out, "%s%s (%.*s)", out->len > start ? " around " : "",
			   one.plugin->desc.name, (int)sizeof(text) - 1, text);
	}
}

struct mosaic_slice wrap_format_in(struct mosaic_slice record)
{
	size_t len = slice_has_prefix(record, WRAP_RESCUE_MARK) ? strlen(WRAP_RESCUE_MARK) : 0;
	return len > 0 ? slice(record.ptr + len, record.len - len) : record;
}

void wrap_write_record(struct mosaic_slice format, bool has_rescued, struct buf *out)
{
	buf_append_str(out, has_rescued ? WRAP_RESCUE_MARK : "");
	buf_append_slice(out, format);
}

static void describe_format(struct mosaic_slice format, struct buf *out)
{
	buf_append_str(out, format.len > 0 ? "" : "no wrapper that changes its bytes");
	for (size_t i = 0; i < format.len; i++)
		buf_append_byte(out, format.ptr[i] >= ' ' && format.ptr[i] <= '~' ? format.ptr[i]
										  : '?');
}

int wrap_refuse_format(struct mosaic_slice found, struct mosaic_slice wanted,
		       struct mosaic_error *err)
{
	struct buf text = BUF_INIT;
	buf_append_str(&text, "the store was written with ");
	describe_format(found, &text);
	if (found.len == 0)
		buf_append_str(&text, " (or has lost its file " WRAP_FORMAT_DOCUMENT ")");
	buf_append_str(&text, ", but the configuration has ");
	describe_format(wanted, &text);
	(void)err_set(err, MOSAIC_E_INVAL,
		      "%s; restore the earlier \"store\" section, or use an empty directory%s",
		      buf_cstr(&text),
		      found.len > 0 ? "" : ". \"mosaic store repair DIR --wrappers FILE\" "
					   "recreates a lost file");
	buf_free(&text);
	return MOSAIC_E_INVAL;
}
