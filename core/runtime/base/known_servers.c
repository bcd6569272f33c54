/* Two threads may add the same address at once, which only wastes a slot. */
#include "base/known_servers.h"
#include "base/map.h"

/* The entry point is constant for plugins, but the list behind it is not. */
static struct known_servers *list_of(const struct mosaic_ext_servers *api)
{
	return (struct known_servers *)(uintptr_t)api;
}

static uint64_t hash_of(const struct mosaic_address *address)
{
	return hash_bytes(address->ip, address->ip_len == 16 ? 16 : 4);
}

static int32_t has(const struct mosaic_ext_servers *api, const struct mosaic_address *address)
{
	const struct known_servers *list = list_of(api);
	uint64_t hash = hash_of(address), n = list->n_added;
	for (uint64_t i = 0; i < n && i < KNOWN_SERVERS_MAX; i++)
		if (list->hashes[i] == hash)
			return 1;
	return 0;
}

static void add(const struct mosaic_ext_servers *api, const struct mosaic_address *address)
{
	struct known_servers *list = list_of(api);
	if (!has(api, address))
		list->hashes[list->n_added++ % KNOWN_SERVERS_MAX] = hash_of(address);
}

void known_servers_init(struct known_servers *list)
{
	*list = (struct known_servers){ .api = { sizeof(list->api), 0, add, has } };
}

void known_servers_note(const struct mosaic_host *host, const struct mosaic_address *address)
{
	const struct mosaic_ext_servers *api = host->extension(host, MOSAIC_EXT_SERVERS);
	if (api)
		api->add(api, address);
}
