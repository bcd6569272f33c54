#include "server/defaults.h"
#include "server/convert_keys.h"
#include "node/options.h"

static const struct {
	uint32_t kind;
	const char *name;
} defaults[] = {
	{ MOSAIC_TRANSPORT, "transport-tcp" },
	{ MOSAIC_STORE, "store-mmap" },
	{ MOSAIC_FLUSH, "flush-async" },
	{ MOSAIC_BALANCE, "lb-roundrobin" },
	{ MOSAIC_FILTER, "filter-tag filter-sql92" },
	{ MOSAIC_AUTH, "auth-acl" },
	{ MOSAIC_COORDINATOR, "coord-raft" },
};

struct plugins *tools_plugins(void)
{
	struct plugins *plugins = plugins_create(NULL, 0);
	for (size_t i = 0; i < ARRAY_LEN(defaults); i++)
		plugins_set_default(plugins, defaults[i].kind, defaults[i].name);
	return plugins;
}

/* A name of RocketMQ's broker.conf, or one of ours outside of its section. */
static const char *place_of(const char *path, const char *key)
{
	if (strncmp(path, "broker", strlen("broker")) != 0 && strchr(path, '.'))
		return NULL;
	for (uint32_t i = 0; i < convert_broker.n; i++) {
		const struct convert_key *row = &convert_broker.keys[i];
		const char *dot = row->to ? strrchr(row->to, '.') : NULL;
		bool is_ours = dot && strcmp(dot + 1, key) == 0 && strcmp(key, "plugin") != 0 &&
			       strchr(path, '.') == strrchr(path, '.');
		if (row->to && (is_ours || strcmp(row->name, key) == 0))
			return row->to;
	}
	return NULL;
}

int tools_load(const char *file, struct plugins *plugins, struct config **out,
	       struct problems *problems)
{
	static const char text[] = "{ \"roles\": [\"namesrv\", \"broker\"],"
		" \"broker\": { \"store\": { \"dir\": \"mosaic-data\" } } }";
	problems->place_of = place_of;
	if (file)
		return config_load_file(file, plugins, &node_options, out, problems);
	return config_load_text("(defaults)", slice_str(text), plugins, &node_options, out,
				problems);
}
