/* Built-in plugins that do nothing, and which of them are the defaults. */
#ifndef CONFIG_FAKE_PLUGINS_H
#define CONFIG_FAKE_PLUGINS_H

#include "config/config.h"
#include "plugin/plugins.h"
#include <stdlib.h>

struct fake_options {
	const char *dir, *listen, *token;
	uint64_t segment, window;
};

#define FAKE_AT(m) offsetof(struct fake_options, m)

static const struct mosaic_option fake_store_options[] = {
	{ "dir", MOSAIC_T_STRING, 0, FAKE_AT(dir), "mosaic-data", NULL, NULL, NULL, "Folder" },
	{ "segment", MOSAIC_T_SIZE, 0, FAKE_AT(segment), "1GiB", "1MiB", "8GiB", NULL, "Bytes" },
};
static const struct mosaic_option fake_needy_options[] = {
	{ "token", MOSAIC_T_STRING, MOSAIC_O_REQUIRED | MOSAIC_O_SECRET, FAKE_AT(token), NULL, NULL,
	  NULL, NULL, "A word that lets you in" },
};
static const struct mosaic_option fake_transport_options[] = {
	{ "listen", MOSAIC_T_ADDRESS, 0, FAKE_AT(listen), NULL, NULL, NULL, NULL, "Address" },
};
static const struct mosaic_option fake_flush_options[] = {
	{ "window", MOSAIC_T_DURATION, MOSAIC_O_EXPOSURE, FAKE_AT(window), "10s", "1ms", "1h", NULL,
	  "Time" },
};

/*
 * What a floor above brings: options beside those of core/runtime/config, and a section of its own.
 */
struct fake_part {
	uint32_t max_message;
	uint8_t auto_create_topic;
	int32_t topic_queues;
};
struct fake_section {
	uint64_t low, high;
};
struct fake_parts {
	struct fake_part part;
	struct fake_section section;
};

#define PART_AT(m) offsetof(struct fake_part, m)
#define SECTION_AT(m) offsetof(struct fake_section, m)

static const struct mosaic_option fake_part_options[] = {
	{ "maxMessage", VALUE_SIZE32, 0, PART_AT(max_message), "4MiB", "1KiB", "15MiB", NULL, "" },
	{ "autoCreateTopic", MOSAIC_T_BOOL, 0, PART_AT(auto_create_topic), "true", NULL, NULL, NULL,
	  "" },
	{ "topicQueues", VALUE_INT32, 0, PART_AT(topic_queues), "8", "1", "1024", NULL, "" },
};
static const struct mosaic_option fake_section_options[] = {
	{ "low", MOSAIC_T_SIZE, 0, SECTION_AT(low), "1", NULL, NULL, NULL, "" },
	{ "high", MOSAIC_T_SIZE, 0, SECTION_AT(high), "9", NULL, NULL, NULL, "" },
};
static const struct option_table fake_part_table = OPTION_TABLE(fake_part_options);
static const struct option_table fake_section_table = OPTION_TABLE(fake_section_options);

static void fake_section_check(void *options,
			       void (*problem)(void *ctx, const char *key, const char *text),
			       void *ctx)
{
	const struct fake_section *s = options;
	if (s->low == 5)
		problem(ctx, "low", "is 5");
	if (s->low > s->high)
		problem(ctx, NULL, "is upside down");
}

static const struct config_part fake_broker_parts[] = {
	{ &fake_part_table, offsetof(struct fake_parts, part), NULL, NULL, NULL },
	{ &fake_section_table, offsetof(struct fake_parts, section), "section", "A section",
	  fake_section_check },
};
static const struct config_kinds fake_kinds = {
	.broker = { fake_broker_parts, ARRAY_LEN(fake_broker_parts), sizeof(struct fake_parts) },
};

static void fake_operation(void)
{
}

/* A table of operations: the size, then as many pointers as fit. */
struct fake_ops {
	uint32_t struct_size, reserved0;
	void (*operations[40])(void);
};

static struct fake_ops fake_ops_make(void)
{
	struct fake_ops ops = { .struct_size = sizeof(ops) };
	for (size_t i = 0; i < ARRAY_LEN(ops.operations); i++)
		ops.operations[i] = fake_operation;
	return ops;
}

#define FAKE(plugin_name, ...)                                                                    \
	{ .struct_size = sizeof(struct mosaic_plugin), .abi_major = MOSAIC_ABI_MAJOR,             \
	  .name = (plugin_name), .version = "0.0.1", .license = "none", .summary = "Does nothing",\
	  .ops = ops, __VA_ARGS__ }
#define FAKE_OPTIONS(table) MOSAIC_OPTIONS(struct fake_options, table)
#define FAKE_DISK                                                                                 \
	MOSAIC_STORE_CAP_SYNC | MOSAIC_STORE_CAP_CRASH | MOSAIC_STORE_CAP_TRUNCATE

struct fake_plugins {
	struct fake_ops ops;
	struct mosaic_plugin descs[8];
	struct plugin_builtin builtins[8];
	struct plugins *plugins;
};

static struct fake_plugins *fake_plugins_create(void)
{
	struct fake_plugins *f = calloc(1, sizeof(*f));
	const void *ops = &f->ops;
	const struct mosaic_plugin descs[] = {
		FAKE("transport-tcp", MOSAIC_KIND_TRANSPORT, .caps = MOSAIC_TRANSPORT_CAP_BYTES,
		     FAKE_OPTIONS(fake_transport_options)),
		FAKE("store-mmap", MOSAIC_KIND_STORE, .caps = FAKE_DISK,
		     FAKE_OPTIONS(fake_store_options)),
		FAKE("store-memory", MOSAIC_KIND_STORE),
		FAKE("flush-async", MOSAIC_KIND_FLUSH, FAKE_OPTIONS(fake_flush_options)),
		FAKE("flush-sync", MOSAIC_KIND_FLUSH, .caps = MOSAIC_FLUSH_CAP_GATES,
		     .wants = MOSAIC_STORE_CAP_SYNC),
		FAKE("lb-roundrobin", MOSAIC_KIND_BALANCE),
		FAKE("lb-needy", MOSAIC_KIND_BALANCE, FAKE_OPTIONS(fake_needy_options)),
		FAKE("repl-needy", MOSAIC_KIND_REPLICATION, .caps = MOSAIC_REPLICATION_CAP_ACKABLE,
		     .wants = MOSAIC_STORE_CAP_TRUNCATE, FAKE_OPTIONS(fake_needy_options)),
	};
	f->ops = fake_ops_make();
	memcpy(f->descs, descs, sizeof(descs));
	for (size_t i = 0; i < ARRAY_LEN(descs); i++)
		f->builtins[i].plugin = &f->descs[i];
	f->plugins = plugins_create(f->builtins, ARRAY_LEN(descs));
	plugins_set_default(f->plugins, MOSAIC_TRANSPORT, "transport-tcp");
	plugins_set_default(f->plugins, MOSAIC_STORE, "store-mmap");
	plugins_set_default(f->plugins, MOSAIC_FLUSH, "flush-async");
	plugins_set_default(f->plugins, MOSAIC_BALANCE, "lb-roundrobin");
	return f;
}

static void fake_plugins_destroy(struct fake_plugins *f)
{
	plugins_destroy(&f->plugins);
	free(f);
}

#endif
