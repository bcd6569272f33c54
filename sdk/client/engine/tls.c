/* Selects the TLS transport. It is a plugin, so a program that does not ask for TLS never loads
 * OpenSSL. */
#include "base/value.h"
#include "engine/client.h"
#include "engine/memory.h"
#include "engine/options.h"
#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>

#define TLS_PLUGIN "transport-tls"
#define MOSAIC_TLS_OPTIONS_LEAST 40

/* Adds LIBDIR/mosaic/plugins, where LIBDIR is the directory of libmosaic.so. */
static void add_library_directory(struct plugins *plugins)
{
	static const char anchor;
	Dl_info info;
	const char *slash = dladdr(&anchor, &info) ? strrchr(info.dli_fname, '/') : NULL;
	if (!slash)
		return;
	char path[PATH_MAX];
	int len = snprintf(path, sizeof(path), "%.*s/mosaic/plugins", (int)(slash - info.dli_fname),
			   info.dli_fname);
	if (len < (int)sizeof(path) && plugins_add_folder(plugins, path, NULL) != 0)
		return; /* the directory need not exist */
}

static int find_plugin(struct mosaic_client *client, const struct loaded_plugin **out,
		       struct mosaic_error *error)
{
	int rc = client_open_plugins(client, error);
	if (rc != 0)
		return rc;
	add_library_directory(client->plugins);
	plugins_add_default_folders(client->plugins);
	return plugins_find(client->plugins, TLS_PLUGIN, MOSAIC_TRANSPORT, out, error);
}

static int adopt_plugin(struct mosaic_client *client, const struct mosaic_plugin *plugin,
			struct mosaic_error *error)
{
	int rc = plugin_adopt(plugin, "(built in)", NULL, &client->linked_tls, error);
	if (rc == 0 && strcmp(plugin->name, TLS_PLUGIN) != 0)
		return err_set(error, MOSAIC_E_INVAL, "the TLS option plugin must be " TLS_PLUGIN);
	return rc;
}

static int set_options(struct plugin_instance *transport, const struct mosaic_tls_options *tls,
		       struct mosaic_error *error)
{
	const struct mosaic_plugin *desc = &transport->plugin->desc;
	const struct {
		const char *name, *value;
	} given[] = { { "trust", tls->trust },
		      { "certificate", tls->certificate },
		      { "key", tls->key },
		      { "keyPassword", tls->key_password },
		      { "verifyServer", tls->verify_server },
		      { "serverName", tls->server_name } };
	for (size_t i = 0; i < ARRAY_LEN(given); i++) {
		if (!given[i].value)
			continue;
		const struct mosaic_option *option =
			option_find(desc->options, desc->n_options, given[i].name);
		struct mosaic_error why = ERR_INIT;
		if (!option)
			return err_set(error, MOSAIC_E_UNSUPPORTED, "%s has no option %s",
				       transport->plugin->file, given[i].name);
		int rc = value_set(option, slice_str(given[i].value), transport->options, &why);
		if (rc != 0)
			return err_set(error, rc, "the TLS option %s %s", given[i].name, why.text);
	}
	return 0;
}

int32_t mosaic_client_use_tls(struct mosaic_client *client,
			      const struct mosaic_tls_options *options, struct mosaic_error *error)
{
	if (client->transport || client->wants_tls)
		return err_set(error, MOSAIC_E_INVAL,
			       "TLS can be selected only once, before the client is started");
	client->wants_tls = true;
	struct mosaic_tls_options given = { 0 };
	int rc = OPTIONS_TAKE(&given, options, MOSAIC_TLS_OPTIONS_LEAST, error);
	if (rc == 0)
		rc = memory_check(error);
	const struct loaded_plugin *plugin = &client->linked_tls;
	if (rc == 0 && given.plugin)
		rc = adopt_plugin(client, given.plugin, error);
	else if (rc == 0)
		rc = find_plugin(client, &plugin, error);
	if (rc != 0)
		return rc;
	plugin_instance_init(&client->place, plugin);
	rc = set_options(&client->place, &given, error);
	if (rc != 0)
		plugin_instance_free(&client->place);
	return rc;
}
