#include "node/web.h"

int web_load_module(const char *file, const struct http_module **out, struct mosaic_error *err)
{
	const void *table = NULL;
	int rc = plugins_open_module(file, "http", &table, err);
	*out = table;
	return rc;
}

int web_start(struct web *web, const struct config_http *config, struct http_routes own,
	      struct http_routes extra, const struct mosaic_ext_names *names,
	      const struct mosaic_host *host, struct mosaic_error *err)
{
	*web = (struct web){ .tables = { own, extra } };
	const struct http_settings settings = { .listen = config->listen,
						.certificate = config->certificate,
						.key = config->key,
						.priorities = config->priorities,
						.hosts = config->hosts,
						.proxies = config->proxies,
						.names = names,
						.host = host,
						.tables = web->tables,
						.n_tables = ARRAY_LEN(web->tables) };
	int rc = web_load_module(config->module_file, &web->module, err);
	return rc == 0 ? web->module->start(&settings, &web->server, &web->port, err) : rc;
}

void web_reload(const struct web *web)
{
	if (web->server)
		web->module->reload(web->server);
}

struct mosaic_certificate_status web_certificate_status(const struct web *web)
{
	struct mosaic_certificate_status status = { 0 };
	if (web)
		web->module->certificate_status(web->server, &status);
	return status;
}

void web_stop(struct web *web)
{
	if (web->server)
		web->module->stop(web->server);
	web->server = NULL;
}
