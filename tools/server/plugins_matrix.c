#include "server/plugins_matrix.h"
#include "base/mem.h"
#include "config/config.h"
#include "node/options.h"
#include "common/output.h"
#include "plugin/compose.h"
#include "plugin/probe.h"
#include "server/trial.h"
#include "wire/json.h"
#include <stdlib.h>
#include <string.h>

/* The places of a broker, as its section of the configuration names them: by their kinds. */
static const struct place {
	uint32_t kind;
	bool may_be_empty;
	size_t offset; /* of the struct plugin_instance in struct config_broker */
} places[] = {
	{ MOSAIC_TRANSPORT, false, offsetof(struct config_broker, transport) },
	{ MOSAIC_STORE, false, offsetof(struct config_broker, store) },
	{ MOSAIC_FLUSH, true, offsetof(struct config_broker, flush) },
	{ MOSAIC_REPLICATION, true, offsetof(struct config_broker, replication) },
	{ MOSAIC_BALANCE, false, offsetof(struct config_broker, balance) },
};

struct matrix {
	struct plugins *plugins;
	const struct loaded_plugin **all;
	uint32_t n_all, n_bad, n_valid;
	const char *set[ARRAY_LEN(places)]; /* a name for each place; NULL: empty */
	bool as_json;
	struct buf out;
};

static void load_one(void *ctx, const char *name, const char *file)
{
	struct matrix *m = ctx;
	struct mosaic_error err = ERR_INIT;
	const struct loaded_plugin *plugin;
	(void)file;
	if (plugins_find(m->plugins, name, 0, &plugin, &err) != 0) {
		output_error("mosaic plugins", err.text);
		m->n_bad++;
		return;
	}
	m->all = mem_resize(m->all, (m->n_all + 1) * sizeof(*m->all));
	m->all[m->n_all++] = plugin;
}

/* ---- one set ---- */

/* Its configuration: everything else is the default. */
static void write_config(const struct matrix *m, struct buf *out)
{
	struct json_writer w;
	buf_append_str(out, "{\"roles\":[\"broker\"],\"broker\":");
	jw_init(&w, out);
	jw_object(&w);
	for (uint32_t i = 0; i < ARRAY_LEN(places); i++) {
		if (!m->set[i])
			continue;
		jw_key(&w, plugin_kind_name(places[i].kind));
		jw_object(&w);
		jw_put_cstr(&w, "plugin", m->set[i]);
		jw_object_end(&w);
	}
	jw_object_end(&w);
	buf_append_byte(out, '}');
}

/* verdict: "survives" or "refused" */
static void write_set(const struct matrix *m, const char *verdict, const char *text,
		      struct buf *out)
{
	struct json_writer w;
	if (!m->as_json) {
		for (uint32_t i = 0; i < ARRAY_LEN(places); i++)
			buf_printf(out, "%-17s", m->set[i] ? m->set[i] : "-");
		buf_printf(out, "%s: %s\n", verdict, text);
		return;
	}
	jw_init(&w, out);
	jw_object(&w);
	for (uint32_t i = 0; i < ARRAY_LEN(places); i++) {
		jw_key(&w, plugin_kind_name(places[i].kind));
		jw_cstr(&w, m->set[i]);
	}
	jw_put_cstr(&w, verdict, text);
	jw_object_end(&w);
	buf_append_str(out, ",\n");
}

/* The problems in one line, without the name of a file that nobody has. */
static void write_refused(const struct matrix *m, struct problems *problems, struct buf *out)
{
	static const char file[] = "set:1: ";
	struct buf text = BUF_INIT;
	const char *line = problems_text(problems);
	while (*line != '\0') {
		size_t len = strcspn(line, "\n");
		size_t skip = strncmp(line, file, sizeof(file) - 1) == 0 ? sizeof(file) - 1 : 0;
		if (text.len > 0)
			buf_append_str(&text, "; ");
		buf_append(&text, line + skip, len - skip);
		line += len + (line[len] == '\n');
	}
	write_set(m, "refused", buf_cstr(&text), out);
	buf_free(&text);
}

/* A place that the set leaves empty and the configuration fills makes it another set. */
static bool is_itself(const struct matrix *m, const struct config_broker *b)
{
	for (uint32_t i = 0; i < ARRAY_LEN(places); i++) {
		const struct plugin_instance *instance =
			(const void *)((const uint8_t *)b + places[i].offset);
		if (!m->set[i] && instance->plugin)
			return false;
	}
	return true;
}

static void write_valid(const struct matrix *m, const struct config_broker *b, struct buf *out)
{
	const struct composition set = { &b->transport, &b->store, &b->flush, &b->replication,
					 &b->balance, false, b->filters, b->n_filters };
	struct buf text = BUF_INIT;
	compose_survives(&set, &text);
	write_set(m, "survives", buf_cstr(&text), out);
	buf_free(&text);
}

/* What `mosaic check` does with a file. Writes nothing for a set that is another one. */
static int judge(void *ctx, struct buf *out, struct mosaic_error *err)
{
	const struct matrix *m = ctx;
	struct problems problems = PROBLEMS_INIT;
	struct config *config = NULL;
	struct buf text = BUF_INIT;
	(void)err;
	write_config(m, &text);
	if (config_load_text("set", buf_slice(&text), m->plugins, &node_options, &config,
			     &problems) == 0)
		trial_run(config, &problems, NULL);
	if (problems.count > 0)
		write_refused(m, &problems, out);
	else if (is_itself(m, &config->brokers[0]))
		write_valid(m, &config->brokers[0], out);
	config_free(&config);
	problems_free(&problems);
	buf_free(&text);
	return 0;
}

/* ---- all of them ---- */

/* In a child: what a plugin does when it is created ends no more than its sets. */
static void try_set(struct matrix *m)
{
	struct mosaic_error err = ERR_INIT;
	struct buf line = BUF_INIT;
	if (probe_run("this set", judge, m, &line, &err) != 0)
		write_set(m, "refused", err.text, &line);
	m->n_valid += strstr(buf_cstr(&line), m->as_json ? "\"survives\":" : "survives: ") != NULL;
	buf_append_slice(&m->out, buf_slice(&line));
	buf_free(&line);
}

static void fill_from(struct matrix *m, uint32_t place)
{
	if (place == ARRAY_LEN(places)) {
		try_set(m);
		return;
	}
	m->set[place] = NULL;
	if (places[place].may_be_empty)
		fill_from(m, place + 1);
	for (uint32_t i = 0; i < m->n_all; i++) {
		if (m->all[i]->desc.kind != places[place].kind)
			continue;
		m->set[place] = m->all[i]->desc.name;
		fill_from(m, place + 1);
	}
}

int plugins_matrix(struct plugins *plugins, bool as_json)
{
	struct matrix m = { .plugins = plugins, .as_json = as_json, .out = BUF_INIT };
	plugins_each(plugins, load_one, &m);
	fill_from(&m, 0);
	if (as_json && m.out.len > 0)
		m.out.len -= 2; /* the last comma */
	printf(as_json ? "[\n%s\n]\n" : "%s", buf_cstr(&m.out));
	buf_free(&m.out);
	free(m.all);
	return m.n_bad == 0 && m.n_valid > 0 ? 0 : 1;
}
