#include "config/tables.h"

#define TOP(m) offsetof(struct config, m)
#define NS(m) offsetof(struct config_namesrv, m)
#define BR(m) offsetof(struct config_broker, m)

static const struct mosaic_option top[] = {
	{ "roles", VALUE_LIST, 0, TOP(roles), NULL, NULL, NULL, "namesrv|broker",
	  "What this process is; both, or what the file has sections for" },
	{ "plugins", VALUE_OBJECT, 0, 0, NULL, NULL, NULL, NULL, "Where plugins are found" },
	{ "log", VALUE_OBJECT, 0, 0, NULL, NULL, NULL, NULL, "What is written to the log" },
	{ "namesrv", VALUE_OBJECT, 0, 0, NULL, NULL, NULL, NULL, "The NameServer" },
	{ "broker", VALUE_OBJECT, 0, 0, NULL, NULL, NULL, NULL, "The broker" },
	{ "brokers", VALUE_OBJECT, 0, 0, NULL, NULL, NULL, NULL,
	  "Several brokers in this process, each with a core thread and a log of its own" },
};

static const struct mosaic_option plugins[] = {
	{ "path", VALUE_LIST, 0, TOP(plugin_path), NULL, NULL, NULL, NULL,
	  "Folders that are searched, in this order, before plugins beside the program and "
	  "../lib/mosaic/plugins" },
	{ "sha256", VALUE_LIST, 0, TOP(plugin_sums), NULL, NULL, NULL, NULL,
	  "If it is there, only plugins with one of these sums are loaded, Mosaic's own too; each "
	  "as sha256sum prints it, with or without the name" },
};

static const struct mosaic_option log_options[] = {
	{ "level", MOSAIC_T_CHOICE, VALUE_LIVE, TOP(log_level), "info", NULL, NULL,
	  "error|warn|info|debug",
	  "The least important lines that are written" },
};

static const struct mosaic_option namesrv[] = {
	{ "listen", MOSAIC_T_ADDRESS, 0, NS(listen), "0.0.0.0:9876", NULL, NULL, NULL,
	  "Address for brokers and clients" },
	{ "kvConfig", MOSAIC_T_STRING, MOSAIC_O_PATH, NS(kv_config),
	  "mosaic-data/namesrv/kvConfig.json", NULL, NULL, NULL,
	  "File of the KV configuration, the NameServer's only state on disk" },
	{ "transport", VALUE_OBJECT, 0, 0, NULL, NULL, NULL, NULL, "Plugin that carries frames" },
};

static const struct mosaic_option broker[] = {
	{ "cluster", MOSAIC_T_STRING, 0, BR(cluster), "DefaultCluster", NULL, NULL, NULL,
	  "Name of the cluster" },
	{ "name", MOSAIC_T_STRING, 0, BR(name), "broker-a", NULL, NULL, NULL,
	  "Name of the broker; master and slaves of one group share it" },
	{ "role", MOSAIC_T_CHOICE, 0, BR(is_slave), "master", NULL, NULL, "master|slave",
	  "Takes messages, or copies those of a master" },
	{ "id", MOSAIC_T_INT, 0, BR(id), "0", "0", "1000000", NULL,
	  "0 for the master, 1 and more for slaves" },
	{ "address", MOSAIC_T_STRING, 0, BR(address_option), NULL, NULL, NULL, NULL,
	  "IP address that clients dial, if they need another port \"ip:port\"; else the listening "
	  "address or this machine's first one" },
	{ "vipPort", MOSAIC_T_BOOL, 0, BR(vip_port), "true", NULL, NULL, NULL,
	  "Answers at the listening port less 2 as well, if that is free: Java clients of before "
	  "4.5 and Apache's dashboard send there. Without this line it is left alone once it was "
	  "the port of another broker" },
	{ "namesrv", VALUE_LIST, 0, BR(namesrv), NULL, NULL, NULL, NULL,
	  "NameServers to register with, [] for none; else the one of this process or "
	  "127.0.0.1:9876" },
	{ "transport", VALUE_OBJECT, 0, 0, NULL, NULL, NULL, NULL, "Plugin that carries frames" },
	{ "store", VALUE_OBJECT, 0, 0, NULL, NULL, NULL, NULL,
	  "Plugin that keeps the files; \"fallback\" in its section names another one, which takes "
	  "its place where it cannot be used" },
	{ "flush", VALUE_OBJECT, 0, 0, NULL, NULL, NULL, NULL,
	  "Plugin that decides when the log is synced" },
	{ "replication", VALUE_OBJECT, 0, 0, NULL, NULL, NULL, NULL,
	  "Plugin that copies the log between the brokers of a group: in a master's file and in "
	  "those of its slaves" },
	{ "balance", VALUE_OBJECT, 0, 0, NULL, NULL, NULL, NULL,
	  "Plugin that selects queues for messages that name none" },
	{ "filters", VALUE_OBJECT, 0, 0, NULL, NULL, NULL, NULL,
	  "Array of the plugins that select messages for consumers, one for each type of "
	  "expression" },
};

static const struct mosaic_option transport[] = {
	{ "listen", MOSAIC_T_ADDRESS, 0, BR(listen), "0.0.0.0:10911", NULL, NULL, NULL,
	  "Address for clients" },
};

const struct option_table config_top = OPTION_TABLE(top);
const struct option_table config_plugins = OPTION_TABLE(plugins);
const struct option_table config_log = OPTION_TABLE(log_options);
const struct option_table config_namesrv_table = OPTION_TABLE(namesrv);
const struct option_table config_broker_table = OPTION_TABLE(broker);
const struct option_table config_transport = OPTION_TABLE(transport);

/* The store comes before flush: whether a flush plugin is needed depends on it. */
const struct config_slot config_slots[] = {
	{ "transport", MOSAIC_TRANSPORT, BR(transport), false, "carries frames" },
	{ "store", MOSAIC_STORE, BR(store), false, "keeps the files" },
	{ "flush", MOSAIC_FLUSH, BR(flush), false, "decides when the log is synced" },
	{ "replication", MOSAIC_REPLICATION, BR(replication), true, "copies the log" },
	{ "balance", MOSAIC_BALANCE, BR(balance), false, "selects queues" },
};
const uint32_t config_n_slots = ARRAY_LEN(config_slots);
